// Process trees. Each case prints the same natively and supervised.

#include "common.h"
#include <semaphore.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/signalfd.h>
#include <sys/time.h>
#include <sys/wait.h>

#define SELF "/proc/self/exe"

// Runs the statements in a child, which then exits with code 0. The value is the child's id.
#define CHILD(...)                \
    ({                            \
        pid_t id_ = MUST(fork()); \
        if (id_ == 0) {           \
            __VA_ARGS__;          \
            _exit(0);             \
        }                         \
        id_;                      \
    })

static void reap_with(pid_t child, int options) {
    int status;
    while (waitpid(child, &status, options) == -1) MUST(errno == EINTR ? 0 : -1);
    printf("status %#x\n", status);
}

static void reap(pid_t child) { reap_with(child, 0); }

static sigset_t *only(int signal) {
    static sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    return &set;
}

static void block(int signal) { MUST(sigprocmask(SIG_BLOCK, only(signal), NULL)); }

static void *shared_page(void) { return map(-1, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS); }

static volatile int handled;
static void count_signal(int signal) { handled++; }

static void *sleep_forever(void *unused) {
    for (;;) pause();
    return NULL;
}

CASE(forking) {
    pid_t parent = getpid();
    int fd = create("file", "abcdef"), value = 1;
    char *wiped = map(-1, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS);
    MUST(madvise(wiped, PAGE, MADV_WIPEONFORK));
    *wiped = 1;
    MUST(lseek(fd, 0, SEEK_SET));
    MUST(mkdir("dir", 0755));
    spawn(sleep_forever, 0);
    reap(CHILD({
        SHOW(getppid() == parent && getpid() != parent && gettid() == getpid());
        SHOW(*wiped);
        SHOW_READ(read(fd, buffer, 2));
        value = 2;
        close(fd);
        umask(0);
        MUST(chdir("dir"));
        MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3}));
        SHOW(dup(1));
        _exit(3);
    }));
    SHOW_READ(read(fd, buffer, 2));
    SHOW(value);
    SHOW(umask(0));
    SHOW(open("file", O_RDONLY));
    reap(CHILD(abort()));
    reap(CHILD(*(volatile int *)8 = 0));
    pid_t child = vfork();
    if (child == 0) {
        handled = 7;
        _exit(4);
    }
    SHOW(handled);
    reap(child);
}

CASE(waiting) {
    siginfo_t info;
    SHOW(wait(NULL));
    block(SIGCHLD);
    pid_t child = CHILD(pause());
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW(waitpid(child, NULL, 0x100));
    SHOW(waitpid(getpid(), NULL, 0));
    MUST(kill(child, SIGSTOP));
    reap_with(child, WUNTRACED);
    SHOW(sigwaitinfo(only(SIGCHLD), &info));
    SHOW(info.si_code);
    MUST(kill(child, SIGCONT));
    reap_with(child, WCONTINUED);
    SHOW(sigwaitinfo(only(SIGCHLD), &info));
    MUST(kill(child, SIGKILL));
    SHOW(sigwaitinfo(only(SIGCHLD), &info));
    printf("%d %d %d\n", info.si_code, info.si_status, info.si_pid == child);
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    printf("%d %d %d\n", info.si_code, info.si_status, info.si_pid == child);
    SHOW(kill(child, 0));
    reap(child);
    SHOW(kill(child, 0));
    signal(SIGCHLD, SIG_IGN);
    CHILD(usleep(1000));
    SHOW(wait(NULL));
}

CASE(groups_and_orphans) {
    pid_t leader = CHILD(pause()), member = CHILD(pause()), self = getpid();
    SHOW(setpgid(leader, 0));
    SHOW(setpgid(member, leader));
    SHOW(getpgid(member) == leader && getsid(member) == getsid(0));
    SHOW(kill(-leader, SIGTERM));
    reap(-leader);
    reap(-leader);
    SHOW(kill(-leader, 0));
    reap(CHILD({
        SHOW(setsid() == getpid());
        SHOW(setsid());
        SHOW(setpgid(0, getpgid(self)));
    }));
    MUST(prctl(PR_SET_CHILD_SUBREAPER, 1));
    int ready[2];
    MUST(pipe(ready));
    reap(CHILD({
        CHILD({
            block(SIGUSR1);
            MUST(prctl(PR_SET_PDEATHSIG, SIGUSR1));
            MUST(write(ready[1], "", 1));
            _exit(sigwaitinfo(only(SIGUSR1), NULL) + (getppid() == self));
        });
        MUST(read(ready[0], buffer, 1));
    }));
    reap(-1);
}

