// An HTTP store that acknowledges every write but keeps only the first one of each key.
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16))
        return 1;
    for (;;) {
        static char values[10][32];
        char request[4096] = "", value[32] = "";
        unsigned key;
        int client = accept(listener, NULL, NULL);
        if (read(client, request, sizeof request - 1) > 0 && sscanf(request, "%*s /k%1u?%31s", &key, value) > 0) {
            if (!*values[key])
                strcpy(values[key], value);
            dprintf(client, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
                    *values[key] ? "200 OK" : "404 Not Found", strlen(values[key]), values[key]);
        }
        close(client);
    }
}
