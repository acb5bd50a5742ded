// An HTTP register that only n1 serves, after a quorum has acknowledged a datagram.
// Its arguments are a behavior, its own address and the number of nodes.
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define IS(mode) (!strcmp(argv[1], mode))

static volatile sig_atomic_t is_stopping;
static void stop(int signal) { is_stopping = signal; }

int main(int argc, char **argv) {
    int is_first = !strcmp(argv[2], "10.0.0.1"), nodes = atoi(argv[3]), on = 1;
    FILE *boots = IS("hangs-once") ? fopen("boots", "a") : NULL;
    if (boots && fputc('x', boots) && !fflush(boots) && ftell(boots) == 2) pause();
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), peers = socket(AF_INET, SOCK_DGRAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, size) || listen(listener, 16) || bind(peers, (void *)&address, size)) return 1;
    signal(SIGPIPE, SIG_IGN);
    if (IS("drains")) signal(SIGTERM, stop);
    time_t skipped_until[10] = {0}, committed_at = 0, silent_since[10] = {0};
    // Writes wait for a silent node for this many seconds.
    int patience = getenv("PATIENCE") ? atoi(getenv("PATIENCE")) : 0;
    for (char value[32] = ""; !is_stopping;) {
        struct pollfd ready[] = {{peers, POLLIN}, {listener, POLLIN}};
        int events = poll(ready, 2, IS("churns") && skipped_until[3] > time(NULL) ? 1 : -1);
        if (events < 0) continue;
        struct sockaddr_in unanswered = {AF_INET, htons(81), {htonl(0x0a000003)}};
        for (int i = 0; !events && i < 3; i++) sendto(peers, "", 1, 0, (void *)&unanswered, sizeof unanswered);
        if (ready[0].revents && recvfrom(peers, &on, 1, 0, (void *)&address, &size) > 0 && !is_first)
            sendto(peers, "", 1, 0, (void *)&address, size);
        if (!ready[1].revents) continue;
        char request[128] = "", line[128];
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (fgets(request, sizeof request, in))
            while (fgets(line, sizeof line, in) && line[0] != '\r') {}
        int votes = 1, status = 421, is_waiting = 0;
        for (int peer = 2; is_first && peer <= nodes; peer++) {
            // As with a change of members, only a quorum can admit a node again.
            if (IS("readmits") ? committed_at < skipped_until[peer] : time(NULL) < skipped_until[peer]) continue;
            address.sin_addr.s_addr = htonl(0x0a000000 + peer);
            sendto(peers, "", 1, 0, (void *)&address, size);
            if (poll(ready, 1, 100) > 0) {
                votes += read(peers, &on, 1), silent_since[peer] = 0;
                continue;
            }
            if (!silent_since[peer]) silent_since[peer] = time(NULL);
            is_waiting |= time(NULL) < silent_since[peer] + patience;
            skipped_until[peer] = time(NULL) + (IS("left-out") || IS("churns") ? 99999 : IS("slow") || IS("readmits") ? 40 : 0);
        }
        if (nodes == 1) usleep(200000);
        if (is_first) status = (IS("needs-all") ? votes == nodes : votes * 2 > nodes) && !is_waiting ? 200 : 503;
        if (status == 200) committed_at = time(NULL);
        if (status == 200) sscanf(request, "PUT /%*[^=]=%31s", value);
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nContent-Length: %zu\r\n\r\n%s", status == 200 && !*value ? 404 : status, strlen(value), value);
        fclose(in);
    }
}
