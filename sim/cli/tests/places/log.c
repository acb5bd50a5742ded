// An HTTP server for registers, with a log of fixed records. It ignores a short write, after which
// the later records are misaligned. The value 13 fails an assertion, and its crash handler prints more.
#include <assert.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct record {
    char key[32], value[32];
};

static void on_abort(int number) {
    for (int line = 0; line < 50; line++) dprintf(2, "counter %d\n", line);
    signal(number, SIG_DFL);
    raise(number);
}

static int append(int log, struct record *record) {
    assert(strcmp(record->value, "13"));
    return write(log, record, sizeof *record) == sizeof *record && !fsync(log);
}

int main(void) {
    struct record all[256], next;
    int count = 0, on = 1, log = open("rows.log", O_RDWR | O_CREAT | O_APPEND, 0644);
    fsync(open(".", O_RDONLY));
    while (read(log, &all[count], sizeof next) == sizeof next) count++;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGABRT, on_abort);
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
        memset(&next, 0, sizeof next);
        int status = 404;
        if (sscanf(request, "%*s /%30[^= ]=%30s", next.key, next.value) == 2) {
            status = append(log, &next) ? 200 : 500;
            if (status == 200) all[count++] = next;
        } else {
            for (int index = 0; index < count; index++)
                if (!strncmp(all[index].key, next.key, 31)) next = all[index], status = 200;
        }
        dprintf(fileno(in), "HTTP/1.0 %d X\r\nConnection: close\r\n\r\n%.31s", status, next.value);
        fclose(in);
    }
}
