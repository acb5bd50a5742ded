// An HTTP counter whose comments state which lines the test's sweep reaches.
// The same file also serves as a library that the server loads late.
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#ifdef LIBRARY
void add(long *count) {
    if (*count < 0)
        abort(); // unreached
    __atomic_fetch_add(count, 1, __ATOMIC_SEQ_CST); // reached
}
#else
static long count;
static volatile int flag, *nowhere;
static void (*add)(long *);

static void *serve(void *fd) {
    char request[128] = "", line[128];
    FILE *in = fdopen((long)fd, "r");
    if (fgets(request, sizeof request, in))
        while (fgets(line, sizeof line, in) && line[0] != '\r') {}
    switch (request[0]) {
    case 'P': add(&count); break; // reached
    case 'Q': flag = 1; break; // unreached
    case 'R': flag = 2; break; // unreached
    case 'S': flag = 3; break; // unreached <script>
    case 'G': flag = 4; break; // reached
    }
    dprintf((long)fd, "HTTP/1.0 200 OK\r\nConnection: close\r\n\r\n%ld", count);
    fclose(in);
    return NULL;
}

// This store is a place for stalls, and runs only after the fault has removed its breakpoint.
static void *store_late(void *unused) {
    usleep(500000);
    if (!unused)
        flag = 5; // reached
    return unused;
}

// A breakpoint must change neither the mask of a handler nor the action of its signal.
static void check_signals(int number) {
    sigset_t mask;
    struct sigaction action;
    sigprocmask(SIG_BLOCK, NULL, &mask); // reached
    sigaction(SIGTRAP, NULL, &action);
    if (!sigismember(&mask, SIGTRAP) || action.sa_handler != check_signals)
        _exit(number); // unreached
}

int main(void) {
    pthread_t thread;
    struct sigaction action = {.sa_handler = check_signals};
    sigfillset(&action.sa_mask);
    sigaction(SIGTRAP, &action, NULL), sigaction(SIGUSR1, &action, NULL), raise(SIGUSR1);
    signal(SIGPIPE, SIG_IGN);
    if (!access("started", F_OK)) {
        *nowhere = 1; // reached by a restart
        flag = 6; // unreached
    }
    close(creat("started", 0600)), sync();
    if (!fork())
        _exit(0); // reached
    add = dlsym(dlopen("/opt/system/late.so", RTLD_NOW), "add");
    pthread_create(&thread, NULL, store_late, NULL);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16))
        return 1; // unreached
    for (long fd; (fd = accept(listener, NULL, NULL)) >= 0;)
        pthread_create(&thread, NULL, serve, (void *)fd), pthread_detach(thread);
}
#endif
