// Symbolic links, named pipes, files in memory, /proc and inotify. The cases above `write_everywhere` also run natively.

#include "common.h"
#include <sys/inotify.h>
#include <sys/wait.h>

static struct stat status;

#define MODE(call, path) (call(path, &status) ?: (long)status.st_mode)

CASE(symbolic_links) {
    MUST(mkdir("dir", 0755) | mkdir("dir/inner", 0755));
    create("dir/file", "text");
    SHOW(symlink("dir/file", "link"));
    SHOW(symlink("other", "link"));
    SHOW(symlink("", "empty"));
    SHOW(MODE(stat, "link"));
    SHOW(MODE(lstat, "link"));
    SHOW(status.st_size);
    SHOW_READ(readlink("link", buffer, 5));
    SHOW(readlink("dir", buffer, 5));
    SHOW(open("link", O_RDONLY | O_NOFOLLOW));
    SHOW(symlink("dir/inner", "inner") | symlink("../file", "inner/up"));
    show_file("inner/up");
    show_file("inner/../file");
    SHOW(MODE(lstat, "inner/"));
    SHOW(MODE(stat, "link/"));
    SHOW(rmdir("inner"));
    SHOW(symlink(realpath("dir", NULL), "absolute"));
    puts(realpath("absolute/inner/up", NULL) + strlen(getcwd(buffer, 1000)));
    SHOW(symlink("loop", "loop") ?: open("loop", O_RDONLY));
    SHOW(symlink("target", "dangling") ?: MODE(stat, "dangling"));
    SHOW(open("dangling", O_RDWR | O_CREAT | O_EXCL, 0644));
    SHOW(mkdir("dangling", 0755));
    create("dangling", "through the link");
    show_file("target");
    SHOW(link("link", "hard") ?: MODE(lstat, "hard"));
    SHOW(rename("dangling", "link") ?: unlink("hard"));
    show_file("link");
    show_file("dir/file");
    struct dirent **entries;
    for (int i = 0, count = scandir(".", &entries, NULL, alphasort); i < count; i++) printf("%s %d\n", entries[i]->d_name, entries[i]->d_type == DT_LNK);
}

CASE(named_pipes) {
    SHOW(mkfifo("pipe", 0666) ?: MODE(stat, "pipe"));
    SHOW(mkfifo("pipe", 0666));
    SHOW(open("pipe", O_WRONLY | O_NONBLOCK));
    int reader = SHOW(open("pipe", O_RDONLY | O_NONBLOCK));
    SHOW(events_of(reader));
    int writers[] = {open("pipe", O_WRONLY), open("pipe", O_WRONLY | O_TRUNC)};
    for (int i = 0; i < 2; i++) {
        SHOW(read(reader, buffer, 10));
        SHOW(write(writers[i], "ab", 2) + close(writers[i]));
        SHOW(events_of(reader));
        SHOW_READ(read(reader, buffer, 10));
    }
    close(reader);
    // Each side waits for the other, whichever comes first.
    for (int delay = 0; delay < 2; delay++) {
        if (fork() == 0) _exit(usleep(5000 * delay) + write(open("pipe", O_WRONLY), "child", 5));
        usleep(5000 * !delay);
        show_file("pipe");
        wait(NULL);
    }
    int both = MUST(open("pipe", O_RDWR));
    SHOW_READ(write(both, "own", 3) ? read(both, buffer, 10) : 0);
    SHOW(fcntl(both, F_GETPIPE_SZ));
}

