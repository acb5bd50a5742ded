// Cases for TCP's states, options and pieces, and for the tables of sockets.

#include "common.h"
#include <sys/un.h>

static int listener, client, server;

static struct sockaddr_in name_of(int fd) {
    struct sockaddr_in name;
    MUST(getsockname(fd, (struct sockaddr *)&name, &(socklen_t){sizeof name}));
    return name;
}

static int port_of(int fd) { return ntohs(name_of(fd).sin_port); }
static int bind_to(int fd, int port) { return bind(fd, address("127.0.0.1", port), 16); }
static int connect_to(int fd, int target) { return connect(fd, address("127.0.0.1", port_of(target)), 16); }
static int set(int fd, int level, int name, int value) { return setsockopt(fd, level, name, &value, sizeof value); }

static int option(int fd, int level, int name) {
    int value;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static int tcp_with(int level, int name, int value) {
    int fd = tcp(0);
    MUST(set(fd, level, name, value));
    return fd;
}

static void listen_on(int fd, int backlog) {
    MUST(bind_to(listener = fd, 0));
    MUST(listen(listener, backlog));
}

static void connect_pair(int listening, int connecting) {
    listen_on(listening, 8);
    MUST(connect_to(client = connecting, listener));
    server = MUST(accept(listener, NULL, NULL));
}

static void close_in_order(int first, int second) {
    close(first);
    await(second, POLLRDHUP);
    close(second);
}

static long millis(void) { return nanos(CLOCK_MONOTONIC) / 1000000; }
static int state_of(int fd) { return option(fd, IPPROTO_TCP, TCP_INFO) & 0xff; }

CASE(data_precedes_reset) {
    connect_pair(tcp(0), tcp(0));
    MUST(write(client, "unread", 6));
    await(server, POLLIN);
    MUST(write(server, "reply", 5));
    close(server);
    await(client, POLLHUP);
    SHOW_READ(read(client, buffer, 10));
    SHOW(read(client, buffer, 10));
}

CASE(time_wait) {
    for (int reuses = 0; reuses < 2; reuses++) {
        connect_pair(tcp_with(SOL_SOCKET, SO_REUSEADDR, reuses), tcp(0));
        int port = port_of(listener);
        close(listener);
        SHOW(bind_to(tcp(0), port));
        close_in_order(server, client);
        SHOW(bind_to(tcp(0), port));
        SHOW(bind_to(tcp_with(SOL_SOCKET, SO_REUSEADDR, 1), port));
    }
}

CASE(connection_in_progress) {
    listen_on(tcp(SOCK_NONBLOCK), 0);
    MUST(connect_to(tcp(0), listener));
    await(listener, POLLIN);
    // The queue is full now.
    SHOW(connect_to(client = tcp(SOCK_NONBLOCK), listener));
    puts(inet_ntoa(name_of(client).sin_addr));
    SHOW(port_of(client) != 0);
    SHOW(state_of(client));
    MUST(bind_to(client = tcp_with(IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1), 0));
    SHOW(port_of(client));
}

CASE(option_values) {
    int names[] = {TCP_SYNCNT, TCP_LINGER2, TCP_WINDOW_CLAMP, TCP_DEFER_ACCEPT, TCP_MAXSEG};
    for (int i = 0; i < 5; i++)
        for (int value = 5; value <= 100; value += 95) {
            int fd = tcp(0);
            SHOW(set(fd, IPPROTO_TCP, names[i], value) ?: option(fd, IPPROTO_TCP, names[i]));
        }
    SHOW(option(tcp_with(SOL_SOCKET, SO_SNDBUF, 1), SOL_SOCKET, SO_SNDBUF));
    SHOW(state_of(tcp(0)));
    connect_pair(tcp(0), tcp(0));
    SHOW(set(client, IPPROTO_TCP, TCP_FASTOPEN, 5));
    SHOW(set(listener, IPPROTO_TCP, TCP_FASTOPEN, 5));
    for (int tos = 4; tos < 40; tos += 4) SHOW(option(tcp_with(IPPROTO_IP, IP_TOS, tos), SOL_SOCKET, SO_PRIORITY));
    int udp = socket(AF_INET, SOCK_DGRAM, 0), local = htonl(INADDR_LOOPBACK);
    SHOW(set(client, IPPROTO_IP, IP_MULTICAST_IF, local));
    SHOW(set(udp, IPPROTO_IP, IP_MULTICAST_IF, inet_addr("203.0.113.9")));
    SHOW(setsockopt(udp, IPPROTO_IP, IP_MULTICAST_IF, (int[]){0, 0, 99999}, 12));
    SHOW(setsockopt(udp, IPPROTO_IP, IP_MULTICAST_IF, (int[]){0, local}, 8));
    SHOW(option(udp, IPPROTO_IP, IP_MULTICAST_IF));
    SHOW(setsockopt(client, IPPROTO_TCP, TCP_CONGESTION, "reno", 4));
    MUST(getsockopt(client, IPPROTO_TCP, TCP_CONGESTION, buffer, &(socklen_t){16}));
    puts(buffer);
    SHOW(state_of(listener));
    SHOW(state_of(client));
    close(server);
    await(client, POLLRDHUP);
    SHOW(state_of(client));
}

CASE(small_buffers_and_lingering) {
    connect_pair(tcp_with(SOL_SOCKET, SO_RCVBUF, 4096), tcp_with(SOL_SOCKET, SO_SNDBUF, 4096));
    int total = 0, unsent;
    for (int len; (len = send(client, buffer, 1000, MSG_DONTWAIT)) > 0;) total += len;
    SHOW(total < 100000);
    SHOW(ioctl(client, TIOCOUTQ, &unsent) ?: unsent > 0);
    connect_pair(tcp(0), tcp(0));
    MUST(setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, -1}, sizeof(struct linger)));
    MUST(write(client, "last", 4));
    SHOW(close(client));
    SHOW_READ(recv(server, buffer, 10, MSG_DONTWAIT));
}

