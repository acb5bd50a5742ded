// Executes sequences of calls for the differential test, and prints each call with its result.
//
// The input has a sequence on each line, with `;` between its calls. `A` to `F` are slots that hold
// descriptors. No descriptor blocks. A call that must not be made has the result `skipped`.

#include "common.h"
#include <linux/capability.h>
#include <sys/sendfile.h>
#include <sys/un.h>

enum { SLOTS = 6, PORTS = 3, WORDS = 8, CLOSED = 60, MAPPED = 2 * PAGE, SKIPPED = -2, UNKNOWN = -3 };

#define C(name) {#name, name}
static const struct { const char *name; long value; } constants[] = {
    C(O_RDONLY), C(O_WRONLY), C(O_RDWR), C(O_CREAT), C(O_EXCL), C(O_TRUNC), C(O_APPEND), C(O_PATH),
    C(O_DIRECTORY), C(O_NOFOLLOW), C(O_CLOEXEC), C(O_DSYNC), C(SEEK_SET), C(SEEK_CUR), C(SEEK_END),
    C(AT_FDCWD), C(AT_REMOVEDIR), C(AT_SYMLINK_FOLLOW), C(AT_SYMLINK_NOFOLLOW), C(RENAME_NOREPLACE),
    C(F_GETFD), C(F_SETFD), C(F_GETFL), C(F_DUPFD), C(F_DUPFD_CLOEXEC), C(F_GETPIPE_SZ), C(F_SETLK),
    C(F_GETLK), C(F_OFD_SETLK), C(F_OFD_GETLK), C(F_RDLCK), C(F_WRLCK), C(F_UNLCK), C(LOCK_SH),
    C(LOCK_EX), C(LOCK_UN), C(PROT_READ), C(PROT_WRITE), C(MAP_SHARED), C(MAP_PRIVATE), C(MS_SYNC),
    C(MS_ASYNC), C(EFD_SEMAPHORE), C(EPOLL_CTL_ADD), C(EPOLL_CTL_MOD), C(EPOLL_CTL_DEL), C(EPOLLIN),
    C(EPOLLOUT), C(EPOLLRDHUP), C(EPOLLET), C(EPOLLONESHOT), C(SOCK_STREAM), C(SOCK_DGRAM),
    C(SOCK_SEQPACKET), C(SHUT_RD), C(SHUT_WR), C(SHUT_RDWR), C(MSG_PEEK), C(MSG_TRUNC),
    C(MSG_WAITALL), C(MSG_NOSIGNAL), C(SOL_SOCKET), C(SOL_TCP), C(SOL_IP), C(SO_ERROR), C(SO_TYPE),
    C(SO_DOMAIN), C(SO_PROTOCOL), C(SO_ACCEPTCONN), C(SO_REUSEADDR), C(SO_KEEPALIVE), C(SO_LINGER),
    C(SO_BROADCAST), C(TCP_NODELAY), C(TCP_KEEPIDLE), C(TCP_KEEPCNT), C(TCP_USER_TIMEOUT), C(IP_TTL),
};

static struct slot { int fd; const char *kind; } slots[SLOTS];
static const struct slot empty = {CLOSED, "closed"};

// The words of the current call, their values, and what it returned apart from its result.
static char *word[WORDS], details[PAGE];
static long n[WORDS];
static char letters[1 << 17], *data, *mapping;
static volatile int broken_pipes;
static sigjmp_buf fault;

// Each sequence has its own loopback address. The ports are reserved: see `reserve_port`.
static in_addr_t own_ip;
static in_port_t tcp_ports[PORTS], udp_ports[PORTS];

#define NOTE(...) snprintf(details + strlen(details), sizeof details - strlen(details), __VA_ARGS__)
#define ON(name) if (strcmp(word[0], name) == 0)

static int is_slot(const char *text) { return *text >= 'A' && *text < 'A' + SLOTS && !text[1]; }
static struct slot *slot(int index) { return &slots[*word[index] - 'A']; }
static int is(int index, const char *kind) { return !strncmp(slot(index)->kind, kind, strlen(kind)); }

