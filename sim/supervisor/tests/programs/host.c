// What a program learns about its host and about itself. The cases above `boot` also run natively.

#include "common.h"
#include <sched.h>
#include <sys/timex.h>
#include <sys/wait.h>

// Returns a field of a thread's `stat` file, by its number in proc(5).
static char *stat_field(int pid, int tid, int number) {
    sprintf(buffer, tid ? "/proc/%d/task/%d/stat" : "/proc/%d/stat", pid, tid);
    FILE *file = fopen(buffer, "r");
    while (number--) MUST(fscanf(file, "%s", buffer));
    fclose(file);
    return buffer;
}

static void show_line(const char *path, const char *start) {
    FILE *file = fopen(path, "r");
    while (fgets(buffer, 200, file))
        if (strstr(buffer, start) == buffer) fputs(buffer, stdout);
    fclose(file);
}

static void *show_settings(void *unused) {
    uint32_t attributes[12];
    SHOW(sched_getscheduler(0));
    SHOW(getpriority(PRIO_PROCESS, 0));
    SHOW(syscall(SYS_ioprio_get, 1, 0));
    SHOW(syscall(SYS_sched_getattr, 0, attributes, sizeof attributes, 0));
    for (int i = 0; i < 6; i++) SHOW(attributes[i]);
    puts(stat_field(getpid(), gettid(), 19));
    puts(stat_field(getpid(), gettid(), 41));
    return NULL;
}

CASE(scheduling) {
    for (int policy = -1; policy < 7; policy++) {
        SHOW(sched_get_priority_min(policy));
        SHOW(sched_get_priority_max(policy));
    }
    SHOW(sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0}));
    SHOW(sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){1}));
    SHOW(sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){0}));
    SHOW(sched_getscheduler(getppid()) >= 0);
    SHOW(sched_getscheduler(-1));
    SHOW(sched_getscheduler(INT_MAX));
    SHOW(getpriority(9, 0));
    SHOW(setpriority(PRIO_PROCESS, 0, 99));
    SHOW(syscall(SYS_ioprio_set, 1, 0, 2 << 13 | 5));
    SHOW(syscall(SYS_sched_setattr, 0, (uint32_t[12]){48, SCHED_BATCH, 1, 0, 19}, 0));
    show_settings(NULL);
    join(spawn(show_settings, 0));
    cpu_set_t cpus = {0};
    SHOW(sched_setaffinity(0, sizeof cpus, &cpus));
    CPU_SET(sched_getcpu(), &cpus);
    SHOW(sched_setaffinity(0, sizeof cpus, &cpus));
    SHOW(sched_getaffinity(0, sizeof cpus, &cpus) ?: CPU_COUNT(&cpus));
    SHOW(sched_getaffinity(-1, sizeof cpus, &cpus));
}

static void *idle(void *unused) {
    pause();
    return NULL;
}

CASE(process_files) {
    pthread_t thread = spawn(idle, 0);
    SHOW(pthread_setname_np(thread, "worker") ?: pthread_getname_np(thread, buffer, 16));
    puts(buffer);
    show_file("/proc/self/comm");
    show_line("/proc/self/status", "State");
    show_line("/proc/self/limits", "Max core");
    MUST(dup3(create("file", "text"), 20, O_CLOEXEC));
    show_line("/proc/self/fdinfo/20", "flags");
    show_line("/proc/self/fdinfo/20", "pos");
    pid_t child = MUST(fork());
    if (!child) idle(NULL);
    SHOW(labs(atol(stat_field(child, 0, 22)) - nanos(CLOCK_BOOTTIME) / 10000000) < 6000);
    for (int *signal = (int[]){SIGSTOP, SIGKILL, 0}; *signal; signal++) {
        kill(child, *signal);
        MUST(waitid(P_PID, child, &(siginfo_t){0}, WNOWAIT | (*signal == SIGSTOP ? WSTOPPED : WEXITED)));
        puts(stat_field(child, 0, 2));
        puts(stat_field(child, 0, 3));
    }
    wait(NULL);
}

CASE(clock_details) {
    struct timex status = {0};
    SHOW(adjtimex(&status) >= 0 && labs(status.time.tv_sec - time(NULL)) < 100);
    struct timespec step;
    SHOW(clock_getres(CLOCK_MONOTONIC_COARSE, &step) ?: step.tv_nsec >= 1000000);
    int repeats = 0;
    for (int i = 0; i < 100; i++) repeats += nanos(CLOCK_REALTIME_COARSE) == nanos(CLOCK_REALTIME_COARSE);
    SHOW(repeats > 0);
    MUST(syscall(SYS_clock_gettime, CLOCK_MONOTONIC_COARSE, &step));
    SHOW(step.tv_sec * 1000000000 + step.tv_nsec <= nanos(CLOCK_MONOTONIC_COARSE));
}

CASE(hop_limit_of_one_datagram) {
    int fd = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    struct sockaddr *own = address("127.0.0.1", 0);
    MUST(bind(fd, own, 16) ?: getsockname(fd, own, &(socklen_t){16}));
    MUST(setsockopt(fd, IPPROTO_IP, IP_RECVTTL, &(int){1}, 4));
    int control[6] = {CMSG_LEN(4), 0, IPPROTO_IP, IP_TTL, 7};
    struct msghdr message = {own, 16, &(struct iovec){buffer, 1}, 1, control, sizeof control};
    MUST(sendmsg(fd, &message, 0));
    control[4] = 0;
    MUST(recvmsg(fd, &message, 0));
    SHOW(control[4]);
}

CASE(access_times) {
    struct stat status;
    int fd = create("file", "");
    MUST(futimens(fd, (struct timespec[]){{1, 2}, {3, 4}}));
    MUST(futimens(fd, (struct timespec[]){{0, UTIME_OMIT}, {5, 6}}));
    MUST(write(fd, "x", 1));
    SHOW(fstat(fd, &status) ?: status.st_atime);
    SHOW(futimens(fd, (struct timespec[]){{0, -1}, {5, 6}}));
}

CASE(boot) {
    printf("%ld\n%ld\n", nanos(CLOCK_MONOTONIC) / 1000000000, time(NULL));
    show_line("/proc/sys/kernel/random/boot_id", "");
}

// Takes a number of MiB in one of several ways, without using them.
CASE(reserve) {
    size_t len = atol(args[1]) << 20;
    int anonymous = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, fd = create("file", "");
    if (!strcmp(args[0], "mmap")) map(-1, len, PROT_NONE, anonymous);
    if (!strcmp(args[0], "mprotect")) MUST(mprotect(map(-1, len, PROT_NONE, anonymous), len, PROT_WRITE));
    if (!strcmp(args[0], "mremap")) MUST(mremap(map(-1, PAGE, PROT_NONE, anonymous), PAGE, len, MREMAP_MAYMOVE));
    if (!strcmp(args[0], "brk")) MUST(sbrk(len));
    if (!strcmp(args[0], "file")) {
        map(fd, len, PROT_READ, MAP_SHARED);
        MUST(ftruncate(fd, len));
    }
}

// Permissions would not apply to a native run as root.
CASE(read_only_directory) {
    MUST(mkdir("dir", 0700));
    create("dir/old", "");
    MUST(chmod("dir", 0500));
    MUST(link("dir/old", "outside"));
    SHOW(creat("dir/new", 0600));
    SHOW(mkdir("dir/new", 0700));
    SHOW(rename("outside", "dir/new"));
    SHOW(link("outside", "dir/new"));
    SHOW(unlink("dir/old"));
}