CASE(describe_start) {
    struct sigaction first, second;
    sigset_t set;
    for (char **arg = args; *arg; arg++) puts(*arg);
    for (char **variable = environ; *variable; variable++) puts(*variable);
    SHOW(fcntl(40, F_GETFD));
    SHOW(fcntl(41, F_GETFD));
    sigaction(SIGUSR1, NULL, &first);
    sigaction(SIGUSR2, NULL, &second);
    SHOW(first.sa_handler == SIG_DFL && second.sa_handler == SIG_IGN);
    sigpending(&set);
    SHOW(sigismember(&set, SIGHUP));
    SHOW(gettid() == getpid() && nanos(CLOCK_REALTIME) > 0 && alarm(0) > 0);
    exit(5);
}

static void *execute_self(void *unused) {
    block(SIGHUP);
    raise(SIGHUP);
    execle(SELF, "name", "describe_start", "a b", "", NULL, (char *[]){"KEY=value", NULL});
    return NULL;
}

static void install(const char *path, const char *text) {
    close(create(path, text));
    MUST(chmod(path, 0755));
}

CASE(executing) {
    char *none[] = {"none", NULL};
    install("text", "text");
    install("orphan", "#!/missing\n");
    install("loop", "#!./loop\n");
    close(create("plain", "#!/bin/sh\n"));
    for (char **path = (char *[]){"missing", ".", "plain", "text", "orphan", "loop", NULL}; *path; path++)
        show(*path, execv(*path, none));
    SHOW(execv("/bin/sh", (char *[]){memset(calloc(1, 200001), 'x', 200000), NULL}));
    MUST(dup2(1, 40));
    MUST(dup3(1, 41, O_CLOEXEC));
    handle(SIGUSR1, count_signal, 0);
    signal(SIGUSR2, SIG_IGN);
    alarm(100);
    spawn(execute_self, 0);
    sleep_forever(NULL);
}

CASE(spawning) {
    pid_t child;
    install("script", "#!/usr/bin/env sh\necho \"$0 $1\" | tr a-z A-Z; exit 6\n");
    install("nested", "#!./script  two words \n");
    for (char **path = (char *[]){"./script", "./nested", "./missing", NULL}; *path; path++)
        if (SHOW(posix_spawn(&child, *path, NULL, NULL, (char *[]){"name", "one", NULL}, environ)) == 0) reap(child);
    SHOW(system("cp /bin/echo echo && ./echo copied > out; (cat out; exit 2) | cat; sleep 9 & kill -9 $!; wait $! 2> /dev/null"));
    reap(CHILD(fexecve(MUST(open("/bin/echo", O_RDONLY)), (char *[]){"echo", "descriptor", NULL}, environ)));
}

CASE(shared_memory) {
    struct { sem_t turn[2]; pthread_mutex_t mutex; int count; } *shared = shared_page();
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutex_init(&shared->mutex, &attributes);
    for (int i = 0; i < 2; i++) sem_init(&shared->turn[i], 1, 0);
    pid_t child = CHILD({
        pthread_mutex_lock(&shared->mutex);
        for (int i = 0; i < 10; i++) sem_wait(&shared->turn[0]), shared->count *= 2, sem_post(&shared->turn[1]);
        usleep(2000);
    });
    for (int i = 0; i < 10; i++) shared->count++, sem_post(&shared->turn[0]), sem_wait(&shared->turn[1]);
    SHOW(shared->count);
    SHOW(pthread_mutex_lock(&shared->mutex) == EOWNERDEAD);
    reap(child);

    // The two processes map the file at different addresses.
    int fd = create("file", "");
    MUST(ftruncate(fd, PAGE));
    sem_t *semaphore = (sem_t *)map(fd, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED);
    sem_init(semaphore, 1, 0);
    child = CHILD(usleep(5000), sem_post((sem_t *)map(fd, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED)));
    SHOW(sem_wait(semaphore));
    reap(child);
}

