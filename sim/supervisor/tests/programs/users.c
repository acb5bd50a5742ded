// Users, capabilities and the process with the id 1. Every case starts as root.

#include "common.h"
#include <grp.h>
#include <linux/capability.h>
#include <sys/auxv.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#define DOCKER_CAPABILITIES 0xa80425fbUL

static struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};

static int status_of(pid_t child) {
    int status;
    MUST(waitpid(child, &status, 0));
    return status;
}

// Runs another case natively like a container's root. Exits with 99 if that is impossible.
CASE(like_docker) {
    for (int number = 0; prctl(PR_CAPBSET_READ, number) >= 0; number++) {
        if (!(DOCKER_CAPABILITIES >> number & 1)) MUST(prctl(PR_CAPBSET_DROP, number));
    }
    MUST(syscall(SYS_capset, &header, (unsigned[6]){DOCKER_CAPABILITIES, DOCKER_CAPABILITIES}));
    MUST(setgroups(0, NULL) ?: setresgid(0, 0, 0) ?: seteuid(1) ?: seteuid(0));
    MUST(-prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0));
    MUST(execv("/proc/self/exe", args - 1));
}

static void show_status(void) {
    FILE *file = fopen("/proc/self/status", "r");
    while (fgets(buffer, sizeof buffer, file)) {
        for (char **key = (char *[]){"Uid", "Gid", "Groups", "Cap", "NoNew", NULL}; *key; key++) {
            if (strncmp(buffer, *key, strlen(*key)) != 0) continue;
            for (char *word = strtok(buffer, " \t\n"); word; word = strtok(NULL, " \t\n")) printf(" %s", word);
        }
    }
    puts("");
    fclose(file);
}

static unsigned long state = 1, checksum;

static unsigned draw(unsigned count) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % count;
}

static void note(long result) { checksum = checksum * 1000003 + (result == -1 ? -errno : result); }

// Makes a random change, and adds its result and the new credentials to the checksum.
static void change_at_random(void) {
    static const int calls[] = {SYS_setuid, SYS_setreuid, SYS_setresuid, SYS_setfsuid,
                                SYS_setgid, SYS_setregid, SYS_setresgid, SYS_setfsgid};
    long a = draw(4) - 1L, b = draw(4) - 1L, c = draw(4) - 1L, capability = CAP_SETGID + draw(4);
    unsigned sets[6], ids[6], kind = draw(16);
    MUST(syscall(SYS_capget, &header, sets));
    sets[draw(3)] ^= 1 << capability;
    if (kind < 8) note(syscall(calls[kind], a, b, c));
    else if (kind < 11) note(syscall(SYS_capset, &header, sets));
    else if (kind < 13) note(prctl(PR_CAP_AMBIENT, a + 2, capability, 0L, 0L));
    else if (kind < 14) note(prctl(PR_SET_KEEPCAPS, a));
    else if (kind < 15) note(prctl(PR_CAPBSET_DROP, capability));
    else note(prctl(PR_SET_SECUREBITS, 1L << draw(8)));
    MUST(syscall(SYS_capget, &header, sets) ?: getresuid(ids, ids + 1, ids + 2) ?: getresgid(ids + 3, ids + 4, ids + 5));
    for (int i = 0; i < 6; i++) note(sets[i]), note(ids[i]);
    note(setfsuid(-1));
    note(prctl(PR_GET_SECUREBITS));
    // Older kernels also reset a file-system id in a call that changes nothing else.
    setfsuid(ids[1]);
    note(setfsgid(ids[4]));
}

CASE(random_changes) {
    for (int walk = 0; walk < 200; walk++) {
        pid_t child = MUST(fork());
        if (child == 0) {
            state = walk;
            for (int step = 0; step < 16; step++) change_at_random();
            _exit(checksum % 251);
        }
        printf("%02x%s", status_of(child) >> 8, walk % 40 == 39 ? "\n" : "");
    }
}

CASE(executed) {
    printf("auxv: %ld %ld %ld %ld %ld, keeps: %d\n", getauxval(AT_UID), getauxval(AT_EUID), getauxval(AT_GID),
           getauxval(AT_EGID), getauxval(AT_SECURE), prctl(PR_GET_KEEPCAPS));
    show_status();
}

// Shows the credentials of a program that is executed after a change.
#define EXECUTE_AFTER(...)                                   \
    if (MUST(fork()) == 0) {                                 \
        SHOW(__VA_ARGS__);                                   \
        MUST(execl("/proc/self/exe", "", "executed", NULL)); \
    }                                                        \
    wait(NULL)

static int keep_only(long capability) {
    unsigned bit = 1 << capability;
    return syscall(SYS_capset, &header, (unsigned[6]){bit, bit, bit})
               ?: prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0L, 0L);
}

CASE(executing) {
    EXECUTE_AFTER(setgroups(2, (gid_t[]){9, 8}) ?: setgid(7) ?: setuid(6));
    EXECUTE_AFTER(seteuid(6));
    EXECUTE_AFTER(setreuid(6, 0));
    EXECUTE_AFTER(prctl(PR_SET_KEEPCAPS, 1L) ?: setuid(6) ?: keep_only(CAP_KILL));
    EXECUTE_AFTER(keep_only(CAP_KILL) ?: prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L));
    EXECUTE_AFTER(prctl(PR_CAPBSET_DROP, CAP_CHOWN));
    EXECUTE_AFTER(prctl(PR_SET_SECUREBITS, 1L));
}

