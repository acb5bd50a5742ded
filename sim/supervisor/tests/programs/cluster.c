// Programs that use the simulated network or the node's view of it. They never run natively.

#include "common.h"
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/timerfd.h>
#include <sys/un.h>

static const char *text_of(struct sockaddr *address, int flags) {
    static char text[100];
    int error = getnameinfo(address, sizeof(struct sockaddr_in6), text, sizeof text, NULL, 0, flags);
    return error ? gai_strerror(error) : text;
}

static struct addrinfo *look_up(const char *name, int family) {
    struct addrinfo *found, hints = {AI_ADDRCONFIG, family, SOCK_STREAM};
    int error = getaddrinfo(name, "7", &hints, &found);
    if (error) printf("%s: %s\n", name, gai_strerror(error));
    return error ? NULL : found;
}

CASE(resolve) {
    long start = nanos(CLOCK_MONOTONIC);
    for (char **name = args; *name; name++) {
        for (int *family = (int[]){AF_UNSPEC, AF_INET6, -1}; *family >= 0; family++) {
            for (struct addrinfo *found = look_up(*name, *family); found; found = found->ai_next) {
                printf("%s ", text_of(found->ai_addr, NI_NUMERICHOST));
                puts(text_of(found->ai_addr, NI_NAMEREQD));
            }
        }
    }
    show("is quick", nanos(CLOCK_MONOTONIC) - start < 100000000);
}

CASE(interfaces) {
    struct ifaddrs *entry;
    MUST(getifaddrs(&entry));
    for (; entry; entry = entry->ifa_next) {
        if (entry->ifa_addr->sa_family == AF_PACKET) continue;
        printf("%s %d %s", entry->ifa_name, if_nametoindex(entry->ifa_name), text_of(entry->ifa_addr, NI_NUMERICHOST));
        printf(" %s\n", text_of(entry->ifa_netmask, NI_NUMERICHOST));
    }
    // Connecting a UDP socket is a common way to find a host's own address.
    struct sockaddr_in6 own;
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    MUST(connect(fd, address("10.0.9.9", 9), 16));
    MUST(getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof own}));
    puts(text_of((struct sockaddr *)&own, NI_NUMERICHOST));
}

static int bind_any(int family, int type, int v6_only) {
    int fd = socket(family, type, 0);
    if (family == AF_INET6) MUST(setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof v6_only));
    if (bind(fd, (struct sockaddr *)&(struct sockaddr_in6){family, htons(7)}, sizeof(struct sockaddr_in6))) return -1;
    if (type == SOCK_STREAM) MUST(listen(fd, 8));
    return fd;
}

// Sends each client its own address, over TCP and UDP. The argument is the value of IPV6_V6ONLY.
CASE(serve) {
    struct pollfd fds[] = {{bind_any(AF_INET6, SOCK_STREAM, atoi(args[0])), POLLIN}, {bind_any(AF_INET6, SOCK_DGRAM, atoi(args[0])), POLLIN}};
    int v4 = bind_any(AF_INET, SOCK_STREAM, 0);
    if ((v4 >= 0) != atoi(args[0])) exit(99);
    close(v4);
    puts("ready");
    while (poll(fds, 2, -1)) {
        struct sockaddr_in6 peer;
        socklen_t len = sizeof peer;
        int fd = fds[0].revents ? accept(fds[0].fd, (struct sockaddr *)&peer, &len) : fds[1].fd;
        if (!fds[0].revents) recvfrom(fd, buffer, 1, 0, (struct sockaddr *)&peer, &len);
        const char *text = text_of((struct sockaddr *)&peer, NI_NUMERICHOST);
        sendto(fd, text, strlen(text), 0, (struct sockaddr *)&peer, len);
    }
}

CASE(query_n2) {
    for (int i = 0; i < 4; i++) {
        struct addrinfo *found = look_up("n2", i % 2 ? AF_INET6 : AF_INET);
        int fd = socket(found->ai_family, i / 2 ? SOCK_DGRAM : SOCK_STREAM, 0), len = -1;
        if (!connect(fd, found->ai_addr, found->ai_addrlen) && write(fd, "?", 1)) len = read(fd, buffer, 100);
        len < 0 ? (void)puts(strerror(errno)) : show_bytes(buffer, len);
    }
}

// Sends 50 datagrams to the address in the argument, and prints the number of responses.
CASE(count_responses) {
    int fd = socket(AF_INET, SOCK_DGRAM, 0), count = 0;
    MUST(setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &(int){1}, sizeof(int)));
    for (int i = 0; i < 50; i++) MUST(sendto(fd, "?", 1, 0, address(args[0], 7), 16));
    while (poll(&(struct pollfd){fd, POLLIN}, 1, 1000)) count += read(fd, buffer, 100) > 0;
    printf("%d\n", count);
}

CASE(bind_path) {
    struct sockaddr_un name = {AF_UNIX, "socket"};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    show("connect", connect(fd, (struct sockaddr *)&name, sizeof name));
    show("bind", bind(fd, (struct sockaddr *)&name, sizeof name));
    puts("ready");
    pause();
}

// Waits for two timers that are due in an hour by the wall clock, of which one reports its jumps.
CASE(wall_timers) {
    struct itimerspec due = {.it_value = in_millis(CLOCK_REALTIME, 3600000)};
    int fds[] = {timerfd_create(CLOCK_REALTIME, 0), timerfd_create(CLOCK_REALTIME, 0)};
    long start = nanos(CLOCK_MONOTONIC);
    MUST(timerfd_settime(fds[0], TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &due, NULL));
    MUST(timerfd_settime(fds[1], TFD_TIMER_ABSTIME, &due, NULL));
    puts("ready");
    for (int i = 0; i < 2; i++) show("read", read(fds[i], buffer, 8));
    show("minutes", (nanos(CLOCK_MONOTONIC) - start + 30000000000) / 60000000000);
}

CASE(io_uring) { show("setup", syscall(SYS_io_uring_setup, 8, buffer)); }
