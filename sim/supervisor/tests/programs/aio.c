// Kernel AIO, and the flags that it shares with `preadv2` and `pwritev2`.

#include "common.h"
#include <linux/aio_abi.h>
#include <sys/wait.h>

// The header of the ring that a context's id points to.
struct ring {
    unsigned id, slots, head, tail, magic, compatible, incompatible, header_len;
    struct io_event events[];
};

static aio_context_t context;
static struct io_event events[8];
static struct timespec no_time;
static char page[PAGE] __attribute__((aligned(PAGE)));

static void setup(void) { MUST(syscall(SYS_io_setup, 8, &context)); }

#define BLOCK(command, fd, ...) (&(struct iocb){.aio_lio_opcode = IOCB_CMD_##command, .aio_fildes = fd, __VA_ARGS__})
#define AT(data, len, offset) .aio_buf = (long)(data), .aio_nbytes = len, .aio_offset = offset
#define SUBMIT(...) syscall(SYS_io_submit, context, sizeof((struct iocb *[]){__VA_ARGS__}) / 8, (struct iocb *[]){__VA_ARGS__})

static long collect(long least, long most, struct timespec *timeout) {
    return syscall(SYS_io_getevents, context, least, most, events, timeout);
}

// Prints the error of a request that is rejected, or else the result in its event.
static void try(const char *name, struct iocb *block) {
    if (SUBMIT(block) < 0) return (void)printf("%s is rejected: %s\n", name, strerror(errno));
    MUST(collect(1, 1, NULL));
    if (events->obj != (long)block) exit(97);
    if (events->res < 0) printf("%s fails: %s\n", name, strerror(-events->res));
    else printf("%s = %lld\n", name, events->res);
}

CASE(aio_contexts) {
    SHOW(syscall(SYS_io_setup, 0, &context));
    SHOW(syscall(SYS_io_setup, -1, &context));
    SHOW(syscall(SYS_io_setup, 1, NULL));
    setup();
    SHOW(syscall(SYS_io_setup, 1, &context));
    struct ring *ring = (void *)context;
    printf("%x %u %u %u\n", ring->magic, ring->compatible, ring->incompatible, ring->header_len);
    SHOW(collect(2, 1, NULL));
    SHOW(collect(0, 1, NULL));
    SHOW(collect(1, 1, &(struct timespec){0, 1000000}));
    SHOW(syscall(SYS_io_submit, context, -1L, NULL));
    SHOW(syscall(SYS_io_submit, context, 0, NULL));
    SHOW(syscall(SYS_io_submit, context, 1, NULL));
    if (!fork()) exit(SHOW(collect(0, 1, NULL)) != -1);
    MUST(wait(NULL));
    // Requests are accepted until the ring is full.
    int fd = create("file", "text"), accepted = 0;
    while (SUBMIT(BLOCK(PREAD, fd, AT(buffer, 1, 0))) == 1) accepted++;
    printf("%s %d\n", strerror(errno), accepted >= 8 && accepted < ring->slots);
    // The program can take events itself, and the ring wraps around.
    SHOW(ring->events[ring->head].res);
    ring->head = ring->tail;
    for (int i = 0; i < 2 * ring->slots; i++) MUST(SUBMIT(BLOCK(PREAD, fd, AT(buffer, 1, 0)))), MUST(collect(1, 8, NULL));
    SHOW(ring->head == ring->tail);
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(access((char *)ring, F_OK));
}

