// Registers over HTTP with a journal. Its first argument is a planted bug, and the second a word of its log.
//   no-sync   never syncs the journal
//   forgets   counts its writes from 0 again after a restart, which only its log shows
//   stale     a read finds the first value of its key
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct record { char key[32], value[32]; } records[1 << 14];
static int stored;

static const char *value_of(const char *key, int is_stale) {
  const char *value = "";
  for (int i = 0; i < stored && !(is_stale && value[0]); i++) if (!strcmp(records[i].key, key)) value = records[i].value;
  return value;
}

int main(int argc, char **argv) {
  const char *bug = argv[1], *word = argv[2];
  if (argc != 3) return 1;
  int journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0644);
  struct record record;
  while (read(journal, &record, sizeof record) == sizeof record && record.value[0]) records[stored++] = record;
  if (ftruncate(journal, stored * sizeof record) || fsync(journal) || fsync(open(".", O_RDONLY))) return 1;
  int writes = strcmp(bug, "forgets") ? stored : 0;

  int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  struct sockaddr_in address = { AF_INET, htons(80) };
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 64)) return 1;
  for (;;) {
    int client = accept(listener, NULL, NULL), size = 0, count, status = 200;
    char request[1024] = "";
    while (!strstr(request, "\r\n\r\n") && (count = read(client, request + size, sizeof request - 1 - size)) > 0) size += count;
    memset(&record, 0, sizeof record);
    const char *body = "";
    if (sscanf(request, "PUT /%31[^=]=%31s", record.key, record.value) == 2) {
      if (write(journal, &record, sizeof record) != sizeof record) return 1;
      if (strcmp(bug, "no-sync") && fsync(journal)) return 1;
      records[stored++] = record;
      dprintf(1, "%s %d\n", word, ++writes);
    } else {
      if (sscanf(request, "GET /%31s", record.key) == 1) body = value_of(record.key, !strcmp(bug, "stale"));
      if (!body[0]) status = 404;
    }
    dprintf(client, "HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
    close(client);
  }
}
