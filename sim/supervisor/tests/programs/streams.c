// Conformance cases for pipes, eventfd, sockets and the calls that wait for them.

#include "common.h"
#include <sys/sendfile.h>

static int listener, client, server, ends[2];

static int port_of(int fd, int (*get)(int, struct sockaddr *, socklen_t *)) {
    struct sockaddr_in name;
    return get(fd, (struct sockaddr *)&name, &(socklen_t){sizeof name}) ? -1 : ntohs(name.sin_port);
}
#define LOCAL_PORT(fd) port_of(fd, (void *)getsockname)
#define PEER_PORT(fd) port_of(fd, (void *)getpeername)

static int bound_socket(void) {
    int fd = tcp(0);
    MUST(bind(fd, address("127.0.0.1", 0), 16));
    return fd;
}

static int connect_to(int fd, int target) {
    return connect(fd, address("127.0.0.1", LOCAL_PORT(target)), 16);
}

static void connect_pair(void) {
    MUST(listen(listener = bound_socket(), 8));
    MUST(connect_to(client = tcp(0), listener));
    server = MUST(accept(listener, NULL, NULL));
}

static int option(int fd, int level, int name) {
    int value;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ? -1 : value;
}

static int set_option(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value);
}

static int available(int fd) {
    int count;
    return ioctl(fd, FIONREAD, &count) ? -1 : count;
}

static void *drain(void *fd) {
    char bytes[1 << 16];
    long total = 0;
    for (long len; (len = MUST(read((long)fd, bytes, sizeof bytes)));) total += len;
    return (void *)total;
}

static void *write_slowly(void *fd) {
    for (const char *next = "slow"; *next; next++) {
        usleep(1000);
        MUST(write((long)fd, next, 1));
    }
    return NULL;
}

static long fill(int fd) {
    long total = 0;
    MUST(fcntl(fd, F_SETFL, O_NONBLOCK));
    for (long len; (len = write(fd, buffer, sizeof buffer)) > 0;) total += len;
    show("write to a full buffer", -1);
    return total;
}

static void write_more_than_fits(int writer, int reader) {
    long len = 2 << 20, filled = fill(writer);
    MUST(ioctl(writer, FIONBIO, &(int){0}));
    pthread_t thread = spawn(drain, reader);
    SHOW(write(writer, calloc(len, 1), len));
    close(writer);
    SHOW(join(thread) - filled);
}

CASE(pipes) {
    signal(SIGPIPE, SIG_IGN);
    SHOW(pipe2(ends, O_APPEND));
    SHOW(pipe2(ends, O_NONBLOCK));
    SHOW(fcntl(ends[1], F_GETFL));
    SHOW(read(ends[0], buffer, 1));
    SHOW(read(ends[0], buffer, 0));
    SHOW(write(ends[0], "x", 1));
    SHOW(write(ends[1], "hello", 5));
    SHOW(available(ends[0]));
    SHOW(available(ends[1]));
    SHOW(events_of(ends[0]));
    SHOW(events_of(ends[1]));
    SHOW(lseek(ends[0], 0, SEEK_CUR));
    SHOW(pread(ends[0], buffer, 1, 0));
    SHOW(fsync(ends[1]));
    SHOW(recv(ends[0], buffer, 1, 0));
    close(ends[1]);
    SHOW(events_of(ends[0]));
    SHOW_READ(read(ends[0], buffer, 10));
    SHOW(read(ends[0], buffer, 10));
    SHOW(events_of(ends[0]));
    MUST(pipe(ends));
    close(ends[0]);
    SHOW(events_of(ends[1]));
    SHOW(write(ends[1], "", 0));
    SHOW(write(ends[1], "x", 1));
    MUST(pipe(ends));
    write_more_than_fits(ends[1], ends[0]);
}

CASE(eventfds) {
    int fd = eventfd(2, EFD_NONBLOCK);
    eventfd_t value;
    SHOW(eventfd(0, 4));
    SHOW(eventfd_write(fd, 3));
    SHOW(read(fd, buffer, 4));
    SHOW(write(fd, buffer, 4));
    SHOW(eventfd_read(fd, &value) ?: value);
    SHOW(eventfd_read(fd, &value));
    SHOW(events_of(fd));
    SHOW(eventfd_write(fd, -1));
    SHOW(eventfd_write(fd, -2));
    SHOW(eventfd_write(fd, 1));
    SHOW(events_of(fd));
    fd = eventfd(2, EFD_NONBLOCK | EFD_SEMAPHORE);
    for (int i = 0; i < 3; i++) SHOW(eventfd_read(fd, &value) ?: value);
}