CASE(own_descriptors) {
    int ends[2], file = create("file", "contents"), memory = MUST(memfd_create("name", 0));
    MUST(pipe(ends));
    show_file("/dev/fd/3");
    SHOW(readlink("/proc/self/fd/3", buffer, 1000) - strlen(realpath("file", NULL)));
    SHOW_READ(readlink("/proc/self/fd/4", buffer, 1000));
    SHOW(write(open("/proc/self/fd/6", O_WRONLY), "piped", 5));
    SHOW_READ(read(ends[0], buffer, 10));
    SHOW(open("/dev/fd/99", O_RDONLY));
    SHOW(ftruncate(memory, PAGE));
    if (fork() == 0) {
        strcpy(map(memory, PAGE, PROT_WRITE, MAP_SHARED), "shared");
        dup2(file, 1);
        _exit(write(open("/dev/stdout", O_WRONLY), "CON", 3));
    }
    wait(NULL);
    SHOW_READ(read(memory, buffer, 8));
    show_file("file");
    struct dirent **entries;
    SHOW(scandir("/proc/self/fd", &entries, NULL, NULL) > 10);
    int pid, parent;
    SHOW(fscanf(fopen("/proc/self/stat", "r"), "%d %s %*c %d", &pid, buffer, &parent));
    printf("%s %d\n", buffer, pid == getpid() && parent == getppid());
    SHOW(syncfs(memory));
}

static void show_events(int fd) {
    long len = read(fd, buffer, sizeof buffer);
    for (struct inotify_event *event = (void *)buffer; (char *)event < buffer + len; event = (void *)(event->name + event->len)) {
        printf("%d %x %s %s\n", event->wd, event->mask, event->cookie ? "cookie" : "-", event->len ? event->name : "");
    }
}

CASE(notifications) {
    int fd = MUST(inotify_init1(IN_NONBLOCK)), mask = IN_ALL_EVENTS & ~(IN_OPEN | IN_ACCESS | IN_CLOSE_NOWRITE);
    SHOW(inotify_add_watch(fd, "missing", mask));
    SHOW(inotify_add_watch(fd, ".", mask));
    SHOW(read(fd, buffer, 100));
    close(create("a", "text"));
    SHOW(events_of(fd));
    SHOW(read(fd, buffer, 10));
    SHOW(inotify_add_watch(fd, "a", mask));
    MUST(chmod("a", 0600));
    MUST(rename("a", "b"));
    MUST(unlink("b"));
    MUST(mkdir("dir", 0755));
    SHOW(inotify_rm_watch(fd, 1));
    SHOW(inotify_rm_watch(fd, 1));
    MUST(rmdir("dir"));
    show_events(fd);
}

CASE(directory_times) {
    for (int i = 0; i < 4; i++) {
        MUST(utimensat(AT_FDCWD, ".", (struct timespec[]){{1}, {1}}, 0));
        MUST(i == 0 ? create("a", "") : i == 1 ? truncate("a", 1) : i == 2 ? rename("a", "b") : unlink("b"));
        SHOW(stat(".", &status) ?: status.st_mtime > 1);
    }
}

static const char *const PATHS[] = {"/tmp/file", "/var/run/file", "/dev/shm/file", "dir/link"};

CASE(write_everywhere) {
    MUST(mkdir("dir", 0755) | symlink("../file", "dir/link"));
    for (int i = 0; i < 4; i++) create(PATHS[i], "new");
    show("rename", rename("/tmp/file", "moved"));
    sync();
    puts("ready");
    pause();
}

CASE(read_everywhere) {
    for (int i = 0; i < 4; i++) {
        int len = read(open(PATHS[i], O_RDONLY), buffer, 10);
        len < 0 ? (void)puts("missing") : show_bytes(buffer, len);
    }
}

static void *read_descriptor(void *fd) { return (void *)show("old reader", read((long)fd, buffer, 10)); }

CASE(reuse_descriptor) {
    int old[2], new[2];
    MUST(pipe(old) | pipe(new));
    pthread_t reader = spawn(read_descriptor, old[0]);
    usleep(10000);
    MUST(dup2(new[0], old[0]));
    MUST(write(new[1], "new", 3));
    join(reader);
}

CASE(store_far_into_file) {
    int fd = create("file", "");
    MUST(ftruncate(fd, 64L << 30));
    *(char *)MUST(mmap(NULL, PAGE, PROT_WRITE, MAP_SHARED, fd, 63L << 30)) = 1;
    puts("ready");
    if (args[0]) pause();
}

CASE(real_paths) {
    for (char **path = args; *path; path++) puts(realpath(*path, NULL) ?: strerror(errno));
}
