// An HTTP server for one register in a file. Its argument selects a behavior.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define IS(mode) (argc > 1 && !strcmp(argv[1], mode))

static char value[400], request[20000], line[256];

static void save(int file) {
    if (pwrite(file, value, sizeof value, 0) < 0 || fsync(file)) _exit(1);
}

int main(int argc, char **argv) {
    if (IS("hangs")) sleep(9999);
    if (IS("slow")) sleep(30);
    int file = open("value", O_RDWR | O_CREAT, 0644), writes = 0, on = 1, is_jammed = 0;
    if (read(file, value, sizeof value) > 0 && IS("exits-again")) return 1;
    if (IS("recovery-window") && ftruncate(file, 0)) return 1;
    save(file);
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (;;) {
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (!in) continue;
        int is_complete = 0;
        if (fgets(request, sizeof request, in))
            while (!is_complete && fgets(line, sizeof line, in)) is_complete = line[0] == '\r';
        // A large value jams the writes until the next restart.
        is_jammed |= IS("jams") && strlen(request) > 1000;
        if (strlen(request) > sizeof value) {
            fclose(in);
            continue;
        }
        if ((is_jammed && request[0] == 'P') || (IS("one-key") && !strstr(request, "/k1=") && !strstr(request, "/k1 "))) {
            dprintf(fileno(in), "HTTP/1.0 503 X\r\nContent-Length: 0\r\n\r\n");
            fclose(in);
            continue;
        }
        if (is_complete && sscanf(request, "PUT /%*[^=]=%399s", value) == 1) {
            if (IS("tiny")) value[31] = 0;
            // Every 30th write compacts the file.
            if (++writes % 30 == 0 && ftruncate(file, IS("crash-window") ? 0 : sizeof value)) return 1;
            save(file);
        }
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s",
                value[0] ? 200 : 404, strlen(value), value);
        fclose(in);
    }
}
