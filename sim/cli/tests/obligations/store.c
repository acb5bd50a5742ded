// A register over HTTP with a journal. Its first argument is a planted bug, and the second a word of its log.
//   no-sync   never syncs the journal
//   forgets   counts its writes from 0 again after a restart, which only its log shows
//   down      exits at once
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
  const char *bug = argv[1], *word = argv[2];
  if (argc != 3 || !strcmp(bug, "down")) abort();
  int journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0644), writes = 0;
  char value[32] = "", record[32];
  for (; read(journal, record, sizeof record) == sizeof record && record[0]; writes++) strcpy(value, record);
  if (ftruncate(journal, writes * sizeof record) || fsync(journal) || fsync(open(".", O_RDONLY))) return 1;
  if (!strcmp(bug, "forgets")) writes = 0;

  int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  struct sockaddr_in address = { AF_INET, htons(80) };
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 64)) return 1;
  for (;;) {
    int client = accept(listener, NULL, NULL), size = 0, count, status = 200;
    char request[1024] = "";
    while (!strstr(request, "\r\n\r\n") && (count = read(client, request + size, sizeof request - 1 - size)) > 0) size += count;
    memset(record, 0, sizeof record);
    int is_write = sscanf(request, "PUT /%*[^=]=%31s", record) == 1;
    if (is_write) {
      if (write(journal, record, sizeof record) != sizeof record) return 1;
      if (strcmp(bug, "no-sync") && fsync(journal)) return 1;
      strcpy(value, record);
      dprintf(1, "%s %d\n", word, ++writes);
    } else if (!value[0]) status = 404;
    const char *body = is_write ? "" : value;
    dprintf(client, "HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
    close(client);
  }
}
