//! Decides what a program's exit means for the run.

use crate::{file::Restart, nodes::crash::is_bug, output::summary::ExitReason};

/// The state of a node at the time when its program exited.
#[derive(Clone, Copy, Default)]
pub(crate) struct Circumstances {
    /// True if a fault has been able to fail disk operations since the node's last boot.
    pub(crate) disk_may_fail: bool,
    /// True if a disk operation of this process has failed.
    pub(crate) saw_disk_error: bool,
    /// True if a segmentation or an arithmetic fault has ended the program.
    pub(crate) is_trap: bool,
    /// True if the disk holds corrupted data.
    pub(crate) is_disk_damaged: bool,
    /// True if the process was sent a signal, or the node's removal was requested.
    pub(crate) was_asked_to_stop: bool,
    /// True if a fault has ended or paused one of the program's processes.
    pub(crate) lost_process: bool,
    /// True if the node is joining the cluster and has not been ready yet.
    pub(crate) is_joining: bool,
    /// True if this is the first process of an initial node, and it has not been ready yet.
    pub(crate) is_first_start: bool,
    /// True if the program exited with 0.
    pub(crate) is_success: bool,
    /// True if an outage, the start-up or the system file accounts for the program's failure.
    pub(crate) is_explained: bool,
    /// True if a disk fault of another node explains the failure, through a shared volume.
    pub(crate) has_failed_volume: bool,
    /// The system file's restart policy, unless restarts have not helped the node to start.
    pub(crate) restart: Option<Restart>,
}

/// The meaning of an exit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conclusion {
    /// The program stopped after a signal or a request for its removal.
    Expected,
    /// The program stopped because of its disk, and may be able to run again.
    DiskFailure { restart: bool },
    /// The program could not join while its peers were unreachable or the membership changed.
    JoinFailure,
    /// The exit is acceptable, and the program is started again.
    Restart,
    /// The program gave up after a fault on one of its processes.
    LostProcess,
    /// The program's command line or environment is probably wrong.
    StartFailure,
    /// The program exited with an error, or for no reason.
    Fatal,
    /// The program panicked or crashed.
    Panic,
}

pub(crate) fn conclude(cause: &ExitReason, node: Circumstances) -> Conclusion {
    let is_panic = matches!(cause, ExitReason::Panic(_));
    let is_crash = !matches!(cause, ExitReason::Error(_));
    // Only `on-exit` declares that exits are by design. The other policies make no failure acceptable.
    let is_accepted = match node.restart {
        Some(Restart::Always) => node.is_success || node.is_explained,
        Some(Restart::OnFailure) => !node.is_success && node.is_explained,
        Some(Restart::OnExit) => !is_crash,
        Some(Restart::Never) | None => false,
    };
    // Go programs commonly panic on purpose when they cannot trust their disk.
    let disk_failed = node.saw_disk_error || (node.disk_may_fail && !is_panic);
    if (disk_failed && !node.is_trap) || node.is_disk_damaged {
        let restart = disk_failed || node.is_joining;
        Conclusion::DiskFailure { restart }
    } else if (is_accepted || node.has_failed_volume) && !node.was_asked_to_stop {
        Conclusion::Restart
    } else if (is_panic || disk_failed) && !is_accepted {
        // The checker would excuse the error exit of a trap's handler.
        Conclusion::Panic
    } else if node.was_asked_to_stop {
        Conclusion::Expected
    } else if node.lost_process && !matches!(cause, ExitReason::Exception(it) if is_bug(it)) {
        Conclusion::LostProcess
    } else if node.is_joining {
        Conclusion::JoinFailure
    } else if node.is_first_start {
        Conclusion::StartFailure
    } else if is_crash {
        Conclusion::Panic
    } else {
        Conclusion::Fatal
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the conclusions for an error and for a panic.
    fn conclusions(change: fn(&mut Circumstances)) -> [Conclusion; 2] {
        let mut node = Circumstances::default();
        change(&mut node);
        [ExitReason::Error, ExitReason::Panic].map(|cause| conclude(&cause(String::new()), node))
    }

    #[test]
    fn an_exception_is_a_crash_only_after_a_successful_start() {
        let of = |change: fn(&mut Circumstances)| {
            let mut node = Circumstances::default();
            change(&mut node);
            conclude(&ExitReason::Exception(String::new()), node)
        };
        assert_eq!(of(|_| {}), Conclusion::Panic);
        assert_eq!(
            of(|node| node.restart = Some(Restart::OnExit)),
            Conclusion::Panic
        );
        assert_eq!(
            of(|node| node.is_first_start = true),
            Conclusion::StartFailure
        );
        assert_eq!(
            of(|node| node.was_asked_to_stop = true),
            Conclusion::Expected
        );
    }

    #[test]
    fn a_restart_policy_makes_no_failure_acceptable() {
        use crate::file::Restart as Policy;
        use Conclusion::{Fatal, Panic, Restart};
        assert_eq!(
            conclusions(|node| node.restart = Some(Policy::OnExit)),
            [Restart, Panic]
        );
        assert_eq!(
            conclusions(|node| node.restart = Some(Policy::Always)),
            [Fatal, Panic]
        );
        assert_eq!(
            conclusions(|node| node.restart = Some(Policy::OnFailure)),
            [Fatal, Panic]
        );
        assert_eq!(conclusions(|node| node.is_explained = true), [Fatal, Panic]);
        assert_eq!(
            conclusions(|node| (node.restart, node.is_explained) = (Some(Policy::Always), true)),
            [Restart; 2]
        );
    }

    #[test]
    fn only_corruption_excuses_a_trap() {
        let of = |is_disk_damaged| {
            let node = Circumstances {
                is_trap: true,
                saw_disk_error: true,
                disk_may_fail: true,
                is_disk_damaged,
                ..Circumstances::default()
            };
            [ExitReason::Error, ExitReason::Panic]
                .map(|cause| conclude(&cause(String::new()), node))
        };
        assert_eq!(of(false), [Conclusion::Panic; 2]);
        assert_eq!(of(true), [Conclusion::DiskFailure { restart: true }; 2]);
    }

    #[test]
    fn only_a_failed_operation_or_corruption_excuses_a_panic() {
        use Conclusion::*;
        let (restarted, stopped) = (
            DiskFailure { restart: true },
            DiskFailure { restart: false },
        );
        assert_eq!(conclusions(|_| {}), [Fatal, Panic]);
        assert_eq!(
            conclusions(|node| node.saw_disk_error = true),
            [restarted; 2]
        );
        assert_eq!(
            conclusions(|node| node.is_disk_damaged = true),
            [stopped; 2]
        );
        assert_eq!(
            conclusions(|node| node.disk_may_fail = true),
            [restarted, Panic]
        );
        assert_eq!(
            conclusions(|node| node.was_asked_to_stop = true),
            [Expected, Panic]
        );
        assert_eq!(
            conclusions(|node| node.is_joining = true),
            [JoinFailure, Panic]
        );
        assert_eq!(
            conclusions(|node| node.is_first_start = true),
            [StartFailure, Panic]
        );
    }
}
