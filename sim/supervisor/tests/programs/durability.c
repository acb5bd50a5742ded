// Programs that change files, and run both natively and under the supervisor.

#include "common.h"

#include <linux/loop.h>

// The byte that the current operation writes.
static char fill;

static int put(int fd, long offset, long len) {
    memset(buffer, fill, len);
    long written = offset < 0 ? write(fd, buffer, len) : pwrite(fd, buffer, len, offset);
    if (written >= 0 && written != len) exit(99);
    return written;
}

// Prints the runs of equal bytes that one read returns, as in "read A*64,0*100".
static int show_read(int fd, long offset, long len) {
    static _Alignas(4096) char bytes[sizeof buffer];
    if (getenv("EVICTS")) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    if ((len = pread(fd, bytes, len, offset)) < 0) return -1;
    printf("read ");
    for (long start = 0, end = 0; start < len; start = end) {
        while (end < len && bytes[end] == bytes[start]) end++;
        printf("%s%c*%ld", start ? "," : "", bytes[start] ? bytes[start] : '0', end - start);
    }
    return puts("");
}

static void store(int fd, long offset, long len, int sync_flags) {
    char *bytes = map(fd, offset + len, PROT_READ | PROT_WRITE, MAP_SHARED);
    long start = offset / PAGE * PAGE;
    memset(bytes + offset, fill, len);
    if (sync_flags) MUST(msync(bytes + start, offset + len - start, sync_flags));
    // The model can bring back only the versions of a mapped page that the supervisor has seen.
    MUST(munmap(bytes, offset + len) | fstat(fd, &(struct stat){0}));
}

// Stands for some seconds in which the kernel works on its own. A native run makes it do that work at
// once: it commits the journal, and may write all data.
static void idle(int writes_data) {
    if (!getenv("NATIVE")) {
        usleep(5100000);
        return;
    }
    int fd = create("../other", "text");
    MUST(writes_data ? syncfs(fd) : fsync(fd));
    MUST(close(fd) | unlink("../other") | usleep(25000));
}

// Makes the "writes" or the "reads" of the device fail, or "none". Under the supervisor, the test reacts
// to the line. A native run shortens its loop device, so that the blocks from `FAILING_FROM` on fail.
static void fail_device(const char *accesses) {
    printf("fail %s\n", accesses);
    if (!getenv("NATIVE")) {
        usleep(1000);
        return;
    }
    int heals = strcmp(accesses, "none") == 0;
    if (heals) {
        // The kernel can commit its journal at any time, and so during the failure.
        int parent = MUST(open("..", O_RDONLY));
        if (getenv("COMMITS") && futimens(parent, (struct timespec[]){{1, 0}, {1, 0}}) == 0) fsync(parent);
        MUST(close(parent));
    }
    int device = MUST(open(getenv("LOOP_DEVICE"), O_RDONLY));
    struct loop_info64 status;
    MUST(ioctl(device, LOOP_GET_STATUS64, &status));
    status.lo_sizelimit = heals ? 0 : atol(getenv("FAILING_FROM")) * PAGE;
    MUST(ioctl(device, LOOP_SET_STATUS64, &status) | close(device));
}

#define IS(name) (strcmp(verb, name) == 0)

static int apply_to_file(const char *verb, const char *path, long first, long second) {
    int flags = IS("create") ? O_CREAT | O_TRUNC
                : IS("append") ? O_APPEND
                : IS("write-dsync") ? O_DSYNC
                : IS("write-sync") ? O_SYNC
                : IS("read-direct") ? O_DIRECT
                : 0;
    int only_reads = IS("sync-dir") || IS("read") || IS("read-direct");
    int fd = open(path, (only_reads ? O_RDONLY : O_RDWR) | flags, 0644), result = 0;
    if (fd < 0) return -1;
    if (IS("create") || IS("append")) result = put(fd, -1, first);
    else if (IS("write") || IS("write-dsync") || IS("write-sync")) result = put(fd, first, second);
    else if (IS("read") || IS("read-direct")) result = show_read(fd, first, second);
    else if (IS("store")) store(fd, first, second, 0);
    else if (IS("store-msync")) store(fd, first, second, MS_SYNC);
    else if (IS("store-async")) store(fd, first, second, MS_ASYNC);
    else if (IS("truncate")) result = ftruncate(fd, first);
    else if (IS("fallocate")) result = fallocate(fd, 0, first, second);
    else if (IS("fsync") || IS("sync-dir")) result = fsync(fd);
    else if (IS("fdatasync")) result = fdatasync(fd);
    else if (IS("sync-file-range")) result = sync_file_range(fd, 0, 0, first);
    else if (IS("write-back")) result = sync_file_range(fd, first, second, 7);
    else if (IS("evict")) result = syscall(SYS_fadvise64, fd, first, second, POSIX_FADV_DONTNEED);
    else exit(98);
    int error = errno;
    MUST(close(fd));
    errno = error;
    return result;
}

