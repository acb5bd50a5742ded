/* Implements queue.h. */
#include "queue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "bug.h"
#include "clock.h"
#include "log.h"

struct job {
    long id;
    char *queue, *body;
    /* For the marks: whether the client received 503. */
    bool rejected;
    TAILQ_ENTRY(job) link;
};

/* The jobs of all queues, oldest first. Ids increase, here and in the log. */
static TAILQ_HEAD(list, job) jobs = TAILQ_HEAD_INITIALIZER(jobs);
static long last_id;

/* For the marks: the jobs that recovery skipped although they were neither queued nor taken. */
static struct list lost = TAILQ_HEAD_INITIALIZER(lost);
/* For the marks: the id of the last job in the log, and the number of each queue's last take record, by hash. */
enum { QUEUE_HASHES = 1024 };
static long last_logged_id, last_take[QUEUE_HASHES];

static char *copy(const char *text) {
    char *result = strdup(text);
    must(result, "allocate");
    return result;
}

static struct job *insert_job(struct list *list, long id, const char *queue, const char *body) {
    struct job *job = malloc(sizeof *job);
    must(job, "allocate");
    *job = (struct job){.id = id, .queue = copy(queue), .body = copy(body)};
    TAILQ_INSERT_TAIL(list, job, link);
    return job;
}

static struct job *find_job(struct list *list, long id) {
    struct job *job = TAILQ_FIRST(list);
    while (job && job->id != id) job = TAILQ_NEXT(job, link);
    return job;
}

static bool remove_job(struct list *list, long id) {
    struct job *job = find_job(list, id);
    if (!job) return false;
    TAILQ_REMOVE(list, job, link);
    free(job->queue);
    free(job->body);
    free(job);
    return true;
}

int queue_put(const char *queue, const char *body) {
    struct buffer record = {0};
    pthread_mutex_lock(&state_lock);
    long previous = last_id;
    long id = last_id = bug == JOB_IDS_FROM_CLOCK ? microseconds(CLOCK_REALTIME) * 1000 + (last_id + 1) % 1000 : last_id + 1;
    if (bug == IDS_LOGGED_OUT_OF_ORDER) pthread_mutex_unlock(&state_lock);
    add_record(&record, "put %ld %s %s", id, queue, body);
    if (bug == IDS_LOGGED_OUT_OF_ORDER) pthread_mutex_lock(&state_lock);
    bool logged = log_append(record);
    if (logged || bug == REJECTED_JOB_STAYS_QUEUED) insert_job(&jobs, id, queue, body)->rejected = !logged;
    reached_if(REJECTED_JOB_STAYS_QUEUED, !logged);
    reached_if(JOB_IDS_FROM_CLOCK, logged && id <= previous);
    reached_if(IDS_LOGGED_OUT_OF_ORDER, logged && id < last_logged_id);
    if (logged) last_logged_id = id;
    log_await_sync();
    pthread_mutex_unlock(&state_lock);
    return logged ? 200 : 503;
}

static int take_job(const struct job *job, char **body) {
    struct buffer record = {0};
    long id = job->id, written = log_written();
    bool rejected = job->rejected;
    char *taken = copy(job->body);
    if (bug == TAKE_RELEASES_LOCK) pthread_mutex_unlock(&state_lock);
    add_record(&record, "take %ld", id);
    if (bug == TAKE_RELEASES_LOCK) pthread_mutex_lock(&state_lock);
    if (!log_append(record)) {
        free(taken);
        return 503;
    }
    bool removed = remove_job(&jobs, id);
    reached_if(TAKE_RELEASES_LOCK, log_written() > written + 1);
    triggered_if(TAKE_RELEASES_LOCK, !removed);
    triggered_if(REJECTED_JOB_STAYS_QUEUED, rejected);
    *body = taken;
    return 200;
}

int queue_take(const char *queue, char **body) {
    pthread_mutex_lock(&state_lock);
    struct job *job = TAILQ_FIRST(&jobs);
    while (job && strcmp(job->queue, queue) != 0) job = TAILQ_NEXT(job, link);
    int status = job ? take_job(job, body) : 404;
    long *take = &last_take[checksum(queue) % QUEUE_HASHES];
    if (status == 200) *take = log_written();
    reached_if(EMPTY_REPLY_BEFORE_SYNC, status == 404 && *take > log_synced());
    /* A queue may be empty only because of a take that is not durable yet. */
    if (bug != (status == 404 ? EMPTY_REPLY_BEFORE_SYNC : TAKE_REPLY_BEFORE_SYNC)) log_await_sync();
    pthread_mutex_unlock(&state_lock);
    return status;
}

void queue_replay(const char *record) {
    long id;
    char *queue = NULL, *body = NULL;
    bool is_put = sscanf(record, "put %ld %ms%*c%m[^\n]", &id, &queue, &body) == 3;
    if (is_put && id > last_id) {
        if (bug == JOB_IDS_FROM_CLOCK) triggered_if(bug, find_job(&jobs, id));
        insert_job(&jobs, id, queue, body);
        last_id = id;
    } else if (is_put) {
        if (!find_job(&jobs, id) && !find_job(&lost, id)) insert_job(&lost, id, queue, body);
    } else if (sscanf(record, "take %ld", &id) == 1) {
        remove_job(&jobs, id);
        remove_job(&lost, id);
    } else if (sscanf(record, "last-id %ld", &id) == 1) {
        last_id = id;
    }
    free(queue);
    free(body);
}

void queue_audit_recovery(void) {
    reached_if(TAKE_REPLY_BEFORE_SYNC, last_id > 0);
    triggered_if(IDS_LOGGED_OUT_OF_ORDER, !TAILQ_EMPTY(&lost));
    triggered_if(JOB_IDS_FROM_CLOCK, !TAILQ_EMPTY(&lost));
}

void queue_dump(struct buffer *buffer) {
    struct job *job;
    TAILQ_FOREACH(job, &jobs, link) {
        triggered_if(REJECTED_JOB_STAYS_QUEUED, job->rejected);
        add_record(buffer, "put %ld %s %s", job->id, job->queue, job->body);
    }
    add_record(buffer, "last-id %ld", last_id);
}
