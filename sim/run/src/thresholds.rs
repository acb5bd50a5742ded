//! The constants of a run that can change its verdict: how much evidence it collects, and how long
//! it waits for a service.
//!
//! Polling intervals, display limits and the constants that only shape the load or aim the faults
//! are defined where they are used.

use std::time::Duration;

// The level of errors after the faults

/// The least and the most requests of the survey for errors in a swarm, whose many runs share the
/// search.
pub(crate) const SWARM_SURVEY_REQUESTS: (usize, usize) = (24, 64);

/// The least and the most requests of the survey for errors in a run outside a swarm.
pub(crate) const SURVEY_REQUESTS: (usize, usize) = (64, 256);

/// The number of errors that end the survey. It limits the requests that the rounds follow up.
pub(crate) const SURVEY_ERRORS_MAX: usize = 12;

/// The number of requests at the usual level that end the test. If no errors are usual, an error
/// rate of 10% passes once in 850.
pub(crate) const ERROR_ROUND_REQUESTS: u32 = 64;

/// The number of errors after which a round has shown that it is not yet time to stop.
pub(crate) const ERROR_ROUND_ERRORS: u32 = 6;

/// The number of rounds that a service gets even after the deadline, to replace stale connections.
pub(crate) const ERROR_ROUNDS_MIN: u32 = 3;

/// The most executions of a command in the first round. Most errors that it follows up belong to
/// the recovery.
pub(crate) const FIRST_ROUND_EXECUTIONS: u32 = 12;

/// Errors count as usual if the level at the start explains them with this probability.
pub(crate) const USUAL_ERRORS_CHANCE: f64 = 0.05;

/// The number of requests that end the final measurement, which the checker compares with a rerun
/// without faults.
pub(crate) const MEASURED_REQUESTS: u32 = 400;

/// The number of errors that end the final measurement early.
pub(crate) const MEASURED_ERRORS: u32 = 48;

/// The number of errors that are significant for one request or command, if it never fails without
/// faults.
pub(crate) const SIGNIFICANT_ERRORS: u32 = 16;

/// The number of failed executions that end a command's sample. Each may last until its `timeout`.
pub(crate) const FAILED_EXECUTIONS_MAX: u32 = 24;

// The setup phase

/// The number of exits in a row, without any contact with another node, after which the setup
/// fails. No other node can remove the cause of such exits.
pub(crate) const FAILED_STARTS_MAX: u32 = 10;

/// The wait for an optional setup message if a program has loaded an SDK.
pub(crate) const SDK_SETUP_TIME: Duration = Duration::from_secs(120);

/// The wait for an optional setup message if no program has loaded an SDK.
pub(crate) const SCRIPT_SETUP_TIME: Duration = Duration::from_secs(10);

/// The timeout of an operation in the warm-up. It is fixed, because plans with different timeouts
/// share a setup.
pub(crate) const WARM_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// The number of failures that end the writes of the warm-up, because the service seems not to
/// work.
pub(crate) const WARM_UP_FAILURES_MAX: u32 = 20;

// Clients and their evidence

/// The extra time that an operation may run past the client's timeout before it is abandoned.
pub(crate) const CLIENT_TIMEOUT_SLACK: Duration = Duration::from_secs(4);

/// The longest wait behind a bulk transfer that timeouts allow for. It keeps a run short however
/// slow its links are.
pub(crate) const QUEUEING_MAX: Duration = Duration::from_secs(60);

/// The wait from which a response to a command counts as slow. A rerun can then test whether the
/// delay alone makes the command fail.
pub(crate) const SLOW_RESPONSE: Duration = Duration::from_millis(10);

/// The time within which effects count as parts of one fault in the record of a command's
/// execution.
pub(crate) const SAME_FAULT_WITHIN: Duration = Duration::from_micros(10);

/// The longest wait for outstanding responses before an unseen restart. A request may block for
/// ever.
pub(crate) const RESPONSE_DRAIN_MAX: Duration = Duration::from_secs(2);

