// A small Raft over UDP with a register store. Reads go through the log. The arguments are the node's
// id, the number of nodes, and the names of the planted bugs:
// frozen    A node that has dropped entries serves old values whenever it leads, until it restarts.
// deaf      It ignores its leader, until it restarts.
// scar      It cannot start again.
// hole      A follower ignores a failed write. It cannot start until a checkpoint fills the hole.
// warns     It only prints a warning at its next start.
// slow      Every election but the first takes 15 s.
// unsynced  Only a start and a checkpoint sync the log.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { FOLLOWER, CANDIDATE, LEADER, ASK, GRANT, APPEND, REPLY, BATCH = 8, MOST = 1 << 16 };
struct entry { int term; char key[24], value[32]; unsigned sum; };
struct message { int kind, from, term, index, last_term, commit, count; struct entry entries[BATCH]; };

static struct entry entries[MOST];
static int id, nodes, file, udp, role, term, vote, votes, last, commit, next[8], match[8], frozen_at, is_deaf;
static long deadline;
static const char *planted;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static int bug(const char *name) { return strstr(planted, name) != NULL; }
static void must(int holds) { if (!holds) perror("disk"), exit(1); }

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void wait_again(void) { deadline = now() + (bug("slow") && last ? 15000 : 500) + rand() % 500; }

static unsigned sum(const struct entry *entry) {
    unsigned total = 17;
    for (int i = 0; i < 60; i++) total = total * 31 + ((unsigned char *)entry)[i];
    return total;
}

// Slot 0 has the term and the vote. A failed write can be repeated, but a failed sync is fatal.
static int store(int slot, struct entry *entry) {
    entry->sum = sum(entry);
    if (pwrite(file, entry, 64, slot * 64L) != 64) return 0;
    return must(bug("unsynced") || !fdatasync(file)), 1;
}

static void set_term(int new_term, int new_vote) { must(store(0, &(struct entry){term = new_term, {vote = new_vote}})); }
static void rewrite(int first) { must(pwrite(file, entries + first, (last + 1 - first) * 64, first * 64L) == (last + 1 - first) * 64 && !fdatasync(file)); }

static void stored(int index) {
    last = index;
    if (last % 32 == 0) rewrite(last - 31);  // A checkpoint.
}

static void post(int to, struct message message) {
    struct sockaddr_in address = {AF_INET, htons(2380), {htonl(0x0a000000 + to)}};
    message.from = id, message.term = term;
    sendto(udp, &message, 28 + 64 * (message.kind == APPEND ? message.count : 0), 0, (struct sockaddr *)&address, sizeof address);
}

static void replicate(int to) {
    struct message message = {APPEND, .index = next[to] - 1, .last_term = entries[next[to] - 1].term, .commit = commit};
    while (message.count < BATCH && next[to] <= last) message.entries[message.count++] = entries[next[to]++];
    post(to, message);
}

static int append(const char *key, const char *value) {
    struct entry *entry = memset(&entries[last + 1], 0, 64);
    entry->term = term, strncpy(entry->key, key, 23), strncpy(entry->value, value, 31);
    must(last < MOST - 2 && store(last + 1, entry));
    stored(last + 1);
    if (nodes == 1) commit = last;
    for (int to = 1; to <= nodes; to++)
        if (to != id && role == LEADER) replicate(to);
    return last;
}

static void campaign(void) {
    role = CANDIDATE, votes = 1 << id, set_term(term + 1, id), wait_again();
    for (int to = 1; to <= nodes; to++)
        if (to != id) post(to, (struct message){ASK, .index = last, .last_term = entries[last].term});
}

static void win(void) {
    role = LEADER, printf("leader in term %d\n", term), fflush(stdout);
    for (int to = 1; to <= nodes; to++) next[to] = last + 1, match[to] = 0;
    append("", "");
}

static void follow(struct message *m) {
    role = FOLLOWER, wait_again();
    if (is_deaf) return;
    int is_known = m->index <= last;
    if (!is_known || entries[m->index].term != m->last_term) return post(m->from, (struct message){REPLY, .index = commit});
    int index = m->index;
    for (int i = 0; i < m->count; i++) {
        if (++index <= last && entries[index].term == m->entries[i].term) continue;
        if (index <= last) {
            if (bug("frozen") && !frozen_at) frozen_at = index;
            if (bug("scar") || bug("warns")) close(open("scar", O_CREAT | O_WRONLY, 0600));
            is_deaf = bug("deaf");
            must(!ftruncate(file, index * 64L) && !fdatasync(file));
            memset(entries + index, 0, (last + 1 - index) * 64), last = index - 1;
        }
        entries[index] = m->entries[i];
        if (!store(index, &entries[index]) && !bug("hole")) return post(m->from, (struct message){REPLY, .index = commit});
        stored(index);
    }
    if (m->commit > commit && index > commit) commit = m->commit < index ? m->commit : index;
    post(m->from, (struct message){REPLY, .index = index, .count = 1});
}

