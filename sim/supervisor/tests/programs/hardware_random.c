// Uses `rdrand` and `rdseed`, and bytes that only look like them.

#include "common.h"
#include <sys/wait.h>

// Prints a register that had all bits set, and the arithmetic flags, which were all but the carry.
#define DRAW(instruction, full)                                                         \
    do {                                                                                \
        unsigned long value, flags;                                                     \
        asm volatile("mov $-1, %%" full "; push $0x8d4; popf;" instruction              \
                     "; pushf; pop %1; mov %%" full ", %0"                              \
                     : "=r"(value), "=r"(flags) : : full, "cc");                        \
        printf("%016lx %lx\n", value, flags & 0x8d5);                                   \
    } while (0)

// These functions have symbols, but no unwind tables.
asm(".pushsection .text\n"
    ".type bare, @function; bare: jmp 1f; inside: .byte 0x0f, 0xc7, 0xf0\n"
    "1: rdrand %rax; ret; .size bare, . - bare\n"
    "outside: .byte 0x0f, 0xc7, 0xf0\n"
    ".type constant, @function; constant: mov $0xf0c70f, %eax; ret; .size constant, . - constant\n"
    ".type indirect, @function; indirect: lea 1f(%rip), %rax; jmp *%rax\n"
    "1: rdseed %rax; ret; .size indirect, . - indirect\n"
    ".popsection");
long bare(void), constant(void), indirect(void);
extern const char inside[], outside[], __executable_start[];

CASE(draw) {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    if (fork()) exit(wait(NULL) < 0);
    DRAW("rdrand %%cx", "rcx");
    DRAW("rdseed %%r9w", "r9");
    DRAW("rdrand %%r15d", "r15");
    DRAW("rdseed %%esi", "rsi");
    DRAW("rdrand %%rbx", "rbx");
    DRAW("rdseed %%r12", "r12");
    long offset = (char *)bare - __executable_start;
    char *copy = map(open("/proc/self/exe", O_RDONLY), offset + 16, PROT_READ | PROT_EXEC, MAP_PRIVATE);
    printf("%016lx\n%016lx\n%016lx\n", bare(), indirect(), ((long (*)(void))(copy + offset))());
}

CASE(lookalikes) { printf("%x %x %lx\n", inside[0], outside[0], constant()); }
