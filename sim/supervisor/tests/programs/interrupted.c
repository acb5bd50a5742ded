// Programs that print whatever an interruption or a single step could change.

#include "common.h"
#include <cpuid.h>
#include <ucontext.h>
#include <x86intrin.h>

#define TRAP_FLAG 0x100

static volatile long traps, flag;

static void compute(long rounds) {
    for (long value = 1; rounds--;) __asm__ volatile(".rept 16; imul %0, %0; .endr" : "+r"(value));
}

static void on_signal(int signal, void (*handler)(int, siginfo_t *, void *)) {
    struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO};
    sigfillset(&action.sa_mask);
    MUST(sigaction(signal, &action, NULL));
}

static void count_trap(int signal, siginfo_t *info, void *context) { traps++; }

// Repeats `code` after some slow instructions, and prints whether it has left the trap flag in r11.
#define WATCH_FLAGS(code)                                                                       \
    do {                                                                                        \
        long seen = 0;                                                                          \
        for (long i = 0; i < 30000; i++)                                                        \
            __asm__ volatile("sub $128, %%rsp; xor %%r11d, %%r11d; mov $-1, %%rax; mov $3, %%ecx\n" \
                             ".rept 8; xor %%edx, %%edx; div %%rcx; lfence; .endr\n" code       \
                             "; add $128, %%rsp; or %%r11, %0"                                  \
                             : "+r"(seen)::"rax", "rcx", "rdx", "rdi", "r11", "cc", "memory");  \
        show(code, seen & TRAP_FLAG);                                                           \
    } while (0)

CASE(saves_flags) {
    WATCH_FLAGS("pushfq; pop %%r11");
    WATCH_FLAGS(".byte 0x48; pushfq; pop %%r11");
    WATCH_FLAGS("mov %%ss, %%eax; mov %%eax, %%ss; pushfq; pop %%r11");
}

CASE(restores_flags) {
    WATCH_FLAGS("push $0x202; popfq; nop");
    WATCH_FLAGS("mov %%rsp, %%rdx; mov %%ss, %%eax; push %%rax; push %%rdx; push $0x202; mov %%cs, %%eax;"
                "push %%rax; lea 1f(%%rip), %%rax; push %%rax; iretq; 1: nop");
}

// The supervisor does not trap `brk`.
CASE(calls_the_kernel) { WATCH_FLAGS("mov $12, %%eax; xor %%edi, %%edi; .byte 0x48; syscall"); }

CASE(steps_itself) {
    on_signal(SIGTRAP, count_trap);
    for (int i = 0; i < 100; i++)
        __asm__ volatile("sub $128, %%rsp; push $0x302; popfq; nop; nop; push $0x202; popfq\n"
                         "add $128, %%rsp; int3; .byte 0xf1" ::: "cc", "memory");
    SHOW(traps);
}

static void show_trap_action(void) {
    struct sigaction action;
    sigset_t mask;
    MUST(sigaction(SIGTRAP, NULL, &action));
    MUST(sigprocmask(SIG_BLOCK, NULL, &mask));
    SHOW(action.sa_handler == SIG_DFL);
    SHOW(sigismember(&mask, SIGTRAP));
}

static void compute_in_handler(int signal, siginfo_t *info, void *context) {
    compute(1000000);
    show_trap_action();
}

CASE(blocks_traps) {
    on_signal(SIGTRAP, count_trap);
    on_signal(SIGUSR1, compute_in_handler);
    raise(SIGUSR1);
}

CASE(ignores_traps) {
    signal(SIGTRAP, SIG_IGN);
    compute(1000000);
    show_trap_action();
}

static void show_frame(int signal, siginfo_t *info, void *context) {
    for (int i = 0; i < NGREG; i++) printf("%llx ", ((ucontext_t *)context)->uc_mcontext.gregs[i]);
    printf("at %ld\n", nanos(CLOCK_MONOTONIC));
    flag = 1;
}

CASE(reads_frames) {
    on_signal(SIGUSR1, show_frame);
    compute(1000000);
    raise(SIGUSR1);
}

static void skip_fault(int signal, siginfo_t *info, void *context) {
    greg_t *saved = ((ucontext_t *)context)->uc_mcontext.gregs;
    traps += saved[REG_EFL] + saved[REG_TRAPNO];
    saved[REG_RIP] += 2;
}

static void *copy_and_trap(void *unused) {
    unsigned long sum = 0;
    for (int i = 0; i < 20; i++) {
        char *from = buffer, *to = buffer + 1;
        long len = 20000;
        unsigned a, b, c, d;
        buffer[0] = i;
        __asm__ volatile("rep movsb; ud2" : "+S"(from), "+D"(to), "+c"(len)::"memory");
        __cpuid(0, a, b, c, d);
        sum = 31 * sum + __rdtsc() + b + buffer[20000];
    }
    return (void *)sum;
}

CASE(traps_and_threads) {
    on_signal(SIGILL, skip_fault);
    for (int i = 0; i < 4; i++) {
        pthread_t other = spawn(copy_and_trap, 0);
        SHOW((long)copy_and_trap(NULL) ^ join(other));
    }
    SHOW(traps);
}

// The registers repeat twice in each pass, and the loop spends nearly all its time where they do.
CASE(spins) {
    on_signal(SIGALRM, show_frame);
    ualarm(100, 0);
    __asm__ volatile("sub $128, %%rsp; jmp 2f\n"
                     "1: .rept 8; pause; .endr; ret\n"
                     "2: call 1b; call 1b; cmpq $0, %0; je 2b; add $128, %%rsp" ::"m"(flag) : "cc", "memory");
}
