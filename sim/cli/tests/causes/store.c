// An HTTP server for registers, with a file for each key. It keeps k1 only in memory, does not sync
// the contents of k2, and does not sync the name of k3.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(void) {
    char k1[32] = "";
    int on = 1, dir = open(".", O_RDONLY), trace = open("trace", O_WRONLY | O_CREAT | O_APPEND, 0644);
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (;;) {
        char request[128] = "", line[128], key[32] = "", value[32] = "";
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (!in) continue;
        if (fgets(request, sizeof request, in))
            while (fgets(line, sizeof line, in) && line[0] != '\r') {}
        dprintf(trace, "%s", request);
        int is_write = sscanf(request, "%*s /%30[^= ]=%30s", key, value) == 2, file = -1;
        if (!strcmp(key, "k1")) {
            strcpy(is_write ? k1 : value, is_write ? value : k1);
        } else if (is_write) {
            file = open(key, O_WRONLY | O_CREAT, 0644);
            write(file, value, sizeof value);
            fsync(strcmp(key, "k2") ? file : dir);
        } else if ((file = open(key, O_RDONLY)) >= 0) {
            read(file, value, sizeof value - 1);
        }
        close(file);
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nConnection: close\r\n\r\n%s", value[0] ? 200 : 404, value);
        fclose(in);
    }
}
