// An HTTP register that only n1 serves, after a majority has synced its version. Followers get that
// with heartbeats. Each node also has a thread, a forked helper and memory that it shares with that.
// The arguments are a behavior, the node's address and the number of nodes.
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define IS(mode) (!strcmp(argv[1], mode))

struct state { long version, beats; char value[32]; };
static struct state state;
static volatile long *beats;

static long now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void save(void) {
    int file = open("next", O_WRONLY | O_CREAT, 0600);
    if (write(file, &state, sizeof state) < 0 || fsync(file) || close(file) || rename("next", "state")) exit(1);
    if (!getenv("UNSYNCED_NAME") && ((file = open(".", O_RDONLY)) < 0 || fsync(file) || close(file))) exit(1);
}

static void *beat(void *unused) {
    for (;; usleep(10000)) ++*beats;
    return unused;
}

static void broadcast(int peers, int nodes) {
    state.beats = *beats;
    for (int peer = 2; peer <= nodes; peer++) {
        struct sockaddr_in to = {AF_INET, htons(80), {htonl(0x0a000000 + peer)}};
        sendto(peers, &state, sizeof state, 0, (void *)&to, sizeof to);
    }
}

static int replicate(int peers, int nodes) {
    struct pollfd ready = {peers, POLLIN};
    struct sockaddr_in from;
    socklen_t size = sizeof from;
    int voters = 1;
    broadcast(peers, nodes);
    for (long end = now_ms() + 100, version; now_ms() < end && poll(&ready, 1, 100) > 0;) {
        if (recvfrom(peers, &version, sizeof version, 0, (void *)&from, &size) > 0 && version == state.version)
            voters |= 1 << (ntohl(from.sin_addr.s_addr) & 15);
        if (__builtin_popcount(voters) * 2 > nodes) return 1;
    }
    return 0;
}

int main(int argc, char **argv) {
    int is_first = !strcmp(argv[2], "10.0.0.1"), nodes = atoi(argv[3]), on = 1, has_missed = 0, has_logged = 0;
    beats = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (!fork()) beat(NULL);
    pthread_t thread;
    pthread_create(&thread, NULL, beat, NULL);
    int file = open("state", O_RDONLY);
    if (file >= 0 && (read(file, &state, sizeof state) < 0 || close(file))) return 1;
    if (file >= 0 && is_first && IS("cannot-restart")) abort();
    if (file >= 0 && is_first && IS("restarts-slowly")) sleep(30);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), peers = socket(AF_INET, SOCK_DGRAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, size) || listen(listener, 16) || bind(peers, (void *)&address, size)) return 1;
    signal(SIGPIPE, SIG_IGN);
    for (long heard = 0, sent = 0, missed_at = 0, boot = now_ms();;) {
        struct pollfd ready[] = {{peers, POLLIN}, {listener, POLLIN}};
        if (is_first && now_ms() >= sent + 40) broadcast(peers, nodes), sent = now_ms();
        if (poll(ready, 2, 40) <= 0) continue;
        struct state sent_state;
        if (ready[0].revents && recvfrom(peers, &sent_state, sizeof state, 0, (void *)&address, &size) > 0 && !is_first) {
            // The bugs: a follower that has missed heartbeats never works again, until it restarts.
            if (heard && now_ms() > heard + 500) has_missed = 1, missed_at = now_ms();
            if (has_missed && IS("silent-for-a-while") && now_ms() < missed_at + 1000) { heard = now_ms(); continue; }
            heard = now_ms();
            if (has_missed && IS("dies-later") && !strcmp(argv[2], "10.0.0.2") && now_ms() > missed_at + 4000) abort();
            if (has_missed && (IS("goes-silent") || IS("dies-later"))) continue;
            // These still reply and sync, so only their output betrays them.
            if (has_missed && (IS("copies-for-ever") || IS("logs-an-error"))) {
                if (IS("copies-for-ever")) printf("%ld.5 copied version %ld\n", now_ms(), state.version);
                else if (!has_logged && now_ms() > missed_at + 300) has_logged = puts("ERROR the versions are out of order");
                fflush(stdout), save(), sent_state = state;
            }
            if (sent_state.version != state.version && !(has_missed && IS("stores-nothing"))) state = sent_state, save();
            sendto(peers, &state.version, sizeof(long), 0, (void *)&address, size);
        }
        if (!ready[1].revents) continue;
        char request[128] = "", line[128];
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (!in) continue;
        if (fgets(request, sizeof request, in))
            while (fgets(line, sizeof line, in) && line[0] != '\r') {}
        if (is_first && sscanf(request, "PUT /%*[^=]=%31s", state.value) == 1) state.version++, save();
        int is_busy = IS("dies-later") && file >= 0 && now_ms() > boot + 3250 && now_ms() < boot + 30000;
        int status = !is_first ? 421 : is_busy || !replicate(peers, nodes) ? 503 : *state.value ? 200 : 404;
        // The shared counter shows in the timing.
        usleep(*beats % 100);
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(state.value), state.value);
        fclose(in);
    }
}
