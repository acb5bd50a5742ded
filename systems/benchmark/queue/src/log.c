/* Implements log.h. */
#include "log.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "bug.h"
#include "clock.h"

enum { SEGMENT_BYTES = 6000, MIN_SYNC_INTERVAL_US = 1000 };
#define HEADER "segment 1"

pthread_mutex_t state_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t was_written = PTHREAD_COND_INITIALIZER;
static pthread_cond_t was_synced = PTHREAD_COND_INITIALIZER;
static pthread_cond_t was_rotated = PTHREAD_COND_INITIALIZER;

static struct {
    int fd;
    long number;
    off_t size;
    /* For the marks: whether this process created the segment, and whether it holds a partial record. */
    bool is_new, torn;
} active;
/* These count records since the process started. */
static long written, synced;

static void open_segment(long number) {
    char name[32];
    snprintf(name, sizeof name, "%ld.log", number);
    printf("opening segment %ld\n", number);
    active.fd = open(name, O_WRONLY | O_CREAT | O_APPEND, 0644);
    must(active.fd >= 0, name);
    active.number = number;
    active.size = lseek(active.fd, 0, SEEK_END);
    active.is_new = active.size == 0;
    if (active.size > 0) return;
    struct buffer header = {0};
    add_record(&header, HEADER);
    must(write_all(active.fd, header) && fsync(active.fd) == 0, name);
    active.size = header.size;
    free(header.data);
    if (bug != SEGMENT_NAME_NOT_SYNCED) sync_directory();
}

static int is_segment(const struct dirent *entry) {
    return fnmatch("*.log", entry->d_name, 0) == 0;
}

static int list_segments(struct dirent ***entries) {
    int count = scandir(".", entries, is_segment, bug == SEGMENTS_SORTED_AS_TEXT ? alphasort : versionsort);
    must(count >= 0, "list segments");
    return count;
}

/* Rewriting drops a torn tail, and saves pages that a failed sync left only in the cache. */
static void repair_segment(const char *name, struct buffer contents) {
    printf("repairing %s\n", name);
    if (bug == REPAIR_IN_PLACE) {
        write_file(name, contents, O_TRUNC, true);
        sync_directory();
    } else {
        write_file("repair.tmp", contents, O_TRUNC, true);
        rename_durably("repair.tmp", name);
    }
}

static void replay_segment(const char *name, bool is_last, void (*replay)(const char *)) {
    struct buffer contents = read_file(name);
    size_t intact = visit_records(contents, replay);
    triggered_if(SEGMENTS_SORTED_AS_TEXT, intact < contents.size && !is_last);
    triggered_if(EMPTY_SEGMENT_IS_FATAL, intact == 0);
    if (intact < contents.size && !is_last) corrupt(name);
    if (intact == 0 && bug == EMPTY_SEGMENT_IS_FATAL) corrupt(name);
    if (bug != TORN_TAIL_KEPT) contents.size = intact;
    active.torn = intact < contents.size;
    reached_if(TORN_TAIL_KEPT, active.torn);
    reached_if(REPAIR_IN_PLACE, is_last && intact > 0);
    if (is_last) repair_segment(name, contents);
    free(contents.data);
}

void log_recover(long first, void (*replay)(const char *)) {
    struct dirent **entries;
    int count = list_segments(&entries);
    long last = first, expected = first;
    for (int i = 0; i < count; i++) {
        long number = atol(entries[i]->d_name);
        reached_if(SEGMENTS_SORTED_AS_TEXT, number < last && expected > first);
        if (number >= first) {
            triggered_if(SEGMENTS_SORTED_AS_TEXT, number < last);
            triggered_if(SEGMENTS_REMOVED_BEFORE_CHECKPOINT, number != expected);
            expected++;
            replay_segment(entries[i]->d_name, i == count - 1, replay);
            last = number;
        }
        free(entries[i]);
    }
    free(entries);
    open_segment(last);
}

void log_remove_before(long first) {
    struct dirent **entries;
    int count = list_segments(&entries);
    for (int i = 0; i < count; i++) {
        if (atol(entries[i]->d_name) < first) must(unlink(entries[i]->d_name) == 0, "remove a segment");
        free(entries[i]);
    }
    free(entries);
}

static void sync_segment(void) {
    int result = fdatasync(active.fd);
    if (result != 0 && bug == FAILED_SYNC_RETRIED) {
        result = fdatasync(active.fd);
        reached_if(FAILED_SYNC_RETRIED, result == 0);
    }
    must(result == 0, "sync the log");
}

bool log_append(struct buffer record) {
    ssize_t count = 0;
    bool ok = bug == SHORT_WRITE_IGNORED ? (count = write(active.fd, record.data, record.size)) > 0 : write_all(active.fd, record);
    free(record.data);
    if (!ok) {
        if (bug != RETRY_FOLLOWS_PARTIAL_RECORD) must(ftruncate(active.fd, active.size) == 0, "undo a write");
        else active.torn = lseek(active.fd, 0, SEEK_END) > active.size;
        reached_if(RETRY_FOLLOWS_PARTIAL_RECORD, active.torn);
        return false;
    }
    triggered_if(SHORT_WRITE_IGNORED, (size_t)count < record.size);
    triggered_if(RETRY_FOLLOWS_PARTIAL_RECORD, active.torn);
    triggered_if(TORN_TAIL_KEPT, active.torn);
    active.size += record.size;
    written++;
    pthread_cond_signal(&was_written);
    return true;
}

static void rotate(void) {
    if (bug != ROTATION_SKIPS_SYNC) sync_segment();
    reached_if(ROTATION_SKIPS_SYNC, synced < written);
    synced = written;
    close(active.fd);
    active.torn = false;
    open_segment(active.number + 1);
    pthread_cond_signal(&was_rotated);
}

/* Limits the rate of syncs, so that a fast disk also gets batches. */
static void pace_syncs(void) {
    static long previous;
    clockid_t clock = bug == SYNCS_PACED_BY_WALL_CLOCK ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    long wait = previous + MIN_SYNC_INTERVAL_US - microseconds(clock);
    reached_if(SYNCS_PACED_BY_WALL_CLOCK, wait > MIN_SYNC_INTERVAL_US);
    triggered_if(SYNCS_PACED_BY_WALL_CLOCK, wait > 1000000);
    if (wait > 0) nanosleep(&(struct timespec){wait / 1000000, wait % 1000000 * 1000}, NULL);
    previous = microseconds(clock);
}

void *log_run_syncs(void *unused) {
    for (;;) {
        pace_syncs();
        pthread_mutex_lock(&state_lock);
        while (synced == written) pthread_cond_wait(&was_written, &state_lock);
        long covered = written;
        pthread_mutex_unlock(&state_lock);
        sync_segment();
        pthread_mutex_lock(&state_lock);
        synced = bug == SYNC_CREDITS_LATER_WRITES ? written : covered;
        reached_if(SYNC_CREDITS_LATER_WRITES, synced > covered);
        reached_if(SEGMENT_NAME_NOT_SYNCED, active.is_new);
        if (active.size >= SEGMENT_BYTES) rotate();
        pthread_mutex_unlock(&state_lock);
        pthread_cond_broadcast(&was_synced);
    }
    return unused;
}

void log_await_sync(void) {
    for (long needed = written; synced < needed;) pthread_cond_wait(&was_synced, &state_lock);
}

void log_await_segment(long number) {
    while (active.number < number) pthread_cond_wait(&was_rotated, &state_lock);
}

long log_active_segment(void) {
    return active.number;
}

long log_written(void) {
    return written;
}

long log_synced(void) {
    return synced;
}