CASE(socket_pairs) {
    SHOW(socketpair(AF_INET, SOCK_STREAM, 0, ends));
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    SHOW(option(ends[0], SOL_SOCKET, SO_DOMAIN));
    SHOW(recv(ends[1], buffer, 1, MSG_DONTWAIT));
    SHOW(send(ends[0], "ping", 4, 0));
    SHOW_READ(recv(ends[1], buffer, 2, MSG_PEEK));
    SHOW(shutdown(ends[0], SHUT_WR));
    SHOW(events_of(ends[1]));
    SHOW(send(ends[0], "x", 1, MSG_NOSIGNAL));
    SHOW_READ(read(ends[1], buffer, 10));
    SHOW(read(ends[1], buffer, 10));
    SHOW(write(ends[1], "pong", 4));
    close(ends[1]);
    SHOW(events_of(ends[0]));
    SHOW_READ(read(ends[0], buffer, 10));
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    write_more_than_fits(ends[0], ends[1]);
}

CASE(tcp_transfer) {
    connect_pair();
    SHOW(PEER_PORT(client) == LOCAL_PORT(listener) && PEER_PORT(server) == LOCAL_PORT(client));
    SHOW(events_of(client));
    SHOW(recv(server, buffer, 1, MSG_DONTWAIT));
    SHOW(read(server, buffer, 0));
    SHOW(write(client, "", 0));
    struct iovec out[] = {{"he", 2}, {"llo", 3}}, in = {buffer, 10};
    SHOW(sendmsg(client, &(struct msghdr){.msg_iov = out, .msg_iovlen = 2}, 0));
    SHOW_READ(recv(server, buffer, 3, MSG_PEEK));
    SHOW(available(server));
    SHOW(events_of(server));
    SHOW_READ(recvmsg(server, &(struct msghdr){.msg_iov = &in, .msg_iovlen = 1}, 0));
    pthread_t writer = spawn(write_slowly, server);
    SHOW_READ(recv(client, buffer, 4, MSG_WAITALL | MSG_PEEK));
    join(writer);
    writer = spawn(write_slowly, server);
    SHOW_READ(recv(client, buffer, 8, MSG_WAITALL));
    join(writer);
    write_more_than_fits(client, server);
}

CASE(sending_files) {
    connect_pair();
    int fd = create("a", "0123456789");
    off_t offset = 2;
    SHOW(sendfile(client, fd, &offset, 3));
    SHOW(offset);
    SHOW(lseek(fd, -2, SEEK_CUR));
    SHOW(sendfile(client, fd, NULL, 100));
    SHOW(sendfile(client, fd, NULL, 100));
    SHOW_READ(recv(server, buffer, 5, MSG_WAITALL));
    SHOW(sendfile(client, open("a", O_WRONLY), NULL, 1));
    SHOW(sendfile(client, fd, &(off_t){-1}, 1));
    MUST(ftruncate(fd, 2 << 20));
    pthread_t reader = spawn(drain, server);
    while (MUST(sendfile(client, fd, NULL, 1 << 30)) > 0) {}
    close(client);
    SHOW(join(reader));
}

CASE(tcp_states) {
    SHOW(socket(AF_INET, SOCK_STREAM, IPPROTO_UDP));
    int fd = tcp(0);
    SHOW(events_of(fd));
    SHOW(read(fd, buffer, 1));
    SHOW(send(fd, "x", 1, MSG_NOSIGNAL));
    SHOW(accept(fd, NULL, NULL));
    SHOW(shutdown(fd, SHUT_RDWR));
    SHOW(PEER_PORT(fd));
    SHOW(LOCAL_PORT(fd));
    SHOW(bind(fd, address("127.0.0.1", 0), 4));
    SHOW(listen(1, 1));
    connect_pair();
    SHOW(bind(fd, address("127.0.0.1", LOCAL_PORT(listener)), 16));
    SHOW(bind(listener, address("127.0.0.1", 0), 16));
    SHOW(LOCAL_PORT(bound_socket()) != LOCAL_PORT(bound_socket()));
    SHOW(connect_to(client, listener));
    SHOW(listen(client, 1));
    SHOW(shutdown(client, 9));
    SHOW(read(listener, buffer, 1));
    SHOW(available(listener));
    SHOW(events_of(listener));
    MUST(fcntl(listener, F_SETFL, O_NONBLOCK));
    SHOW(accept(listener, NULL, NULL));
    SHOW(accept4(listener, NULL, NULL, 1));
}

