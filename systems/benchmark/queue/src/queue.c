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
    TAILQ_ENTRY(job) link;
};

/* The jobs of all queues, oldest first. Ids increase, here and in the log. */
static TAILQ_HEAD(, job) jobs = TAILQ_HEAD_INITIALIZER(jobs);
static long last_id;

static char *copy(const char *text) {
    char *result = strdup(text);
    must(result, "allocate");
    return result;
}

static void insert_job(long id, const char *queue, const char *body) {
    struct job *job = malloc(sizeof *job);
    must(job, "allocate");
    *job = (struct job){.id = id, .queue = copy(queue), .body = copy(body)};
    TAILQ_INSERT_TAIL(&jobs, job, link);
}

static void remove_job(long id) {
    struct job *job = TAILQ_FIRST(&jobs);
    while (job && job->id != id) job = TAILQ_NEXT(job, link);
    if (!job) return;
    TAILQ_REMOVE(&jobs, job, link);
    free(job->queue);
    free(job->body);
    free(job);
}

int queue_put(const char *queue, const char *body) {
    struct buffer record = {0};
    pthread_mutex_lock(&state_lock);
    long id = last_id = bug == JOB_IDS_FROM_CLOCK ? microseconds(CLOCK_REALTIME) * 1000 + (last_id + 1) % 1000 : last_id + 1;
    if (bug == IDS_LOGGED_OUT_OF_ORDER) pthread_mutex_unlock(&state_lock);
    add_record(&record, "put %ld %s %s", id, queue, body);
    if (bug == IDS_LOGGED_OUT_OF_ORDER) pthread_mutex_lock(&state_lock);
    bool logged = log_append(record);
    if (logged || bug == REJECTED_JOB_STAYS_QUEUED) insert_job(id, queue, body);
    log_await_sync();
    pthread_mutex_unlock(&state_lock);
    return logged ? 200 : 503;
}

static int take_job(const struct job *job, char **body) {
    struct buffer record = {0};
    long id = job->id;
    char *taken = copy(job->body);
    if (bug == TAKE_RELEASES_LOCK) pthread_mutex_unlock(&state_lock);
    add_record(&record, "take %ld", id);
    if (bug == TAKE_RELEASES_LOCK) pthread_mutex_lock(&state_lock);
    if (!log_append(record)) {
        free(taken);
        return 503;
    }
    remove_job(id);
    *body = taken;
    return 200;
}

int queue_take(const char *queue, char **body) {
    pthread_mutex_lock(&state_lock);
    struct job *job = TAILQ_FIRST(&jobs);
    while (job && strcmp(job->queue, queue) != 0) job = TAILQ_NEXT(job, link);
    int status = job ? take_job(job, body) : 404;
    /* A queue may be empty only because of a take that is not durable yet. */
    if (bug != (status == 404 ? EMPTY_REPLY_BEFORE_SYNC : TAKE_REPLY_BEFORE_SYNC)) log_await_sync();
    pthread_mutex_unlock(&state_lock);
    return status;
}

void queue_replay(const char *record) {
    long id;
    char *queue = NULL, *body = NULL;
    if (sscanf(record, "put %ld %ms%*c%m[^\n]", &id, &queue, &body) == 3 && id > last_id) {
        insert_job(id, queue, body);
        last_id = id;
    } else if (sscanf(record, "take %ld", &id) == 1) {
        remove_job(id);
    } else if (sscanf(record, "last-id %ld", &id) == 1) {
        last_id = id;
    }
    free(queue);
    free(body);
}

void queue_dump(struct buffer *buffer) {
    struct job *job;
    TAILQ_FOREACH(job, &jobs, link) add_record(buffer, "put %ld %s %s", job->id, job->queue, job->body);
    add_record(buffer, "last-id %ld", last_id);
}
