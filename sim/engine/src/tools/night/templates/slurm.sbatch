#!/usr/bin/env bash
# Runs one shard of a sweep. It is submitted by squall-@MODE@-slurm.sh.
#SBATCH --job-name=squall-@MODE@
#SBATCH --ntasks=1
#SBATCH --cpus-per-task=1
#SBATCH --time=@MINUTES@
#SBATCH --requeue
#SBATCH --open-mode=append
set -euo pipefail
@SET_PATH@
%if SYSTEM
@PROGRAM@ doctor @SYSTEM@
%end
run=$1 part=$2/parts/$SLURM_ARRAY_TASK_ID
# A requeued task resumes with the rest of its budget. With `exec`, the program receives Slurm's signals.
if [ -e "$part/latest/sweep.json" ]; then
  exec @PROGRAM@ sweep --resume "$part/latest"@RESUME_SYSTEM@ --jobs 1
fi
exec @PROGRAM@ sweep @SELECTION@ \
  --seeds-from "$run" --shard "$SLURM_ARRAY_TASK_ID/@TASKS@" --jobs 1 --reports "$part"
