// Conformance cases for files, directories, locks and mappings.

#include "common.h"
#include <sys/statvfs.h>

static void show_status(const char *path) {
    struct stat status;
    if (show(path, stat(path, &status)) == -1) return;
    // Directories differ between file systems, and may inherit the set-group-ID bit.
    printf("mode %o\n", status.st_mode & ~S_ISGID);
    if (S_ISREG(status.st_mode)) printf("size %ld, links %ld\n", status.st_size, status.st_nlink);
}

static void list(const char *path) {
    struct dirent **entries;
    int count = show(path, scandir(path, &entries, NULL, alphasort));
    for (int i = 0; i < count && i < 10; i++) puts(entries[i]->d_name);
}

CASE(reading_and_writing) {
    int fd = create("a", "hello world");
    SHOW_READ(read(fd, buffer, 5));
    SHOW(lseek(fd, -5, SEEK_CUR));
    SHOW_READ(read(fd, buffer, 50));
    SHOW(pwrite(fd, "far", 3, 20));
    SHOW(lseek(fd, 0, SEEK_CUR));
    SHOW_READ(pread(fd, buffer, 50, 3));
    SHOW(pread(fd, buffer, 1, -1));
    SHOW(pread(fd, buffer, 1, 1000));
    SHOW(pwrite(fd, "", 0, 1000));
    SHOW(lseek(fd, 0, SEEK_END));
    SHOW(lseek(fd, -100, SEEK_END));
    SHOW(lseek(fd, 0, 77));
    SHOW(lseek(fd, 100, SEEK_DATA));
    struct iovec out[] = {{"ab", 2}, {"", 0}, {"cde", 3}}, in[] = {{buffer, 2}, {buffer + 2, 4}};
    SHOW(writev(fd, out, 3));
    SHOW(pwritev(fd, out, 3, 1));
    SHOW_READ(preadv(fd, in, 2, 0));
    SHOW(lseek(fd, 22, SEEK_SET));
    SHOW_READ(readv(fd, in, 2));
    SHOW(syscall(SYS_pread64, fd, 8, 4, 0));
    SHOW(syscall(SYS_writev, fd, out, 2000));
    int appender = open("a", O_WRONLY | O_APPEND | O_DSYNC), reader = open("a", O_RDONLY);
    SHOW(write(appender, "end", 3));
    SHOW(pwrite(appender, "!", 1, 0));
    SHOW(lseek(appender, 0, SEEK_CUR));
    SHOW(read(appender, buffer, 1));
    SHOW(write(reader, "x", 1));
    SHOW(read(99, buffer, 1));
    SHOW(fsync(reader));
    SHOW(fdatasync(fd));
    SHOW(fsync(99));
    SHOW(posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM));
    show_file("a");
}

CASE(opening) {
    create("a", "text");
    MUST(mkdir("d", 0755));
    SHOW(open("missing", O_RDONLY));
    SHOW(open("missing/a", O_RDWR | O_CREAT, 0644));
    SHOW(open("a/b", O_RDONLY));
    SHOW(open("a/b", O_RDWR | O_CREAT, 0644));
    SHOW(open("a/", O_RDONLY));
    SHOW(open("a/..", O_RDONLY));
    SHOW(open("missing/../a", O_RDONLY));
    SHOW(open("d/.././/a", O_RDONLY));
    SHOW(open("", O_RDONLY));
    SHOW(open("new/", O_RDWR | O_CREAT, 0644));
    SHOW(open("a", O_RDWR | O_CREAT | O_EXCL, 0644));
    SHOW(open("a", O_DIRECTORY));
    SHOW(open("d", O_WRONLY));
    SHOW(syscall(SYS_open, 8, O_RDONLY));
    memset(buffer, 'n', 300);
    SHOW(open(buffer, O_RDONLY));
    int dir = SHOW(open("d", O_DIRECTORY)), path = SHOW(open("a", O_PATH));
    SHOW(read(dir, buffer, 1));
    SHOW(read(path, buffer, 1));
    SHOW(openat(dir, "b", O_WRONLY | O_CREAT, 0666));
    SHOW(openat(path, "b", O_RDONLY));
    SHOW(openat(99, "b", O_RDONLY));
    SHOW(openat(99, "/dev/null", O_RDONLY));
    SHOW(creat("a", 0600));
    show_status("a");
    show_status("d/b");
    SHOW(write(open("/dev/null", O_WRONLY | O_TRUNC), "abc", 3));
    SHOW_READ(read(open("/dev/zero", O_RDONLY), buffer, 3));
    SHOW(read(0, buffer, 3));
    SHOW(read(open("/proc/self/exe", O_RDONLY), buffer, 4));
}