/// The number of distinct assertions that a run tracks. More are reported as an invalid message,
/// since values that vary belong in `details`.
pub(crate) const ASSERTIONS_MAX: usize = 50_000;

// Suspending the plan while the service looks stuck

/// The number of consecutive failed writes that is suspicious. One failed command is too. The plan
/// is then suspended, because a restart could hide that the service is stuck.
pub(crate) const STUCK_FAILURES_MIN: usize = 3;

/// The number of failovers for which a fault that an event triggers may strike at a recovery. A
/// fault with a fixed time gets one.
pub(crate) const AIMED_FAILOVERS: u32 = 3;

/// The time without a failed write after which a suspension of the plan ends, because the clients
/// have stopped writing.
pub(crate) const SUSPENSION_SILENCE_MAX: Duration = Duration::from_secs(5);

// Exits and restarts

/// The number of restarts that a node can request in one run. Each extends the recovery deadline,
/// so without a limit a run might never end.
pub(crate) const REQUESTED_RESTARTS_MAX: u32 = 32;

/// The time between an exit and the restart that the node's init system would perform.
pub(crate) const REQUESTED_RESTART_DELAY: Duration = Duration::from_secs(1);

/// The time without a restart after which a node is not in a restart loop. It exceeds
/// [`REQUESTED_RESTART_DELAY`] plus the 2 s within which an exit counts towards a loop.
pub(crate) const PROCESS_STABLE_AFTER: Duration = Duration::from_millis(3_100);

/// The time that the heal step, which ends all faults, waits for nodes to exit because of I/O
/// errors or other errors that were already injected.
pub(crate) const HEAL_EXIT_WAIT: Duration = Duration::from_millis(50);

// The end of a run

/// The longest time after the heal for which the clients keep their full pace while the service recovers.
pub(crate) const FULL_LOAD_AFTER_HEAL: Duration = Duration::from_secs(1);

/// The number of failovers that each wait still gets in a run that has failed, so that the final reads can succeed.
pub(crate) const FAILOVERS_AFTER_FAILURE: u32 = 2;

/// The longest pause between two tests of a service that is overdue. It bounds how late a recovery
/// is noticed.
pub(crate) const OVERDUE_PAUSE_MAX: Duration = Duration::from_secs(15);

/// The time for which recovered nodes keep running in a run without clients, so that their own load
/// can test them.
pub(crate) const OWN_LOAD_TIME: Duration = Duration::from_secs(2);

/// The time that a query of a node's final state may continue after the convergence deadline.
pub(crate) const FINAL_QUERY_OVERTIME: Duration = Duration::from_secs(2);

// Nodes that are ready but serve nothing

/// The number of requests that one client sends to a node that does not serve them.
pub(crate) const PROBE_ROUND_REQUESTS: usize = 3;

/// The number of different requests that are tried, since a node may hold only some of the keys.
pub(crate) const PROBE_REQUESTS_MAX: usize = 24;

/// The time beyond its own timeouts after which a probing client is abandoned. The node's reaction
/// is then unknown.
pub(crate) const PROBE_OVERTIME: Duration = Duration::from_secs(60);

/// The number of changes of the serving node that are more than a few failovers would explain.
pub(crate) const SERVER_SWITCHES_MIN: usize = 4;

/// Nodes serve side by side if at least one in this many repeated operations changes the node.
pub(crate) const REPEATS_PER_SWITCH: usize = 8;

/// The number of successful operations that are searched for repeats.
pub(crate) const COMPARED_OPS_MAX: usize = 1000;

// The exam

/// The time that the nodes get to catch up after a short trial. It exceeds TCP's first retransmission.
pub(crate) const CATCH_UP_AFTER_TRIAL: Duration = Duration::from_millis(250);

/// The number of keys that each new leader serves.
pub(crate) const READS_PER_LEADER: usize = 4;

