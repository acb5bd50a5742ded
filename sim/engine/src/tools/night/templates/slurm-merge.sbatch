#!/usr/bin/env bash
# Merges the shards of a sweep. It is submitted by squall-@MODE@-slurm.sh, and its exit code is the result.
#SBATCH --job-name=squall-@MODE@-merge
#SBATCH --ntasks=1
#SBATCH --time=@STEP_MINUTES@
set -euo pipefail
@SET_PATH@
status=0
@PROGRAM@ merge "$1/parts" --reports "$1/merged" --strict --junit "$1/junit.xml" || status=$?
%if SCHEDULED
if ! { @PROGRAM@ night add "$1/merged" --issues issues --exit-zero && @PROGRAM@ night page; }; then
  [ "$status" != 0 ] || status=2
fi
%end
exit "$status"
