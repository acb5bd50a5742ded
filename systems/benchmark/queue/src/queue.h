/* Named FIFO queues of jobs. The records are `put ID QUEUE BODY` and `take ID`. */
#pragma once
#include "file.h"

/* These return an HTTP status once their result is durable. 503 means that nothing changed. */
int queue_put(const char *queue, const char *body);
/* On success, the caller must free `*body`. */
int queue_take(const char *queue, char **body);

/* Applies a record, unless the queues already reflect it. */
void queue_replay(const char *record);
/* Reports the marks that depend on all replayed records. */
void queue_audit_recovery(void);
/* Adds the records that recreate the queues. The caller must hold `state_lock`. */
void queue_dump(struct buffer *buffer);