static void count_reply(struct message *m) {
    if (!m->count) return next[m->from] = (m->index < last ? m->index : last) + 1, replicate(m->from);
    if (m->index > match[m->from]) match[m->from] = m->index;
    int copies = 1;
    for (int to = 1; to <= nodes; to++) copies += to != id && match[to] >= m->index;
    if (copies > nodes / 2 && m->index > commit && entries[m->index].term == term) commit = m->index;
    if (next[m->from] <= last) replicate(m->from);
}

static void *network(void *unused) {
    for (struct message m; recv(udp, &m, sizeof m, 0) > 0; pthread_cond_broadcast(&changed), pthread_mutex_unlock(&lock)) {
        pthread_mutex_lock(&lock);
        if (m.term > term) {
            if (role == LEADER) wait_again();
            role = FOLLOWER, set_term(m.term, 0);
        }
        if (m.term < term && m.kind == APPEND) post(m.from, (struct message){GRANT});
        if (m.term < term) continue;
        int is_current = m.last_term > entries[last].term || (m.last_term == entries[last].term && m.index >= last);
        if (m.kind == ASK && !vote && is_current) set_term(term, m.from), wait_again(), post(m.from, (struct message){GRANT, .count = 1});
        if (m.kind == GRANT && m.count && role == CANDIDATE && __builtin_popcount(votes |= 1 << m.from) > nodes / 2) win();
        if (m.kind == APPEND) follow(&m);
        if (m.kind == REPLY && role == LEADER) count_reply(&m);
    }
    abort();
}

static void *timer(void *unused) {
    for (;; pthread_mutex_unlock(&lock), usleep(140000 + rand() % 20000)) {
        pthread_mutex_lock(&lock);
        if (role != LEADER && now() > deadline) campaign();
        if (role == CANDIDATE && nodes == 1) win();
        for (int to = 1; to <= nodes; to++)
            if (to != id && role == LEADER) replicate(to);
    }
}

// Returns the status. `value` is the value to write, and becomes the result.
static int execute(const char *method, const char *path, char *value) {
    if (role != LEADER) return 421;
    int own = term, index = append(method[0] == 'P' ? path : "", value);
    while (commit < index && term == own) pthread_cond_wait(&changed, &lock);
    if (commit < index || entries[index].term != own) return 500;
    if (method[0] == 'G' && frozen_at) index = frozen_at;
    while (method[0] == 'G' && index && strcmp(entries[index].key, path)) index--;
    strcpy(value, entries[index].value);
    return index ? 200 : 404;
}

static void *session(void *socket) {
    FILE *in = fdopen((long)socket, "r");
    char line[256], method[8], path[24];
    while (fgets(line, sizeof line, in) && sscanf(line, "%7s %23s", method, path) == 2) {
        char value[32] = "";
        size_t size = 0;
        while (fgets(line, sizeof line, in) && line[0] != '\r')
            if (!strncasecmp(line, "content-length:", 15)) size = atol(line + 15);
        if (line[0] != '\r' || size > 31 || fread(value, 1, size, in) != size) break;
        pthread_mutex_lock(&lock);
        int status = execute(method, path, value);
        pthread_mutex_unlock(&lock);
        write((long)socket, line, sprintf(line, "HTTP/1.1 %d -\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(value), value));
    }
    return fclose(in), NULL;
}

static void recover(void) {
    must((file = open("log", O_RDWR | O_CREAT, 0600)) >= 0 && !fsync(open(".", O_RDONLY)));
    puts("opening the log"), fflush(stdout);
    if (bug("warns") && !unlink("scar")) puts("skipping a corrupt entry"), fflush(stdout);
    assert(access("scar", F_OK) && "the directory has only known files");
    long size = 0;
    for (long more; (more = read(file, (char *)entries + size, sizeof entries - size)); size += more) must(more > 0);
    if (entries[0].sum == sum(entries)) term = entries[0].term, vote = entries[0].key[0];
    while (entries[last + 1].sum == sum(&entries[last + 1])) last++;
    for (int i = last + 2; i < size / 64; i++) assert(entries[i].sum != sum(&entries[i]) && "the log has no hole");
    memset(entries, 0, 64), memset(entries + last + 1, 0, 128);
    must(!ftruncate(file, (last + 1) * 64L));
    rewrite(1), set_term(term, vote);  // The cache may have had more than the disk.
}

int main(int argc, char **argv) {
    id = atoi(argv[1]), nodes = atoi(argv[2]), planted = argv[3];
    unsigned seed;
    getrandom(&seed, sizeof seed, 0), srand(seed), signal(SIGPIPE, SIG_IGN), recover(), wait_again();
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in clients = {AF_INET, htons(80), {htonl(0x0a000000 + id)}}, peers = clients;
    peers.sin_port = htons(2380), udp = socket(AF_INET, SOCK_DGRAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(udp, (struct sockaddr *)&peers, sizeof peers) || bind(listener, (struct sockaddr *)&clients, sizeof clients) || listen(listener, 128)) return 2;
    pthread_t thread;
    pthread_create(&thread, NULL, network, NULL), pthread_create(&thread, NULL, timer, NULL);
    for (;;) {
        long client = accept(listener, NULL, NULL);
        if (client >= 0 && !pthread_create(&thread, NULL, session, (void *)client)) pthread_detach(thread);
    }
}
