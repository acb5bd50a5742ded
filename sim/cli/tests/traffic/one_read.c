// A register that expects one read to return a whole request. For each request, it also sends a
// datagram to itself, and one to a closed port of the client.

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char request[1 << 16], value[1 << 16];

int main(void) {
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(80)}, peer;
    int listener = socket(AF_INET, SOCK_STREAM, 0), udp = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(listener, (void *)&own, sizeof own) || listen(listener, 16) || bind(udp, (void *)&own, sizeof own))
        return 1;
    for (;;) {
        int client = accept(listener, (void *)&peer, &(socklen_t){sizeof peer});
        long len = read(client, request, sizeof request - 1);
        if (len > 0) {
            request[len] = 0;
            int is_write = request[0] == 'P';
            if (is_write) strcpy(value, strstr(request, "\r\n\r\n") + 4);
            const char *body = is_write ? "" : value;
            len = sprintf(request, "HTTP/1.0 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
            send(client, request, len, MSG_NOSIGNAL);
            sendto(udp, "note", 4, 0, (void *)&own, sizeof own);
            sendto(udp, "gossip", 6, 0, (void *)&peer, sizeof peer);
        }
        close(client);
    }
}
