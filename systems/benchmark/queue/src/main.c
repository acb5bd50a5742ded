/* A durable job queue on one node. Usage: queue IP PORT */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "bug.h"
#include "checkpoint.h"
#include "http.h"
#include "log.h"
#include "queue.h"

static const int enabled = 1;
static const struct timeval idle_timeout = {.tv_sec = 60};

static void spawn(void *(*run)(void *), void *argument) {
    pthread_t thread;
    errno = pthread_create(&thread, NULL, run, argument);
    must(errno == 0, "start a thread");
    pthread_detach(thread);
}

static int listen_on(struct sockaddr_in address) {
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
    must(bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, SOMAXCONN) == 0, "listen");
    must(getsockname(fd, (struct sockaddr *)&address, &size) == 0, "get the address");
    printf("listening on %s:%d\n", inet_ntoa(address.sin_addr), ntohs(address.sin_port));
    return fd;
}

int main(int argc, char **argv) {
    select_bug();
    struct sockaddr_in address = {.sin_family = AF_INET};
    if (argc != 3 || !inet_aton(argv[1], &address.sin_addr)) {
        fputs("usage: queue IP PORT\n", stderr);
        return 2;
    }
    address.sin_port = htons(atoi(argv[2]));
    setlinebuf(stdout);
    signal(SIGPIPE, SIG_IGN);
    log_recover(checkpoint_load(), queue_replay);
    queue_audit_recovery();
    spawn(log_run_syncs, NULL);
    spawn(checkpoint_run, NULL);
    for (int listener = listen_on(address);;) {
        int fd = accept(listener, NULL, NULL);
        if (fd < 0) continue;
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &idle_timeout, sizeof idle_timeout);
        FILE *connection = fdopen(fd, "r");
        must(connection, "open a connection");
        spawn(http_serve, connection);
    }
}
