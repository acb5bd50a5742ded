// Programs for the tests of determinism and safety. They never run natively.

#include "common.h"
#include <cpuid.h>
#include <sys/auxv.h>
#include <sys/random.h>
#include <x86intrin.h>

static volatile long counter, flag;

static void *append_letter(void *letter) {
    for (int i = 0; i < 20; i++) {
        long index = counter;
        getppid();
        buffer[index] = (long)letter;
        counter = index + 1;
    }
    return NULL;
}

CASE(race) {
    pthread_t threads[4];
    for (int i = 0; i < 4; i++) threads[i] = spawn(append_letter, 'a' + i);
    for (int i = 0; i < 4; i++) join(threads[i]);
    puts(buffer);
}

CASE(randomness) {
    unsigned long value;
    unsigned core;
    MUST(getrandom(&value, sizeof value, 0));
    printf("getrandom %lx\n", value);
    MUST(read(open("/dev/urandom", O_RDONLY), &value, sizeof value));
    printf("urandom %lx\n", value);
    printf("AT_RANDOM %lx\n", *(unsigned long *)getauxval(AT_RANDOM));
    printf("rdtsc %llu\n", __rdtsc());
    printf("rdtscp %llu\n", __rdtscp(&core));
    printf("clock %ld\n", nanos(CLOCK_MONOTONIC));
}

static void *show_thread_id(void *unused) { return (void *)SHOW(gettid()); }

CASE(identity) {
    int local;
    struct stat status;
    printf("%p %p %p %p %p\n", &local, malloc(1), malloc(1 << 20), main, printf);
    SHOW(getpid());
    SHOW(getuid());
    join(spawn(show_thread_id, 0));
    SHOW(sysconf(_SC_NPROCESSORS_ONLN));
    SHOW_READ(readlink("/proc/self/exe", buffer, 100));
    MUST(stat("/opt/service/bin/isolation", &status));
    printf("inode %ld, modified %ld\n", status.st_ino, status.st_mtime);
    MUST(gethostname(buffer, 100));
    puts(buffer);
    for (char **variable = environ; *variable; variable++) puts(*variable);
}

static void *show_cpu(void *unused) {
    unsigned *brand = (unsigned *)buffer, a, b, c, d;
    for (int i = 0; i < 3; i++, brand += 4) __cpuid(0x80000002 + i, brand[0], brand[1], brand[2], brand[3]);
    __cpuid(1, a, b, c, d);
    printf("%s, SSE 4.2 %d, RDRAND %d\n", buffer, !!(c & bit_SSE4_2), !!(c & bit_RDRND));
    return NULL;
}

CASE(cpu) { join(spawn(show_cpu, 0)); }

CASE(connect_to_port) { show("connect", connect(tcp(0), address("127.0.0.1", atoi(args[0])), 16)); }

// Tries to change the directory `/mounted`, which contains `file` and the directory `empty`.
CASE(change_mount) {
    int fd = MUST(open("/mounted/file", O_RDONLY));
    MUST(chdir("/mounted"));
    create("/data/own", "new");
    SHOW(open("file", O_WRONLY));
    SHOW(open("file", O_RDONLY | O_TRUNC));
    SHOW(open("/data/../mounted/new", O_WRONLY | O_CREAT, 0644));
    SHOW(write(fd, "x", 1));
    SHOW(ftruncate(fd, 0));
    SHOW(truncate("file", 0));
    SHOW(fchmod(fd, 0));
    SHOW(futimens(fd, NULL));
    SHOW(mkdir("new", 0755));
    SHOW(rmdir("empty"));
    SHOW(unlink("file"));
    SHOW(rename("file", "new"));
    SHOW(rename("/data/own", "file"));
    SHOW(rename("file", "/data/new"));
    SHOW(link("file", "/data/new"));
    SHOW(rmdir("/data"));
    SHOW(rename("/data", "/data/new"));
    SHOW(mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0));
    SHOW(mprotect(map(fd, PAGE, PROT_READ, MAP_SHARED), PAGE, PROT_READ | PROT_WRITE));
    *map(fd, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE) = 'x';
}

CASE(logged_calls) {
    struct sockaddr_in address = {AF_INET, htons(2379), {htonl(INADDR_LOOPBACK)}};
    char buffer[64] = "stale contents";
    int fd = open("file", O_RDWR | O_CREAT | O_CLOEXEC, 0640);
    SHOW(pwrite(fd, "hello", 5, 4096));
    SHOW(pread(fd, buffer, sizeof buffer, 4097));
    SHOW(syscall(SYS_fstat, fd, &(struct stat){0}));
    SHOW(connect(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), (void *)&address, sizeof address));
    SHOW(syscall(SYS_nanosleep, (long[]){1, 5}, NULL));
    SHOW(syscall(SYS_utimensat, fd, NULL, -8L, 0));
    SHOW(syscall(SYS_execve, "/proc/self/exe", (char *[]){"isolation", "look_up", NULL}, NULL));
}

