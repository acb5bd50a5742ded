// Conformance cases for threads, futexes, signals, clocks and the identity of the process.

#include "common.h"
#include <pwd.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <x86intrin.h>

static int word, other_word, ends[2];
static volatile int count, done;

static long futex(void *address, int operation, int value, void *timeout, int third) {
    return syscall(SYS_futex, address, operation, value, timeout, &other_word, third);
}

static void *wait_for_bits(void *bits) {
    return (void *)futex(&word, FUTEX_WAIT_BITSET, 0, NULL, (long)bits);
}

CASE(futexes) {
    SHOW(futex(&word, FUTEX_WAIT, 1, NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT_PRIVATE, 0, &(struct timespec){0, 1000000}, 0));
    SHOW(futex(&word, FUTEX_WAIT, 0, &(struct timespec){0, -1}, 0));
    SHOW(futex(&word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, &(struct timespec){1, 0}, -1));
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, NULL, 0));
    SHOW(futex((char *)&word + 1, FUTEX_WAKE, 1, NULL, 0));
    SHOW(futex(NULL, FUTEX_WAIT, 0, NULL, 0));
    SHOW(futex(&word, FUTEX_WAKE, 1, NULL, 0));
    SHOW(futex(&word, FUTEX_CMP_REQUEUE, 0, (void *)1, 7));
    pthread_t first = spawn(wait_for_bits, 1), second = spawn(wait_for_bits, 2);
    for (int moved = 0; moved < 2; sched_yield())
        moved += MUST(futex(&word, FUTEX_CMP_REQUEUE, 0, (void *)2, 0));
    SHOW(futex(&word, FUTEX_WAKE, 9, NULL, 0));
    SHOW(futex(&other_word, FUTEX_WAKE_BITSET, 9, NULL, 2));
    SHOW(join(second));
    SHOW(futex(&other_word, FUTEX_WAKE, 9, NULL, 0));
    SHOW(join(first));
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;

static void *take_turns(void *turn) {
    for (int i = 0; i < 20; i++) {
        pthread_mutex_lock(&mutex);
        while (count % 4 != (long)turn) pthread_cond_wait(&condition, &mutex);
        sched_yield();
        count++;
        pthread_cond_broadcast(&condition);
        pthread_mutex_unlock(&mutex);
    }
    return (void *)(long)(gettid() != getpid());
}

CASE(mutexes_and_conditions) {
    pthread_t threads[4];
    for (int i = 0; i < 4; i++) threads[i] = spawn(take_turns, i);
    for (int i = 0; i < 4; i++) SHOW(join(threads[i]));
    SHOW(count);
    pthread_mutex_lock(&mutex);
    struct timespec deadline = in_millis(CLOCK_REALTIME, 2);
    SHOW(pthread_cond_timedwait(&condition, &mutex, &deadline));
    deadline = in_millis(CLOCK_MONOTONIC, 2);
    SHOW(pthread_cond_clockwait(&condition, &mutex, CLOCK_MONOTONIC, &deadline));
    SHOW(nanos(CLOCK_MONOTONIC) >= deadline.tv_sec * 1000000000 + deadline.tv_nsec);
    deadline = in_millis(CLOCK_REALTIME, 2);
    SHOW(pthread_mutex_timedlock(&mutex, &deadline));
}

static void *pause_forever(void *unused) {
    for (;;) pause();
    return NULL;
}

static void *outlive(void *main_thread) {
    SHOW(join((pthread_t)main_thread));
    spawn(pause_forever, 0);
    exit(7);
}

CASE(thread_exits) {
    pthread_t thread = spawn(pause_forever, 0);
    SHOW(pthread_tryjoin_np(thread, NULL));
    SHOW(pthread_cancel(thread));
    SHOW(join(thread) == (long)PTHREAD_CANCELED);
    spawn(outlive, pthread_self());
    pthread_exit((void *)5);
}

static void count_signal(int signal) { count++; }

static sigset_t *only(int signal) {
    static __thread sigset_t set;
    sigemptyset(&set);
    if (signal) sigaddset(&set, signal);
    return &set;
}

static int is_blocked(int signal) {
    sigset_t set;
    sigprocmask(SIG_BLOCK, NULL, &set);
    return sigismember(&set, signal);
}

static int is_pending(int signal) {
    sigset_t set;
    sigpending(&set);
    return sigismember(&set, signal);
}

