/* Implements checkpoint.h. */
#include "checkpoint.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bug.h"
#include "log.h"
#include "queue.h"

enum { SEGMENTS_PER_CHECKPOINT = 2 };

static long first_segment = 1;
/* For the marks: whether the checkpoint's last record was loaded. */
static bool complete;

static void load_record(const char *record) {
    complete = strncmp(record, "last-id", strlen("last-id")) == 0;
    if (sscanf(record, "first-segment %ld", &first_segment) != 1) queue_replay(record);
}

long checkpoint_load(void) {
    struct buffer image = read_file("checkpoint");
    size_t intact = visit_records(image, load_record);
    reached_if(CHECKPOINT_NOT_SYNCED, image.data);
    triggered_if(CHECKPOINT_NOT_SYNCED, image.data && !complete);
    if (intact < image.size) corrupt("checkpoint");
    free(image.data);
    return first_segment;
}

void *checkpoint_run(void *unused) {
    for (;;) {
        struct buffer image = {0};
        pthread_mutex_lock(&state_lock);
        log_await_segment(first_segment + SEGMENTS_PER_CHECKPOINT);
        first_segment = log_active_segment();
        add_record(&image, "first-segment %ld", first_segment);
        queue_dump(&image);
        log_await_sync();
        pthread_mutex_unlock(&state_lock);

        printf("compacting before segment %ld\n", first_segment);
        if (bug == SEGMENTS_REMOVED_BEFORE_CHECKPOINT) log_remove_before(first_segment);
        write_file("checkpoint.tmp", image, bug == LEFTOVER_FILE_IS_FATAL ? O_EXCL : O_TRUNC, bug != CHECKPOINT_NOT_SYNCED);
        rename_durably("checkpoint.tmp", "checkpoint");
        log_remove_before(first_segment);
        free(image.data);
    }
    return unused;
}