CASE(tcp_nonblocking_connect) {
    MUST(listen(listener = bound_socket(), 8));
    SHOW(connect_to(client = tcp(SOCK_NONBLOCK), listener));
    await(client, POLLOUT);
    SHOW(option(client, SOL_SOCKET, SO_ERROR));
    SHOW(connect_to(client, listener));
    SHOW(connect_to(client, listener));
    await(listener, POLLIN);
    struct sockaddr_in peer;
    socklen_t len = 100;
    server = SHOW(accept4(listener, (struct sockaddr *)&peer, &len, SOCK_NONBLOCK | SOCK_CLOEXEC));
    SHOW(len);
    puts(inet_ntoa(peer.sin_addr));
    SHOW(fcntl(server, F_GETFL));
    SHOW(fcntl(server, F_GETFD));
}

CASE(tcp_refusal) {
    // The port is reserved, and nothing listens on it.
    int target = bound_socket();
    SHOW(connect_to(client = tcp(0), target));
    SHOW(connect_to(client, target));
    SHOW(connect_to(client = tcp(SOCK_NONBLOCK), target));
    await(client, POLLOUT);
    SHOW(events_of(client));
    SHOW(option(client, SOL_SOCKET, SO_ERROR));
    SHOW(option(client, SOL_SOCKET, SO_ERROR));
    SHOW(events_of(client));
    SHOW(PEER_PORT(client));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
}

CASE(tcp_half_close) {
    connect_pair();
    SHOW(write(client, "last", 4));
    SHOW(shutdown(client, SHUT_WR));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    await(server, POLLRDHUP);
    SHOW(events_of(server));
    SHOW_READ(recv(server, buffer, 10, MSG_WAITALL));
    SHOW(read(server, buffer, 10));
    SHOW(write(server, "reply", 5));
    close(server);
    await(client, POLLRDHUP);
    SHOW(events_of(client));
    SHOW_READ(read(client, buffer, 10));
    SHOW(read(client, buffer, 10));
    connect_pair();
    SHOW(shutdown(client, SHUT_RD));
    SHOW(read(client, buffer, 10));
}

static void show_reset(void) {
    await(client, POLLHUP);
    SHOW(events_of(client));
    SHOW(read(client, buffer, 1));
    SHOW(events_of(client));
    SHOW(read(client, buffer, 1));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    SHOW(PEER_PORT(client));
    SHOW(shutdown(client, SHUT_WR));
}

CASE(tcp_reset) {
    connect_pair();
    SHOW(write(client, "unread", 6));
    await(server, POLLIN);
    close(server);
    show_reset();
    connect_pair();
    SHOW(setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)));
    close(server);
    show_reset();
    connect_pair();
    close(server);
    SHOW(read(client, buffer, 1));
    SHOW(write(client, "too late", 8));
    await(client, POLLHUP);
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
}

CASE(tcp_options) {
    connect_pair();
    SHOW(option(listener, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW(option(client, SOL_SOCKET, SO_TYPE));
    SHOW(option(client, IPPROTO_TCP, TCP_NODELAY));
    SHOW(set_option(client, IPPROTO_TCP, TCP_NODELAY, 5));
    SHOW(option(client, IPPROTO_TCP, TCP_NODELAY));
    SHOW(set_option(client, SOL_SOCKET, SO_KEEPALIVE, 1));
    SHOW(set_option(client, IPPROTO_TCP, TCP_KEEPIDLE, 0));
    SHOW(set_option(client, IPPROTO_TCP, TCP_KEEPIDLE, 30));
    SHOW(option(client, IPPROTO_TCP, TCP_KEEPIDLE));
    SHOW(set_option(client, IPPROTO_TCP, TCP_USER_TIMEOUT, 20000));
    SHOW(set_option(client, SOL_SOCKET, 999, 1));
    SHOW(set_option(client, SOL_SOCKET, SO_RCVTIMEO, 1));
    SHOW(option(1, SOL_SOCKET, SO_TYPE));
    struct timeval timeout = {0, 20000};
    SHOW(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout));
    SHOW(read(client, buffer, 1));
    SHOW(setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout));
    SHOW(accept(listener, NULL, NULL));
    SHOW(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout));
    while (write(client, buffer, sizeof buffer) > 0) {}
    show("write with a timeout", -1);
}

static int watch(int epoll, int operation, int fd, int events) {
    return epoll_ctl(epoll, operation, fd, &(struct epoll_event){events, {.u64 = fd}});
}

// Returns 1000 times the descriptor of the next event plus its bits, or 0 if there is none.
static int next_event(int epoll, int timeout) {
    struct epoll_event event;
    int count = epoll_wait(epoll, &event, 1, timeout);
    return count == 1 ? 1000 * event.data.u64 + event.events : count;
}

