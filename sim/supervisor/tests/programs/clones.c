// Programs with state that a plain fork loses. The snapshot is taken while they sleep.

#include "common.h"
#include <cpuid.h>
#include <sys/shm.h>
#include <sys/wait.h>

#define RW (PROT_READ | PROT_WRITE)
#define PRIVATE (MAP_PRIVATE | MAP_ANONYMOUS)
#define SHARED (MAP_SHARED | MAP_ANONYMOUS)

static void await_snapshot(void) {
    puts("ready");
    sleep(1);
}

static int sized(int fd, long len) {
    MUST(ftruncate(fd, len));
    return fd;
}

static void show_child(void) {
    int status;
    MUST(wait(&status));
    SHOW(status);
}

CASE(shared_memory) {
    long len = 1L << 30;
    char *sparse = map(-1, len, RW, SHARED | MAP_NORESERVE);
    int id = MUST(shmget(IPC_PRIVATE, PAGE, 0600));
    char *segment = shmat(id, NULL, 0);
    sparse[0] = 1, sparse[PAGE] = 2, sparse[len - 1] = 3, *segment = 4;
    MUST(mprotect(sparse + PAGE, PAGE, PROT_NONE));
    if (!fork()) {
        SHOW(syscall(SYS_futex, sparse, FUTEX_WAIT, 1, NULL));
        sparse[len / 2]++, sparse[len - 1]++, ++*segment;
        exit(0);
    }
    await_snapshot();
    SHOW(syscall(SYS_futex, sparse, FUTEX_WAKE, 1));
    show_child();
    SHOW(access(sparse + PAGE, F_OK));
    MUST(mprotect(sparse + PAGE, PAGE, RW));
    printf("%d %d %d %d\n", sparse[PAGE]++, sparse[len / 2], sparse[len - 1], *segment);
    struct shmid_ds status;
    MUST(shmctl(id, IPC_STAT, &status));
    SHOW(status.shm_nattch);
    MUST(shmdt(segment));
}

CASE(mapped_files) {
    int fd = sized(create("file", "a"), 2 * PAGE), jit = sized(memfd_create("jit", 0), PAGE);
    char *shared = map(fd, 2 * PAGE, RW, MAP_SHARED), *private = map(fd, 2 * PAGE, RW, MAP_PRIVATE);
    char *code = map(jit, PAGE, RW, MAP_SHARED);
    int (*function)(void) = (void *)map(jit, PAGE, PROT_READ | PROT_EXEC, MAP_SHARED);
    memcpy(code, "\xb8\x01\0\0\0\xc3", 6); // return 1
    ++*shared, private[PAGE] = 7;
    MUST(mprotect(private, 2 * PAGE, PROT_READ));
    await_snapshot();
    ++*shared, code[1]++;
    printf("%d %d %d %d\n", *private, private[PAGE], shared[PAGE]++, function());
    MUST(msync(shared, PAGE, MS_SYNC));
    show_file("file");
    sized(fd, 0), sized(jit, 9 * PAGE);
}

CASE(fork_advice) {
    char *wiped = map(-1, PAGE, RW, PRIVATE), *absent = map(-1, PAGE, RW, SHARED);
    MUST(madvise(wiped, PAGE, MADV_WIPEONFORK));
    MUST(madvise(absent, PAGE, MADV_DONTFORK));
    *wiped = *absent = 1;
    await_snapshot();
    if (fork()) show_child();
    SHOW(*wiped);
    SHOW(*absent);
}

CASE(seams) {
    char *first = mmap((void *)0x10000000, PAGE, RW, PRIVATE | MAP_FIXED, -1, 0);
    *first = *(char *)sbrk(PAGE) = 1;
    await_snapshot();
    MUST(mmap(first + PAGE, PAGE, RW, PRIVATE | MAP_FIXED, -1, 0));
    first[PAGE] = *(char *)sbrk(PAGE) = 2;
    SHOW_READ(read(open("/proc/self/maps", O_RDONLY), buffer, sizeof buffer));
    first = (char *)MUST(mremap(first, 2 * PAGE, 4 * PAGE, MREMAP_MAYMOVE));
    printf("%p %d %d\n", first, first[0], first[PAGE]);
    SHOW(mremap(first, 8 * PAGE, 9 * PAGE, MREMAP_MAYMOVE));
}

static void slow_handler(int signal) {
    sleep(1);
    printf("signal %d at %p\n", signal, &signal);
}

static void *hold_state(void *argument) {
    static __thread volatile long index;
    index = (long)argument;
    long mask = 1L << (40 + index);
    MUST(syscall(SYS_rt_sigprocmask, SIG_BLOCK, &mask, NULL, 8));
    MUST(sigaltstack(&(stack_t){map(-1, 16 * PAGE, RW, PRIVATE), 0, 16 * PAGE}, NULL));
    __builtin_ia32_ldmxcsr(0x1f80 | index << 13);
    raise(41 + index);
    if (index == 1) sleep(1);
    raise(SIGUSR1), raise(SIGUSR1);
    unsigned a, b, c, d;
    __cpuid(0, a, b, c, d);
    MUST(syscall(SYS_rt_sigprocmask, SIG_BLOCK, NULL, &mask, 8));
    printf("%ld %lx %x %x %llu\n", index, mask, __builtin_ia32_stmxcsr(), a, __builtin_ia32_rdtsc());
    return NULL;
}

CASE(threads) {
    handle(SIGUSR1, slow_handler, SA_ONSTACK);
    handle(SIGCONT, slow_handler, 0);
    pthread_t threads[] = {spawn(hold_state, 1), spawn(hold_state, 2)};
    puts("ready");
    hold_state((void *)3);
    join(threads[0]), join(threads[1]);
}

CASE(exited_main_thread) {
    handle(SIGUSR1, slow_handler, SA_ONSTACK);
    spawn(hold_state, 1);
    puts("ready");
    syscall(SYS_exit, 0);
}

// Both signals are sent at once, and the handler that starts first blocks the other one.
CASE(pending_signal) {
    struct sigaction action = {.sa_handler = slow_handler};
    sigfillset(&action.sa_mask);
    sigaction(SIGSYS, &action, NULL);
    handle(SIGHUP, slow_handler, 0);
    sigprocmask(SIG_BLOCK, &action.sa_mask, NULL);
    raise(SIGHUP), raise(SIGSYS);
    puts("ready");
    sigprocmask(SIG_UNBLOCK, &action.sa_mask, NULL);
}

static volatile int is_released;

static void *release(void *unused) {
    usleep(100);
    puts("ready");
    usleep(7000);
    is_released = 1;
    return NULL;
}

CASE(spinning) {
    spawn(release, 0);
    while (!is_released) {}
}

CASE(in_vfork) {
    puts("ready");
    if (!vfork()) {
        usleep(20000);
        is_released = 1;
        execl("/bin/sleep", "sleep", "1", NULL);
    }
    show_child();
    SHOW(is_released);
    SHOW(system("exit 3"));
}

// Leaves a copied, a forked and an executed process behind, each with two threads.
CASE(family) {
    spawn((void *)pause, 0);
    await_snapshot();
    if (!fork()) exit(0);
    if (!fork()) execl("/proc/self/exe", "clones", "family", args[0], NULL);
    if (!fork()) spawn((void *)pause, 0);
    pause();
}

CASE(entropy) {
    for (int i = 0; i < 2; i++) {
        long value, start = nanos(CLOCK_MONOTONIC);
        usleep(1);
        SHOW(nanos(CLOCK_MONOTONIC) - start);
        MUST(getentropy(&value, sizeof value));
        SHOW(value);
        sleep(1);
    }
}