static long modified(int fd) {
    struct stat status;
    MUST(fstat(fd, &status));
    return status.st_mtim.tv_sec * 1000000000 + status.st_mtim.tv_nsec;
}

// Prints whether the modification time changes with each way to end the use of a mapping.
CASE(times_of_stores) {
    const char *verbs[] = {"msync", "async", "munmap", "fsync", "fdatasync", "read", "private", "futimens"};
    for (long len = PAGE; len <= 1024 * PAGE; len *= 1024) {
        for (int i = 0; i < 8; i++) {
            const char *verb = verbs[i];
            int fd = create(verb, "old");
            MUST(ftruncate(fd, len) | futimens(fd, (struct timespec[]){{1000, 0}, {1000, 0}}));
            long before = modified(fd);
            char *bytes = map(fd, len, PROT_READ | PROT_WRITE, IS("private") ? MAP_PRIVATE : MAP_SHARED);
            if (IS("read")) fill = *(volatile char *)bytes;
            else bytes[0] = 'n';
            if (IS("futimens")) MUST(futimens(fd, (struct timespec[]){{1000, 0}, {1000, 0}}));
            if (IS("munmap")) MUST(munmap(bytes, len));
            else if (IS("fsync")) MUST(fsync(fd));
            else if (IS("fdatasync")) MUST(fdatasync(fd));
            else MUST(msync(bytes, len, IS("async") ? MS_ASYNC : MS_SYNC));
            long after = modified(fd), age = nanos(CLOCK_REALTIME) - after;
            printf("%s: %s\n", verb, after == before ? "same" : age >= 0 && age < 3600000000000 ? "changed" : "wrong");
            MUST(munmap(bytes, len) | close(fd) | unlink(verb));
        }
    }
}

static int apply_one(const char *verb, const char *path, const char *first, const char *second) {
    if (IS("rename")) return rename(path, first);
    if (IS("link")) return link(path, first);
    if (IS("unlink")) return unlink(path);
    if (IS("mkdir")) return mkdir(path, 0755);
    if (IS("rmdir")) return rmdir(path);
    if (IS("chmod")) return chmod(path, 0600);
    if (IS("sync")) return syncfs(MUST(open(".", O_RDONLY)));
    if (IS("tick")) return usleep(25000);
    if (IS("fail")) fail_device(path);
    else if (IS("idle") || IS("idle-writeback")) idle(IS("idle-writeback"));
    else return apply_to_file(verb, path, atol(first), atol(second));
    return 0;
}

// Each argument is an operation, such as "write log 0 100" or "rename old new". A power loss follows.
// Only an operation that starts with "try" may fail, and it then prints its error.
CASE(apply) {
    for (char **operation = args; *operation; operation++) {
        char verb[32] = "", path[32] = "", first[32] = "", second[32] = "";
        int may_fail = strncmp(*operation, "try ", 4) == 0;
        sscanf(*operation + 4 * may_fail, "%31s %31s %31s %31s", verb, path, first, second);
        fill = 'A' + (operation - args) % 58;
        int result = apply_one(verb, path, first, second);
        if (!may_fail) must(*operation, result);
        else if (result < 0) printf("%s %s\n", verb, strerrorname_np(errno));
    }
    puts("ready");
    if (!getenv("NATIVE")) pause();
}
