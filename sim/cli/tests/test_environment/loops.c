// A server that loops for ever, in the way that its argument names.
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static volatile long counter;

static void step(void) { for (int i = 0; i < 100000; i++) counter++; }
static void compact(void) { for (;;) step(); }
static void acquire(void) { while (!counter) {} }

int main(int count, char **args) {
    if (!strcmp(args[1], "early")) compact();
    fputs("ready\n", stderr);
    sleep(1);
    if (!strcmp(args[1], "spins")) acquire();
    compact();
}
