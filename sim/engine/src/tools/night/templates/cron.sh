#!/usr/bin/env bash
# Sweeps new seeds on this machine, with the files that are checked out here. The exit code is the result.
# It writes @REPORTS@/latest/report.html and @REPORTS@/junit.xml.
%if SCHEDULED
# The history is in nights.jsonl and nights.html, and drafts for new findings are in issues/.
%end
set -euo pipefail
cd "$(dirname "$0")@UP@"
mkdir -p @REPORTS@
exec 9>reports/.squall-@MODE@.lock
flock --nonblock 9 || { echo "error: the previous sweep is still running" >&2; exit 2; }
rm -f @REPORTS@/junit.xml
@TOOLCHAIN@
%if BUILD
# A compiler cache that outlives the build must not hold the lock.
@BUILD@ 9>&-
%end
@SERVICE_PATH@
@SET_PATH@
%if INSTALL
{
@INSTALL@
} 9>&-
%end
%if SYSTEM
@PROGRAM@ doctor @SYSTEM@
%end

status=0
@PROGRAM@ sweep @SELECTION@ \
  --seeds-from "$(date -u +%FT%T)-$$" --strict --reports @REPORTS@ --junit @REPORTS@/junit.xml || status=$?
%if SCHEDULED
if ! { @PROGRAM@ night add @REPORTS@/latest --issues issues --exit-zero && @PROGRAM@ night page; }; then
  [ "$status" != 0 ] || status=2
fi
%end
exit "$status"