CASE(waiting_for_data) {
    listen_on(tcp_with(IPPROTO_TCP, TCP_DEFER_ACCEPT, 100), 8);
    MUST(connect_to(client = tcp(0), listener));
    SHOW(poll(&(struct pollfd){listener, POLLIN}, 1, 5));
    MUST(write(client, "ab", 2));
    server = MUST(accept(listener, NULL, NULL));
    MUST(set(server, SOL_SOCKET, SO_RCVLOWAT, 4));
    SHOW(events_of(server));
    MUST(write(client, "cd", 2));
    SHOW_READ(read(server, buffer, 10));
}

CASE(datagram_headers) {
    MUST(bind_to(server = socket(AF_INET, SOCK_DGRAM, 0), 0));
    MUST(connect_to(client = socket(AF_INET, SOCK_DGRAM, 0), server));
    MUST(set(server, IPPROTO_IP, IP_RECVTTL, 1) | set(server, IPPROTO_IP, IP_RECVTOS, 1));
    MUST(set(client, IPPROTO_IP, IP_TTL, 7) | set(client, IPPROTO_IP, IP_TOS, 16));
    MUST(write(client, "x", 1));
    struct msghdr message = {.msg_control = buffer, .msg_controllen = 100};
    MUST(recvmsg(server, &message, 0));
    for (struct cmsghdr *next = CMSG_FIRSTHDR(&message); next; next = CMSG_NXTHDR(&message, next))
        SHOW(*CMSG_DATA(next));
}

static long inode_of(int fd) {
    struct stat status;
    MUST(fstat(fd, &status));
    return status.st_ino;
}

// Prints the address, the state and the receive queue of the row with these ports and this inode.
static void show_row(const char *path, int local, int peer, long inode) {
    FILE *table = fopen(path, "r");
    unsigned ip, ports[2], state, queue, number;
    while (fgets(buffer, 500, table))
        if (sscanf(buffer, "%*d: %x:%x %*x:%x %x %*x:%x %*s %*s %*d %*d %u", &ip, ports, ports + 1, &state, &queue, &number) == 6 &&
            ports[0] == local && ports[1] == peer && number == inode)
            return (void)printf("%x %d %d\n", ip, state, queue > 0);
    exit(99);
}