// Returns the descriptor in a slot, a number, or constants that are joined by `+`.
static long value_of(const char *text) {
    if (is_slot(text)) return slots[*text - 'A'].fd;
    if (*text < 'A' || *text > 'Z') return strtol(text, NULL, 0);
    size_t len = strcspn(text, "+");
    for (size_t i = 0; i < sizeof constants / sizeof *constants; i++)
        if (!strncmp(constants[i].name, text, len) && !constants[i].name[len])
            return constants[i].value | (text[len] ? value_of(text + len + 1) : 0);
    fprintf(stderr, "unknown constant %s\n", text);
    exit(99);
}

static const char *path(int index) {
    if (!strcmp(word[index], "too-long")) return letters + sizeof letters - 300;
    return strcmp(word[index], "empty") ? word[index] : "";
}

// Puts a new descriptor in the slot that a word names, and closes the previous one.
static long put(int index, int fd, const char *kind) {
    if (fd < 0) return -1;
    if (slot(index)->fd != CLOSED && slot(index)->fd != fd) close(slot(index)->fd);
    *slot(index) = (struct slot){fd, kind};
    return fd;
}

static long put_pair(int result, int *fds, const char *kind) {
    return result ? result : (put(1, fds[0], kind), put(2, fds[1], kind));
}

// Notes a hash of the bytes that a call has read into `buffer`.
static long with_bytes(long len) {
    unsigned hash = 0;
    for (long i = 0; i < len; i++) hash = hash * 31 + buffer[i], buffer[i] = 0;
    if (len > 0) NOTE(" data %x", hash);
    return len;
}

static long with_status(int result, struct stat *status) {
    if (result) return result;
    NOTE(" mode %o", status->st_mode & (S_IFMT | 0777));
    if (!S_ISDIR(status->st_mode)) NOTE(" size %ld links %ld", status->st_size, status->st_nlink);
    return 0;
}

static long open_file(void) {
    int fd = openat(n[2], path(3), n[4] | O_NONBLOCK, n[5]);
    if (fd < 0 || n[4] & O_PATH) return put(1, fd, "path");
    struct stat status;
    MUST(fstat(fd, &status));
    return put(1, fd, S_ISDIR(status.st_mode) ? "dir" : S_ISFIFO(status.st_mode) ? "fifo" : "file");
}

// Lists a directory from its start, and notes a hash that ignores the order of the entries.
static long list(void) {
    char entries[PAGE] __attribute__((aligned(8)));
    if (is(1, "dir")) lseek(n[1], 0, SEEK_SET);
    long len = syscall(SYS_getdents64, n[1], entries, sizeof entries), hash = 0;
    for (long at = 0; at < len;) {
        struct dirent64 *entry = (void *)(entries + at);
        hash += entry->d_name[0] * entry->d_name[0] * entry->d_type;
        at += entry->d_reclen;
    }
    if (len > 0) NOTE(" names %lx", hash);
    return len;
}

// Notes and removes everything in a directory. All names are among those that it tries.
static void remove_entries(const char *dir) {
    for (const char *name = "abd"; *name; name++) {
        char entry[200];
        struct stat status;
        snprintf(entry, sizeof entry, "%s/%c", dir, *name);
        if (lstat(entry, &status)) continue;
        NOTE(" %s", entry);
        with_status(0, &status);
        if (S_ISDIR(status.st_mode)) remove_entries(entry);
        MUST(unlinkat(AT_FDCWD, entry, S_ISDIR(status.st_mode) ? AT_REMOVEDIR : 0));
    }
}

