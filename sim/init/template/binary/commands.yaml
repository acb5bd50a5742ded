# The test runs again and again during the faults, on a host of its own, so it must not assume
# @LOCALHOST@an empty service. $SQUALL_EXECUTION is a new number each time. A failure is a
# violation unless the test met an outage (see docs/reference/command-workloads.md).
commands:
  test:
@KEYS@    # One copy runs at a time. scenarios/requests.yaml looks for races between its requests.
    phase: serial
  # A final check can read the files that the test left in its working directory.
  # verify: { phase: after, run: [./verify.sh] }
