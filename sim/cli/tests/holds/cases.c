// Usage: cases NAME. Small programs with threads. With -DLOCKED, none has a race.
#include <assert.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static volatile long tickets, first, second, stop;
static volatile long *block;
static long total;
static sem_t turns[2];

static void *start(void *body) {
#ifdef LOCKED
    static pthread_mutex_t outer = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&outer);
    ((void (*)(void))body)();
    pthread_mutex_unlock(&outer);
#else
    ((void (*)(void))body)();
#endif
    return 0;
}

static void together(int count, void (*most)(void), void (*last)(void)) {
    pthread_t all[16];
    for (int i = 0; i < count; i++) pthread_create(all + i, 0, start, i + 1 < count ? most : last);
    for (int i = 0; i < count; i++) pthread_join(all[i], 0);
}

__attribute__((noipa)) static void sell(void) {
    pthread_mutex_lock(&lock);
#ifdef EDITED
    first = 1, second = 2;
#endif
    long left = tickets;
    pthread_mutex_unlock(&lock);
    if (left) pthread_mutex_lock(&lock), tickets--, pthread_mutex_unlock(&lock);
}
static void sell_many(void) { for (int i = 0; i < 3000; i++) sell(); }
static void publish(void) { first = 1, second = 1; }
static void inspect(void) { assert(!first || second); }
static void reread(void) { assert(first == first); }
static void add(void) { total++; }
static void late(void) {
#ifndef LOCKED
    usleep(1), assert(!stop);
#endif
}

static void work(void) { long n = 0; while (!stop) n += 3; fprintf(stderr, "counted %ld\n", n); }
static void finish(void) { usleep(2000), stop = 1; }
static void prompt(void) { for (int i = 0; i < 50; i++) tickets = i; first = 1; }
static void impatient(void) { usleep(1000), assert(first); }
static void slow_user(void) { prompt(), *block = 1; }
static void early_release(void) { impatient(), free((void *)block); }
static void napping(void) { usleep(22000), assert(first); }
static void ping(void) { for (int i = 0; i < 12000; i++) sem_post(turns), sem_wait(turns + 1); }
static void pong(void) { for (int i = 0; i < 12000; i++) sem_wait(turns), sem_post(turns + 1); }
static void spin(void) { while (!stop) {} }

// The carry flag and the registers that a counter borrows live across the passes of this loop.
static void carry(void) {
    unsigned long sum = -1, count = 200000;
    __asm__("stc; 1: adc $0, %0; lea -1(%0), %0; lea (%0), %0; dec %1; jnz 1b" : "+a"(sum), "+c"(count));
    assert(sum == -1ul && count == 0);
}

static void allocate(void) { prompt(), block = malloc(sizeof *block); }
static void early_use(void) { usleep(1000), *block = 1; }

int main(int argc, char **argv) {
    pthread_t thread;
#define IS(name) !strcmp(argv[1], name)
    if (IS("late")) {
        tickets = 6001, together(2, sell_many, sell_many), together(2, sell, sell);
        assert(tickets == 0);
    }
    if (IS("ticket")) tickets = 1, together(2, sell, sell), assert(tickets == 0);
    if (IS("crowd")) together(12, publish, inspect);
    if (IS("loads")) together(2, reread, publish);
    if (IS("update")) together(2, add, add), assert(total == 2);
    if (IS("exit")) pthread_create(&thread, 0, start, late), stop = 1;
    if (IS("busy")) together(3, work, finish);
    if (IS("counts")) together(3, work, finish), assert(0);
    if (IS("deadline")) together(2, prompt, impatient);
    if (IS("freed")) block = malloc(sizeof *block), together(2, slow_user, early_release);
    if (IS("null")) together(2, allocate, early_use);
    if (IS("nap")) together(2, prompt, napping);
    if (IS("carry")) together(2, carry, carry);
    if (IS("spin")) together(2, spin, add);
    if (IS("turns")) {
        time_t before = time(0);
        together(2, ping, pong), assert(time(0) == before);
    }
}
