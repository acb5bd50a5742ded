/* Compaction: a checkpoint of the waiting jobs replaces the full segments. */
#pragma once

/* Loads the checkpoint, and returns the number of the first segment to replay. */
long checkpoint_load(void);
/* Runs the thread that compacts the log. */
void *checkpoint_run(void *unused);