/// The keys that an exam reads after a restart, if it reads all of them after a later one.
pub(crate) const READS_PER_RESTART: usize = 16;

/// The time for which all nodes are down.
pub(crate) const EXAM_DOWNTIME: Duration = Duration::from_millis(10);

/// The number of different writes that are tried, since the lost nodes may hold some of the keys.
pub(crate) const LOSS_WRITES_MAX: usize = 32;

/// The number of attempts in which a write must succeed twice in a row before the loss, to show
/// that it can be repeated.
pub(crate) const ATTEMPTS_BEFORE_LOSS: u32 = 8;

/// The attempts that a command gets even after the deadline. The first may find a stale connection.
pub(crate) const RECOVERY_ATTEMPTS_MIN: u32 = 3;

/// After faults, a repeated command must pass until it has sent this many requests, so that errors
/// which remain only on some nodes, or only now and then, are noticed.
pub(crate) const RECOVERY_REQUESTS_MIN: u32 = 12;

/// The most passes that this requires, and the number once the command has failed again after one.
pub(crate) const RECOVERY_PASSES: [u32; 2] = [4, 12];

/// The number of final reads in a row that may fail after the deadline, if the service has not
/// recovered. That run cannot be valid, and each further key would repeat all retries.
pub(crate) const UNSERVED_FINAL_READS_MAX: u32 = 32;

/// Final reads that still make progress may multiply a run's operations by at most this factor.
pub(crate) const FINAL_OPS_FACTOR: u64 = 16;

/// The system calls that a node may make in each simulated second without nearing the limit on work.
/// That covers heartbeats and timers.
pub(crate) const IDLE_WORK_PER_SECOND: f64 = 3_000.0;

/// The multiple of their rate of work while serving clients, above which nodes count as busy.
pub(crate) const BUSY_RATE_FACTOR: f64 = 2.0;

/// The units of work, the units of transfers and the messages that a node may always have in each
/// simulated second. The second is 1 MiB.
pub(crate) const BUSY_RATES_MIN: [f64; 3] = [IDLE_WORK_PER_SECOND, 16.0, 100.0];

/// The amounts beyond those rates from which their work counts against a share of a budget.
/// The second is 256 MiB.
pub(crate) const BUSY_WORK_MIN: [f64; 3] = [500_000.0, 4_096.0, 10_000.0];

/// They also get this multiple of their work so far, since a recovery may redo all of it.
pub(crate) const BUSY_REDO_FACTOR: f64 = 2.0;

/// The units and messages that nodes may spend for each unit of their clients.
pub(crate) const BUSY_WORK_PER_CLIENT_WORK: u64 = 20;

/// The shortest period of service from which a rate of work is estimated.
pub(crate) const BUSY_SAMPLE_MIN: Duration = Duration::from_millis(250);

/// The least overtime that a cluster without faults gets to survive the loss of a node, and that any
/// gets to start all its nodes. A stated deadline is for neither of those.
pub(crate) const CONTROL_OVERTIME_MIN: Duration = Duration::from_secs(180);

/// The system calls without a successful operation after which a run ends. They take several
/// CPU-minutes, as long as a sweep's default `--run-timeout`.
pub(crate) const STALLED_WORK_MAX: f64 = 10_000_000.0;

/// The system calls that a run which makes progress gets in addition, for each second of its plan's
/// duration. That is about 3,000 writes to a single node.
pub(crate) const SERVING_WORK_PER_SECOND: f64 = 50_000.0;

/// The number of values that one invariant stores. With more, it is not tested.
pub(crate) const INVARIANT_KEYS_MAX: usize = 100_000;

/// The number of recent log indexes at which a run compares the parts of the replicas' states.
pub(crate) const COMPARED_INDEXES_MAX: usize = 20_000;

/// The time in which a restarted service may load its data, in a run that does not test its recovery.
pub(crate) const PAUSE_BEFORE_READING_BACK: Duration = Duration::from_secs(10);
