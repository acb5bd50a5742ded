/* A log of numbered segment files, with group commit. */
#pragma once
#include <pthread.h>

#include "file.h"

/* Guards the log and the queues. */
extern pthread_mutex_t state_lock;

/* Replays the segments from number `first` on, and opens the last one. */
void log_recover(long first, void (*replay)(const char *));
/* Runs the thread that syncs and rotates segments. */
void *log_run_syncs(void *unused);
void log_remove_before(long first);

/* The remaining functions need `state_lock`, and release it while they wait. */

/* Writes and frees a record. After a failure, the log is unchanged. */
bool log_append(struct buffer record);
/* Waits until all records so far are durable. */
void log_await_sync(void);
void log_await_segment(long number);
long log_active_segment(void);
/* These count records since the process started. */
long log_written(void);
long log_synced(void);