CASE(socket_tables) {
    connect_pair(tcp(0), tcp(0));
    MUST(write(client, "x", 1));
    await(server, POLLIN);
    show_row("/proc/net/tcp", port_of(listener), 0, inode_of(listener));
    show_row("/proc/self/net/tcp", port_of(server), port_of(client), inode_of(server));
    MUST(connect_to(client = tcp(0), listener));
    await(listener, POLLIN);
    show_row("/proc/net/tcp", port_of(listener), port_of(client), 0);
    MUST(bind_to(server = socket(AF_INET, SOCK_DGRAM, 0), 0));
    show_row("/proc/net/udp", port_of(server), 0, inode_of(server));
    struct sockaddr_un path = {AF_UNIX, "path"};
    MUST(bind(server = socket(AF_UNIX, SOCK_STREAM, 0), (struct sockaddr *)&path, sizeof path));
    MUST(listen(server, 1));
    char row[100];
    sprintf(row, " 00010000 0001 01 %5ld path\n", inode_of(server));
    for (FILE *table = fopen("/proc/net/unix", "r"); fgets(buffer, 500, table);)
        if (strstr(buffer, row)) return;
    exit(99);
}

// The remaining cases run only under the supervisor.

// Prints how many tenths of a second a call takes.
#define TIME(label, ...) ({ long start = millis(); MUST(__VA_ARGS__); show(label, (millis() - start + 50) / 100); })

CASE(timeouts) {
    listen_on(tcp(SOCK_NONBLOCK), 0);
    MUST(connect_to(tcp(0), listener));
    TIME("accept", accept(listener, NULL, NULL));
    MUST(connect_to(tcp(0), listener));
    TIME("user timeout", !connect_to(tcp_with(IPPROTO_TCP, TCP_USER_TIMEOUT, 1500), listener));
    TIME("two retries", !connect_to(tcp_with(IPPROTO_TCP, TCP_SYNCNT, 2), listener));
    TIME("deferred", (connect_pair(tcp_with(IPPROTO_TCP, TCP_DEFER_ACCEPT, 2), tcp(0)), 0));
    MUST(send(client, "x", 1, MSG_MORE));
    TIME("more", read(server, buffer, 1));
    MUST(set(client, IPPROTO_TCP, TCP_CORK, 1));
    MUST(write(client, "x", 1));
    TIME("corked", read(server, buffer, 1));
    MUST(write(client, "x", 1));
    MUST(set(client, IPPROTO_TCP, TCP_CORK, 0));
    TIME("uncorked", read(server, buffer, 1));
    while (send(client, buffer, sizeof buffer, MSG_DONTWAIT) > 0) {}
    MUST(setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 2}, sizeof(struct linger)));
    TIME("linger", close(client));
}

// Binds without SO_REUSEADDR, and serves one connection. The argument is the side that closes first.
CASE(serve_once) {
    if (show("bind", bind_to(listener = tcp(0), 7000))) return;
    MUST(listen(listener, 1));
    MUST(connect_to(client = tcp(0), listener));
    server = MUST(accept(listener, NULL, NULL));
    if (strcmp(args[0], "server") == 0) close_in_order(server, client);
    else close_in_order(client, server);
}

// Responds to each connection with WRITES writes of SIZE bytes. A third argument adds a reset.
CASE(respond) {
    MUST(bind(listener = tcp(0), address("10.0.0.2", 7000), 16));
    MUST(listen(listener, 8));
    if (args[2]) MUST(setsockopt(listener, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)));
    for (int i = 0; i < sizeof buffer; i++) buffer[i] = i % 101;
    puts("ready");
    for (int size = atoi(args[1]);; close(server)) {
        server = MUST(accept(listener, NULL, NULL));
        for (int i = 0; i < atoi(args[0]); i++) MUST(write(server, buffer + i * size, size));
    }
}

// Checks the responses on 20 connections, and prints the offsets at which their reads end.
CASE(read_responses) {
    for (int i = 0; i < 20; i++) {
        MUST(connect(client = tcp(0), address("10.0.0.2", 7000), 16));
        for (int total = 0, len; (len = read(client, buffer, sizeof buffer)) > 0; printf("%d\n", total))
            for (int at = 0; at < len; at++)
                if (buffer[at] != total++ % 101) exit(99);
    }
}