static void *user_after_input(void *fd) {
    MUST(read((long)fd, buffer, 1));
    return (void *)(long)geteuid();
}

static void *change_alone(void *id) { return (void *)(syscall(SYS_setuid, id) ?: getuid()); }

CASE(threads_and_groups) {
    int ends[2];
    gid_t groups[3] = {5, 3, -1};
    MUST(pipe(ends));
    SHOW(join(spawn(change_alone, 4)));
    SHOW(getuid());
    pthread_t thread = spawn(user_after_input, ends[0]);
    SHOW(setgroups(3, groups));
    SHOW(setgroups(2, groups) ?: getgroups(0, NULL));
    SHOW(getgroups(1, groups));
    SHOW(getgroups(3, groups) == 2 ? groups[0] : 0);
    SHOW(setgroups(0, NULL));
    SHOW(chroot("/"));
    SHOW(setuid(6));
    MUST(write(ends[1], "x", 1));
    SHOW(join(thread));
    SHOW(setuid(0));
    SHOW(setgroups(0, NULL));
    SHOW(chroot("/"));
}

// Sends credentials to the other end of a pair, and returns the user that arrives.
static long send_as(int *ends, struct ucred *sender) {
    struct { struct cmsghdr header; struct ucred sender; } control = {{CMSG_LEN(sizeof *sender), SOL_SOCKET, SCM_CREDENTIALS}};
    struct msghdr message = {NULL, 0, &(struct iovec){buffer, 1}, 1, &control, sender ? sizeof control : 0};
    if (sender) control.sender = *sender;
    if (sendmsg(ends[0], &message, 0) < 0) return -1;
    message.msg_controllen = sizeof control;
    MUST(recvmsg(ends[1], &message, 0));
    return control.sender.uid;
}

CASE(between_users) {
    int ends[2], segment = MUST(shmget(IPC_PRIVATE, PAGE, 0604));
    struct ucred peer;
    struct shmid_ds status;
    siginfo_t info;
    if (MUST(fork()) == 0) {
        MUST(setresgid(3, 4, 4) ?: setresuid(5, 6, 7) ?: socketpair(AF_UNIX, SOCK_DGRAM, 0, ends));
        MUST(setsockopt(ends[1], SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)));
        SHOW(send_as(ends, NULL));
        SHOW(send_as(ends, &(struct ucred){getpid(), 7, 4}));
        SHOW(send_as(ends, &(struct ucred){getpid(), 0, 4}));
        MUST(seteuid(7) ?: getsockopt(ends[0], SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
        SHOW(peer.uid * 10 + peer.gid);
        SHOW(kill(getppid(), 0));
        SHOW(syscall(SYS_tkill, getppid(), 0));
        SHOW(kill(getppid(), SIGCONT));
        SHOW(prlimit(getppid(), RLIMIT_CORE, NULL, &(struct rlimit){0}));
        SHOW(shmctl(segment, IPC_STAT, &status) ?: status.shm_perm.uid);
        SHOW(shmat(segment, NULL, 0));
        SHOW(shmat(segment, NULL, SHM_RDONLY) != MAP_FAILED);
        SHOW(shmctl(segment, IPC_RMID, NULL));
        raise(SIGSTOP);
    }
    MUST(waitid(P_ALL, 0, &info, WSTOPPED));
    SHOW(kill(info.si_pid, SIGKILL));
    SHOW(waitid(P_ALL, 0, &info, WEXITED) ?: info.si_uid);
    SHOW(shmctl(segment, IPC_RMID, NULL));
}

static void on_signal(int number) { printf("handled %d\n", number); }

// Leaves a process behind, which must not keep the node alive.
static void start_worker(void) {
    if (MUST(fork()) != 0) return;
    handle(SIGTERM, on_signal, 0);
    for (;;) pause();
}

CASE(first_process) {
    if (SHOW(getpid()) != 1) exit(99);
    SHOW(getppid());
    handle(SIGUSR1, on_signal, SA_RESTART);
    SHOW(raise(SIGTERM) ?: raise(SIGUSR1));
    pid_t child = MUST(fork());
    if (child == 0) {
        SHOW(kill(1, SIGTERM) ?: kill(1, SIGKILL) ?: kill(1, SIGSTOP));
        SHOW(kill(-1, 0));
        if (MUST(fork()) != 0) raise(SIGTERM);
        while (getppid() != 1) usleep(1000);
        exit(3);
    }
    SHOW(status_of(child));
    SHOW(status_of(-1) >> 8);
    start_worker();
}

CASE(wrapper) {
    start_worker();
    usleep(500000);
    puts("ready");
    sleep(5);
    puts("not stopped");
}

CASE(below_init) {
    struct utsname names;
    MUST(uname(&names));
    if (strcmp(names.nodename, "db") != 0 || getppid() != 1) exit(99);
    handle(SIGUSR1, on_signal, 0);
    MUST(kill(1, SIGUSR1));
    MUST(write(MUST(open("/proc/1/fd/1", O_WRONLY)), "logged\n", 7));
    start_worker();
}

// Prints the address of n1, from the name server at Docker's address.
CASE(resolving) {
    static const char query[] = "id\1\0\0\1\0\0\0\0\0\0\2n1\0\0\1\0\1";
    int fd = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    MUST(connect(fd, address("127.0.0.11", 53), sizeof(struct sockaddr_in)));
    MUST(write(fd, query, sizeof query - 1));
    puts(inet_ntop(AF_INET, buffer + MUST(read(fd, buffer, 512)) - 4, (char[16]){0}, 16));
}

CASE(aborting) { abort(); }