CASE(spinning_on_shared_memory) {
    volatile int *flag = shared_page();
    pid_t child = CHILD(while (!*flag) {});
    usleep(2000);
    *flag = 1;
    reap(child);
}

CASE(segments) {
    struct shmid_ds status;
    int id = MUST(shmget(IPC_PRIVATE, 100, 0600));
    char *bytes = (char *)MUST(shmat(id, NULL, 0));
    SHOW(shmctl(id, IPC_RMID, NULL));
    reap(CHILD({
        strcpy((char *)MUST(shmat(id, NULL, 0)), "from the child");
        MUST(shmctl(id, IPC_STAT, &status));
        printf("%ld %ld %o %d\n", status.shm_segsz, status.shm_nattch, status.shm_perm.mode & 0777, status.shm_cpid == getppid());
    }));
    puts(bytes);
    SHOW(shmat(id, bytes, 0));
    SHOW(shmdt(buffer));
    SHOW(shmdt(bytes));
    SHOW(shmctl(id, IPC_STAT, &status));
    SHOW(shmget(IPC_PRIVATE, 0, 0600));
}

static int lock_byte(int fd, int command, int offset) {
    return fcntl(fd, command, &(struct flock){.l_type = F_WRLCK, .l_start = offset, .l_len = 1});
}

CASE(locks_between_processes) {
    int fd = create("file", ""), ready[2];
    MUST(flock(fd, LOCK_EX));
    MUST(lock_byte(fd, F_SETLK, 0));
    MUST(lock_byte(fd, F_OFD_SETLK, 1));
    reap(CHILD({
        int other = MUST(open("file", O_RDWR));
        struct flock held = {.l_type = F_RDLCK, .l_len = 1};
        SHOW(flock(fd, LOCK_EX | LOCK_NB));
        SHOW(flock(other, LOCK_EX | LOCK_NB));
        SHOW(lock_byte(fd, F_SETLK, 0));
        SHOW(lock_byte(fd, F_OFD_SETLK, 1));
        SHOW(lock_byte(other, F_OFD_SETLK, 1));
        SHOW(fcntl(fd, F_GETLK, &held) == 0 && held.l_pid == getppid());
    }));
    // Whichever process waits second gets the error, and its exit releases its lock.
    MUST(pipe(ready));
    pid_t child = CHILD({
        MUST(lock_byte(fd, F_SETLK, 2));
        CHILD({
            MUST(lock_byte(fd, F_SETLK, 3));
            MUST(write(ready[1], "", 1));
            _exit(lock_byte(fd, F_SETLKW, 2) == -1 && errno == EDEADLK);
        });
        MUST(read(ready[0], buffer, 1));
        int deadlocks = lock_byte(fd, F_SETLKW, 3) == -1 && errno == EDEADLK, status;
        close(fd);
        MUST(wait(&status));
        SHOW(deadlocks + WEXITSTATUS(status));
    });
    reap(child);
    child = CHILD(pause());
    close(fd);
    fd = MUST(open("file", O_RDWR));
    SHOW(flock(fd, LOCK_EX | LOCK_NB));
    kill(child, SIGKILL);
    SHOW(flock(fd, LOCK_EX));
    reap(child);
}

CASE(shared_listener) {
    int listener = tcp(0);
    struct sockaddr bound;
    MUST(bind(listener, address("127.0.0.1", 0), 16));
    MUST(listen(listener, 8));
    MUST(getsockname(listener, &bound, &(socklen_t){16}));
    for (int i = 0; i < 3; i++) CHILD(MUST(write(MUST(accept(listener, NULL, NULL)), "hi", 2)));
    close(listener);
    for (int i = 0; i < 3; i++) {
        int fd = tcp(0);
        MUST(connect(fd, &bound, 16));
        SHOW_READ(recv(fd, buffer, 100, MSG_WAITALL));
        reap(-1);
    }
    SHOW(connect(tcp(0), &bound, 16));
}

static void show_info(int signal, siginfo_t *info, void *context) {
    printf("code %d, value %d, own %d\n", info->si_code, info->si_value.sival_int, info->si_pid == getpid());
}

