# These tests were kept out of all tuning until their first measurement.

- name: tokio-injection-queue-depth
  language: Rust
  package: tokio (crates.io)
  affected: 1.40.0
  fixed: 1.42.1
  evidence: https://github.com/tokio-rs/tokio/issues/6847
  cause: One worker can take both tasks that wait at a barrier while the other worker parks, so the test hangs.
  install: |
    from_crates tokio "$version"
    drop_dev_dependencies
    if [ "$version" = 1.40.0 ]; then file=rt_unstable_metrics; else file=rt_metrics; fi
    RUSTFLAGS="--cfg tokio_unstable --cap-lints allow" build_rust --features full --test "$file"
  command: ./test queue_depth_multi_thread
  symptom: 'hung-test'
  proof:
    by: plain loop
    affected: >-
      1 of 5,780 runs hung for 5 s. With a sleep of 2 ms before a worker queues the tasks that it took from the injection queue, 2 of
      200 hung for 12 s.
    fixed: 0 of 3,050 runs failed, and 0 of 200 with the sleep.

- name: tokio-idle-blocking-threads
  language: Rust
  package: tokio (crates.io)
  affected: 1.23.1
  fixed: 1.25.3
  evidence: https://github.com/tokio-rs/tokio/pull/5302
  cause: The test assumes that a blocking thread counts as idle within 5 ms of finishing its task.
  install: |
    from_crates tokio "$version"
    drop_dev_dependencies
    RUSTFLAGS="--cfg tokio_unstable --cap-lints allow" build_rust --features full --test rt_metrics
  command: ./test --exact num_idle_blocking_threads
  symptom: 'left: 1\n.*right: 0'
  proof:
    by: delay
    affected: 0 of 2,000 runs failed. With a sleep of 10 ms before the pool's worker counts itself as idle, 20 of 20 did.
    fixed: 0 of 500 runs failed, and 0 of 20 with the sleep.

- name: testify-eventually
  language: Go
  package: golang-github-stretchr-testify-dev (Debian)
  affected: 1.8.1
  fixed: 1.11.1
  evidence: The difference in assert/assertions_test.go between 1.8.1 and 1.10.0, where TestEventuallyTimeout replaces the test
  cause: A condition that takes 1 ms races with a timeout of 1 ms.
  install: |
    case $version in 1.8.1) release=bookworm ;; *) release=sid ;; esac
    unpack_debian "$release" . "$version" golang-github-{stretchr-testify,davecgh-go-spew,pmezard-go-difflib}-dev golang-gopkg-yaml.v3-dev
    build_go github.com/stretchr/testify/assert
  command: ./test -test.v -test.run '^TestEventually(Issue805|Timeout)$'
  symptom: 'Should be false'
  proof:
    by: plain loop
    affected: 5 of 1,000 runs failed on a busy machine.
    fixed: >-
      0 of 1,000 runs failed. It comes from Debian unstable, so its version will change. The new test of 1.10.0 lacks the symptom, but
      hung in 3 of 38 runs on a busy machine.

- name: rsa-decoding-failure
  language: Python
  package: rsa (PyPI)
  affected: 3.4.2
  fixed: 4.0
  evidence: The difference in tests/test_pkcs1.py between the two releases
  cause: The test adds 1 to a random byte of ciphertext, which overflows if that byte is 255.
  install: from_pypi rsa "$version"
  command: venv/bin/python -m pytest -q tests/test_pkcs1.py::BinaryTest::test_decoding_failure
  symptom: 'struct\.error: ubyte format requires 0 <= number <= 255'
  proof:
    by: plain loop
    affected: In one process, 2 of 801 runs failed.
    fixed: 0 of 721 runs failed in the same loop.

- name: rate-wait-cancel
  language: Go
  package: golang-golang-x-time-dev (Debian)
  affected: 0.0+git20200630.3af7569
  fixed: 0.3.0
  evidence: https://github.com/golang/go/issues/43055
  cause: The goroutine that cancels after 100 ms starts before the test reads the clock, so the measured wait can be too short.
  install: |
    case $version in 0.3.0) release=bookworm ;; *) release=bullseye ;; esac
    unpack_debian "$release" . "$version" golang-golang-x-time-dev
    build_go golang.org/x/time/rate
  command: ./test -test.v -test.run '^TestWaitCancel$'
  symptom: 'lim\.WaitN\(will-cancel, lim, 3\) = .* with delay'
  proof:
    by: delay
    affected: 0 of 200 runs failed. With a sleep of 3 ms after the test's `go` statement, 16 of 20 did.
    fixed: 0 of 200 runs failed, and 0 of 20 with the sleep.

- name: libzmq-inproc-connect
  language: C++
  package: zeromq3 (Debian source)
  affected: 4.3.4
  fixed: 4.3.5
  evidence: https://github.com/zeromq/libzmq/pull/4215
  cause: The termination of a closed socket's pending pipe can be processed while the thread that binds reads that pipe's delimiter.
  install: |
    case $version in 4.3.4) release=bookworm ;; *) release=trixie ;; esac
    from_debian_source "$release" zeromq3 "$version"
    cmake -B build -DCMAKE_BUILD_TYPE=Debug -D{BUILD_STATIC,ENABLE_DRAFTS,ENABLE_WS,ENABLE_CURVE,WITH_DOCS,WITH_LIBBSD,WITH_PERF_TOOL}=OFF >/dev/null
    cmake --build build --target test_inproc_connect >/dev/null
  command: build/bin/test_inproc_connect
  symptom: 'Assertion failed: _state == active \|\| _state == waiting_for_delimiter'
  proof:
    by: delay
    affected: >-
      0 of 147 runs failed. With sleeps of 1 ms at the start of `process_pipe_term` and 2 ms at the start of `process_delimiter`, 7 of
      40 did.
    fixed: >-
      The release itself was not built. Its version of the test, which has the fix, failed 0 of 22 runs against the affected library
      with the sleeps.