static long name_call(void) {
    struct stat status;
    ON("open") return open_file();
    ON("mkdir") return mkdirat(n[1], path(2), n[3]);
    ON("mkfifo") return mkfifoat(n[1], path(2), 0666);
    ON("unlink") return unlinkat(n[1], path(2), n[3]);
    ON("rename") return syscall(SYS_renameat2, n[1], path(2), n[3], path(4), n[5]);
    ON("link") return linkat(n[1], path(2), n[3], path(4), n[5]);
    ON("symlink") return symlinkat(path(1), n[2], path(3));
    ON("readlink") return with_bytes(readlinkat(n[1], path(2), buffer, n[3]));
    ON("stat") return with_status(fstatat(n[1], path(2), &status, n[3]), &status);
    ON("fstat") return with_status(fstat(n[1], &status), &status);
    ON("access") return syscall(SYS_faccessat, n[1], path(2), n[3]);
    ON("chmod") return fchmodat(n[1], path(2), n[3], 0);
    ON("truncate") return truncate(path(1), n[2]);
    ON("getdents") return list();
    return UNKNOWN;
}

static long lock(void) {
    struct flock range = {.l_type = n[3], .l_whence = n[4], .l_start = n[5], .l_len = n[6]};
    if (fcntl(n[1], n[2], &range)) return -1;
    NOTE(" type %d start %ld len %ld", range.l_type, range.l_start, range.l_len);
    return 0;
}

static long file_call(void) {
    struct iovec in[] = {{buffer, n[2]}, {buffer + n[2], n[3]}}, out[] = {{data, n[2]}, {data, n[3]}};
    ON("read") return with_bytes(read(n[1], buffer, n[2]));
    ON("readv") return with_bytes(readv(n[1], in, 2));
    ON("pread") return with_bytes(pread(n[1], buffer, n[2], n[3]));
    ON("write") return write(n[1], data, n[2]);
    ON("writev") return writev(n[1], out, 2);
    ON("pwrite") return pwrite(n[1], data, n[2], n[3]);
    ON("sendfile") return sendfile(n[1], n[2], word[4] ? &n[4] : NULL, n[3]);
    ON("lseek") return is(1, "dir") ? SKIPPED : lseek(n[1], n[2], n[3]);
    ON("ftruncate") return ftruncate(n[1], n[2]);
    ON("fallocate") return fallocate(n[1], 0, n[2], n[3]);
    ON("fsync") return fsync(n[1]);
    ON("flock") return flock(n[1], n[2] | LOCK_NB);
    ON("lock") return is(1, "dir") && n[4] != SEEK_SET ? SKIPPED : lock();
    return UNKNOWN;
}

static long replace_mapping(char *new) {
    if (new == MAP_FAILED) return -1;
    if (mapping) MUST(munmap(mapping, MAPPED));
    mapping = new;
    return 0;
}

// Loads a byte, and may store another. A zero is left alone: it may be past the end of the file.
static long touch(volatile char *at, int stores) {
    int signal = sigsetjmp(fault, 0);
    if (signal) return NOTE(" signal %d", signal), 0;
    char old = *at;
    if (stores && old) *at = '#';
    return old;
}

static long mapping_call(void) {
    ON("mmap") return replace_mapping(mmap(NULL, MAPPED, n[2], n[3], n[1], n[4]));
    ON("munmap") return replace_mapping(NULL);
    ON("load") return mapping ? touch(mapping + n[1], 0) : SKIPPED;
    ON("store") return mapping ? touch(mapping + n[1], 1) : SKIPPED;
    ON("mprotect") return mapping ? mprotect(mapping, MAPPED, n[1]) : SKIPPED;
    ON("msync") return mapping ? msync(mapping + n[1], PAGE, n[2]) : SKIPPED;
    return UNKNOWN;
}

