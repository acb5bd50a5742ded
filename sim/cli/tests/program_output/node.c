// A node that ends, or hangs, in the way that its argument names.
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OWN __attribute__((noinline))
#define IS(name) (strcmp(argv[1], name) == 0)
#define require(condition) ((condition) ? (void)0 : give_up(#condition))

static int *volatile counters;
static volatile int one = 1;

OWN void give_up(const char *condition) {
    fprintf(stderr, "FAILED db_assert(%s)\n", condition);
    for (int event = 0; event < 30; event++) fprintf(stderr, "event %d\n", event);
    abort();
}
OWN void add_member(int count) { require(count == 3); }
OWN void apply_entry(int index) { require(index > 7); }

OWN void dump_counters(void) { printf("requests: %d\n", counters[0]); }
OWN void report(const char *problem) {
    printf("Giving up: %s\n", problem);
    dump_counters();
    raise(SIGABRT);
}
OWN void read_members(int is_damaged) {
    if (is_damaged) report("cannot parse the members");
    one++;
}
OWN void read_log(int is_damaged) {
    if (is_damaged) report("cannot parse the log");
    one++;
}

OWN void write_log(int is_fatal, const char *message) {
    fprintf(stderr, "%s: %s\n", is_fatal ? "PANIC" : "DEBUG", message);
    if (is_fatal) abort();
}
#define FOUR_TIMES(statement) statement; statement; statement; statement
OWN void read_checkpoint(int is_missing) {
    FOUR_TIMES(FOUR_TIMES(FOUR_TIMES(write_log(one - 1, "searching"))));
    write_log(is_missing, "there is no checkpoint");
    one++;
}

// Neither a function with several callers nor a loop that may abort is a report.
OWN void handle(int request) { counters[request]++; }
OWN void serve(int request) {
    for (;;) {
        puts("serving");
        handle(request);
        if (one > 9) abort();
    }
}

OWN void count_for_ever(int first) {
    for (;;) counters[first++]++;
}

OWN void *tidy_up(void *unused) {
    for (;;) sleep(1000);
    return unused;
}
OWN void await_peer(void) {
    int ends[2];
    char byte;
    if (pipe(ends) || read(ends[0], &byte, 1)) exit(1);
}
OWN void *join_cluster(void *unused) {
    puts("ERROR the list of peers is empty");
    for (int line = 0; line < 9; line++) puts("INFO waiting");
    await_peer();
    return unused;
}

int main(int argc, char **argv) {
    if (argc != 2) return 2;
    if (IS("stuck")) {
        pthread_t background, worker;
        sigset_t none;
        pthread_create(&background, 0, tidy_up, 0);
        pthread_create(&worker, 0, join_cluster, 0);
        sigemptyset(&none);
        sigsuspend(&none);
    }
    fputs("ready\n", stderr);
    sleep(1);
    if (IS("member")) add_member(one);
    if (IS("entry")) apply_entry(one);
    if (IS("members")) read_members(one);
    if (IS("log")) read_log(one);
    if (IS("checkpoint")) read_checkpoint(one);
    if (IS("serve")) serve(0);
    if (IS("serve-again")) serve(1);
    if (IS("count")) count_for_ever(0);
    if (IS("count-again")) count_for_ever(1);
    if (IS("colour")) {
        fputs("\033[31mERROR\033[0m \033[2mdb:\033[0m the log has a gap\nclosing\n", stderr);
        return 1;
    }
    if (IS("buffered")) printf("FORBIDDEN on a %s\n", isatty(1) ? "terminal" : "pipe");
    pause();
}
