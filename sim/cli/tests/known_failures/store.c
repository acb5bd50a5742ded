// An HTTP store with the bugs that its argument names. `forgetful` keeps only the first write of each
// key, `frequent` invents the result of 16 early reads, and `rare` that of the twentieth.
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16))
        return 1;
    const char *bugs = argv[argc - 1];
    for (int reads = 0;;) {
        static char values[10][32];
        char request[4096] = "", value[32] = "";
        unsigned key;
        int client = accept(listener, NULL, NULL);
        if (read(client, request, sizeof request - 1) > 0 && sscanf(request, "%*s /k%1u?%31s", &key, value) > 0) {
            if (*value && !(*values[key] && strstr(bugs, "forgetful")))
                strcpy(values[key], value);
            const char *result = values[key];
            if (!*value && ++reads > 3 && reads < 20 && strstr(bugs, "frequent"))
                result = "666666";
            if (reads == 20 && strstr(bugs, "rare"))
                result = "777777";
            dprintf(client, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
                    *result ? "200 OK" : "404 Not Found", strlen(result), result);
        }
        close(client);
    }
}
