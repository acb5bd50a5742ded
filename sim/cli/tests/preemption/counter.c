// An HTTP counter with a thread for each connection. Its argument selects a behaviour.
// The same file also serves as a library that the server loads late.
#include <dlfcn.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define IS(name) !strcmp(mode, name)

static const char *mode;
static struct state { pthread_mutex_t lock; volatile long count, attempts, flag; } *state;

void add_in_two_sections(struct state *it) {
    pthread_mutex_lock(&it->lock);
    long seen = it->count;
    pthread_mutex_unlock(&it->lock);
    pthread_mutex_lock(&it->lock);
    it->count = seen + 1;
    pthread_mutex_unlock(&it->lock);
}

static void add_without_lock(void) { state->count++; }

static void add_by_exchange(void) { __atomic_exchange_n(&state->count, state->count + 1, __ATOMIC_SEQ_CST); }

static void add_after_two_loads(void) {
    long first = state->count;
    __atomic_fetch_add(&state->count, 1 + state->count - first, __ATOMIC_SEQ_CST);
}

static void add_around_call(void) {
    long seen = state->count;
    getppid();
    state->count = seen + 1;
}

static void add_under_spin_lock(void) {
    int pauses = IS("spin-pause"), counts = !IS("spin");
    while (__atomic_exchange_n(&state->flag, 1, __ATOMIC_SEQ_CST)) {
        if (pauses) __builtin_ia32_pause();
        if (counts) state->attempts++;
    }
    state->count++;
    __atomic_store_n(&state->flag, 0, __ATOMIC_SEQ_CST);
}

static void (*pass_guard)(unsigned *);
static _Bool (*pass_edge)(size_t);
static unsigned guards[2];
static size_t first_edge;

static void load_coverage(void) {
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    ((void (*)(unsigned *, unsigned *))dlsym(library, "__sanitizer_cov_trace_pc_guard_init"))(guards, guards + 2);
    first_edge = ((size_t (*)(size_t, char *))dlsym(library, "init_coverage_module"))(2, "counter.sym.tsv");
    pass_guard = dlsym(library, "__sanitizer_cov_trace_pc_guard");
    pass_edge = dlsym(library, "notify_coverage");
}

// The edge within the race is one callback in 10,000.
static void add_across_edge(void) {
    int has_guards = IS("guards");
    for (int i = 1; i < 10000; i++) has_guards ? pass_guard(guards) : (void)pass_edge(first_edge + 1);
    long seen = state->count;
    has_guards ? pass_guard(guards + 1) : (void)pass_edge(first_edge + 2);
    state->count = seen + 1;
}

// Saves and restores the flags, as the JVM's stubs do.
static void add_after_computing(void) {
    for (int i = 0; i < 20000; i++)
        __asm__ volatile("sub $128, %%rsp; pushf; .rept 20; imul %%rax, %%rax; .endr; popf; add $128, %%rsp" ::: "rax", "cc");
    __atomic_fetch_add(&state->count, 1, __ATOMIC_SEQ_CST);
}

static void add(void) {
    if (IS("sections")) add_in_two_sections(state);
    else if (IS("library")) ((void (*)(void *))dlsym(dlopen("/opt/system/late.so", RTLD_NOW), "add_in_two_sections"))(state);
    else if (IS("plain") || IS("single")) add_without_lock();
    else if (IS("forks")) add_by_exchange();
    else if (IS("loads")) add_after_two_loads();
    else if (IS("call")) add_around_call();
    else if (IS("flags")) add_after_computing();
    else if (pass_edge) add_across_edge();
    else add_under_spin_lock();
}

static void *serve(void *fd) {
    char request[128] = "", line[128];
    FILE *in = fdopen((long)fd, "r");
    if (fgets(request, sizeof request, in))
        while (fgets(line, sizeof line, in) && line[0] != '\r') {}
    if (request[0] == 'P') add();
    dprintf((long)fd, "HTTP/1.0 200 OK\r\nConnection: close\r\n\r\n%ld", state->count);
    fclose(in);
    return NULL;
}

static void *release(void *unused) {
    usleep(10000);
    state->flag = 0;
    return unused;
}

int main(int argc, char **argv) {
    pthread_t thread;
    mode = argv[argc - 1];
    state = mmap(NULL, sizeof *state, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    signal(SIGPIPE, SIG_IGN), signal(SIGCHLD, SIG_IGN);
    if (IS("guards") || IS("edges")) load_coverage();
    if (IS("busy")) {
        dprintf(1, "starts to wait\n");
        state->flag = 1;
        for (pthread_create(&thread, NULL, release, NULL); state->flag;) state->attempts++;
        // This makes the history depend on the number of iterations.
        usleep(state->attempts % 100000);
    }
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (long fd; (fd = accept(listener, NULL, NULL)) >= 0;) {
        if (IS("single")) serve((void *)fd);
        else if (!IS("forks") && !IS("loads")) pthread_create(&thread, NULL, serve, (void *)fd), pthread_detach(thread);
        else if (fork()) close(fd);
        else serve((void *)fd), _exit(0);
    }
}
