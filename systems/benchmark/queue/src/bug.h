/* The bug that the variable BUG selects. bugs.yaml describes each one. */
#pragma once
#include <stdbool.h>

enum bug {
    NONE,
    TAKE_REPLY_BEFORE_SYNC,
    EMPTY_REPLY_BEFORE_SYNC,
    ROTATION_SKIPS_SYNC,
    SEGMENT_NAME_NOT_SYNCED,
    CHECKPOINT_NOT_SYNCED,
    SHORT_WRITE_IGNORED,
    TORN_TAIL_KEPT,
    EMPTY_SEGMENT_IS_FATAL,
    SEGMENTS_SORTED_AS_TEXT,
    REPAIR_IN_PLACE,
    SEGMENTS_REMOVED_BEFORE_CHECKPOINT,
    LEFTOVER_FILE_IS_FATAL,
    FAILED_SYNC_RETRIED,
    RETRY_FOLLOWS_PARTIAL_RECORD,
    REJECTED_JOB_STAYS_QUEUED,
    SYNC_CREDITS_LATER_WRITES,
    TAKE_RELEASES_LOCK,
    IDS_LOGGED_OUT_OF_ORDER,
    SHARED_RESPONSE_BUFFER,
    JOB_IDS_FROM_CLOCK,
    SYNCS_PACED_BY_WALL_CLOCK,
};

extern enum bug bug;

void select_bug(void);

/* These report only the selected bug. A write can switch threads, so do not call them in the window of a race. */

/* Reports that a bug's condition arose. */
void reached_if(enum bug which, bool condition);
/* Reports that a bug was reached and did damage. */
void triggered_if(enum bug which, bool condition);