CASE(resizing) {
    int fd = create("a", "0123456789");
    SHOW(ftruncate(fd, 4));
    SHOW(truncate("a", 8));
    SHOW(write(fd, "x", 1));
    show_file("a");
    SHOW(ftruncate(fd, -1));
    SHOW(ftruncate(open("a", O_RDONLY), 0));
    SHOW(truncate("missing", 0));
    SHOW(truncate(".", 0));
    SHOW(posix_fallocate(fd, 10, 10000));
    SHOW(posix_fallocate(fd, 0, 5));
    SHOW(fallocate(fd, 0, 0, 0));
    SHOW_READ(pread(fd, buffer, 20, 10000));
    show_status("a");
}

CASE(metadata) {
    int fd = create("a", "text");
    struct stat status, other;
    SHOW(chmod("a", 0600));
    show_status("a");
    SHOW(access("a", R_OK | W_OK));
    SHOW(access("a", X_OK));
    SHOW(access("a", 0100));
    SHOW(access("missing", F_OK));
    SHOW(fchmod(fd, 0751));
    SHOW(chmod("missing", 0));
    SHOW(fchown(fd, getuid(), -1));
    SHOW(chown("missing", -1, -1));
    SHOW(utimensat(AT_FDCWD, "a", (struct timespec[]){{1, 0}, {1000000000, 0}}, 0));
    SHOW(futimens(fd, (struct timespec[]){{0, UTIME_NOW}, {0, UTIME_OMIT}}));
    SHOW(futimens(fd, (struct timespec[]){{0, 0}, {0, -5}}));
    SHOW(fstat(fd, &status));
    SHOW(lstat("a", &other));
    SHOW(status.st_mtime);
    SHOW(status.st_ino == other.st_ino && status.st_uid == getuid());
    SHOW(fstat(99, &status));
    SHOW(readlink("a", buffer, 10));
    SHOW(readlink("missing", buffer, 10));
    SHOW(umask(077));
    create("b", "");
    show_status("a");
    show_status("b");
    struct statvfs file_system;
    SHOW(statvfs("missing", &file_system));
    SHOW(fstatvfs(fd, &file_system));
    SHOW(file_system.f_flag & ST_RDONLY);
}

CASE(holes_times_and_identities) {
    struct stat status, other;
    int fd = create("a", "");
    MUST(ftruncate(fd, 1 << 26) | futimens(fd, (struct timespec[]){{5, 0}, {5, 0}}));
    MUST(fstat(fd, &status));
    SHOW(status.st_blocks < 8 && status.st_mtime == 5 && status.st_ctime > 5);
    MUST(symlink("a/", "link") | mkfifo("fifo", 0600));
    SHOW(stat("link", &status));
    int fifo = MUST(open("fifo", O_RDWR | O_NONBLOCK));
    MUST(stat("fifo", &status) | fstat(fifo, &other));
    SHOW(status.st_ino == other.st_ino && status.st_dev == other.st_dev);
    SHOW(fcntl(fifo, F_SETPIPE_SZ, 5000));
    SHOW(write(fifo, buffer, 3 * PAGE));
    SHOW(fcntl(fifo, F_SETPIPE_SZ, PAGE));
}

CASE(directories) {
    SHOW(mkdir("d", 0777));
    SHOW(mkdir("d", 0777));
    SHOW(mkdir("d/e/", 0700));
    SHOW(mkdir("x/y", 0777));
    create("d/f", "");
    SHOW(mkdir("d/f", 0777));
    SHOW(mkdir("d/f/g", 0777));
    show_status("d");
    show_status("d/e");
    list("d");
    list("d/f");
    SHOW(rmdir("d"));
    SHOW(rmdir("d/f"));
    SHOW(rmdir("d/e/."));
    SHOW(rmdir("missing"));
    SHOW(unlink("d/e"));
    SHOW(unlink("d/f/"));
    SHOW(unlinkat(AT_FDCWD, "d/f", 1));
    SHOW(chdir("d/f"));
    int top = open(".", O_RDONLY), dir = open("d", O_RDONLY);
    SHOW(fsync(dir));
    SHOW(chdir("d/e"));
    SHOW(renameat(top, "d", top, "moved"));
    puts(strstr(getcwd(buffer, PATH_MAX), "/moved"));
    SHOW(syscall(SYS_getcwd, buffer, 2));
    SHOW(unlinkat(dir, "f", 0));
    SHOW(unlinkat(dir, "e", AT_REMOVEDIR));
    SHOW(syscall(SYS_getcwd, buffer, PATH_MAX));
    SHOW(open("new", O_CREAT | O_WRONLY, 0644));
    SHOW(fchdir(dir));
    SHOW(syscall(SYS_getdents64, dir, buffer, 1));
    for (int i = 0; i < 200; i++) {
        sprintf(buffer, "%0200d", i);
        close(create(buffer, ""));
    }
    DIR *stream = opendir(".");
    int removed = 0;
    for (struct dirent *entry; (entry = readdir(stream));) removed += unlink(entry->d_name) == 0;
    SHOW(removed);
    list(".");
}

