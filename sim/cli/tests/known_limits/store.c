// An HTTP store with a journal, and the bug that its argument names. After a restart, `early` finds
// no key for 300 ms, and `forgetful` skips the whole journal. `overwriting` is like `early`, but also
// drops the writes of those 300 ms.
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int argc, char **argv) {
    const char *bug = argv[argc - 1];
    struct { unsigned key; char value[32]; } record;
    static char values[10][32];
    double ready = !access("journal", F_OK) && (!strcmp(bug, "early") || !strcmp(bug, "overwriting")) ? now() + 0.3 : 0;
    int journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0644);
    while (strcmp(bug, "forgetful") && read(journal, &record, sizeof record) == sizeof record)
        strcpy(values[record.key], record.value);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16))
        return 1;
    for (;;) {
        char request[4096] = "";
        memset(&record, 0, sizeof record);
        int client = accept(listener, NULL, NULL);
        if (read(client, request, sizeof request - 1) > 0 && sscanf(request, "%*s /k%1u=%31s", &record.key, record.value) > 0) {
            int is_dropped = !strcmp(bug, "overwriting") && now() < ready;
            if (*record.value && !is_dropped && write(journal, &record, sizeof record) == sizeof record && !fsync(journal))
                strcpy(values[record.key], record.value);
            const char *result = !*record.value && now() < ready ? "" : values[record.key];
            dprintf(client, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
                    *result ? "200 OK" : "404 Not Found", strlen(result), result);
        }
        close(client);
    }
}
