// Programs for the tests of the machine's faults. They never run natively.

#include "common.h"

static void wait_for_fault(void) {
    puts("ready");
    for (;;) pause();
}

static void sync_directory(void) { MUST(fsync(MUST(open(".", O_RDONLY)))); }

static int create_durably(const char *path, const char *text) {
    int fd = create(path, text);
    MUST(fsync(fd));
    sync_directory();
    return fd;
}

// Prints the first bytes of the given files on one line.
CASE(print) {
    for (char **path = args; *path; path++) {
        int fd = open(*path, O_RDONLY);
        int len = fd < 0 ? sprintf(buffer, "missing") : MUST(read(fd, buffer, 400));
        printf("%s%.*s", path == args ? "" : " ", len, buffer);
    }
    putchar('\n');
}

CASE(write_files) {
    int synced = create_durably("synced", "old"), unsynced = create_durably("unsynced", "old");
    int dsync = MUST(open("synced", O_WRONLY | O_DSYNC));
    MUST(pwrite(synced, "ne", 2, 0));
    MUST(fdatasync(synced));
    MUST(pwrite(dsync, "w", 1, 2));
    MUST(pwrite(unsynced, "new", 3, 0));
    wait_for_fault();
}

CASE(store_to_files) {
    int access = PROT_READ | PROT_WRITE, fd = create_durably("synced", "old");
    char *synced = map(fd, PAGE, access, MAP_SHARED);
    char *unsynced = map(create_durably("unsynced", "old"), PAGE, access, MAP_SHARED);
    memcpy(synced, "new", 3);
    MUST(strcmp(args[0], "msync") == 0 ? msync(synced, PAGE, MS_SYNC) : fsync(fd));
    memcpy(unsynced, "new", 3);
    if (args[1] == NULL) wait_for_fault();
}

CASE(write_twice) {
    int fd = create("log", "");
    puts("ready");
    MUST(write(fd, "first", 5));
    MUST(write(fd, "+second", 7));
    pause();
}

CASE(replace_file) {
    create_durably("file", "old");
    int fd = create("temporary", "new");
    MUST(fsync(fd));
    MUST(rename("temporary", "file"));
    if (strcmp(args[0], "directory") == 0) sync_directory();
    else MUST(fsync(fd));
    wait_for_fault();
}

CASE(overwrite_sector) {
    memset(buffer, 'o', 400);
    int fd = create_durably("file", buffer);
    memset(buffer, 'n', 400);
    MUST(pwrite(fd, buffer, 400, 0));
    wait_for_fault();
}

CASE(use_disk) {
    int fd = create_durably("file", "text");
    puts("ready");
    sleep(1);
    show("read", pread(fd, buffer, 4, 0));
    show("write", write(fd, buffer, PAGE));
    long start = nanos(CLOCK_MONOTONIC);
    show("sync", fsync(fd));
    show("seconds", (nanos(CLOCK_MONOTONIC) - start) / 1000000000);
}

CASE(watch_mapping) {
    char *bytes = map(create_durably("file", "text"), PAGE, PROT_READ | PROT_WRITE, MAP_SHARED);
    memcpy(bytes, "TEXT", 4);
    puts("ready");
    sleep(1);
    show("flipped bits", __builtin_popcount(*(uint32_t *)bytes ^ *(uint32_t *)"TEXT"));
    MUST(read(open("file", O_RDONLY), buffer, 4));
    show("read agrees", memcmp(buffer, bytes, 4) == 0);
}

CASE(echo_server) {
    int listener = tcp(0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    MUST(bind(listener, address("0.0.0.0", 7000), 16) | listen(listener, 1));
    puts("ready");
    int fd = MUST(accept(listener, NULL, NULL));
    while (read(fd, buffer, 1) == 1) MUST(write(fd, buffer, 1));
}

// Sends a byte to n1 twice, and prints how many seconds each echo takes.
CASE(echo_client) {
    int fd = tcp(0);
    MUST(connect(fd, address("10.0.0.1", 7000), 16));
    for (int i = 0; i < 2; i++, sleep(1)) {
        long start = nanos(CLOCK_MONOTONIC);
        MUST(write(fd, "x", 1));
        if (read(fd, buffer, 1) != 1) exit(1);
        printf("%ld\n", (nanos(CLOCK_MONOTONIC) - start) / 1000000000);
    }
}

// Sleeps until 10 seconds later on the wall or monotonic clock, and prints the time on each.
CASE(sleep_on) {
    clockid_t clock = strcmp(args[0], "wall") == 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    long wall = nanos(CLOCK_REALTIME), monotonic = nanos(CLOCK_MONOTONIC);
    struct timespec deadline = in_millis(clock, 10000);
    puts("ready");
    clock_nanosleep(clock, TIMER_ABSTIME, &deadline, NULL);
    printf("wall %ld, monotonic %ld\n", (nanos(CLOCK_REALTIME) - wall + 500000000) / 1000000000,
           (nanos(CLOCK_MONOTONIC) - monotonic + 500000000) / 1000000000);
}

static void shut_down(int signal) {
    printf("received signal %d\n", signal);
    exit(3);
}

CASE(idle) { wait_for_fault(); }

CASE(handle_sigterm) {
    handle(SIGTERM, shut_down, 0);
    wait_for_fault();
}
