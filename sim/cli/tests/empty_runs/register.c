// An HTTP server for one register, which it keeps in memory. Its argument selects a behavior.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define IS(mode) (argc > 1 && !strcmp(argv[1], mode))

int main(int argc, char **argv) {
    int restarted = open("booted", O_CREAT | O_EXCL, 0644) < 0, writes = 0, on = 1;
    if (IS("hangs") || (IS("hangs-again") && restarted)) puts("waiting for a peer"), fflush(stdout), sleep(9999);
    if (IS("exits-again") && restarted) return 1;
    while (IS("busy") && getpid())
        for (volatile int i = 0; i < 1 << 22; i++) {}
    if (IS("slow")) sleep(3);
    if (IS("short-lived")) signal(SIGALRM, _exit), alarm(1);
    if (IS("reaches") || IS("triggers"))
        dprintf(2, "{\"antithesis_assert\": {\"message\": \"planted bug %s\", \"assert_type\": \"reachability\", "
                   "\"must_hit\": true, \"hit\": true, \"condition\": true}}\n", IS("reaches") ? "reached" : "triggered");
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    if (IS("mute") || (IS("mute-again") && restarted)) sleep(9999);
    // A standby that receives heartbeats from n1, and ignores clients.
    int peer = socket(AF_INET, SOCK_DGRAM, 0);
    if (IS("follows") && !bind(peer, (void *)&address, sizeof address))
        while (read(peer, &on, 1)) {}
    address.sin_addr.s_addr = htonl(0x0a000002);
    if (IS("leads") && !fork())
        for (;; usleep(300000)) sendto(peer, "", 1, 0, (void *)&address, sizeof address);
    for (char value[32] = "";;) {
        char request[128] = "", line[128];
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (!in) continue;
        if (fgets(request, sizeof request, in))
            while (fgets(line, sizeof line, in) && line[0] != '\r') {}
        int is_write = request[0] == 'P', status = is_write || value[0] ? 200 : 404;
        if (IS("slow-replies") && request[0]) usleep(1500000);
        if (IS("rejects") || (IS("rejects-again") && restarted) || (IS("one-write") && is_write && writes++)) status = 500;
        else if (IS("read-only-k2") && is_write && strstr(request, "k2")) status = 500;
        else if (IS("shard") && !strstr(request, argv[2])) status = 500;
        else if (IS("redirects-once")) status = restarted ? 500 : 307;
        else sscanf(request, "PUT /%*[^=]=%31s", value);
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nLocation: http://10.0.0.1/k1\r\nConnection: close\r\n\r\n%s", status, value);
        fclose(in);
        if (IS("tires") && request[0]) sleep(9999);
    }
}