CASE(aio_transfers) {
    setup();
    int fd = create("file", "0123456789"), counter = eventfd(0, 0), ends[2];
    struct iovec parts[] = {{"ab", 2}, {"cd", 2}}, halves[] = {{buffer, 3}, {buffer + 3, 20}};
    SHOW(SUBMIT(BLOCK(PWRITE, fd, AT("xy", 2, 1), .aio_data = 1),
                BLOCK(PWRITEV, fd, AT(parts, 2, 0), .aio_data = 2, .aio_rw_flags = RWF_APPEND | RWF_DSYNC),
                BLOCK(PREADV, fd, AT(halves, 2, 0), .aio_data = 3, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = counter),
                BLOCK(PREAD, 99), BLOCK(FSYNC, fd)));
    for (int i = 0, count = SHOW(collect(0, 8, &no_time)); i < count; i++) printf("%lld: %lld\n", events[i].data, events[i].res);
    puts(buffer);
    eventfd_t count;
    MUST(eventfd_read(counter, &count));
    SHOW(count);
    SHOW(lseek(fd, 0, SEEK_CUR));
    try("end", BLOCK(PREAD, fd, AT(buffer, 5, 100)));
    try("bad buffer", BLOCK(PREAD, fd, AT(8, 5, 0)));
    try("bad list", BLOCK(PREADV, fd, AT(8, 1, 0)));
    try("negative offset", BLOCK(PREAD, fd, AT(buffer, 5, -1)));
    try("read-only", BLOCK(PWRITE, open("file", O_RDONLY), AT("a", 1, 0)));
    try("directory", BLOCK(PREAD, open(".", O_RDONLY), AT(buffer, 5, 0)));
    try("unknown flag", BLOCK(PWRITE, fd, AT("a", 1, 0), .aio_rw_flags = 1 << 30));
    try("unknown command", BLOCK(NOOP, fd));
    try("reserved", BLOCK(PREAD, fd, .aio_reserved2 = 1));
    try("no eventfd", BLOCK(PREAD, fd, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = fd));
    try("sync", BLOCK(FSYNC, fd));
    try("data sync", BLOCK(FDSYNC, fd));
    try("sync of a range", BLOCK(FSYNC, fd, .aio_nbytes = 1));
    MUST(pipe(ends));
    try("sync of a pipe", BLOCK(FSYNC, ends[1]));
    try("to a pipe", BLOCK(PWRITE, ends[1], AT("abc", 3, 0)));
    try("from a pipe", BLOCK(PREAD, ends[0], AT(buffer, 5, 0)));
}

static void note_signal(int signal) { puts("handler"); }

static void *write_later(void *fd) {
    usleep(2000);
    return (void *)write((long)fd, "a", 1);
}

CASE(aio_polls) {
    setup();
    int ends[2];
    MUST(pipe(ends));
    struct iocb *readable = BLOCK(POLL, ends[0], .aio_buf = POLLIN | POLLRDNORM);
    try("writable", BLOCK(POLL, ends[1], .aio_buf = POLLOUT));
    try("with a length", BLOCK(POLL, ends[1], .aio_nbytes = 1));
    SHOW(syscall(SYS_io_cancel, context, readable, events));
    MUST(SUBMIT(readable));
    SHOW(collect(1, 1, &no_time));
    sigset_t blocked, none;
    sigemptyset(&none), sigfillset(&blocked), sigprocmask(SIG_BLOCK, &blocked, NULL);
    handle(SIGUSR1, note_signal, SA_RESTART), raise(SIGUSR1);
    SHOW(syscall(SYS_io_pgetevents, context, 1, 1, events, NULL, (long[]){(long)&none, 8}));
    SHOW(syscall(SYS_io_cancel, context, readable, events));
    SHOW(collect(1, 1, NULL));
    SHOW(events->res);
    pthread_t writer = spawn(write_later, ends[1]);
    try("readable", readable);
    join(writer);
    MUST(SUBMIT(BLOCK(POLL, ends[0], .aio_buf = POLLPRI)));
    SHOW(syscall(SYS_io_destroy, context));
}

CASE(transfers_with_flags) {
    int fd = create("file", "0123");
    struct iovec text = {"ab", 2}, all = {buffer, 20};
    SHOW(pwritev2(fd, &text, 1, 1, RWF_DSYNC));
    SHOW(pwritev2(fd, &text, 1, 0, RWF_APPEND));
    SHOW(lseek(fd, 0, SEEK_CUR));
    SHOW(pwritev2(fd, &text, 1, -1, RWF_SYNC));
    SHOW(lseek(fd, 0, SEEK_CUR));
    SHOW(pwritev2(fd, &text, 1, 0, 1 << 30));
    SHOW(preadv2(fd, &all, 1, -2, 0));
    SHOW_READ(preadv2(fd, &all, 1, 0, RWF_HIPRI));
}