CASE(links_and_renames) {
    int fd = create("a", "first");
    create("b", "second");
    MUST(mkdir("d", 0755) | mkdir("d/sub", 0755) | mkdir("empty", 0755));
    SHOW(link("a", "d/link"));
    SHOW(link("a", "b"));
    SHOW(link("missing", "c"));
    SHOW(link("d", "c"));
    SHOW(rename("a", "d/link"));
    show_status("a");
    SHOW(rename("missing", "c"));
    SHOW(rename("a", "missing/c"));
    SHOW(rename("a", "empty"));
    SHOW(rename("a", "new/"));
    SHOW(rename("d", "a"));
    SHOW(rename("empty/.", "c"));
    SHOW(link("a", "new/"));
    SHOW(rename("d", "d/sub/inner"));
    SHOW(rename("d", "d"));
    SHOW(rename("empty", "d") == -1 && (errno == ENOTEMPTY || errno == EEXIST));
    SHOW(renameat2(AT_FDCWD, "a", AT_FDCWD, "b", RENAME_NOREPLACE));
    SHOW(rename("d", "empty"));
    SHOW(rename("b", "a"));
    show_file("a");
    show_file("empty/link");
    SHOW(unlink("empty/link"));
    SHOW(unlink("empty/link"));
    SHOW(write(fd, " still open", 11));
    SHOW(fsync(fd));
    SHOW_READ(pread(fd, buffer, 100, 0));
    struct stat status;
    MUST(fstat(fd, &status));
    SHOW(status.st_nlink);
    list(".");
}

static int lock(int fd, int command, int type, long start, long len) {
    struct flock range = {.l_type = type, .l_start = start, .l_len = len};
    int result = fcntl(fd, command, &range);
    if (result == 0 && (command == F_GETLK || command == F_OFD_GETLK))
        printf("type %d, start %ld, length %ld\n", range.l_type, range.l_start, range.l_len);
    return result;
}

static void *close_soon(void *fd) {
    usleep(2000);
    return (void *)(long)close((long)fd);
}

CASE(locks) {
    int a = create("a", "text"), b = open("a", O_RDWR), reader = open("a", O_RDONLY);
    SHOW(flock(a, LOCK_SH));
    SHOW(flock(b, LOCK_SH));
    SHOW(flock(b, LOCK_UN));
    SHOW(flock(a, LOCK_EX));
    SHOW(flock(b, LOCK_SH | LOCK_NB));
    SHOW(flock(b, 0));
    SHOW(lock(a, F_OFD_SETLK, F_WRLCK, 0, 100));
    SHOW(lock(b, F_OFD_SETLK, F_RDLCK, 99, 1));
    SHOW(lock(a, F_OFD_SETLK, F_UNLCK, 40, 20));
    SHOW(lock(b, F_SETLK, F_WRLCK, 40, 20));
    SHOW(lock(b, F_GETLK, F_RDLCK, 50, 20));
    SHOW(lock(a, F_OFD_GETLK, F_RDLCK, 45, 1));
    SHOW(lock(reader, F_SETLK, F_WRLCK, 200, 1));
    SHOW(lock(b, F_SETLK, F_WRLCK, -1, 1));
    // Closing any descriptor releases the locks of the process.
    close(reader);
    SHOW(lock(a, F_OFD_GETLK, F_RDLCK, 45, 1));
    pthread_t closer = spawn(close_soon, a);
    SHOW(flock(b, LOCK_EX));
    SHOW(lock(b, F_OFD_SETLKW, F_WRLCK, 0, 0));
    join(closer);
}