CASE(unavailable_calls) {
    for (int i = 0; i < 2; i++) SHOW(syscall(SYS_keyctl, 0, 0, 0));
    SHOW(fcntl(0, F_GET_SEALS));
    SHOW(isatty(0));
}

CASE(look_up) {
    for (char **path = args; *path; path++) show("access", access(*path, F_OK));
}

static void *pause_forever(void *unused) {
    for (;;) pause();
    return NULL;
}

// Waits with two threads. The test finds the real process by its arguments.
CASE(idle) {
    spawn(pause_forever, 0);
    puts("ready");
    for (;;) sleep(1);
}

CASE(tracing) { SHOW(syscall(SYS_ptrace, 0, 0, 0, 0)); }

CASE(unknown_call) { SHOW(syscall(9999)); }

static void *release(void *unused) {
    usleep(1000);
    flag = 1;
    return NULL;
}

CASE(spin_on_flag) {
    spawn(release, 0);
    while (!flag) _mm_pause();
    printf("released at %ld\n", nanos(CLOCK_MONOTONIC));
}

// Reserves as much memory as a sanitizer. It counts in that memory alone, and then spins.
CASE(spin_with_shadow) {
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    long *shadow = mmap(NULL, 1L << 44, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (shadow == MAP_FAILED) exit(1);
    long *count = shadow + (1L << 30);
    spawn(release, 0);
    asm volatile("1: incq 0x7fff8000(%0); cmpq $100000000, 0x7fff8000(%0); setb %%al; test %%al, %%al; jnz 1b" : : "r"(count) : "rax", "memory", "cc");
    printf("released during the count: %ld\n", flag);
    while (!flag) _mm_pause();
    printf("released at %ld\n", nanos(CLOCK_MONOTONIC));
}

// Prints the number of iterations that fit into 5 seconds of polling the clock.
CASE(poll_clock) {
    long count = 0, end = nanos(CLOCK_MONOTONIC) + 5000000000;
    while (nanos(CLOCK_MONOTONIC) < end) count++;
    printf("%ld\n", count);
}

static void *yield_and_release(void *unused) {
    for (int i = 0; i < 100; i++) sched_yield();
    flag = 1;
    return unused;
}

// Prints the number of readings of the clock during about 70 ms in which another thread is delayed.
CASE(poll_clock_for_thread) {
    long count = 0;
    spawn(yield_and_release, 0);
    while (!flag) count += nanos(CLOCK_MONOTONIC) > 0;
    printf("%ld\n", count);
}

// Doubles a loop until it takes a microsecond, as .NET does when it starts.
CASE(calibrate) {
    long rounds = 8, start;
    MUST(syscall(SYS_getcpu, NULL, NULL, NULL));
    do {
        rounds *= 2, start = nanos(CLOCK_MONOTONIC);
        for (long i = 0; i < rounds; i++) counter++;
    } while (nanos(CLOCK_MONOTONIC) - start <= 1000);
    printf("%ld\n", rounds);
}

static void count_signal(int signal) { counter += signal > 0; }

// Like `poll_clock`, but only after SIGTERM.
CASE(poll_clock_while_stopping) {
    signal(SIGTERM, count_signal);
    puts("ready");
    while (!counter) usleep(1000);
    case_poll_clock();
}

// Prints the milliseconds that 30,000 reads take.
CASE(read_without_waiting) {
    long start = nanos(CLOCK_MONOTONIC), fd = MUST(open("/dev/zero", O_RDONLY));
    for (int i = 0; i < 30000; i++) MUST(read(fd, buffer, 1));
    printf("%ld\n", (nanos(CLOCK_MONOTONIC) - start) / 1000000);
}

// Prints the number of system calls that fit into 1 second.
CASE(poll_system_call) {
    long count = 0, end = nanos(CLOCK_MONOTONIC) + 1000000000;
    while (nanos(CLOCK_MONOTONIC) < end) count += getppid() >= 0;
    printf("%ld\n", count);
}

CASE(count_forever) {
    puts("ready");
    for (;;) counter++;
}

CASE(loop_forever) {
    for (;;) {}
}

// Computes for long enough to be checked for spinning, with all signals blocked.
CASE(compute) {
    sigset_t set;
    sigfillset(&set);
    sigprocmask(SIG_SETMASK, &set, NULL);
    spawn(release, 0);
    unsigned long value = 1;
    for (long i = 0; i < 200000000; i++) value = value * 6364136223846793005 + (value >> 33);
    sigprocmask(SIG_SETMASK, NULL, &set);
    printf("%lx at %ld\n", value, nanos(CLOCK_MONOTONIC));
    show("SIGTRAP is blocked", sigismember(&set, SIGTRAP));
}