CASE(signal_masks) {
    handle(SIGUSR1, count_signal, 0);
    SHOW(sigaction(SIGKILL, &(struct sigaction){.sa_handler = SIG_IGN}, NULL));
    SHOW(kill(getpid(), 0));
    SHOW(kill(getpid(), 99));
    SHOW(raise(SIGWINCH));
    SHOW(kill(getpid(), SIGUSR1) ?: count);
    sigprocmask(SIG_BLOCK, only(SIGUSR1), NULL);
    raise(SIGUSR1);
    raise(SIGUSR1);
    SHOW(is_pending(SIGUSR1));
    SHOW(sigprocmask(SIG_UNBLOCK, only(SIGUSR1), NULL) ?: count);
    sigprocmask(SIG_BLOCK, only(SIGUSR1), NULL);
    raise(SIGUSR1);
    handle(SIGUSR1, SIG_IGN, 0);
    SHOW(is_pending(SIGUSR1));
    handle(SIGUSR2, count_signal, SA_RESETHAND);
    SHOW(raise(SIGUSR2) ?: count);
    SHOW(raise(SIGUSR2));
}

static void raise_again(int signal) {
    if (++count == 1) raise(signal);
}

static void show_pending(int signal) {
    printf("handler of %d, with SIGUSR2 pending: %d\n", signal, is_pending(SIGUSR2));
}

CASE(nested_signals) {
    handle(SIGUSR1, raise_again, 0);
    SHOW(raise(SIGUSR1) ?: count);
    struct sigaction action = {.sa_handler = show_pending};
    for (int i = 0; i < 2; i++) {
        sigaction(SIGUSR1, &action, NULL);
        sigaction(SIGUSR2, &action, NULL);
        sigfillset(&action.sa_mask);
        sigprocmask(SIG_SETMASK, &action.sa_mask, NULL);
        raise(SIGUSR2);
        raise(SIGUSR1);
        SHOW(sigprocmask(SIG_SETMASK, only(0), NULL));
    }
}

static void *interrupt_until_done(void *target) {
    while (!done) {
        pthread_kill((pthread_t)target, SIGUSR1);
        usleep(1000);
    }
    return NULL;
}

static void *write_after_signals(void *unused) {
    for (int first = count; count < first + 5;) usleep(1000);
    return (void *)write(ends[1], "x", 1);
}

CASE(interrupted_calls) {
    MUST(pipe(ends));
    handle(SIGUSR1, count_signal, 0);
    pthread_t interrupter = spawn(interrupt_until_done, pthread_self());
    SHOW(read(ends[0], buffer, 1));
    SHOW(futex(&word, FUTEX_WAIT, 0, NULL, 0));
    long written = write(ends[1], calloc(1 << 20, 1), 1 << 20);
    SHOW(written > 0 && written < 1 << 20);
    MUST(pipe(ends));
    handle(SIGUSR1, count_signal, SA_RESTART);
    struct timespec left;
    SHOW(nanosleep(&(struct timespec){1000, 0}, &left));
    SHOW(left.tv_sec > 900 && left.tv_sec <= 1000);
    struct timeval timeout = {1000, 0};
    SHOW(select(0, NULL, NULL, NULL, &timeout));
    SHOW(timeout.tv_sec > 900 && timeout.tv_sec < 1000);
    SHOW(poll(NULL, 0, -1));
    SHOW(epoll_wait(epoll_create1(0), (void *)buffer, 1, -1));
    SHOW(pause());
    spawn(write_after_signals, 0);
    SHOW_READ(read(ends[0], buffer, 1));
    done = 1;
    join(interrupter);
}

static void *wait_for_signal(void *unused) {
    return (void *)(long)sigwaitinfo(only(SIGUSR1), NULL);
}

CASE(waiting_for_signals) {
    handle(SIGUSR1, count_signal, 0);
    sigprocmask(SIG_BLOCK, only(SIGUSR1), NULL);
    raise(SIGUSR1);
    SHOW(sigsuspend(only(0)));
    SHOW(10 * count + is_blocked(SIGUSR1));
    kill(getpid(), SIGUSR1);
    SHOW(ppoll(NULL, 0, &(struct timespec){0, 1000000}, only(SIGUSR1)));
    SHOW(ppoll(NULL, 0, NULL, only(0)));
    raise(SIGUSR1);
    SHOW(pselect(0, NULL, NULL, NULL, NULL, only(0)));
    raise(SIGUSR1);
    SHOW(epoll_pwait(epoll_create1(0), (void *)buffer, 1, -1, only(0)));
    SHOW(10 * count + is_blocked(SIGUSR1));
    SHOW(sigtimedwait(only(SIGUSR1), NULL, &(struct timespec){0, 1000000}));
    kill(getpid(), SIGUSR1);
    siginfo_t info;
    SHOW(sigwaitinfo(only(SIGUSR1), &info));
    SHOW(info.si_pid == getpid());
    pthread_t waiter = spawn(wait_for_signal, 0);
    usleep(2000);
    kill(getpid(), SIGUSR1);
    SHOW(join(waiter));
    SHOW(count);
}

CASE(broken_pipe) {
    MUST(pipe(ends));
    close(ends[0]);
    handle(SIGPIPE, count_signal, SA_RESETHAND);
    SHOW(write(ends[1], "x", 1));
    SHOW(count);
    SHOW(write(ends[1], "x", 1));
}