static long descriptor_call(void) {
    int fds[2], count;
    ON("close") return *slot(1) = empty, close(n[1]);
    ON("dup") return put(1, fcntl(n[2], n[3], n[4]), slot(2)->kind);
    ON("dup3") return n[2] == CLOSED ? SKIPPED : put(2, dup3(n[1], n[2], n[3]), slot(1)->kind);
    ON("fcntl") return fcntl(n[1], n[2], n[3]);
    ON("setfl") return fcntl(n[1], F_SETFL, n[2] | O_NONBLOCK);
    ON("fionread") return ioctl(n[1], FIONREAD, &count) ? -1 : (long)(unsigned)count;
    ON("pipe") return put_pair(pipe2(fds, n[3] | O_NONBLOCK), fds, "pipe");
    ON("eventfd") return put(1, eventfd(n[2], n[3] | EFD_NONBLOCK), "eventfd");
    return UNKNOWN;
}

static void note_events(int events) {
    const char *names[] = {"IN", "PRI", "OUT", "ERR", "HUP", "NVAL", [13] = "RDHUP"};
    for (int bit = 0; bit < 14; bit++)
        if (events >> bit & 1) NOTE(" %s", names[bit] ? names[bit] : "?");
}

// Notes the events of an epoll instance, in the order of the calls that registered them.
static long collect_events(void) {
    struct epoll_event events[32];
    int count = epoll_wait(n[1], events, n[2], 0);
    for (unsigned call = 0; call < 100; call++)
        for (int i = 0; i < count; i++)
            if (events[i].data.u32 == call) NOTE(" #%u", call), note_events(events[i].events);
    return count;
}

static long select_one(void) {
    fd_set sets[3] = {0};
    for (int i = 0; i < 3; i++) FD_SET(n[1], &sets[i]);
    int count = select(n[1] + 1, &sets[0], &sets[1], &sets[2], &(struct timeval){0, 0});
    for (int i = 0; i < 3 && count > 0; i++) NOTE(" %d", FD_ISSET(n[1], &sets[i]));
    return count;
}

static long readiness_call(void) {
    struct epoll_event event = {n[4], {.u32 = data - letters}};
    ON("poll") return note_events(events_of(n[1])), 0;
    ON("select") return select_one();
    ON("epoll") return put(1, epoll_create1(n[2]), "epoll");
    ON("epoll_ctl") return epoll_ctl(n[1], n[2], n[3], &event);
    ON("epoll_wait") return collect_events();
    return UNKNOWN;
}

struct name {
    union { struct sockaddr any; struct sockaddr_in ip; struct sockaddr_un local; };
    socklen_t len;
};

static in_port_t *ports(void) { return is(1, "udp") ? udp_ports : tcp_ports; }

// Returns the address that a word stands for: `:N` is a reserved port, and most others are paths.
static struct name name_of(int index) {
    struct name name = {.local = {0}, .len = sizeof name.ip};
    if (*word[index] == ':') {
        name.ip = (struct sockaddr_in){AF_INET, ports()[atoi(word[index] + 1)], {own_ip}};
        if (strstr(word[index], "short")) name.len = 8;
    } else if (strcmp(word[index], "unspecified")) {
        name.local.sun_family = AF_UNIX;
        strcpy(name.local.sun_path, word[index]);
    }
    return name;
}

static long with_name(long result, struct name *name) {
    if (result < 0 || !name->len) return result;
    if (name->any.sa_family != AF_INET) return NOTE(" '%s' %d", name->local.sun_path, name->len), result;
    int is_own = name->ip.sin_addr.s_addr == own_ip;
    for (int i = 0; is_own && i < PORTS; i++)
        if (name->ip.sin_port == ports()[i]) return NOTE(" :%d", i), result;
    NOTE(" %s:%s", is_own ? "own" : inet_ntoa(name->ip.sin_addr), name->ip.sin_port ? "any" : "0");
    return result;
}

// Returns the reserved port to which the socket is bound, or 0.
static in_port_t bound_port(void) {
    struct name name = {.len = sizeof name.ip};
    MUST(getsockname(n[1], &name.any, &name.len));
    return name.ip.sin_addr.s_addr == own_ip ? name.ip.sin_port : 0;
}