// The output is that of ext4. Other file systems differ.
CASE(direct) {
    setup();
    int fd = MUST(open("file", O_RDWR | O_CREAT | O_DIRECT | O_DSYNC, 0644));
    try("extension without waiting", BLOCK(PWRITE, fd, AT(page, PAGE, 0), .aio_rw_flags = RWF_NOWAIT));
    try("write", BLOCK(PWRITE, fd, AT(strcpy(page, "new"), PAGE, 0)));
    try("unaligned", BLOCK(PWRITE, fd, AT(page, 100, 0)));
    try("read", BLOCK(PREAD, fd, AT(memset(page, 0, PAGE), PAGE, 0)));
    puts(page);
    try("buffered without waiting", BLOCK(PWRITE, open("file", O_RDWR), AT(page, 1, 0), .aio_rw_flags = RWF_NOWAIT));
}

// Overwrites `file` with a direct write, and stops after the step that the arguments name.
CASE(overwrite) {
    setup();
    MUST(fsync(create("file", "old"))), MUST(fsync(open(".", O_RDONLY)));
    int fd = MUST(open("file", O_RDWR | O_DIRECT | (strcmp(args[0], "O_DSYNC") ? 0 : O_DSYNC)));
    memset(page, ' ', PAGE), memcpy(page, "new", 3);
    MUST(SUBMIT(BLOCK(PWRITE, fd, AT(page, PAGE, 0), .aio_rw_flags = strcmp(args[0], "RWF_DSYNC") ? 0 : RWF_DSYNC)));
    if (!strcmp(args[0], "FDSYNC")) MUST(collect(1, 1, NULL)), MUST(SUBMIT(BLOCK(FDSYNC, fd)));
    if (!strcmp(args[1], "completed")) MUST(collect(1, 1, NULL));
    puts("ready");
    pause();
}

// Renames `a` to `b`, and then overwrites and syncs another file in the way that the argument names.
CASE(rename_and_sync) {
    setup();
    close(create("a", "moved")), close(create("file", "old")), sync();
    sleep(1);
    MUST(rename("a", "b"));
    int fd = MUST(open("file", O_RDWR | (!strcmp(args[0], "O_SYNC") ? O_SYNC : !strcmp(args[0], "O_DSYNC") ? O_DSYNC : 0)));
    MUST(SUBMIT(BLOCK(PWRITE, fd, AT("new", 3, 0), .aio_rw_flags = strcmp(args[0], "RWF_SYNC") ? 0 : RWF_SYNC)));
    MUST(collect(1, 1, NULL));
    if (!strcmp(args[0], "FSYNC")) MUST(SUBMIT(BLOCK(FSYNC, fd))), MUST(collect(1, 1, NULL));
    if (!strcmp(args[0], "FDSYNC")) MUST(SUBMIT(BLOCK(FDSYNC, fd))), MUST(collect(1, 1, NULL));
    puts("ready");
    pause();
}

// Prints the milliseconds until two synchronous writes are submitted and complete, and their results.
CASE(timed_writes) {
    setup();
    int fd = MUST(open("file", O_RDWR | O_CREAT | O_DIRECT | O_DSYNC, 0644)), counter = eventfd(0, EFD_SEMAPHORE);
    puts("ready");
    sleep(1);
    long start = nanos(CLOCK_MONOTONIC);
    eventfd_t count;
    MUST(SUBMIT(BLOCK(PWRITE, fd, AT(page, PAGE, 0), .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = counter),
                BLOCK(PWRITE, fd, AT(page, PAGE, PAGE), .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = counter)));
    printf("%ld\n", (nanos(CLOCK_MONOTONIC) - start) / 1000000);
    MUST(eventfd_read(counter, &count)), MUST(eventfd_read(counter, &count));
    printf("%ld\n", (nanos(CLOCK_MONOTONIC) - start) / 1000000);
    MUST(collect(2, 2, &no_time));
    printf("%lld\n", events[0].res < events[1].res ? events[0].res : events[1].res);
}

// The snapshot is taken with one event in the ring, and one request that waits.
CASE(snapshot) {
    setup();
    int ends[2], fd = create("file", "");
    MUST(pipe(ends));
    MUST(SUBMIT(BLOCK(PWRITE, fd, AT("a", 1, 0)), BLOCK(POLL, ends[0], .aio_buf = POLLIN)));
    puts("ready");
    sleep(1);
    MUST(write(ends[1], "a", 1));
    SHOW(collect(2, 8, NULL));
    try("sync", BLOCK(FSYNC, fd));
    SHOW(syscall(SYS_io_destroy, context));
}