CASE(descriptors) {
    int fd = create("a", "text"), copy = SHOW(dup(fd)), available;
    SHOW(lseek(copy, 1, SEEK_SET));
    SHOW(ioctl(fd, FIONREAD, &available));
    SHOW(available);
    SHOW(fcntl(fd, F_DUPFD_CLOEXEC, 20));
    SHOW(fcntl(20, F_GETFD));
    SHOW(dup2(fd, 20));
    SHOW(fcntl(20, F_GETFD));
    SHOW(dup2(fd, fd));
    SHOW(dup2(99, 99));
    SHOW(dup2(fd, -1));
    SHOW(dup3(fd, fd, 0));
    SHOW(dup3(fd, 21, O_CLOEXEC));
    SHOW(fcntl(21, F_SETFD, 0));
    SHOW(fcntl(21, F_GETFD));
    SHOW(fcntl(fd, F_DUPFD, -1));
    SHOW(fcntl(fd, F_SETFL, O_APPEND | O_NONBLOCK | O_WRONLY));
    SHOW(fcntl(copy, F_GETFL));
    SHOW(fcntl(fd, 12345));
    SHOW(isatty(fd));
    SHOW(syscall(SYS_close_range, 20, 30, 0));
    SHOW(close(21));
    SHOW(close(fd));
    SHOW_READ(read(copy, buffer, 10));
    SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){6, 5}));
    SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){5, 5}));
    SHOW(dup(copy));
    SHOW(dup(copy));
    SHOW(open("b", O_CREAT | O_RDWR, 0644));
    show_status("b");
}

CASE(shared_mappings) {
    int fd = create("a", "0123456789");
    char *view = map(fd, PAGE, PROT_READ, MAP_SHARED);
    SHOW(pwrite(fd, "write", 5, 8));
    show_bytes(view, 16);
    char *bytes = map(fd, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED);
    memcpy(bytes, "store", 5);
    show_file("a");
    SHOW(pwrite(fd, "W", 1, 1));
    bytes[9] = 'S';
    show_bytes(view, 16);
    SHOW(msync(bytes, PAGE, MS_SYNC));
    SHOW(msync(bytes + 1, PAGE, MS_SYNC));
    SHOW(msync(bytes, PAGE, MS_SYNC | MS_ASYNC));
    SHOW(ftruncate(fd, 3));
    SHOW(ftruncate(fd, 2 * PAGE));
    show_bytes(view, 16);
    SHOW(munmap(bytes, PAGE));
    SHOW(msync(bytes, PAGE, MS_SYNC));
    view = (char *)MUST(mremap(view, PAGE, 2 * PAGE, MREMAP_MAYMOVE));
    SHOW(mprotect(view, 2 * PAGE, PROT_READ | PROT_WRITE));
    view[PAGE] = 'M';
    SHOW(munmap(view, 2 * PAGE));
    map(create("other", "x"), PAGE, PROT_READ, MAP_SHARED);
    SHOW_READ(pread(fd, buffer, 3, PAGE - 1));
    show_file("a");
}

CASE(private_mappings) {
    int fd = create("a", "0123456789"), reader = open("a", O_RDONLY);
    char *bytes = map(reader, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    bytes[0] = 'P';
    show_bytes(bytes, 12);
    show_file("a");
    SHOW(madvise(bytes, PAGE, MADV_DONTNEED));
    SHOW(madvise(bytes + 1, PAGE, MADV_DONTNEED));
    SHOW(madvise(bytes, PAGE, 999));
    show_bytes(bytes, 12);
    SHOW(mmap(NULL, PAGE, PROT_WRITE, MAP_SHARED, reader, 0));
    SHOW(mprotect(map(reader, PAGE, PROT_READ, MAP_SHARED), PAGE, PROT_WRITE));
    SHOW(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, open("a", O_WRONLY), 0));
    SHOW(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, fd, 1));
    SHOW(mmap(NULL, 0, PROT_READ, MAP_SHARED, fd, 0));
    SHOW(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, 99, 0));
    SHOW(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, open(".", O_RDONLY), 0));
    SHOW(*map(open("/dev/zero", O_RDONLY), PAGE, PROT_READ, MAP_PRIVATE));
}

CASE(access_beyond_mapped_file) {
    int fd = create("a", "text");
    volatile char *bytes = map(fd, PAGE, PROT_READ, MAP_SHARED);
    SHOW(bytes[0]);
    SHOW(ftruncate(fd, 0));
    SHOW(bytes[0]);
}
