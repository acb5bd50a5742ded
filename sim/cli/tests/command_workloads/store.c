/* Without arguments, an HTTP server that durably stores a number for each key. MODE can add a flaw:
 *   forget  a restart loses all keys       error   keys from before a restart give 500
 *   warmup  503 just after a restart       stale   404 just after a restart
 *   lazy    the first request after a restart gives 500, however late it comes
 *   stuck   everything gives 500 between the first restart and the second
 * With `ADDRESS METHOD KEY`, its client. It prints the number, and exits with 1 for a 4xx response,
 * 2 for a 5xx response and 3 without a response, unless RETRY is set. With GREET, it first
 * exchanges a greeting on the same connection, which the server always accepts. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static struct sockaddr_in address = {AF_INET};

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static long size(const char *name) {
    struct stat file;
    return stat(name, &file) ? 0 : file.st_size;
}

static void add(const char *name) {
    int fd = open(name, O_WRONLY | O_CREAT | O_APPEND, 0644);
    write(fd, "x", 1), close(fd), sync();
}

static const char GREETING[] = "OPTIONS * HTTP/1.1\r\nHost: store\r\n\r\n";
static const char WELCOME[] = "HTTP/1.1 200 X\r\nContent-Length: 0\r\n\r\n";

static int greet(int fd) {
    char text[sizeof WELCOME - 1];
    send(fd, GREETING, sizeof GREETING - 1, MSG_NOSIGNAL);
    return recv(fd, text, sizeof text, MSG_WAITALL) == sizeof text;
}

static int request(char **argv) {
    struct timeval timeout = {0, 500000};
    char text[256] = "";
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int length = sprintf(text, "%s /%s HTTP/1.1\r\nHost: store\r\n\r\n", argv[2], argv[3]);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(fd, (void *)&address, sizeof address) || (getenv("GREET") && !greet(fd)) ||
        send(fd, text, length, MSG_NOSIGNAL) < 0)
        return close(fd), 3;
    memset(text, 0, sizeof text);
    for (int got = 0, more; !strchr(text, '$'); got += more)
        if ((more = read(fd, text + got, sizeof text - 1 - got)) <= 0)
            return close(fd), 3;
    printf("%d\n", atoi(strstr(text, "\r\n\r\n") + 4));
    return text[9] == '2' ? 0 : text[9] - '3';
}

int main(int argc, char **argv) {
    address.sin_port = htons(80);
    if (argc > 1) {
        int code;
        inet_pton(AF_INET, argv[1], &address.sin_addr);
        while ((code = request(argv)) == 3 && getenv("RETRY"))
            usleep(100000);
        return code;
    }
    const char *mode = getenv("MODE");
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    long boots = size("boots"), requests = 0;
    double start = now();
    add("boots");
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (void *)&address, sizeof address) || listen(fd, 16))
        return 1;
    for (;;) {
        char text[256] = "", method[16], key[64], fresh[96];
        int client = accept(fd, NULL, NULL), status = 200, is_young = boots && now() < start + 0.7;
        do {
            memset(text, 0, sizeof text);
            for (int got = 0, more = 1; more > 0 && !strstr(text, "\r\n\r\n"); got += more)
                more = read(client, text + got, sizeof text - 1 - got);
        } while (!strcmp(text, GREETING) && send(client, WELCOME, sizeof WELCOME - 1, MSG_NOSIGNAL) > 0);
        if (strstr(text, "\r\n\r\n") && sscanf(text, "%15s /%63s", method, key) == 2) {
            sprintf(fresh, "%s.%ld", key, boots);
            if (is_young && !strcmp(mode, "warmup"))
                status = 503;
            else if (boots && !strcmp(mode, "lazy") && !requests++)
                status = 500;
            else if (boots == 1 && !strcmp(mode, "stuck"))
                status = 500;
            else if (!strcmp(method, "POST") && size(key))
                status = 409;
            else if (!strcmp(method, "DELETE"))
                unlink(key), sync();
            else if (strcmp(method, "GET"))
                add(key), add(fresh), usleep(strcmp(method, "PATCH") ? 0 : 300000);
            else if (!size(key) || (!size(fresh) && (!strcmp(mode, "forget") || (is_young && !strcmp(mode, "stale")))))
                status = 404;
            else if (!size(fresh) && !strcmp(mode, "error"))
                status = 500;
            int length = sprintf(text, "HTTP/1.1 %d X\r\nContent-Length: 4\r\n\r\n%3ld$", status, size(key));
            send(client, text, length, MSG_NOSIGNAL);
        }
        close(client);
    }
}
