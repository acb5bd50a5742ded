// A client program for the registers and accounts of server.c. The argument selects a behavior.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// Copies the string that follows `key` in a line of JSON.
static void field(const char *line, const char *key, char *value) {
    const char *found = strstr(line, key);
    if (found) sscanf(found + strlen(key), ":\"%31[^\"]", value);
}

static int number(const char *line, const char *key) { return atoi(strstr(line, key) + strlen(key) + 1); }

static const char *mode;

static void perform(const char *line) {
    char op[32] = "", key[32] = "", value[32] = "", host[32] = "", response[256] = "";
    field(line, "\"op\"", op), field(line, "\"key\"", key);
    field(line, "\"value\"", value), field(line, "\"host\"", host);
    if (!strcmp(mode, "finds-n1")) strcpy(host, "10.0.0.1");
    int is_bank = !strncmp(key, "bank", 4), is_transfer = !strcmp(op, "transfer");
    if (is_transfer)
        snprintf(value, sizeof value, "[%d,%d,%d]", number(line, "\"from\""), number(line, "\"to\""),
                 number(line, "\"amount\""));
    struct sockaddr_in address = {AF_INET, htons(80), {inet_addr(host)}, {0}};
    int fd = socket(AF_INET, SOCK_STREAM, 0), status = 0;
    int is_fragile = !strcmp(mode, "fragile");
    if (is_fragile) setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 100000}, sizeof(struct timeval));
    if (connect(fd, (void *)&address, sizeof address)) {
        if (is_fragile) exit(1);
        puts("{\"outcome\":\"fail\",\"error\":\"cannot connect\"}");
        close(fd);
        return;
    }
    dprintf(fd, "%s /%s%s HTTP/1.0\r\nContent-Length: %zu\r\n\r\n%s", strcmp(op, "read") ? "PUT" : "GET",
            is_bank ? "bank" : "kv/", is_bank ? "" : key, strlen(value), value);
    if (read(fd, response, sizeof response - 1) <= 0 || sscanf(response, "HTTP/1.%*d %d", &status) != 1)
        puts("{\"outcome\":\"unknown\"}");
    else if (is_transfer)
        printf("{\"outcome\":\"ok\",\"value\":%s}\n", status == 200 ? "true" : "false");
    else if (status == 200)
        printf("{\"outcome\":\"ok\",\"value\":%s}\n", strstr(response, "\r\n\r\n") + 4);
    else
        puts("{\"outcome\":\"ok\",\"value\":null,\"node\":\"n1\"}");
    if (is_fragile && !status) _exit(1);
    close(fd);
}

int main(int argc, char **argv) {
    mode = argv[argc - 1];
    char line[1024];
    fprintf(stderr, "%s knows %s\n", getenv("SQUALL_CLIENT"), getenv("SQUALL_NODES"));
    if (!strcmp(mode, "crash")) return 3;
    if (!strcmp(mode, "banner")) puts("connected");
    if (!strcmp(mode, "bom")) fputs("\xef\xbb\xbf", stdout);
    if (!strcmp(mode, "slow-start")) sleep(3);
    if (!strcmp(mode, "buffered")) setvbuf(stdout, NULL, _IOFBF, 0);
    for (int count = 1; fgets(line, sizeof line, stdin); count++) {
        if (count == 8 && !strcmp(mode, "hang")) sleep(60);
        if (count == 8 && !strcmp(mode, "exit")) return 0;
        if (count == 8 && !strcmp(mode, "error")) return 1;
        if (count == 8 && !strcmp(mode, "segfault")) raise(SIGSEGV);
        if (!strcmp(mode, "assert")) assert(count < 8);
        if (!strcmp(mode, "json-log")) puts("{\"level\":\"info\"}");
        if (!strcmp(mode, "no-value")) puts("{\"outcome\":\"ok\"}");
        else if (!strcmp(mode, "wrong-node")) puts("{\"outcome\":\"fail\",\"node\":\"n7\"}");
        else perform(line);
        if (!strcmp(mode, "twice")) perform(line);
        if (!strcmp(mode, "log-after")) puts("done\xe2\x80\x8b");
        if (strcmp(mode, "buffered")) fflush(stdout);
    }
    return 0;
}
