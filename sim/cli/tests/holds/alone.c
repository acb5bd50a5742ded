// Usage: cases NAME. Small programs in which no process has a second thread from the start.
#include <assert.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static long micros(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

// Returns the client of a connection whose server has already replied.
static struct pollfd call(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    char byte = 0;
    assert(!bind(listener, (void *)&address, size) && !listen(listener, 1));
    assert(!getsockname(listener, (void *)&address, &size) && !connect(client, (void *)&address, size));
    int server = accept(listener, 0, 0);
    assert(write(client, &byte, 1) == 1 && read(server, &byte, 1) == 1 && write(server, &byte, 1) == 1);
    usleep(200);
    return (struct pollfd){client, POLLIN, 0};
}

static volatile long *map_counter(void) {
    int file = open("counter", O_RDWR | O_CREAT, 0600);
    assert(!ftruncate(file, sizeof(long)));
    return mmap(0, sizeof(long), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
}

// Both processes arrive at about the same time.
static void count(volatile long *counter) {
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){micros() / 1000000 + 2, 0}, 0);
    *counter = *counter + 1;
}

static volatile long steps;
static void *step(void *unused) { return steps = 1, steps = 2, steps = 3, steps = 4, steps = 5, steps = 6, unused; }

int main(int argc, char **argv) {
#define IS(name) !strcmp(argv[1], name)
    if (IS("random")) {
        unsigned char byte;
        assert(getrandom(&byte, 1, 0) == 1 && byte % 8 != 7);
    }
    if (IS("timer")) {
        long start = micros();
        usleep(10000);
        assert(micros() - start < 14000);
    }
    if (IS("order") || IS("any-order")) {
        struct pollfd both[] = {call(), call()};
        assert(poll(both, 2, 5) > 0 && (both[0].revents || IS("any-order")));
        assert(poll(both, 1, 1000) == 1 && poll(both + 1, 1, 1000) == 1);
    }
    if (IS("at-once")) {
        struct pollfd only = call();
        assert(poll(&only, 1, 0) == 1);
    }
    if (IS("twin")) count(map_counter());
    if (IS("mapped")) {
        volatile long *counter = map_counter();
        if (!fork()) execl("./twin", "twin", "twin", NULL);
        count(counter), wait(0);
        assert(*counter == 2);
    }
    if (IS("unstarted")) {
        pthread_t thread;
        pthread_create(&thread, 0, step, 0);
    }
}
