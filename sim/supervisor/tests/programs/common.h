// The frame of every test program. The first argument selects a case.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define PAGE 4096

// The arguments that follow the name of the case.
static char **args;
static void (*selected)(void);

#define CASE(name)                                                                \
    static void case_##name(void);                                                \
    __attribute__((constructor)) static void select_##name(int argc, char **argv) { \
        if (argc > 1 && strcmp(argv[1], #name) == 0) selected = case_##name;      \
    }                                                                             \
    static void case_##name(void)

static inline long show(const char *text, long result) {
    if (result == -1) printf("%s = %s\n", text, strerror(errno));
    else printf("%s = %ld\n", text, result);
    return result;
}

static inline long must(const char *text, long result) {
    if (result != -1) return result;
    show(text, result);
    exit(99);
}

// Prints an expression with its value, or with the error if that is -1.
#define SHOW(...) show(#__VA_ARGS__, (long)(__VA_ARGS__))
// Returns the value of an expression, and exits with code 99 if that is -1.
#define MUST(...) must(#__VA_ARGS__, (long)(__VA_ARGS__))

static char buffer[1 << 16];

// Prints the result of a call that reads into `buffer`, and the bytes that it read.
#define SHOW_READ(...) show_bytes(buffer, SHOW(__VA_ARGS__))

static inline void show_bytes(const char *bytes, long len) {
    if (len <= 0) return;
    for (long i = 0; i < len; i++) putchar(bytes[i] ? bytes[i] : '.');
    putchar('\n');
}

static inline int create(const char *path, const char *text) {
    int fd = MUST(open(path, O_RDWR | O_CREAT | O_TRUNC, 0644));
    MUST(write(fd, text, strlen(text)));
    return fd;
}

static inline void show_file(const char *path) {
    int fd = open(path, O_RDONLY);
    show_bytes(buffer, show(path, fd < 0 ? -1 : read(fd, buffer, 100)));
    close(fd);
}

static inline char *map(int fd, size_t len, int protection, int flags) {
    return (char *)MUST(mmap(NULL, len, protection, flags, fd, 0));
}

static inline long nanos(clockid_t clock) {
    struct timespec time;
    MUST(clock_gettime(clock, &time));
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static inline struct timespec in_millis(clockid_t clock, long millis) {
    long time = nanos(clock) + millis * 1000000;
    return (struct timespec){time / 1000000000, time % 1000000000};
}

static inline pthread_t spawn(void *(*function)(void *), long argument) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, function, (void *)argument) != 0) exit(99);
    return thread;
}

static inline long join(pthread_t thread) {
    void *result;
    if (pthread_join(thread, &result) != 0) exit(99);
    return (long)result;
}

static inline void handle(int signal, void (*handler)(int), int flags) {
    MUST(sigaction(signal, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, NULL));
}

// Waits until `fd` has one of `events`.
static inline void await(int fd, int events) {
    MUST(poll(&(struct pollfd){fd, events, 0}, 1, -1));
}

// Returns the events that `fd` has now.
static inline int events_of(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT | POLLRDHUP, 0};
    MUST(poll(&entry, 1, 0));
    return entry.revents;
}

static inline struct sockaddr *address(const char *ip, int port) {
    static __thread struct sockaddr_in result;
    result = (struct sockaddr_in){AF_INET, htons(port), {inet_addr(ip)}};
    return (struct sockaddr *)&result;
}

static inline int tcp(int flags) { return MUST(socket(AF_INET, SOCK_STREAM | flags, 0)); }

int main(int argc, char **argv) {
    if (!selected) return 98;
    // A native run must not depend on what it inherits.
    for (int fd = 3; fd < 32; fd++) close(fd);
    umask(022);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    setvbuf(stdout, NULL, _IOLBF, 0);
    args = argv + 2;
    selected();
    return 0;
}
