// `serve` responds to each HTTP request as the first letter of its path selects.
// `get LETTERS` sends such requests to n2 on one connection. Without letters, it uses a closed port.
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

static void respond(int fd) {
    for (char request[64]; read(fd, request, sizeof request) > 0;) {
        char kind = request[5];
        if (kind == 'h') continue;
        dprintf(fd, "HTTP/1.1 %d\r\nContent-Length: %d\r\n\r\n", kind == 'e' ? 429 : 200, kind == 'p');
        if (kind == 'p' || kind == 'c') break;
    }
    close(fd);
}

int main(int count, char **args) {
    struct sockaddr_in address = {AF_INET, htons(80), {inet_addr("10.0.0.2")}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (!strcmp(args[1], "serve")) {
        if (bind(fd, (void *)&address, sizeof address) || listen(fd, 8)) return 1;
        dprintf(1, "ready\n");
        for (;;) respond(accept(fd, 0, 0));
    }
    if (count < 3) address.sin_port++;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 100000}, sizeof(struct timeval));
    if (connect(fd, (void *)&address, sizeof address)) return 1;
    for (char *kind = args[2], response[64]; *kind; kind++) {
        dprintf(fd, "GET /%c HTTP/1.1\r\n\r\n", *kind);
        while (read(fd, response, sizeof response) > 0) {}
    }
}
