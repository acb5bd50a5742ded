#!/usr/bin/env bash
# Submits a sweep and its merge job to Slurm. This directory and the program must be visible to all nodes.
# It waits for the merge and exits with its result; pass --no-wait to return at once.
# The reports are squall-@MODE@/RUN/merged/latest/report.html and squall-@MODE@/RUN/junit.xml.
%if SCHEDULED
# The history is in nights.jsonl and nights.html, and drafts for new findings are in issues/.
%end
set -euo pipefail
cd "$(dirname "$0")@UP@"
case ${1:-} in
  "") wait=--wait ;;
  --no-wait) wait= ;;
  *) echo "usage: $0 [--no-wait]" >&2; exit 2 ;;
esac
@SLURM_PATH@
@TOOLCHAIN@
@BUILD@
@SERVICE_PATH@
@INSTALL@

# All shards derive their seeds from this name, whenever they start.
run=$(date -u +%Y-%m-%dT%H-%M-%SZ)-$$
dir=squall-@MODE@/$run
mkdir -p "$dir/parts"
shards=$(sbatch --parsable --array=1-@TASKS@ --output="$dir/%a.log" @OUT@squall-@MODE@.sbatch "$run" "$dir")
echo "submitted job ${shards%%;*}: $dir"
# The merge runs however the shards end, and reports those that are missing.
status=0
sbatch ${wait:+"$wait"} --dependency="afterany:${shards%%;*}" --output="$dir/merge.log" @OUT@squall-@MODE@-merge.sbatch "$dir" || status=$?
if [ -n "$wait" ] && [ -f "$dir/merge.log" ]; then cat "$dir/merge.log"; fi
exit "$status"