// Without `TCP_NODELAY`, the arrival of data would depend on the timer for acknowledgements.
static long open_tcp(void) {
    int fd = tcp(SOCK_NONBLOCK);
    MUST(setsockopt(fd, SOL_TCP, TCP_NODELAY, &(int){1}, sizeof(int)));
    return put(1, fd, "tcp");
}

// A UDP socket is always bound, because sending would otherwise bind it to every address.
static long open_udp(void) {
    int fd = put(1, MUST(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0)), "udp");
    struct name name = name_of(2);
    if (!bind(fd, &name.any, name.len)) return fd;
    *slot(1) = empty;
    return close(fd), -1;
}

static const char *unix_kind(int type) {
    return type == SOCK_STREAM ? "unix-stream" : type == SOCK_DGRAM ? "unix-dgram" : "unix-packet";
}

static long connect_socket(void) {
    struct name to = name_of(2);
    if (is(1, "tcp") && to.any.sa_family == AF_INET && bound_port() == to.ip.sin_port) return SKIPPED;
    return connect(n[1], &to.any, to.len);
}

static long socket_call(void) {
    struct name name = {.local = {0}, .len = sizeof name.local};
    int fds[2], option[2] = {n[5], 0};
    socklen_t len = n[4];
    ON("tcp") return open_tcp();
    ON("udp") return open_udp();
    ON("unix") return put(1, socket(AF_UNIX, n[2] | SOCK_NONBLOCK, 0), unix_kind(n[2]));
    ON("socketpair") return put_pair(socketpair(AF_UNIX, n[3] | SOCK_NONBLOCK, 0, fds), fds, unix_kind(n[3]));
    ON("bind") return name = name_of(2), bind(n[1], &name.any, name.len);
    ON("connect") return connect_socket();
    // A TCP socket that is not bound would listen on every address.
    ON("listen") return is(1, "tcp") && !bound_port() ? SKIPPED : listen(n[1], n[2]);
    ON("accept") return put(2, with_name(accept4(n[1], &name.any, &name.len, n[3] | SOCK_NONBLOCK), &name), slot(1)->kind);
    ON("shutdown") return shutdown(n[1], n[2]);
    ON("getsockname") return with_name(getsockname(n[1], &name.any, &name.len), &name);
    ON("getpeername") return with_name(getpeername(n[1], &name.any, &name.len), &name);
    ON("setsockopt") return setsockopt(n[1], n[2], n[3], option, len);
    ON("getsockopt") return getsockopt(n[1], n[2], n[3], option, &len) ? -1 : (NOTE(" len %d", len), *option);
    return UNKNOWN;
}

// A control message with one descriptor.
struct rights { size_t len; int level, type, fd; };

static long receive(void) {
    struct name from = {.local = {0}};
    struct rights rights;
    struct msghdr message = {&from, sizeof from.local, &(struct iovec){buffer, n[2]}, 1, &rights, n[4]};
    long len = with_bytes(recvmsg(n[1], &message, n[3]));
    if (len < 0) return len;
    if (message.msg_flags) NOTE(" flags %#x", message.msg_flags);
    if (message.msg_controllen) NOTE(" fd %d", rights.fd), close(rights.fd);
    from.len = message.msg_namelen;
    return with_name(len, &from);
}

static long send_descriptor(void) {
    struct rights rights = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS, n[3]};
    return sendmsg(n[1], &(struct msghdr){NULL, 0, &(struct iovec){data, n[2]}, 1, &rights, sizeof rights}, 0);
}

static long message_call(void) {
    struct name to;
    ON("recvmsg") return receive();
    ON("send") return send(n[1], data, n[2], n[3]);
    ON("sendto") return to = name_of(3), sendto(n[1], data, n[2], 0, &to.any, to.len);
    ON("sendfd") return is(3, "unix") ? SKIPPED : send_descriptor();
    return UNKNOWN;
}