CASE(epoll_modes) {
    int modes[] = {0, EPOLLET, EPOLLONESHOT};
    for (int i = 0; i < 3; i++) {
        int epoll = epoll_create(1);
        MUST(pipe(ends));
        SHOW(watch(epoll, EPOLL_CTL_ADD, ends[0], EPOLLIN | modes[i]));
        SHOW(next_event(epoll, 2));
        MUST(write(ends[1], "a", 1));
        SHOW(next_event(epoll, 0));
        SHOW(next_event(epoll, 0));
        MUST(read(ends[0], buffer, 1));
        MUST(write(ends[1], "b", 1));
        SHOW(next_event(epoll, 0));
        SHOW(watch(epoll, EPOLL_CTL_MOD, ends[0], EPOLLIN | modes[i]));
        SHOW(next_event(epoll, 0));
        close(ends[1]);
        SHOW(next_event(epoll, 0));
        int copy = dup(ends[0]);
        close(ends[0]);
        SHOW(next_event(epoll, 0));
        close(copy);
        SHOW(next_event(epoll, 0));
    }
}

CASE(epoll_errors_and_nesting) {
    int outer = epoll_create1(0), inner = epoll_create1(EPOLL_CLOEXEC);
    int first = eventfd(0, 0), second = eventfd(0, 0);
    SHOW(epoll_create(0));
    SHOW(watch(inner, EPOLL_CTL_ADD, first, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, first, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_MOD, second, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_DEL, second, 0));
    SHOW(watch(inner, EPOLL_CTL_ADD, second, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, inner, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, 99, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, create("a", ""), EPOLLIN));
    SHOW(watch(first, EPOLL_CTL_ADD, second, EPOLLIN));
    SHOW(watch(outer, EPOLL_CTL_ADD, inner, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, outer, EPOLLIN));
    SHOW(next_event(first, 0));
    SHOW(syscall(SYS_epoll_wait, inner, buffer, 0, 0));
    SHOW(next_event(outer, 0));
    MUST(eventfd_write(first, 1) | eventfd_write(second, 1));
    SHOW(next_event(outer, -1));
    SHOW(events_of(outer));
    for (int i = 0; i < 3; i++) SHOW(next_event(inner, 0));
}

CASE(epoll_edges_of_sockets) {
    connect_pair();
    int epoll = epoll_create1(0);
    MUST(watch(epoll, EPOLL_CTL_ADD, client, EPOLLIN | EPOLLOUT | EPOLLET));
    SHOW(next_event(epoll, -1));
    SHOW(next_event(epoll, 0));
    for (int i = 0; i < 2; i++) {
        MUST(write(server, "x", 1));
        SHOW(next_event(epoll, -1));
        SHOW(next_event(epoll, 0));
    }
    long filled = fill(client);
    pthread_t reader = spawn(drain, server);
    SHOW(next_event(epoll, -1));
    MUST(shutdown(client, SHUT_WR));
    SHOW(join(reader) - filled);
}

CASE(poll_and_select) {
    MUST(pipe(ends));
    struct pollfd entries[] = {{ends[0], POLLIN}, {-1, POLLIN}, {ends[1], POLLOUT}, {30, 0}};
    SHOW(poll(entries, 2, 2));
    SHOW(poll(entries, 4, -1));
    for (int i = 0; i < 4; i++) SHOW(entries[i].revents);
    SHOW(ppoll(entries, 1, &(struct timespec){0, -1}, NULL));
    fd_set readable = {0}, writable = {0};
    struct timeval timeout = {0, 2000};
    FD_SET(ends[0], &readable);
    SHOW(select(10, &readable, NULL, NULL, &timeout));
    SHOW(timeout.tv_usec + FD_ISSET(ends[0], &readable));
    FD_SET(ends[0], &readable);
    FD_SET(ends[1], &writable);
    SHOW(select(10, &readable, &writable, NULL, NULL));
    SHOW(2 * FD_ISSET(ends[0], &readable) + FD_ISSET(ends[1], &writable));
    pthread_t writer = spawn(write_slowly, ends[1]);
    FD_SET(ends[0], &readable);
    SHOW(pselect(10, &readable, NULL, NULL, NULL, NULL));
    join(writer);
    // Linux ignores the bits beyond its table of descriptors.
    memset(buffer + sizeof readable, 0xff, sizeof buffer - sizeof readable);
    memcpy(buffer, &readable, sizeof readable);
    SHOW(syscall(SYS_select, 60000, buffer, NULL, NULL, NULL));
    FD_SET(30, &readable);
    SHOW(select(31, &readable, NULL, NULL, NULL));
    SHOW(select(-1, NULL, NULL, NULL, NULL));
}
