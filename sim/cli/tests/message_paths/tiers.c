// Two services. `web` serves registers over HTTP, and keeps them in `cache`, which speaks Redis's
// protocol and forgets everything when it restarts.
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static char text[1024], key[64], value[256];

// Reads from `peer` until the text has this many line endings, or an empty line.
static int receive(int peer, int lines) {
    size_t length = 0;
    for (text[0] = 0; lines > 0 && !strstr(text, "\r\n\r\n"); text[++length] = 0) {
        if (length + 1 == sizeof text || read(peer, text + length, 1) != 1) return 0;
        lines -= text[length] == '\n';
    }
    return 1;
}

static void cache(int peer) {
    static char stored[256];
    if (!receive(peer, 1)) return;
    int is_write = text[1] == '3';
    if (!receive(peer, is_write ? 6 : 4)) return;
    if (is_write && sscanf(text, "%*s %*s %*s %*s %*s %255s", stored)) dprintf(peer, "+OK\r\n");
    else if (stored[0]) dprintf(peer, "+%s\r\n", stored);
    else dprintf(peer, "$-1\r\n");
}

static void web(int peer) {
    struct addrinfo *address, hints = {.ai_family = AF_INET};
    if (!receive(peer, 100) || getaddrinfo("cache", "80", &hints, &address)) return;
    int is_write = sscanf(text, "%*s /%63[^= ]=%255s", key, value) == 2;
    int link = socket(AF_INET, SOCK_STREAM, 0), status = 503;
    if (connect(link, address->ai_addr, address->ai_addrlen) == 0) {
        dprintf(link, "*%d\r\n$3\r\n%cET\r\n$%zu\r\n%s\r\n", 2 + is_write, "GS"[is_write], strlen(key), key);
        if (is_write) dprintf(link, "$%zu\r\n%s\r\n", strlen(value), value);
        if (receive(link, 1)) status = text[0] == '+' ? 200 : 404;
    }
    if (status != 200 || is_write || sscanf(text, "+%255s", value) != 1) value[0] = 0;
    dprintf(peer, "HTTP/1.0 %d -\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(value), value);
    freeaddrinfo(address);
    close(link);
}

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (count != 2 || bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    if (mkdir("started", 0700)) fprintf(stderr, "warning: the earlier data is gone\n");
    fprintf(stderr, "listening\n");
    for (;;) {
        int peer = accept(listener, NULL, NULL);
        (strcmp(arguments[1], "web") ? cache : web)(peer);
        close(peer);
    }
}
