// Sends its argument to each client of port 80.
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

int main(int count, char **args) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (count != 2 || bind(listener, (void *)&address, sizeof address) || listen(listener, 8)) return 1;
  for (;;) {
    char request[16];
    int client = accept(listener, NULL, NULL);
    if (read(client, request, sizeof request) > 0) dprintf(client, "%s\n", args[1]);
    close(client);
  }
}
