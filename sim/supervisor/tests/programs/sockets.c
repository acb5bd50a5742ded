// UDP, IPv6, Unix sockets, address reuse and timer descriptors. The cases that use only loopback addresses also run natively.

#include "common.h"
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>

// An address of any family, with its length.
typedef struct {
    struct sockaddr_storage bytes;
    socklen_t len;
} Name;

#define TO(name) (struct sockaddr *)&(name).bytes, (name).len
#define FROM(name) (struct sockaddr *)&(name).bytes, ((name).len = sizeof(name).bytes, &(name).len)

static int ends[2];

static Name inet(const char *ip, int port) {
    Name name = {{AF_INET}, sizeof(struct sockaddr_in)};
    ((struct sockaddr_in *)&name)->sin_port = htons(port);
    if (inet_pton(AF_INET, ip, &((struct sockaddr_in *)&name)->sin_addr)) return name;
    name.bytes.ss_family = AF_INET6;
    name.len = sizeof(struct sockaddr_in6);
    inet_pton(AF_INET6, ip, &((struct sockaddr_in6 *)&name)->sin6_addr);
    return name;
}

// Returns the address of a Unix socket. A leading @ makes the name abstract, and unique to this process.
static Name local(const char *path) {
    Name name = {{AF_UNIX}};
    char *text = ((struct sockaddr_un *)&name)->sun_path;
    name.len = 2 + (*path == '@' ? sprintf(text, "%s%08d", path, getpid()) : sprintf(text, "%s", path));
    if (*path == '@') *text = 0;
    return name;
}

static Name name_of(int fd) {
    Name name;
    MUST(getsockname(fd, FROM(name)));
    return name;
}

static int port_of(int fd) {
    Name name = name_of(fd);
    return ntohs(((struct sockaddr_in *)&name)->sin_port);
}

// Prints an address without its port.
static void show_name(Name name) {
    char text[120] = "";
    void *bytes = &name.bytes;
    if (name.len == 0) puts("no address");
    else if (name.bytes.ss_family == AF_UNIX) printf("%d %.*s\n", name.len, name.len - 2, (char *)bytes + 2);
    else puts(inet_ntop(name.bytes.ss_family, (char *)bytes + (name.bytes.ss_family == AF_INET ? 4 : 8), text, sizeof text));
}

static int set(int fd, int level, int name, int value) { return setsockopt(fd, level, name, &value, sizeof value); }

static int option(int fd, int level, int name) {
    int value;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static int bind_to(int fd, Name name) { return bind(fd, TO(name)); }

static int connect_to(int fd, Name name) { return connect(fd, TO(name)); }

static int send_to(int fd, const char *text, Name name) { return sendto(fd, text, strlen(text), 0, TO(name)); }

static int bound(int type, Name name) {
    int fd = MUST(socket(name.bytes.ss_family, type, 0));
    MUST(bind_to(fd, name));
    return fd;
}

static int udp(void) { return bound(SOCK_DGRAM, inet("127.0.0.1", 0)); }

static void show_datagram(int fd) {
    Name from;
    SHOW_READ(recvfrom(fd, buffer, 100, 0, FROM(from)));
    show_name(from);
}

CASE(udp_datagrams) {
    int server = udp(), client = socket(AF_INET, SOCK_DGRAM, 0), len;
    SHOW(events_of(server));
    SHOW(recv(server, buffer, 10, MSG_DONTWAIT));
    SHOW(write(client, "x", 1));
    SHOW(listen(client, 1));
    SHOW(bind_to(client, name_of(server)));
    for (char **text = (char *[]){"first", "", "truncated", "last", NULL}; *text; text++) SHOW(send_to(client, *text, name_of(server)));
    await(server, POLLIN);
    SHOW(port_of(client) != 0);
    SHOW(ioctl(server, FIONREAD, &len) ?: len);
    SHOW(recv(server, NULL, 0, MSG_PEEK | MSG_TRUNC));
    show_datagram(server);
    show_datagram(server);
    struct msghdr header = {.msg_iov = &(struct iovec){buffer, 5}, .msg_iovlen = 1};
    SHOW_READ(recvmsg(server, &header, 0));
    SHOW(header.msg_flags);
    SHOW_READ(read(server, buffer, 100));
    Name to = name_of(server);
    SHOW(sendto(client, buffer, 65508, 0, TO(to)));
    SHOW(sendto(client, buffer, 65507, 0, TO(to)));
    SHOW(read(server, buffer, sizeof buffer));
    SHOW(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 10000}, sizeof(struct timeval)));
    SHOW(read(server, buffer, 1));
    SHOW(set(server, IPPROTO_TCP, TCP_NODELAY, 1));
}

