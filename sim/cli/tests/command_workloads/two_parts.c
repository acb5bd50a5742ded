// A server that responds in two parts, as TLS does with a session ticket. With an address, its client.
#include <arpa/inet.h>
#include <signal.h>
#include <unistd.h>

int main(int argc, char **argv) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int own = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    char byte = 1;
    signal(SIGPIPE, SIG_IGN);
    if (argc > 1) {
        address.sin_addr.s_addr = inet_addr(argv[1]);
        return connect(own, (void *)&address, sizeof address) || write(own, &byte, 1) < 1 ||
               read(own, &byte, 1) < 1 || read(own, &byte, 1) < 1;
    }
    setsockopt(own, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(own, (void *)&address, sizeof address) || listen(own, 8)) return 1;
    for (;;) {
        int peer = accept(own, 0, 0);
        if (read(peer, &byte, 1) == 1 && write(peer, &byte, 1) == 1) {
            usleep(200000);
            write(peer, &byte, 1);
        }
        close(peer);
    }
}
