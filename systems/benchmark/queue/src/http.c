/* Implements http.h. */
#include "http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bug.h"
#include "queue.h"

enum { MAX_LINE = 1024, MAX_BODY = 65536 };
#define RESPONSE "HTTP/1.1 %d \r\nContent-Length: %zu\r\n\r\n%s"

struct request {
    char method[MAX_LINE], path[MAX_LINE], body[MAX_BODY + 1];
    size_t length;
};

static bool read_request(FILE *input, struct request *request) {
    static const char length_header[] = "content-length:";
    const size_t prefix = strlen(length_header);
    char line[MAX_LINE];
    if (!fgets(line, sizeof line, input) || sscanf(line, "%s %s", request->method, request->path) != 2) return false;
    request->length = 0;
    do {
        if (!fgets(line, sizeof line, input) || ferror(input)) return false;
        if (strncasecmp(line, length_header, prefix) == 0) request->length = strtoul(line + prefix, NULL, 10);
    } while (strcmp(line, "\r\n") != 0);
    if (request->length > MAX_BODY) return false;
    request->body[request->length] = '\0';
    return fread(request->body, 1, request->length, input) == request->length;
}

static int handle(const struct request *request, char **body) {
    if (strcmp(request->method, "DELETE") == 0) return queue_take(request->path, body);
    if (strcmp(request->method, "POST") != 0) return 405;
    if (request->length == 0 || strcspn(request->body, "\n") != request->length) return 422;
    return queue_put(request->path, request->body);
}

static bool respond(int fd, int status, const char *body) {
    static char shared[MAX_LINE + MAX_BODY];
    char own[sizeof shared];
    char *text = bug == SHARED_RESPONSE_BUFFER ? shared : own;
    size_t size = snprintf(text, sizeof own, RESPONSE, status, strlen(body), body);
    bool sent = write_all(fd, (struct buffer){text, size});
    if (text == shared) {
        snprintf(own, sizeof own, RESPONSE, status, strlen(body), body);
        reached_if(SHARED_RESPONSE_BUFFER, memcmp(own, shared, size) != 0);
    }
    return sent;
}

void *http_serve(void *connection) {
    struct request request;
    for (bool open = true; open && read_request(connection, &request);) {
        char *body = NULL;
        int status = handle(&request, &body);
        open = respond(fileno(connection), status, body ? body : "");
        free(body);
    }
    fclose(connection);
    return NULL;
}
