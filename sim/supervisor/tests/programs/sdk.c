// Sends messages as the Antithesis SDKs do.

#include "common.h"
#include <dlfcn.h>
#include <sys/wait.h>

static void *symbol(const char *name) {
    void *library = dlopen(args[0] ? args[0] : "/usr/lib/libvoidstar.so", RTLD_NOW);
    if (!library) puts(dlerror()), exit(99);
    return dlsym(library, name);
}

static void put(int fd, const char *text) { MUST(write(fd, text, strlen(text))); }

static int open_output(void) { return MUST(open(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), O_RDWR | O_CREAT, 0644)); }

CASE(library) {
    void (*send)(const char *, size_t) = symbol("fuzz_json_data");
    send("{\"a\":1}rest", 7);
    send("{\"é€😀\":1}", 10);
    send("{\"cut\":1}", 6);
    ((void (*)(void))symbol("fuzz_flush"))();
}

CASE(sizes) {
    static char text[3 << 20];
    void (*send)(const char *, size_t) = symbol("fuzz_json_data");
    int fd = open_output();
    memset(text, 'x', sizeof text);
    send(text, 1 << 20), send(text, (1 << 20) + 1), send(text, -1);
    MUST(write(fd, text, 1 << 20)), put(fd, "\n");
    MUST(write(fd, text, sizeof text)), put(fd, "rest\nnext\n");
}

CASE(file) {
    int first = open_output(), second = open_output();
    put(first, "{\"a\":\"\\\"}");
    MUST(ftruncate(second, 0));
    put(second, "one\n\ntw");
    put(first, "\"}"), put(first, "\n"), put(second, "o");
    MUST(fsync(second)), MUST(close(second));
    put(first, "last");
}

CASE(killed) {
    if (MUST(fork())) wait(NULL);
    put(open_output(), "{\"whole\":1}");
    put(open_output(), "{\"cut\":");
    raise(SIGKILL);
}

CASE(sequence) {
    for (int fd = open_output(), i = 0; i < 20; i++) put(fd, "{}\n");
}

CASE(random) {
    uint64_t (*draw)(void) = symbol("fuzz_get_random");
    int fd = open_output();
    puts("ready");
    sleep(1);
    if (MUST(fork())) wait(NULL);
    dprintf(fd, "%lu\n", draw());
}
