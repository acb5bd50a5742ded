// An HTTP store for the tests, with registers at /kv/kN, a counter at /count and accounts at /bank. It
// keeps its data in memory. The first argument selects a behavior, and the second is the node's name.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *mode, *name;
static char values[10][64];
static int count, has_table, balances[] = {0, 100, 100, 100};
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static volatile sig_atomic_t is_stopping;
static void stop(int signal) { is_stopping = signal; }

static int is(const char *wanted) { return !strcmp(mode, wanted); }

// Performs a request, and returns its status, or 0 to hang up without a response.
static int perform(const char *method, const char *path, const char *body, char *result) {
    int key, is_read = !strcmp(method, "GET");
    if (is("redirect") && strcmp(name, "n1")) return 307;
    if (!strcmp(path, "/table")) return has_table++ ? 409 : 201;
    if (is("json") && !has_table) return 500;
    if (!strcmp(path, "/count")) {
        sprintf(result, "%d\n", count += !is_read);
        if (is_read) return 200;
        return is("hang-up") && count % 5 == 0 ? 0 : is("see-other") && count % 5 == 0 ? 302 : 200;
    }
    if (!strcmp(path, "/bank")) {
        int from, to, amount;
        sprintf(result, "{\"1\":%d,\"2\":%d,\"3\":%d}", balances[1], balances[2], balances[3]);
        if (is_read) return 200;
        if (sscanf(body, "[%d,%d,%d]", &from, &to, &amount) != 3) return 422;
        if (balances[from] < amount) return 409;
        balances[from] -= amount;
        if (is("no-isolation")) pthread_mutex_unlock(&mutex), usleep(30000), pthread_mutex_lock(&mutex);
        balances[to] += amount;
        return 200;
    }
    if (sscanf(path, "/kv/k%1d", &key) != 1) return 404;
    if (is_read) {
        sprintf(result, is("json") ? "{\"rows\":[{\"v\":\"%s\"}]}" : "%s", values[key]);
        return values[key][0] ? 200 : 404;
    }
    if (strcmp(method, "PUT")) return 405;
    return sscanf(body, is("json") ? "{\"v\":%63[0-9],\"sync\":true}" : "%63s", values[key]) == 1 ? 204 : 422;
}

static void *serve(void *argument) {
    int fd = (int)(long)argument;
    FILE *in = fdopen(fd, "r");
    char line[256], method[16], path[128];
    while (fgets(line, sizeof line, in) && sscanf(line, "%15s %127s", method, path) == 2) {
        char body[128] = "", result[128] = "";
        size_t length = 0;
        while (fgets(line, sizeof line, in) && line[0] != '\r') sscanf(line, "Content-Length: %zu", &length);
        if (length >= sizeof body || fread(body, 1, length, in) != length) break;
        pthread_mutex_lock(&mutex);
        int status = perform(method, path, body, result);
        pthread_mutex_unlock(&mutex);
        if (!status) break;
        if (is("http-1.0")) {
            dprintf(fd, "HTTP/1.0 %d X\r\n\r\n", status);
            usleep(100000);
            dprintf(fd, "%s", result);
            if (is_stopping) _exit(0);
            break;
        } else if (is("chunked") && result[0] && result[1]) {
            dprintf(fd, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 %d X\r\ntransfer-encoding: chunked\r\n\r\n1", status);
            usleep(2000);
            dprintf(fd, ";x=y\r\n%c\r\n%zx\r\n%s\r\n0\r\nA: b\r\n\r\n", result[0], strlen(result + 1), result + 1);
        } else {
            dprintf(fd, "HTTP/1.1 %d X\r\nLocation: %s%s\r\nContent-Length: %zu\r\n\r\n%s", status,
                    status == 307 ? "http://n1:80" : "", path, strlen(result), result);
        }
        if (is("close-idle")) break;
    }
    fclose(in);
    return NULL;
}

// Starts a worker whose log goes to a file, and which ends as the mode selects.
static void start_worker(void) {
    pid_t worker = fork();
    if (worker) {
        if (is("worker-killed")) kill(worker, SIGABRT);
        return;
    }
    if (!freopen("worker.log", "w", stderr)) exit(1);
    usleep(300000);
    if (is("worker-segfault")) raise(SIGSEGV);
    if (is("worker-panic")) fputs("panic: connection refused\n", stderr);
    if (is("worker-abort")) fputs("panic: connection refused\n", stderr), abort();
    if (is("worker-offline")) {
        // It gives up on a request, which the server cannot answer because it is incomplete.
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80), .sin_addr = {htonl(INADDR_LOOPBACK)}};
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(fd, (void *)&address, sizeof address)) exit(1);
        dprintf(fd, "GET /count HTTP/1.1\r\n");
        usleep(100000);
        close(fd);
        fputs("panic: bad page\n", stderr);
    }
    if (is("worker-overflow")) fputs("a.c:1:2: runtime error: overflow\n", stderr);
    exit(2);
}

int main(int argc, char **argv) {
    if (argc != 3) return 2;
    mode = argv[1], name = argv[2];
    if (!strncmp(mode, "worker", 6)) start_worker();
    if (is("short-lived")) ualarm(200000, 0);
    if (is("http-1.0")) signal(SIGTERM, stop);
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (;;) {
        pthread_t thread;
        long fd = accept(listener, NULL, NULL);
        if (fd >= 0 && !pthread_create(&thread, NULL, serve, (void *)fd)) pthread_detach(thread);
    }
}
