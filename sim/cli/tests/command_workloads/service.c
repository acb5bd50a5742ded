/* Without arguments, a server that counts requests in memory. With an address, its client, which
 * prints the count and reports errors only through its exit code. */
#include <arpa/inet.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>

int main(int argc, char **argv) {
    struct sockaddr_in address = {AF_INET, htons(80)};
    struct timeval timeout = {0, 300000};
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    unsigned char count = 0, request;
    if (argc > 1) {
        inet_pton(AF_INET, argv[1], &address.sin_addr);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        if (connect(fd, (void *)&address, sizeof address) || write(fd, "?", 1) != 1 || read(fd, &count, 1) != 1)
            return 1;
        return printf("%d\n", count) < 0;
    }
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (void *)&address, sizeof address) || listen(fd, 16))
        return 1;
    for (;;) {
        int client = accept(fd, NULL, NULL);
        if (read(client, &request, 1) == 1 && ++count)
            send(client, &count, 1, MSG_NOSIGNAL);
        close(client);
    }
}