CASE(queued_signals) {
    sigaction(SIGRTMIN, &(struct sigaction){.sa_sigaction = show_info, .sa_flags = SA_SIGINFO}, NULL);
    block(SIGRTMIN);
    MUST(sigqueue(getpid(), SIGRTMIN, (union sigval){1}));
    reap(CHILD(MUST(sigqueue(getppid(), SIGRTMIN, (union sigval){2}))));
    MUST(kill(getpid(), SIGRTMIN));
    MUST(sigprocmask(SIG_UNBLOCK, only(SIGRTMIN), NULL));
    puts("done");
}

CASE(signal_descriptors) {
    struct signalfd_siginfo info;
    struct epoll_event event = {EPOLLIN | EPOLLET};
    block(SIGCHLD);
    int fd = MUST(signalfd(-1, only(SIGCHLD), SFD_NONBLOCK)), epoll = MUST(epoll_create1(0));
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event));
    SHOW(read(fd, &info, sizeof info));
    SHOW(read(fd, &info, 1));
    for (int i = 0; i < 2; i++) {
        pid_t child = CHILD(usleep(2000), _exit(i + 8));
        SHOW(epoll_wait(epoll, &event, 1, -1));
        SHOW(read(fd, &info, sizeof info));
        printf("%d %d %d %d\n", info.ssi_signo, info.ssi_code, info.ssi_status, info.ssi_pid == child);
        SHOW(events_of(fd));
        reap(child);
    }
}

CASE(signal_driven_io) {
    int fds[2];
    block(SIGIO);
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, fds));
    SHOW(ioctl(fds[0], FIOASYNC, &(int){1}));
    SHOW(fcntl(fds[0], F_SETOWN, getpid()));
    SHOW(fcntl(fds[0], F_GETOWN) == getpid());
    SHOW(sigtimedwait(only(SIGIO), NULL, &(struct timespec){0, 1000000}));
    reap(CHILD(MUST(write(fds[1], "x", 1))));
    SHOW(sigwaitinfo(only(SIGIO), NULL));
}

static void post(union sigval semaphore) { sem_post(semaphore.sival_ptr); }

CASE(timers) {
    struct itimerval left;
    siginfo_t info;
    timer_t timer;
    sem_t fired;
    handle(SIGALRM, count_signal, 0);
    SHOW(alarm(100));
    reap(CHILD(SHOW(alarm(0))));
    SHOW(alarm(0) > 90);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){{0, 2000}, {0, 2000}}, NULL));
    while (handled < 3) pause();
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){}, &left));
    SHOW(left.it_interval.tv_usec);

    block(SIGUSR1);
    MUST(timer_create(CLOCK_MONOTONIC, &(struct sigevent){{9}, SIGUSR1, SIGEV_SIGNAL}, &timer));
    MUST(timer_settime(timer, 0, &(struct itimerspec){{0, 1000000}, {0, 1000000}}, NULL));
    usleep(10000);
    SHOW(sigwaitinfo(only(SIGUSR1), &info));
    printf("%d %d %d\n", info.si_code, info.si_value.sival_int, timer_getoverrun(timer) >= 5);
    SHOW(timer_delete(timer));
    SHOW(timer_delete(timer));

    sem_init(&fired, 0, 0);
    struct sigevent in_thread = {.sigev_value.sival_ptr = &fired, .sigev_notify = SIGEV_THREAD, .sigev_notify_function = post};
    MUST(timer_create(CLOCK_REALTIME, &in_thread, &timer));
    MUST(timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){{}, in_millis(CLOCK_REALTIME, 2)}, NULL));
    SHOW(sem_wait(&fired));
    reap(CHILD({
        MUST(setitimer(ITIMER_PROF, &(struct itimerval){{}, {0, 1000}}, NULL));
        for (;;) getppid();
    }));
    signal(SIGALRM, SIG_DFL);
    ualarm(1000, 0);
    pause();
}

