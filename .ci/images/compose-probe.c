// Prints its arguments and variables in hex, which Squall does not hide. As process 1, it then waits.
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void print(const char *label, char **words) {
  printf("probe %s ", label);
  for (; *words; words++) {
    for (const char *at = *words; *at; at++) printf("%02x", (unsigned char)*at);
    printf("00");
  }
  printf("\n");
  fflush(stdout);
}

int main(int count, char **args, char **env) {
  if (count == 2 && strcmp(args[1], "--quiet") == 0) return 0;
  if (getpid() != 1) {
    print("check", args);
    return 0;
  }
  print("args", args);
  print("env", env);
  for (;;) pause();
}
