# The open tests. README.md describes the keys.

- name: yamux-go-away
  language: Go
  package: golang-github-hashicorp-yamux-dev (Debian)
  affected: 0.0+git20190923.df201c7
  fixed: 0.1.1
  evidence: https://github.com/hashicorp/yamux/issues/117, and Debian's 0001-Fix-flaky-TestGoAway.patch
  cause: The client can open a stream before it has processed the server's GoAway.
  install: |
    case $version in 0.1.1) release=trixie ;; *) release=bookworm ;; esac
    unpack_debian "$release" . "$version" golang-github-hashicorp-yamux-dev
    build_go github.com/hashicorp/yamux
  command: ./test -test.v -test.run '^TestGoAway$'
  symptom: 'session_test\.go:\d+: err: <nil>'
  proof:
    by: plain loop
    affected: 548 of 2,000 runs failed on a busy machine.
    fixed: 0 of 2,000 runs failed. The fix is Debian's, not upstream's, and is only a sleep of 100 µs.

- name: cpython-many-threads
  language: Python
  package: python3.9 and python3.11, with their test suites (Debian)
  affected: 3.9.2
  fixed: 3.11.2
  evidence: https://github.com/python/cpython/pull/29601
  cause: A feeder can take a value and enqueue it only after the other feeders have enqueued all the sentinels.
  install: |
    # Without libffi, Python has no `ctypes`, unlike a usual installation.
    case $version in 3.9.*) release=bullseye ffi=libffi7 ;; *) release=bookworm ffi=libffi8 ;; esac
    python=python${version%.*}
    unpack_debian "$release" . "$version" python3-minimal "$python-minimal" "lib$python"-{minimal,stdlib,testsuite} "$ffi"
    usr/bin/python3 -m compileall -q -x '/(test|tests)/' "usr/lib/$python"
  command: env LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/python3 -m unittest test.test_queue.PySimpleQueueTest.test_many_threads
  symptom: 'self\.assertTrue\(q\.empty\(\)\)'
  proof:
    by: delay
    affected: 0 of 20 runs failed. With a sleep of 20 ms before `feed` puts the value 9999, 9 of 10 did.
    fixed: 0 of 10 runs failed, and 0 of 10 with the sleep.

- name: rayon-panic-fuse
  language: Rust
  package: rayon (crates.io)
  affected: 1.1.0
  fixed: 1.2.0
  evidence: https://github.com/rayon-rs/rayon/issues/667
  cause: The other threads can process all remaining items before the panicking one trips the fuse.
  install: |
    from_crates rayon "$version"
    build_rust --test iter_panic
  command: ./test --exact iter_panic_fuse
  symptom: 'assertion failed: count\(.*panic_fuse.*<\s+expected'
  proof:
    by: delay
    affected: 0 of 62 runs failed. With a sleep of 100 ms before the panic in `check`, 7 of 10 did.
    fixed: 0 of 20 runs failed, and 0 of 10 with the sleep.

- name: crossbeam-ready-fairness
  language: Rust
  package: crossbeam-channel (crates.io)
  affected: 0.4.4
  fixed: 0.5.0
  evidence: https://github.com/crossbeam-rs/crossbeam/issues/477
  cause: Each of three channels must get a minimum share of the messages, but the shares depend on the relative speed of two threads.
  install: |
    from_crates crossbeam-channel "$version"
    drop_dev_dependencies
    build_rust --release --test ready
  command: ./test --exact fairness2
  symptom: 'assertion failed: hits\.iter\(\)\.all'
  proof:
    by: plain loop
    affected: 16 of 748 runs failed on an idle machine, and 0 of 337 on a busy one. Without `--release`, 0 of 100 did.
    fixed: 0 of 39 runs failed.

- name: opentelemetry-shutdown
  language: Python
  package: opentelemetry-sdk (PyPI)
  affected: 1.44.0
  fixed: 1.46.2
  evidence: https://github.com/open-telemetry/opentelemetry-python/pull/5675
  cause: The test requires the worker to be alive after `shutdown`, which has just interrupted that worker's last export.
  install: from_pypi opentelemetry-sdk "$version"
  command: >-
    venv/bin/python -m pytest -q tests/shared_internal/test_batch_processor.py -k "test_shutdown_allows_1_export_to_finish and
    BatchSpanProcessor"
  symptom: 'assert False is True\n.*where False = is_alive\(\)'
  proof:
    by: delay
    affected: 0 of 10 runs failed. With a sleep of 5 ms after the test's call of `shutdown`, 4 of 5 did.
    fixed: 0 of 5 runs failed, and 0 of 5 with the sleep.

- name: watchdog-close-terminates-thread
  language: Python
  package: watchdog (PyPI)
  affected: 2.1.8
  fixed: 2.1.9
  evidence: https://github.com/gorakhargosh/watchdog/issues/805
  cause: '`close` can close the inotify descriptor before the reader thread first reads it.'
  install: from_pypi watchdog "$version"
  command: venv/bin/python -m pytest -q -o addopts= tests/test_inotify_buffer.py::test_close_should_terminate_thread
  symptom: '\[Errno 9\] Bad file descriptor'
  proof:
    by: load
    affected: 0 of 16 runs failed on an idle machine, and 13 of 20 at a load average of 5.
    fixed: 0 of 11 runs failed. Its test also has a case with a delayed read.
