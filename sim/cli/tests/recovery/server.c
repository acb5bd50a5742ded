// An HTTP server for registers and a queue, which it keeps in files. Its argument selects what goes
// wrong. Most modes apply only after a restart. A second argument, `grows` or `aborts`, adds to that.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define IS(mode) (!strcmp(argv[1], mode))
#define AGAIN(mode) (restarted && IS(mode))
#define ALSO(mode) (argc > 2 && !strcmp(argv[2], mode))

static long millis(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Reads a file into `value`, and returns the HTTP status.
static int load(const char *name, char value[32]) {
    int file = open(name, O_RDONLY), length = read(file, value, 31);
    close(file);
    return length > 0 ? 200 : 404;
}

static void store(const char *name, const char *value) {
    int file = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    dprintf(file, "%s", value);
    close(file);
}

// Adds `change` to the number in a file, and returns the number that it held.
static int count(const char *name, int change) {
    char text[32] = "";
    load(name, text);
    int old = atoi(text);
    sprintf(text, "%d", old + change);
    store(name, text);
    return old;
}

int main(int argc, char **argv) {
    int restarted = count("boots", 1), on = 1, directory = open(".", O_RDONLY);
    time_t start = time(NULL);
    long first = ALSO("aborts") ? millis() : 0;
    if (AGAIN("slow")) sleep(15);
    // After a restart, this mode reads 400 MiB in 20 s.
    for (int round = 0; AGAIN("rebuilds") && round < 400; round++) {
        static char block[1 << 20];
        int index = open("index", O_RDWR | O_CREAT, 0644);
        if ((round ? read(index, block, sizeof block) : write(index, block, sizeof block)) <= 0) return 1;
        close(index);
        usleep(50000);
    }
    // After a restart, this mode damages its data, serves a few requests and then stays busy.
    if (AGAIN("wrong-then-busy") || AGAIN("wrong")) store("k1", "77"), store("k2", "77");
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (argc < 2 || bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (int requests = 1;; requests++) {
        char request[512] = "", method[8] = "", key[32] = "", value[32] = "";
        while (AGAIN("busy") || (AGAIN("wrong-then-busy") && requests > 8)) {
            for (int calls = 0; calls < 100; calls++) access("missing", F_OK);
            if (ALSO("grows")) memset(malloc(1 << 17), 1, 1 << 17);
            usleep(1000);
        }
        int peer = accept(listener, NULL, NULL), length = 0, got, status = 200;
        while (!strstr(request, "\r\n\r\n") && (got = read(peer, request + length, 511 - length)) > 0) length += got;
        // A run without the restart at 1 s gets no verdict.
        if (ALSO("aborts") && !restarted && millis() > first + 1010) syscall(9999);
        sscanf(request, "%7s /%31[^= ]=%31s", method, key, value);
        int is_write = !strcmp(method, "PUT"), is_old = !strcmp(key, "k1"), age = time(NULL) - start;
        if (AGAIN("old-hangs") && is_old && !is_write) continue;
        if (IS("decays") && !strcmp(key, "k4") && !is_write && age > 1) continue;
        if ((AGAIN("tenth") || IS("always-tenth")) && requests % 10 == 0) status = 500;
        else if ((AGAIN("read-only") || IS("follower")) && is_write) status = 503;
        else if (IS("second-read-only") && restarted == 1 && is_write) status = 503;
        else if (AGAIN("refuses")) status = 503;
        else if (IS("lacks-a-key") && !strcmp(key, "k4")) status = 500;
        else if (IS("promoted") && !restarted && is_write) status = 503;
        else if (AGAIN("warms-up") && age < 40 && requests % 3 == 0) status = 503;
        else if ((AGAIN("old-read-only") || IS("always-read-only")) && is_old && is_write) status = 500;
        else if (IS("always-syncs") && fsync(directory)) status = 500;
        else if (IS("syncs") && is_write && fsync(directory)) status = 500;
        else if (IS("segfaults") && is_write && fsync(directory)) *(volatile int *)0 = 1;
        else if (IS("divides") && is_write && fsync(directory)) status /= is_write - 1;
        else if (IS("handles") && is_write && fsync(directory)) signal(SIGSEGV, _exit), *(volatile int *)0 = 1;
        else if (IS("aborts") && is_write && fsync(directory)) abort();
        else if (!strcmp(key, "push")) sprintf(key, "m%d", count("tail", 0)), store(key, value), count("tail", 1);
        else if (!strcmp(key, "pop") && AGAIN("redelivers") && age < 90) status = 404;
        else if (!strcmp(key, "pop")) sprintf(key, "m%d", count("head", 0)), count("head", (status = load(key, value)) == 200);
        else if (is_write) store(key, value);
        else status = load(key, value);
        dprintf(peer, "HTTP/1.0 %d X\r\nConnection: close\r\n\r\n%s", status, value);
        close(peer);
    }
}
