// An HTTP server with one set and one queue at /OP/VALUE, and its client program. The argument is
// `client`, `correct`, or `lossy` for a server that drops every fifth write.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// Copies the string that follows `key` in a line of JSON.
static void field(const char *line, const char *key, char *value) {
    const char *found = strstr(line, key);
    if (found) sscanf(found + strlen(key), ":\"%31[^\"]", value);
}

static int client(void) {
    char line[4096];
    while (fgets(line, sizeof line, stdin)) {
        char op[32] = "", value[32] = "", host[32] = "";
        field(line, "\"op\"", op), field(line, "\"value\"", value), field(line, "\"host\"", host);
        struct sockaddr_in address = {AF_INET, htons(80), {inet_addr(host)}, {0}};
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        FILE *in = fdopen(fd, "r");
        if (connect(fd, (void *)&address, sizeof address)) {
            puts("{\"outcome\":\"fail\"}");
        } else {
            dprintf(fd, "POST /%s/%s HTTP/1.0\r\n\r\n", op, value);
            while (fgets(line, sizeof line, in) && line[0] != '{') {}
            puts(line);
        }
        fflush(stdout);
        fclose(in);
    }
    return 0;
}

static int serve(int is_lossy) {
    static char set[4000], queue[500][32];
    int head = 0, tail = 0, writes = 0, listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (;;) {
        char line[256], op[32] = "", value[32] = "", result[4096] = "null";
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        while (fgets(line, sizeof line, in) && line[0] != '\r') sscanf(line, "POST /%31[a-z]/%31[0-9]", op, value);
        int stores = value[0] && !(is_lossy && ++writes % 5 == 0);
        if (stores && !strcmp(op, "add")) sprintf(set + strlen(set), ",%s", value);
        if (stores && !strcmp(op, "enqueue")) strcpy(queue[tail++], value);
        if (!strcmp(op, "read")) sprintf(result, "[%s]", set + 1);
        if (!strcmp(op, "dequeue") && head < tail) strcpy(result, queue[head++]);
        if (op[0]) dprintf(fileno(in), "HTTP/1.0 200 OK\r\n\r\n{\"outcome\":\"ok\",\"value\":%s}", result);
        fclose(in);
    }
}

int main(int argc, char **argv) {
    const char *mode = argv[argc - 1];
    return strcmp(mode, "client") ? serve(!strcmp(mode, "lossy")) : client();
}