CASE(udp_connections) {
    int server = udp(), other = udp(), client = socket(AF_INET, SOCK_DGRAM, 0);
    SHOW(connect_to(client, name_of(server)));
    show_name(name_of(client));
    SHOW(send_to(other, "filtered", name_of(client)));
    SHOW(send_to(server, "accepted", name_of(client)));
    show_datagram(client);
    // A socket that is connected elsewhere keeps its port, and refuses the client.
    MUST(connect_to(server, name_of(other)));
    SHOW(write(client, "x", 1));
    await(client, 0);
    SHOW(events_of(client));
    SHOW(read(client, buffer, 1));
    SHOW(option(client, SOL_SOCKET, SO_ERROR));
    SHOW(write(client, "x", 1));
    await(client, 0);
    SHOW(write(client, "x", 1));
    SHOW(connect_to(client, (Name){{AF_UNSPEC}, 16}));
    SHOW(write(client, "x", 1));
    SHOW(shutdown(server, SHUT_RD));
    SHOW(read(server, buffer, 1));
}

CASE(udp_batches) {
    int server = udp(), client = udp(), epoll = epoll_create(1);
    Name to = name_of(server);
    struct epoll_event event = {EPOLLIN | EPOLLET};
    struct iovec parts[] = {{"a", 1}, {"bb", 2}, {buffer, 10}};
    struct mmsghdr out[2] = {}, in[3] = {};
    char control[64];
    for (int i = 0; i < 2; i++) out[i].msg_hdr = (struct msghdr){TO(to), &parts[i], 1};
    for (int i = 0; i < 3; i++) in[i].msg_hdr = (struct msghdr){NULL, 0, &parts[2], 1, control, sizeof control};
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, server, &event));
    SHOW(set(server, IPPROTO_IP, IP_PKTINFO, 1));
    for (int i = 0; i < 2; i++) {
        SHOW(sendmmsg(client, out, 2, 0));
        SHOW(epoll_wait(epoll, &event, 1, -1));
        SHOW(epoll_wait(epoll, &event, 1, 0));
    }
    SHOW(recvmmsg(server, in, 3, 0, NULL));
    SHOW(in[0].msg_len + 10 * in[1].msg_len + 100 * out[1].msg_len);
    struct in_pktinfo *info = (void *)CMSG_DATA((struct cmsghdr *)control);
    printf("%zu bytes: %s on %d\n", in[0].msg_hdr.msg_controllen, inet_ntoa(info->ipi_addr), info->ipi_ifindex);
    SHOW(recvmmsg(server, in, 3, MSG_WAITFORONE, NULL));
    SHOW(recvmmsg(server, in, 3, MSG_DONTWAIT, NULL));
    SHOW(set(server, SOL_SOCKET, SO_RCVBUF, 4096));
    SHOW(option(server, SOL_SOCKET, SO_RCVBUF));
    int received = 0;
    for (int i = 0; i < 100; i++) MUST(send_to(client, "x", to));
    while (recv(server, buffer, 1, MSG_DONTWAIT) > 0) received++;
    SHOW(received > 2 && received < 50);
}

// Connects to `ip` on the port of `listener`, and prints the addresses that both ends report.
static void show_connection(int listener, const char *ip) {
    Name to = inet(ip, port_of(listener)), peer;
    int client = socket(to.bytes.ss_family, SOCK_STREAM, 0);
    if (SHOW(connect_to(client, to)) < 0) return;
    show_name(name_of(MUST(accept(listener, FROM(peer)))));
    show_name(peer);
    MUST(getpeername(client, FROM(peer)));
    show_name(peer);
}

