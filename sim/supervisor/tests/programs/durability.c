// Programs that change files, and run both natively and under the supervisor.

#include "common.h"

// The byte that the current operation writes.
static char fill;

static void put(int fd, long offset, long len) {
    memset(buffer, fill, len);
    if (MUST(offset < 0 ? write(fd, buffer, len) : pwrite(fd, buffer, len, offset)) != len) exit(99);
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

#define IS(name) (strcmp(verb, name) == 0)

static void apply_to_file(const char *verb, const char *path, long first, long second) {
    int flags = IS("create") ? O_CREAT | O_TRUNC
                : IS("append") ? O_APPEND
                : IS("write-dsync") ? O_DSYNC
                : IS("write-sync") ? O_SYNC
                : 0;
    int fd = MUST(open(path, IS("sync-dir") ? O_RDONLY : O_RDWR | flags, 0644));
    if (IS("create") || IS("append")) put(fd, -1, first);
    else if (IS("write") || IS("write-dsync") || IS("write-sync")) put(fd, first, second);
    else if (IS("store")) store(fd, first, second, 0);
    else if (IS("store-msync")) store(fd, first, second, MS_SYNC);
    else if (IS("store-async")) store(fd, first, second, MS_ASYNC);
    else if (IS("truncate")) MUST(ftruncate(fd, first));
    else if (IS("fallocate")) MUST(fallocate(fd, 0, first, second));
    else if (IS("fsync") || IS("sync-dir")) MUST(fsync(fd));
    else if (IS("fdatasync")) MUST(fdatasync(fd));
    else if (IS("sync-file-range")) MUST(sync_file_range(fd, 0, 0, first));
    else exit(98);
    MUST(close(fd));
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

// Each argument is an operation, such as "write log 0 100" or "rename old new". A power loss follows.
CASE(apply) {
    for (char **operation = args; *operation; operation++) {
        char verb[32] = "", path[32] = "", first[32] = "", second[32] = "";
        sscanf(*operation, "%31s %31s %31s %31s", verb, path, first, second);
        fill = 'A' + (operation - args) % 58;
        if (IS("rename")) MUST(rename(path, first));
        else if (IS("link")) MUST(link(path, first));
        else if (IS("unlink")) MUST(unlink(path));
        else if (IS("mkdir")) MUST(mkdir(path, 0755));
        else if (IS("rmdir")) MUST(rmdir(path));
        else if (IS("sync")) MUST(syncfs(MUST(open(".", O_RDONLY))));
        else if (IS("tick")) MUST(usleep(25000));
        else if (IS("idle") || IS("idle-writeback")) idle(IS("idle-writeback"));
        else apply_to_file(verb, path, atol(first), atol(second));
    }
    puts("ready");
    if (!getenv("NATIVE")) pause();
}
