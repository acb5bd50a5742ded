// A store in memory with one thread. `server PROTOCOL HABIT` listens on port 80.
//
// sql       PostgreSQL's protocol, for one register. With `versions`, a read also returns the previous value.
// s3        One set, with two keys on a page. The habit is `v1` or `v2` for the style of listing, or
//           `hollow` if the first object is listed but missing, or `empty` if no object has contents.
//           `slow` is like `hollow`, and each object takes 150 ms.
// http      One set that exits unless a value is a number, and one register whose reads return a list.
//           With `versions`, that has the previous value too, from the sixth write on. With `echo`, it
//           always has a second item.
// redis     A sentinel that watches two primaries, which are its own ports 81 and 82.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PORTS 3
#define SOCKETS 256

static char in[4096], body[65536], out[70000], values[1024][32], *habit;
static int count, length;

static int is(const char *name) { return !strcmp(habit, name); }
static void add(char *text, const char *part) { strcat(text, part); }

static void message(char kind, const void *data, int size) {
  int prefix = htonl(size + 4);
  out[length] = kind;
  memcpy(out + length + 1, &prefix, 4);
  memcpy(out + length + 5, data, size);
  length += size + 5;
}

static void row(const char *text) {
  char data[64] = {0, 1, 0, 0, 0, strlen(text)};
  message('D', data, 6 + sprintf(data + 6, "%s", text));
}

static void sql(void) {
  char *query = in + 5, tag[32] = "SHOW";
  if (in[0] != 'Q') {
    message('R', "\0\0\0", 4);
  } else {
    int rows = count > 1 && is("versions") ? 2 : count > 0;
    if (sscanf(query, "insert into %*s values ('%*[^']', '%31[^']", values[count]) == 1) {
      count++, strcpy(tag, "INSERT 0 1");
    } else if (!strncmp(query, "select", 6)) {
      for (int i = 1; i <= rows; i++) row(values[count - i]);
      sprintf(tag, "SELECT %d", rows);
    } else {
      row("off");
    }
    message('C', tag, strlen(tag) + 1);
  }
  message('Z', "I", 1);
}

static void respond(int status) {
  length = sprintf(out, "HTTP/1.1 %d -\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
}

static void s3(void) {
  char name[32], part[128], *cursor = strstr(in, is("v1") ? "marker=set1%2F" : "token=");
  if (sscanf(in, "PUT /squall/set1/%31[0-9]", values[count]) == 1) {
    count++;
  } else if (sscanf(in, "GET /squall/set1/%31[0-9]", name) == 1) {
    if (is("slow")) usleep(150000);
    if ((is("hollow") || is("slow")) && !strcmp(name, values[0])) return add(body, "<Error><Code>NoSuchKey</Code></Error>"), respond(404);
    add(body, is("empty") ? "" : name);
  } else {
    int next = 0, after = cursor ? atoi(cursor + (is("v1") ? 14 : 6)) : 0;
    while (after && atoi(values[next++]) != after) {}
    add(body, "<ListBucketResult>");
    for (int i = 0; i < 2 && next < count; i++) {
      sprintf(part, "<Contents><Key>set1/%s~0</Key></Contents>", values[next++]), add(body, part);
    }
    add(body, next < count ? "<IsTruncated>true</IsTruncated>" : "<IsTruncated>false</IsTruncated>");
    if (next < count && !is("v1")) {
      sprintf(part, "<NextContinuationToken>%s</NextContinuationToken>", values[next - 1]), add(body, part);
    }
    add(body, "</ListBucketResult>");
  }
  respond(200);
}

static void http(void) {
  if (in[0] == 'P') {
    if (sscanf(strstr(in, "\r\n\r\n") + 4, "[%31[0-9]]", values[count++]) != 1) exit(1);
  } else if (!strncmp(in, "GET /set", 8)) {
    for (int i = 0; i < count; i++) add(body, values[i]), add(body, " ");
  } else if (count) {
    const char *second = is("echo") ? "0" : is("versions") && count > 5 ? values[count - 2] : "null";
    sprintf(body, "[%s, %s]", values[count - 1], second);
  }
  respond(200);
}

static void redis(int port) {
  char *value = values[port], *last = strstr(in, "k1\r\n$");
  if (strstr(in, "ROLE")) {
    strcpy(out, port > 80 ? "*1\r\n+master\r\n" : "*2\r\n+sentinel\r\n*2\r\n+orders\r\n+cache\r\n");
  } else if (strstr(in, "SENTINEL")) {
    sprintf(out, "*2\r\n+n1\r\n+%d\r\n", strstr(in, "orders") ? 81 : 82);
  } else if (port == 81) {
    strcpy(out, "-NOAUTH this is the other primary\r\n");
  } else if (last) {
    sscanf(last, "k1 $%*d %31s", value), strcpy(out, "+OK\r\n");
  } else {
    sprintf(out, *value ? "+%s\r\n" : "$-1\r\n", value);
  }
  length = strlen(out);
}

int main(int argc, char **argv) {
  struct pollfd all[SOCKETS];
  int ports[SOCKETS], open = PORTS, on = 1;
  habit = argv[2];
  for (int i = 0; i < PORTS; i++) {
    struct sockaddr_in address = {AF_INET, htons(ports[i] = 80 + i)};
    all[i] = (struct pollfd){socket(AF_INET, SOCK_STREAM, 0), POLLIN};
    setsockopt(all[i].fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(all[i].fd, (void *)&address, sizeof address) || listen(all[i].fd, 8)) return 1;
  }
  while (poll(all, open, -1) > 0) {
    int i = 0, size;
    while (!all[i].revents) i++;
    if (i < PORTS) {
      ports[open] = ports[i];
      all[open++] = (struct pollfd){accept(all[i].fd, 0, 0), POLLIN};
    } else if ((size = read(all[i].fd, in, sizeof in - 1)) <= 0) {
      close(all[i].fd);
      all[i] = all[--open], ports[i] = ports[open];
    } else {
      in[size] = body[0] = length = 0;
      if (!strcmp(argv[1], "sql")) sql();
      if (!strcmp(argv[1], "s3")) s3();
      if (!strcmp(argv[1], "http")) http();
      if (!strcmp(argv[1], "redis")) redis(ports[i]);
      send(all[i].fd, out, length, MSG_NOSIGNAL);
    }
  }
}
