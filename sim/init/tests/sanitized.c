// A key-value server for builds with sanitizers. Its argument selects a bug: race, freed, overflow or none.
#define _GNU_SOURCE
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *bug;
static char values[10][64];
static volatile int ticks;

static void *tick(void *unused) {
    usleep(200000);
    if (!strcmp(bug, "race")) ticks++;
    if (!strcmp(bug, "overflow")) ticks = INT_MAX, ticks++;
    char *volatile buffer = malloc(1);
    free(buffer);
    if (!strcmp(bug, "freed")) ticks = *buffer;
    return unused;
}

static void serve(int fd) {
    FILE *in = fdopen(fd, "r");
    char line[256], method[8], body[64] = "";
    unsigned key, length = 0;
    if (fgets(line, sizeof line, in) && sscanf(line, "%7s /kv/k%1u", method, &key) == 2) {
        while (fgets(line, sizeof line, in) && line[0] != '\r') sscanf(line, "Content-Length: %u", &length);
        if (length && length < sizeof body && fread(body, length, 1, in)) strcpy(values[key], body);
        dprintf(fd, "HTTP/1.0 %d X\r\nContent-Length: %zu\r\n\r\n%s", values[key][0] ? 200 : 404,
                strlen(values[key]), values[key]);
    }
    fclose(in);
}

int main(int argc, char **argv) {
    bug = argv[argc - 1];
    signal(SIGPIPE, SIG_IGN);
    if (!fork()) exit(0); // An exit starts the leak check.
    pthread_t threads[2];
    for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, tick, NULL);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0;) serve(fd);
}