CASE(aborting) {
    handle(SIGABRT, show_pending, 0);
    spawn(pause_forever, 0);
    abort();
}

static sigjmp_buf recovery;
static char *guarded;

static void recover(int signal, siginfo_t *info, void *context) {
    stack_t stack;
    sigaltstack(NULL, &stack);
    printf("signal %d, stack flags %d, guarded %d\n", signal, stack.ss_flags, info->si_addr == guarded);
    if (info->si_addr != guarded) siglongjmp(recovery, 1);
    mprotect(guarded, PAGE, PROT_READ | PROT_WRITE);
}

static int recurse(volatile int depth) { return depth < 0 ? 0 : recurse(depth + 1) + depth; }

static void *cause_faults(void *unused) {
    MUST(sigaltstack(&(stack_t){.ss_sp = buffer, .ss_size = sizeof buffer}, NULL));
    SHOW(*(volatile char *)guarded = 5);
    if (!sigsetjmp(recovery, 1)) recurse(0);
    if (!sigsetjmp(recovery, 1)) __builtin_trap();
    if (!sigsetjmp(recovery, 1)) SHOW(100 / count);
    return NULL;
}

static void handle_faults(void) {
    struct sigaction action = {.sa_sigaction = recover, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    MUST(sigaction(SIGSEGV, &action, NULL) | sigaction(SIGILL, &action, NULL));
    MUST(sigaction(SIGFPE, &action, NULL));
    guarded = map(-1, PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS);
}

CASE(fault_handlers) {
    handle_faults();
    join(spawn(cause_faults, 0));
    // Without an alternate stack, the handler cannot run.
    join(spawn((void *)recurse, 0));
}

static void *read_counter(void *unused) {
    SHOW(__rdtsc() > 0);
    SHOW(is_blocked(SIGSEGV) + is_blocked(SIGTRAP));
    return NULL;
}

CASE(rdtsc_with_blocked_signals) {
    handle_faults();
    sigset_t all, previous;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &previous);
    join(spawn(read_counter, 0));
    read_counter(NULL);
    sigprocmask(SIG_SETMASK, &previous, NULL);
    read_counter(NULL);
    SHOW(*(volatile char *)guarded = 5);
}

CASE(clocks) {
    struct timespec time_value;
    for (int clock = 0; clock < 8; clock++) {
        long before = nanos(clock);
        SHOW(clock_getres(clock, &time_value) ?: nanos(clock) >= before);
    }
    SHOW(clock_gettime(99, &time_value));
    SHOW(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, NULL));
    long start = nanos(CLOCK_MONOTONIC);
    SHOW(usleep(3000));
    SHOW(nanos(CLOCK_MONOTONIC) - start >= 3000000);
    while (nanos(CLOCK_MONOTONIC) - start < 5000000) {}
    SHOW(nanosleep(&(struct timespec){0, 1000000000}, NULL));
    SHOW(nanosleep(&(struct timespec){-1, 0}, NULL));
    SHOW(clock_nanosleep(99, 0, &(struct timespec){0, 1}, NULL));
    SHOW(clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){0, 1}, NULL));
    time_value = in_millis(CLOCK_REALTIME, 2);
    SHOW(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &time_value, NULL));
    struct timeval now;
    SHOW(gettimeofday(&now, NULL));
    SHOW(labs(now.tv_sec - time_value.tv_sec) < 100 && labs(time(NULL) - now.tv_sec) < 100);
    SHOW(labs(syscall(SYS_time, NULL) - now.tv_sec) < 100);
    SHOW(alarm(0));
    struct rusage usage;
    SHOW(getrusage(RUSAGE_SELF, &usage));
    SHOW(getrusage(9, &usage));
}

CASE(identity) {
    struct utsname name;
    SHOW(uname(&name));
    printf("%s %s\n", name.sysname, name.machine);
    SHOW(gettid() == getpid() && getuid() == geteuid());
    SHOW(setuid(getuid()));
    SHOW(setgid(getgid()));
    SHOW(getpwuid(0)->pw_uid);
    SHOW(getrandom(buffer, 300, 0));
    SHOW(getrandom(buffer, 1, 0x100));
    SHOW(syscall(SYS_getrandom, NULL, 1, 0));
    struct rlimit limit;
    SHOW(getrlimit(RLIMIT_CORE, &limit) ?: limit.rlim_max);
    SHOW(getrlimit(99, &limit));
    struct sysinfo info;
    SHOW(sysinfo(&info) ?: info.totalram > 0);
    cpu_set_t cpus;
    SHOW(sched_getaffinity(0, sizeof cpus, &cpus) ?: CPU_ISSET(sched_getcpu(), &cpus));
    struct sched_param priority = {9};
    SHOW(sched_getparam(0, &priority) ?: priority.sched_priority);
    SHOW(prctl(PR_SET_NAME, "renamed") ?: prctl(PR_GET_NAME, buffer));
    puts(buffer);
    SHOW(wait(NULL));
}