// Splits a call into words, and prints them with the kind of each descriptor.
static void parse(char *call) {
    for (int i = 0; i < WORDS; i++) {
        word[i] = strtok(i ? NULL : call, " \n");
        n[i] = word[i] ? value_of(word[i]) : 0;
        if (word[i] && is_slot(word[i])) printf("%s:%s ", word[i], slot(i)->kind);
        else if (word[i]) printf("%s ", word[i]);
    }
}

static void execute(void) {
    long (*groups[])(void) = {name_call, file_call, mapping_call, descriptor_call, readiness_call, socket_call, message_call};
    long result = UNKNOWN;
    *details = broken_pipes = 0;
    for (size_t i = 0; i < sizeof groups / sizeof *groups && result == UNKNOWN; i++) result = groups[i]();
    if (result == UNKNOWN) fprintf(stderr, "unknown call %s\n", word[0]), exit(99);
    if (result == SKIPPED) printf("= skipped");
    else if (result == -1) printf("= %s", strerrorname_np(errno));
    else printf("= %ld%s", result, details);
    printf("%s;", broken_pipes ? " SIGPIPE" : "");
}

// Releases what a sequence has left, and prints its files.
static void clean_up(void) {
    for (struct slot *each = slots; each < slots + SLOTS; each++) {
        // A reset keeps the computer's ports out of `TIME_WAIT`.
        if (!strcmp(each->kind, "tcp")) setsockopt(each->fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, 8);
        if (each->fd != CLOSED) close(each->fd);
    }
    replace_mapping(NULL);
    *details = 0;
    remove_entries(".");
    printf("files = .%s\n", details);
}

// Runs a sequence, and pauses for `micros` whenever packets may be on their way.
static void run(char *sequence, long micros) {
    int uses_network = strstr(sequence, "tcp") || strstr(sequence, "udp");
    for (int i = 0; i < SLOTS; i++) slots[i] = empty;
    MUST(chmod(".", 0700));
    data = letters;
    for (char *call; (call = strsep(&sequence, ";")); data++) {
        parse(call);
        execute();
        int is_silent = strstr("poll select bind listen getsockopt getsockname getpeername", word[0]) != NULL;
        if (micros && uses_network && !is_silent) usleep(micros);
    }
    clean_up();
}

// Holds a port on 127.0.0.1. No other program can then bind it to every address, so packets for
// this port of `own_ip` can reach only the sockets of the sequence.
static in_port_t reserve_port(int type) {
    struct name name = {.len = sizeof name.ip};
    int fd = MUST(socket(AF_INET, type, 0));
    MUST(bind(fd, address("127.0.0.1", 0), name.len));
    MUST(getsockname(fd, &name.any, &name.len));
    return name.ip.sin_port;
}

static void on_signal(int signal) {
    if (signal != SIGPIPE) siglongjmp(fault, signal);
    broken_pipes++;
}

// The arguments are the input file and the pause in microseconds.
CASE(run) {
    static char output[1 << 16], line[1 << 13];
    setvbuf(stdout, output, _IOFBF, sizeof output);
    close(CLOSED);
    FILE *input = fdopen(MUST(open(args[0], O_RDONLY)), "r");
    // Without its capabilities, root is subject to permissions like any other owner.
    MUST(syscall(SYS_capset, &(struct __user_cap_header_struct){_LINUX_CAPABILITY_VERSION_3}, (struct __user_cap_data_struct[2]){0}));
    handle(SIGPIPE, on_signal, 0);
    handle(SIGBUS, on_signal, SA_NODEFER);
    handle(SIGSEGV, on_signal, SA_NODEFER);
    for (size_t i = 0; i < sizeof letters - 1; i++) letters[i] = 'a' + i % 23;
    for (int i = 0; i < PORTS; i++) tcp_ports[i] = reserve_port(SOCK_STREAM), udp_ports[i] = reserve_port(SOCK_DGRAM);
    for (unsigned count = getpid() * 1000u; fgets(line, sizeof line, input); count++) {
        own_ip = htonl(0x7f400000 + count % 0x800000);
        run(line, atol(args[1]));
    }
}
