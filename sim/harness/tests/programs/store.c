/* A key-value store with one file for each key. It serves one request per connection: "KEY\n" reads
 * a key, and "KEY VALUE\n" writes it.
 *
 * Its argument is a file that holds "PORT MODE". In the mode "lazy" it never syncs, and in the mode
 * "flaky" it exits after every 20th request. */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void put(const char *key, const char *value, int syncs) {
    int file = open("new", O_WRONLY | O_CREAT | O_TRUNC, 0644);
    dprintf(file, "%s", value);
    if (syncs) fsync(file);
    rename("new", key);
    if (syncs) fsync(file);
    close(file);
}

static void serve(int connection, int syncs) {
    char request[128] = "", key[32], value[32] = "";
    if (read(connection, request, sizeof request - 1) <= 0 || !strchr(request, '\n')) return;
    if (sscanf(request, "%31s %31s", key, value) == 2) {
        put(key, value, syncs);
    } else {
        int file = open(key, O_RDONLY);
        if (file >= 0 && read(file, value, sizeof value - 1) < 0) return;
        close(file);
    }
    dprintf(connection, "%s\n", value);
}

int main(int argc, char **argv) {
    char mode[16];
    int port, reuse = 1;
    FILE *config = argc == 2 ? fopen(argv[1], "r") : NULL;
    if (!config || fscanf(config, "%d %15s", &port, mode) != 2) {
        fputs("cannot read the configuration\n", stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16)) return 3;
    fputs("leading\n", stderr);
    for (int served = 0; served < 20 || strcmp(mode, "flaky"); served++) {
        int connection = accept(listener, NULL, NULL);
        struct timeval timeout = {.tv_usec = 200000};
        setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        serve(connection, strcmp(mode, "lazy") != 0);
        close(connection);
    }
    return 1;
}
