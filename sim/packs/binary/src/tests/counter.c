// `counter serve MODE` runs a counter, which takes 10 s to restart. MODE is memory, unsynced or durable.
// `counter test IP` increments and reads it, without retries. `counter read IP` exits with 100 + its value.
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LOST_WRITE = 1, OUTAGE, SLOW, WRONG_DATE };
struct response { long value; double date; };

static struct sockaddr_in address = {.sin_family = AF_INET};

static double now(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void serve(const char *mode) {
  if (access("value", F_OK) == 0) sleep(10);
  int file = open("value", O_RDWR | O_CREAT, 0600);
  sync();
  struct response response = {0};
  if (pread(file, &response.value, sizeof(long), 0) < 0) abort();
  struct pollfd all[64] = {{socket(AF_INET, SOCK_STREAM, 0), POLLIN}};
  if (bind(all[0].fd, (void *)&address, sizeof address) || listen(all[0].fd, 64)) abort();
  for (int count = 1; poll(all, count, -1) > 0;) {
    for (int i = count - 1; i > 0; i--) {
      char request;
      if (!all[i].revents) continue;
      if (read(all[i].fd, &request, 1) != 1) {
        close(all[i].fd);
        all[i] = all[--count];
        continue;
      }
      response.value += request == '+';
      if (strcmp(mode, "memory") && pwrite(file, &response.value, sizeof(long), 0) < 0) abort();
      if (!strcmp(mode, "durable")) fsync(file);
      response.date = now(CLOCK_REALTIME);
      send(all[i].fd, &response, sizeof response, 0);
    }
    if (all[0].revents) all[count++] = (struct pollfd){accept(all[0].fd, 0, 0), POLLIN};
  }
}

// Like a connection pool, this replaces a connection that the server has closed.
static struct response request(char kind) {
  static struct pollfd server = {-1, POLLIN};
  if (server.fd < 0 || poll(&server, 1, 0)) {
    server.fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(server.fd, (void *)&address, sizeof address)) exit(OUTAGE);
  }
  struct response response;
  if (write(server.fd, &kind, 1) != 1 || poll(&server, 1, 1000) != 1) exit(OUTAGE);
  if (read(server.fd, &response, sizeof response) != sizeof response) exit(OUTAGE);
  return response;
}

int main(int argc, char **argv) {
  signal(SIGPIPE, SIG_IGN);
  address.sin_port = htons(80);
  if (!strcmp(argv[1], "serve")) serve(argv[2]);
  address.sin_addr.s_addr = inet_addr(argv[2]);
  double start = now(CLOCK_MONOTONIC), date = now(CLOCK_REALTIME);
  if (!strcmp(argv[1], "read")) {
    struct response response = request('?');
    return response.date > date + 1 ? WRONG_DATE : 100 + response.value;
  }
  long written = request('+').value;
  if (request('?').value < written) return LOST_WRITE;
  return now(CLOCK_MONOTONIC) > start + 1 || now(CLOCK_REALTIME) > date + 1 ? SLOW : 0;
}
