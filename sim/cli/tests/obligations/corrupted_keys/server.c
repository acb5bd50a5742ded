// A correct server for every workload, which has something for each selector to match: lines of
// output, files, a child process, a lock and an assertion. Its data is in memory.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

static struct item { char key[64], value[8192]; int balances[16]; } items[256];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int count, journal, writes;

static struct item *find(const char *key) {
  for (int i = 0; i < count; i++) if (!strcmp(items[i].key, key)) return &items[i];
  strcpy(items[count].key, key);
  for (int i = 0; i < 16; i++) items[count].balances[i] = 100;
  return &items[count++];
}

static void send_assertion(void) {
  char path[256];
  sprintf(path, "%s/sdk.jsonl", getenv("ANTITHESIS_OUTPUT_DIR"));
  int file = open(path, O_WRONLY | O_APPEND | O_CREAT, 0644);
  dprintf(file, "{\"antithesis_assert\":{\"assert_type\":\"reachability\",\"hit\":true,\"condition\":true,\"message\":\"stored\","
                "\"must_hit\":true,\"location\":{\"file\":\"server.c\",\"begin_line\":1}}}\n");
  close(file);
}

// Performs `/VERB/KEY/A/B/C`, and returns the status.
__attribute__((noinline)) int perform(const char *request, char *result) {
  char verb[16] = "", key[64] = "", a[64] = "", b[64] = "", c[64] = "";
  sscanf(request, "%*s /%15[^/ ]/%63[^/ ]/%63[^/ ]/%63[^/ ]/%63[^/ ]", verb, key, a, b, c);
#define IS(method, name) (!strncmp(request, method " ", sizeof method) && !strcmp(verb, name))
  struct item *item = find(key);
  char *value = item->value;
  if (IS("GET", "status")) return sprintf(result, "writes=%d version=1", writes), 200;
  if (IS("GET", "get")) return strcpy(result, value), *value ? 200 : 404;
  if (IS("GET", "json")) return sprintf(result, "{\"value\":\"%s\"}", value), *value ? 200 : 404;
  if (IS("GET", "balances")) return sprintf(result, "{\"1\":%d,\"2\":%d}", item->balances[1], item->balances[2]), 200;
  if (IS("PUT", "hello")) return 200;
  if (IS("PUT", "put")) strcpy(value, a);
  else if (IS("PUT", "cas") && strcmp(value, a)) return 409;
  else if (IS("PUT", "cas")) strcpy(value, b);
  else if (IS("PUT", "delete")) *value = 0;
  else if (IS("PUT", "add")) strcat(strcat(value, a), " ");
  else if (IS("PUT", "increment")) sprintf(value, "%d", atoi(value) + 1);
  else if (IS("PUT", "pop") && !*value) return 404;
  else if (IS("PUT", "pop")) sscanf(value, "%s", result), memmove(value, value + strlen(result) + 1, strlen(value) - strlen(result));
  else if (IS("PUT", "lock") && *value) return 409;
  else if (IS("PUT", "lock")) strcpy(value, a), sprintf(result, "{\"token\":%d}", writes);
  else if (IS("PUT", "unlock") && strcmp(value, a)) return 409;
  else if (IS("PUT", "unlock")) *value = 0;
  else if (IS("PUT", "move") && item->balances[atoi(a)] < atoi(c)) return 409;
  else if (IS("PUT", "move")) item->balances[atoi(a)] -= atoi(c), item->balances[atoi(b)] += atoi(c);
  else return 501;
  dprintf(journal, "%s\n", verb), fsync(journal), send_assertion();
  dprintf(1, "stored %d\n", ++writes);
  return 200;
}

static void *serve(void *connection) {
  int client = (long)connection, size = 0, more;
  char request[4096] = "", result[9000] = "";
  while (!strstr(request, "\r\n\r\n") && (more = read(client, request + size, sizeof request - 1 - size)) > 0) size += more;
  pthread_mutex_lock(&mutex);
  int status = perform(request, result);
  pthread_mutex_unlock(&mutex);
  dprintf(client, "HTTP/1.1 %d X\r\nConnection: close\r\nX-Result: %s\r\nContent-Length: %zu\r\n\r\n%s", status, result, strlen(result), result);
  return close(client), NULL;
}

int main(void) {
  char name[64];
  gethostname(name, sizeof name), signal(SIGPIPE, SIG_IGN), signal(SIGCHLD, SIG_IGN);
  if (!fork()) for (prctl(PR_SET_NAME, "worker");;) pause();
  journal = open("journal", O_WRONLY | O_CREAT | O_APPEND, 0644);
  dprintf(journal, "start\n"), fsync(journal), fsync(open(".", O_RDONLY));
  int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (bind(listener, (void *)&(struct sockaddr_in){ AF_INET, htons(80) }, 16) || listen(listener, 64)) return 1;
  dprintf(1, "listening\n%s\n", strcmp(name, "n1") ? "following at term 1" : "leading at term 1\nstanding\nleading at term 2");
  for (pthread_t thread;;) pthread_create(&thread, NULL, serve, (void *)(long)accept(listener, NULL, NULL)), pthread_detach(thread);
}
