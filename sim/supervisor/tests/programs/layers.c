// Random changes to trees that existed before the program started.

#include "common.h"
#include <grp.h>

static unsigned long state;

static unsigned pick(unsigned count) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % count;
}

static const char *const paths[] = {"a",   "b",   "l",   "n",     "d",     "e",   "m",   "d/a", "d/n",
                                    "d/s", "e/a", "e/s", "d/s/a", "d/s/n", "m/a", "n/a", "n/s", "m/../a"};

static void show_tree(const char *path) {
    struct stat status;
    MUST(lstat(path, &status));
    printf("%s %o %d:%d\n", path, status.st_mode, status.st_uid - geteuid(), status.st_gid - getegid());
    if (S_ISLNK(status.st_mode)) SHOW_READ(readlink(path, buffer, 100));
    else MUST(chmod(path, 0700));
    if (S_ISREG(status.st_mode)) SHOW(status.st_nlink), SHOW(status.st_size), show_file(path);
    if (!S_ISDIR(status.st_mode)) return;
    struct dirent **entries;
    int count = MUST(scandir(path, &entries, NULL, alphasort));
    for (int i = 2; i < count; i++) {
        char *child;
        MUST(asprintf(&child, "%s/%s", path, entries[i]->d_name));
        show_tree(child);
    }
}

static void change(int *held) {
    static const int modes[] = {0777, 01777, 02775, 0770, 0700, 0644, 0711};
    const char *path = paths[pick(sizeof paths / sizeof *paths)], *other = paths[pick(12)];
    int mode = modes[pick(7)], id = pick(3), fd;
    struct stat status;
    printf("%s %s %o %d: ", path, other, mode, id);
    switch (pick(16)) {
    case 0: SHOW(unlink(path)); break;
    case 1: SHOW(rmdir(path)); break;
    case 2: SHOW(mkdir(path, mode)); break;
    case 3: case 4: SHOW(rename(path, other) == 0); break;
    case 5: SHOW(geteuid() == getuid() && link(path, other) == 0); break;
    case 6: case 7: SHOW(chmod(path, stat(path, &status) == 0 && S_ISDIR(status.st_mode) ? mode : mode & 0777)); break;
    case 8: SHOW(getuid() ? 0 : chown(path, id, id / 2)); break;
    case 9: SHOW(truncate(path, id)); break;
    case 10:
        fd = open(path, O_WRONLY | O_CREAT | O_APPEND, mode & 0777);
        SHOW(fd < 0 ? -1 : write(fd, "+", 1));
        close(fd);
        break;
    case 11: close(*held), SHOW((*held = open(path, O_RDONLY)) < 0 ? -1 : 0); break;
    case 12: SHOW(fchmod(*held, mode & 0777)), SHOW(fstat(*held, &status) ? 0 : status.st_mode); break;
    case 13: SHOW(faccessat(AT_FDCWD, path, 1 << id, AT_EACCESS)), SHOW(utimensat(AT_FDCWD, path, NULL, 0)); break;
    default: SHOW(getuid() || seteuid(0) || setegid(id / 2) || seteuid(id));
    }
}

// The working directory has the trees 0, 1 and so on.
CASE(random_changes) {
    int top = MUST(open(".", O_RDONLY));
    if (getuid() == 0) MUST(setgroups(0, NULL));
    umask(0);
    for (int seed = 0; seed < atoi(args[0]); seed++) {
        int held = -1;
        state = seed;
        sprintf(buffer, "%d/tree", seed);
        MUST(fchdir(top)), MUST(chdir(buffer)), MUST(chmod(".", seed % 2 ? 0777 : 01777));
        for (int step = 0; step < 40; step++) change(&held);
        MUST(seteuid(getuid())), MUST(setegid(getgid()));
        SHOW_READ(pread(held, buffer, 100, 0));
        close(held);
        show_tree(".");
    }
}
