/* Implements bug.h. */
#include "bug.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const names[] = {
    [NONE] = "none",
    [TAKE_REPLY_BEFORE_SYNC] = "take-reply-before-sync",
    [EMPTY_REPLY_BEFORE_SYNC] = "empty-reply-before-sync",
    [ROTATION_SKIPS_SYNC] = "rotation-skips-sync",
    [SEGMENT_NAME_NOT_SYNCED] = "segment-name-not-synced",
    [CHECKPOINT_NOT_SYNCED] = "checkpoint-not-synced",
    [SHORT_WRITE_IGNORED] = "short-write-ignored",
    [TORN_TAIL_KEPT] = "torn-tail-kept",
    [EMPTY_SEGMENT_IS_FATAL] = "empty-segment-is-fatal",
    [SEGMENTS_SORTED_AS_TEXT] = "segments-sorted-as-text",
    [REPAIR_IN_PLACE] = "repair-in-place",
    [SEGMENTS_REMOVED_BEFORE_CHECKPOINT] = "segments-removed-before-checkpoint",
    [LEFTOVER_FILE_IS_FATAL] = "leftover-file-is-fatal",
    [FAILED_SYNC_RETRIED] = "failed-sync-retried",
    [RETRY_FOLLOWS_PARTIAL_RECORD] = "retry-follows-partial-record",
    [REJECTED_JOB_STAYS_QUEUED] = "rejected-job-stays-queued",
    [SYNC_CREDITS_LATER_WRITES] = "sync-credits-later-writes",
    [TAKE_RELEASES_LOCK] = "take-releases-lock",
    [IDS_LOGGED_OUT_OF_ORDER] = "ids-logged-out-of-order",
    [SHARED_RESPONSE_BUFFER] = "shared-response-buffer",
    [JOB_IDS_FROM_CLOCK] = "job-ids-from-clock",
    [SYNCS_PACED_BY_WALL_CLOCK] = "syncs-paced-by-wall-clock",
};

enum bug bug;

void select_bug(void) {
    const char *name = getenv("BUG");
    if (!name) return;
    for (bug = NONE; bug < sizeof names / sizeof *names; bug++) {
        if (strcmp(name, names[bug]) == 0) return;
    }
    fprintf(stderr, "unknown BUG \"%s\"; expected none or a name from bugs.yaml\n", name);
    exit(2);
}

#define MARK(name) \
    "{\"antithesis_assert\": {\"message\": \"planted bug " name "\", \"assert_type\": \"reachability\", " \
    "\"must_hit\": true, \"hit\": true, \"condition\": true}}\n"

/* Writes a line once, and preserves errno. */
static void report(atomic_bool *reported, const char *line) {
    if (*reported || atomic_exchange(reported, true)) return;
    int error = errno;
    ssize_t ignored = write(STDERR_FILENO, line, strlen(line));
    (void)ignored;
    errno = error;
}

void reached_if(enum bug which, bool condition) {
    static atomic_bool reported;
    if (condition && bug == which) report(&reported, MARK("reached"));
}

void triggered_if(enum bug which, bool condition) {
    static atomic_bool reported;
    reached_if(which, condition);
    if (condition && bug == which) report(&reported, MARK("triggered"));
}