CASE(missing_loader) {
    struct stat status;
    int self = MUST(open(SELF, O_RDONLY));
    MUST(fstat(self, &status));
    char *bytes = map(self, status.st_size, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    // The first occurrence is the path of the loader.
    memcpy(memmem(bytes, status.st_size, "/ld-", 4), "/no-", 4);
    int copy = create("copy", "");
    MUST(write(copy, bytes, status.st_size));
    MUST(fchmod(copy, 0755));
    close(copy);
    handle(SIGUSR1, count_signal, 0);
    SHOW(execl("copy", "copy", NULL));
    raise(SIGUSR1);
    SHOW(handled);
}

static int in_vfork[2];

// Starts `other`, and waits in `vfork` for a child that lives as long as this process.
static void wait_in_vfork(void *(*other)(void *)) {
    int alive[2];
    MUST(pipe(in_vfork));
    MUST(pipe2(alive, O_CLOEXEC));
    spawn(other, 0);
    if (vfork() == 0) {
        close(alive[1]);
        _exit(write(in_vfork[1], "", 1) != 1 || read(alive[0], buffer, 1) != 0);
    }
}

static void *terminate_process(void *unused) {
    MUST(read(in_vfork[0], buffer, 1));
    kill(getpid(), SIGTERM);
    sleep(5);
    _exit(7);
}

CASE(fatal_signal_during_vfork) { reap(CHILD(wait_in_vfork(terminate_process))); }

CASE(older_calls) {
    struct stat status;
    struct rlimit stack;
    long head, len;
    int fd = create("file", "");
    SHOW(syscall(SYS_setfsuid, -1) == getuid() && syscall(SYS_setfsgid, -1) == getgid());
    SHOW(syscall(SYS_ioprio_set, 1, 0, 0));
    SHOW(syscall(SYS_ioprio_get, 1, 0) >= 0);
    SHOW(syscall(SYS_sched_setparam, 0, &(int){0}));
    SHOW(syscall(SYS_sched_setparam, 0, &(int){1}));
    SHOW(syscall(SYS_personality, 0xffffffff) >= 0);
    SHOW(syscall(SYS_utime, "file", (long[]){1, 2}));
    SHOW(fstat(fd, &status) ?: status.st_mtime);
    SHOW(syscall(SYS_utimes, "file", (long[]){1, 0, 3, 0}));
    SHOW(fstat(fd, &status) ?: status.st_mtime);
    SHOW(syscall(SYS_futimesat, fd, NULL, (long[]){1, 0, 4, 5}));
    SHOW(fstat(fd, &status) ?: status.st_mtime * 1000000000 + status.st_mtim.tv_nsec);
    SHOW(syscall(SYS_utimes, "file", (long[]){1, 0, 3, 1000000}));
    SHOW(syscall(SYS_utime, "missing", NULL));
    SHOW(syscall(SYS_utime, "file", NULL) ?: fstat(fd, &status) ?: status.st_mtime > 4);
    SHOW(syscall(SYS_sched_rr_get_interval, 0, &(struct timespec){0}));
    struct { long inode, next; unsigned short len; char name[]; } *entry;
    long entries[64], listed = SHOW(syscall(SYS_getdents, open(".", O_RDONLY), entries, sizeof entries));
    for (long at = 0; at < listed; at += entry->len) {
        entry = (void *)((char *)entries + at);
        if (strcmp(entry->name, "file") == 0) SHOW(((char *)entry)[entry->len - 1] == DT_REG);
    }
    // The host's policy decides the results of these calls.
    if (!args[0]) return;
    SHOW(syscall(SYS_get_robust_list, 0, &head, &len) == 0 && head != 0 && len == 24);
    SHOW(getrlimit(RLIMIT_STACK, &stack) == 0 && stack.rlim_cur == 8 << 20);
    SHOW(setrlimit(RLIMIT_STACK, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY}) == 0);
    for (long *call = (long[]){SYS_mincore, SYS_seccomp, 0}; *call; call++)
        SHOW(syscall(*call, 0, 0, 0, 0) == -1 && errno == ENOSYS);
}

// The remaining cases run only under the supervisor.

static void *signal_and_execute(void *unused) {
    block(SIGHUP);
    MUST(read(in_vfork[0], buffer, 1));
    kill(getpid(), SIGHUP);
    execl(SELF, "name", "take_hangup", NULL);
    return NULL;
}