CASE(ipv6) {
    int v6 = bound(SOCK_STREAM, inet("::1", 0)), mapped = bound(SOCK_STREAM, inet("::ffff:127.0.0.1", 0));
    MUST(listen(v6, 8) | listen(mapped, 8));
    SHOW(option(v6, SOL_SOCKET, SO_DOMAIN));
    SHOW(set(v6, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    show_connection(v6, "::1");
    show_connection(mapped, "127.0.0.1");
    show_connection(mapped, "::ffff:127.0.0.1");
    int only = socket(AF_INET6, SOCK_STREAM, 0);
    SHOW(set(only, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    SHOW(bind_to(only, inet("::ffff:127.0.0.1", 0)));
    SHOW(connect_to(only, inet("::ffff:127.0.0.1", port_of(mapped))));
    SHOW(bind_to(only, inet("127.0.0.1", 0)));
    SHOW(bind_to(tcp(0), inet("::1", 0)));
    SHOW(set(tcp(0), IPPROTO_IPV6, IPV6_V6ONLY, 1));
    int server = bound(SOCK_DGRAM, inet("::1", 0)), v4 = udp(), client = socket(AF_INET6, SOCK_DGRAM, 0);
    SHOW(send_to(client, "six", name_of(server)));
    show_datagram(server);
    SHOW(send_to(client, "four", inet("::ffff:127.0.0.1", port_of(v4))));
    show_datagram(v4);
    SHOW(send_to(v4, "back", inet("127.0.0.1", port_of(client))));
    show_datagram(client);
}

static int with(int name) {
    int fd = tcp(0);
    MUST(set(fd, SOL_SOCKET, name, 1));
    return fd;
}

CASE(address_reuse) {
    Name any = inet("127.0.0.1", 0), peer;
    int plain = bound(SOCK_STREAM, any), first = with(SO_REUSEADDR), second = with(SO_REUSEADDR);
    SHOW(bind_to(tcp(0), name_of(plain)));
    SHOW(bind_to(first, any));
    SHOW(bind_to(second, name_of(first)));
    SHOW(listen(first, 8));
    SHOW(listen(second, 8));
    SHOW(bind_to(with(SO_REUSEADDR), name_of(first)));
    SHOW(connect_to(plain, name_of(first)));
    MUST(accept(first, FROM(peer)));
    SHOW(ntohs(((struct sockaddr_in *)&peer)->sin_port) == port_of(plain));
    first = with(SO_REUSEPORT), second = with(SO_REUSEPORT);
    SHOW(bind_to(first, any) | listen(first, 8));
    SHOW(bind_to(second, name_of(first)) | listen(second, 8));
    close(first);
    show_connection(second, "127.0.0.1");
}

CASE(port_shared_with_wildcard) {
    int specific = with(SO_REUSEPORT), wildcard = with(SO_REUSEPORT);
    SHOW(bind_to(specific, inet("127.0.0.1", 0)) | listen(specific, 8));
    SHOW(bind_to(tcp(0), inet("0.0.0.0", port_of(specific))));
    SHOW(bind_to(wildcard, inet("0.0.0.0", port_of(specific))) | listen(wildcard, 8));
    show_connection(specific, "127.0.0.1");
    close(specific);
    show_connection(wildcard, "127.0.0.1");
}

CASE(unix_names) {
    struct stat status;
    struct ucred peer;
    int client = socket(AF_UNIX, SOCK_STREAM, 0);
    SHOW(connect_to(client, local("socket")));
    int listener = bound(SOCK_STREAM, local("socket"));
    SHOW(stat("socket", &status) ?: status.st_mode);
    SHOW(chmod("socket", 0700) ?: stat("socket", &status) ?: status.st_mode);
    SHOW(open("socket", O_RDONLY));
    SHOW(bind_to(client, local("socket")));
    SHOW(bind_to(client, local("missing/socket")));
    SHOW(connect_to(client, local("socket")));
    SHOW(listen(client, 1));
    SHOW(listen(listener, 1));
    SHOW(connect_to(socket(AF_UNIX, SOCK_DGRAM, 0), local("socket")));
    SHOW(rename("socket", "moved"));
    pid_t child = fork();
    if (child == 0) _exit(connect_to(client, local("moved")) ?: write(client, "hello", 5));
    Name name;
    int server = MUST(accept(listener, FROM(name)));
    show_name(name);
    show_name(name_of(server));
    SHOW_READ(read(server, buffer, 10));
    MUST(getsockopt(server, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
    SHOW(peer.pid == child && peer.uid == getuid());
    // The child holds the listener open until it exits.
    MUST(waitpid(child, NULL, 0));
    for (int i = 0; i < 3; i++) SHOW(connect_to(client = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0), local("moved")));
    close(listener);
    SHOW(read(client - 1, buffer, 1));
    SHOW(connect_to(client, local("moved")));
    SHOW(bind_to(client, local("moved")));
    SHOW(unlink("moved") ?: bind_to(client, local("moved")));
    listener = bound(SOCK_SEQPACKET, local("@name"));
    SHOW(name_of(listener).len);
    SHOW(bind_to(socket(AF_UNIX, SOCK_SEQPACKET, 0), local("@name")));
    close(listener);
    SHOW(bind_to(socket(AF_UNIX, SOCK_SEQPACKET, 0), local("@name")));
    SHOW(name_of(bound(SOCK_DGRAM, local(""))).len);
}

CASE(unix_messages) {
    int server = bound(SOCK_DGRAM, local("server")), client = bound(SOCK_DGRAM, local("client"));
    SHOW(write(client, "x", 1));
    SHOW(send_to(client, "named", local("server")));
    SHOW(send_to(socket(AF_UNIX, SOCK_DGRAM, 0), "unnamed", local("server")));
    show_datagram(server);
    show_datagram(server);
    SHOW(connect_to(client, local("server")));
    while (send(client, "x", 1, MSG_DONTWAIT) > 0) {}
    show("full", -1);
    close(server);
    SHOW(write(client, "x", 1));
    SHOW(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends));
    SHOW(write(ends[0], "first", 5) + write(ends[0], "second", 6));
    SHOW_READ(read(ends[1], buffer, 2));
    close(ends[0]);
    SHOW(events_of(ends[1]));
    SHOW_READ(read(ends[1], buffer, 100));
    SHOW(read(ends[1], buffer, 100));
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    SHOW(write(ends[0], "unread", 6));
    close(ends[1]);
    SHOW(read(ends[0], buffer, 1));
    SHOW(read(ends[0], buffer, 1));
}

typedef struct {
    struct cmsghdr header;
    int fd;
} Rights;

static int send_file(int socket, int fd) {
    Rights rights = {{CMSG_LEN(sizeof fd), SOL_SOCKET, SCM_RIGHTS}, fd};
    return sendmsg(socket, &(struct msghdr){NULL, 0, &(struct iovec){"f", 1}, 1, &rights, sizeof rights}, 0);
}

static int receive_file(int socket, size_t space) {
    Rights rights = {.fd = -1};
    struct msghdr header = {NULL, 0, &(struct iovec){buffer, 100}, 1, &rights, space};
    SHOW_READ(recvmsg(socket, &header, MSG_CMSG_CLOEXEC));
    printf("flags %x, %zu bytes of control\n", header.msg_flags, header.msg_controllen);
    return rights.fd;
}

CASE(passing_files) {
    int data[2];
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    SHOW(send_file(ends[0], 99));
    if (fork() == 0) {
        int fd = create("file", "shared offset");
        lseek(fd, 7, SEEK_SET);
        _exit(write(ends[0], "before ", 7) + send_file(ends[0], fd) + write(ends[0], "after", 5));
    }
    wait(NULL);
    int fd = receive_file(ends[1], sizeof(Rights));
    SHOW(fcntl(fd, F_GETFD));
    SHOW_READ(read(fd, buffer, 100));
    SHOW_READ(read(ends[1], buffer, 100));
    // A file stays open while it is in flight, and closes if it is not received.
    for (int is_read = 1; is_read >= 0; is_read--) {
        MUST(pipe(data));
        SHOW(send_file(ends[0], data[1]));
        close(data[1]);
        SHOW(events_of(data[0]));
        is_read ? receive_file(ends[1], 0) : close(ends[1]);
        SHOW(read(data[0], buffer, 1));
    }
}

static int arm(int fd, int flags, struct timespec value, long interval_millis) {
    return timerfd_settime(fd, flags, &(struct itimerspec){{0, interval_millis * 1000000}, value}, NULL);
}

static long expirations(int fd) {
    long count;
    return read(fd, &count, sizeof count) < 0 ? -1 : count;
}

CASE(timer_descriptors) {
    SHOW(timerfd_create(CLOCK_PROCESS_CPUTIME_ID, 0));
    SHOW(arm(1, 0, (struct timespec){1}, 0));
    for (clockid_t clock = CLOCK_REALTIME; clock <= CLOCK_MONOTONIC; clock++) {
        int fd = timerfd_create(clock, 0), epoll = epoll_create(1);
        struct epoll_event event = {EPOLLIN | EPOLLET};
        struct itimerspec state;
        long start = nanos(clock);
        SHOW(arm(fd, 0, (struct timespec){0, -1}, 0));
        SHOW(arm(fd, TFD_TIMER_ABSTIME, in_millis(clock, 10), 0));
        SHOW(read(fd, buffer, 4));
        SHOW(expirations(fd));
        SHOW(nanos(clock) - start >= 10000000);
        MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event));
        SHOW(arm(fd, 0, (struct timespec){0, 1000000}, 2));
        SHOW(epoll_wait(epoll, &event, 1, -1));
        usleep(10000);
        SHOW(expirations(fd) >= 5);
        SHOW(epoll_wait(epoll, &event, 1, -1));
        SHOW(arm(fd, 0, (struct timespec){100}, 7));
        SHOW(events_of(fd));
        SHOW(timerfd_gettime(fd, &state));
        printf("%ld %ld\n", (state.it_value.tv_sec + 5) / 10, state.it_interval.tv_nsec);
        SHOW(arm(fd, TFD_TIMER_ABSTIME, (struct timespec){0, 1}, 0));
        await(fd, POLLIN);
        SHOW(arm(fd, 0, (struct timespec){}, 0));
        MUST(fcntl(fd, F_SETFL, O_NONBLOCK));
        SHOW(expirations(fd));
    }
}
