// An HTTP server for one register, with a journal and a checkpoint that it does not sync.
// Arguments: writes between checkpoints, ms to start, ms for a request, and 1 to add the sync.
// With 2, it has the sync, but truncates the journal too early.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char value[32];

static void load(const char *path) {
    int fd = open(path, O_RDONLY);
    if (fd >= 0) read(fd, value, sizeof value - 1), close(fd);
}

int main(int argc, char **argv) {
    int every = atoi(argv[1]), writes = 0, on = 1;
    signal(SIGPIPE, SIG_IGN);
    usleep(1000 * atoi(argv[2]));
    load("table"), load("journal");
    int journal = open("journal", O_WRONLY | O_CREAT, 0644), dir = open(".", O_RDONLY);
    fsync(dir);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (;;) {
        char request[128] = "", line[128];
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        if (!in) continue;
        if (fgets(request, sizeof request, in))
            while (fgets(line, sizeof line, in) && line[0] != '\r') {}
        usleep(1000 * atoi(argv[3]));
        if (sscanf(request, "PUT /%*[^=]=%30s", value) == 1) {
            pwrite(journal, value, sizeof value, 0), fsync(journal);
            if (every && ++writes % every == 0) {
                if (atoi(argv[4]) == 2) ftruncate(journal, 0);
                int table = open("table.tmp", O_WRONLY | O_CREAT | O_TRUNC, 0644);
                write(table, value, sizeof value);
                if (atoi(argv[4])) fsync(table);
                close(table), rename("table.tmp", "table"), fsync(dir);
                ftruncate(journal, 0), fsync(journal);
            }
        }
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nConnection: close\r\n\r\n%s", value[0] ? 200 : 404, value);
        fclose(in);
    }
}