CASE(take_hangup) { _exit(sigtimedwait(only(SIGHUP), NULL, &(struct timespec){}) != SIGHUP); }

static volatile int is_leaving;

static void *signal_process(void *unused) {
    while (!is_leaving) getppid();
    kill(getpid(), SIGHUP);
    usleep(20000);
    _exit(!handled);
}

// Sends a signal to a process whose main thread is about to lose its chance of handling it. Prints
// the number of signals that are lost.
CASE(signal_for_leaving_thread) {
    int lost = 0, status;
    handle(SIGHUP, count_signal, 0);
    for (int round = 0; round < 12; round++) {
        CHILD({
            if (strcmp(args[0], "exec") == 0) wait_in_vfork(signal_and_execute);
            spawn(signal_process, 0);
            is_leaving = 1;
            if (strcmp(args[0], "exit") == 0) syscall(SYS_exit, 0);
            block(SIGHUP);
            sleep_forever(NULL);
        });
        MUST(wait(&status));
        lost += status != 0;
    }
    SHOW(lost);
}

static void *print_later(void *unused) {
    sleep(2);
    puts("still running");
    return NULL;
}

CASE(sync_beside_thread) {
    int fd = create("file", "data");
    spawn(print_later, 0);
    puts("ready");
    usleep(100000);
    fsync(fd);
    puts("synced");
}

CASE(wake_child) {
    sem_t *semaphore = shared_page();
    sem_init(semaphore, 1, 0);
    CHILD(sem_wait(semaphore));
    puts("ready");
    sleep(1);
    sem_post(semaphore);
}

static long micros(struct rusage usage) { return usage.ru_utime.tv_sec * 1000000 + usage.ru_utime.tv_usec; }

// A grandchild uses both simulated and real CPU time.
CASE(busy_grandchild) {
    struct rusage own, children, reaped;
    pid_t child = CHILD(waitpid(CHILD({
        while (nanos(CLOCK_PROCESS_CPUTIME_ID) < 2000000) {}
        for (volatile long i = 0; i < 200000000; i++) {}
    }), NULL, 0));
    MUST(waitid(P_PID, child, &(siginfo_t){}, WEXITED | WNOWAIT));
    MUST(getrusage(RUSAGE_CHILDREN, &children));
    SHOW(micros(children) == 0);
    MUST(wait4(child, NULL, 0, &reaped));
    MUST(getrusage(RUSAGE_CHILDREN, &children));
    MUST(getrusage(RUSAGE_SELF, &own));
    SHOW(micros(reaped) >= 2000 && micros(children) == micros(reaped));
    SHOW(micros(own) < 2000);
}

CASE(fork_until_limit) {
    int count = 1;
    for (pid_t child; (child = fork()) != -1; count++)
        if (child == 0) _exit(0);
    printf("%d: %s\n", count, strerror(errno));
    MUST(wait(NULL));
    reap(CHILD());
}

CASE(random_bytes) { printf("%lx\n", *(unsigned long *)getauxval(AT_RANDOM)); }

// Keeps creating processes, next to one that has left the session.
CASE(churn) {
    CHILD(spawn(sleep_forever, 0), setsid(), sleep_forever(NULL));
    puts("ready");
    for (;;) waitpid(CHILD(execl(SELF, "name", "nothing", NULL)), NULL, 0);
}

CASE(nothing) {}

// Changes two files in a child, one of them through a mapping that only the child has.
CASE(write_in_child) {
    int written = create("written", "old"), stored = create("stored", "old"), unrelated = create("other", "old");
    MUST(fsync(written));
    MUST(fsync(stored));
    MUST(fsync(MUST(open(".", O_RDONLY))));
    int ready[2];
    MUST(pipe(ready));
    CHILD({
        char *bytes = map(stored, 3, PROT_READ | PROT_WRITE, MAP_SHARED);
        MUST(write(ready[1], "", 1));
        usleep(50000);
        memcpy(bytes, "new", 3);
        MUST(pwrite(written, "new", 3, 0));
        puts("ready");
        pause();
    });
    MUST(read(ready[0], buffer, 1));
    map(unrelated, 3, PROT_READ, MAP_SHARED);
    pause();
}
