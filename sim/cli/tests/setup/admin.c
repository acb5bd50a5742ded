// With arguments, opens a Unix socket, takes a lock and executes them. Without, checks from another
// process that the socket, the lock, its holder and the server's TCP port can be reached.
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/un.h>
#include <unistd.h>

int main(int argc, char **argv) {
    struct sockaddr_un path = {AF_UNIX, "/tmp/admin"};
    struct sockaddr_in port = {AF_INET, htons(80), {htonl(INADDR_LOOPBACK)}};
    struct flock lock = {.l_type = F_WRLCK};
    int local = socket(AF_UNIX, SOCK_STREAM, 0), file = open("lock", O_CREAT | O_RDWR, 0644);
    if (argc > 1)
        return bind(local, (void *)&path, sizeof path) || listen(local, 8) ||
               fcntl(file, F_SETLK, &lock) || execv(argv[1], argv + 1);
    if (connect(local, (void *)&path, sizeof path)) return 2;
    if (fcntl(file, F_GETLK, &lock) || lock.l_type != F_WRLCK || kill(lock.l_pid, 0)) return 3;
    return connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&port, sizeof port) ? 4 : 0;
}
