//! Describes a cause in lines that all formats share.

use super::{Cause, Ext4Test, Extent, FileSite, NeededFault, Place, Signature, Trials};
use crate::{
    lost_operations::describe,
    narrative::seconds,
    plain::{count, flat, one_line},
};
use squall_collections::Collect;
use squall_history::{FileChange, LossCause, LostOperation, SimTime};
use std::fmt;

/// The most lost operations that a cause shows.
const LOST_MAX: usize = 3;
/// The most faults that a short description names.
const FAULTS_MAX: usize = 3;

/// The most characters shown of a pattern of files.
const PATTERN_MAX: usize = 100;

/// The highest probability of passing by chance at which the ext4 model counts as a cure.
const CHANCE_MAX: f64 = 0.1;

const STRICT_POSIX: &str = "needs strict POSIX: passes on the ext4 model (`--disk ext4` for \
                            `squall test`, or the `disk` keys of a system file)";

const UNSYNCED_RENAME: &str = "XFS and btrfs can leave a file empty if it is renamed before it is \
                               synced. ext4 is safer: it starts to write a file that replaces \
                               another, but can still leave zeros.";

/// A labelled statement about a failure. Its texts may contain untrusted characters.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct CauseLine {
    /// One word of at most six letters, such as `needs`.
    pub label: &'static str,
    /// The statement, or the heading of `items`.
    pub text: String,
    /// A list that follows the text.
    pub items: Vec<String>,
}

impl CauseLine {
    pub(crate) fn new(label: &'static str, text: impl Into<String>) -> CauseLine {
        CauseLine::list(label, text, [])
    }

    /// Returns the line that takes the place of a cause.
    pub(crate) fn not_tested() -> CauseLine {
        CauseLine::new("cause", "not tested; run `squall explain` to find it")
    }

    pub(crate) fn list(
        label: &'static str,
        text: impl Into<String>,
        items: impl IntoIterator<Item = String>,
    ) -> CauseLine {
        CauseLine {
            label,
            text: text.into(),
            items: items.into_iter().collect(),
        }
    }

    /// Returns the text and the items as one line, without the label.
    pub(crate) fn joined(&self) -> String {
        if self.items.is_empty() {
            self.text.clone()
        } else {
            format!("{}: {}", self.text, self.items.join("; "))
        }
    }
}

/// Formats the statement for a terminal, as indented and escaped lines that end in a newline.
impl fmt::Display for CauseLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  {:<8}{}", format!("{}:", self.label), flat(&self.text))?;
        let mut items = self.items.iter();
        items.try_for_each(|item| writeln!(f, "          - {}", flat(item)))
    }
}

/// Joins phrases as in `a, b and c`.
fn enumerate(phrases: impl IntoIterator<Item = String>) -> String {
    let mut all = Vec::from_iter(phrases);
    let last = all.pop().unwrap_or_default();
    if all.is_empty() {
        last
    } else {
        format!("{} and {last}", all.join(", "))
    }
}

fn need_phrase(need: &str) -> String {
    match need {
        "stall" => "a stalled thread".to_string(),
        "restart" => "a kill or a stop".to_string(),
        "any-restart" => "any restart".to_string(),
        "disk-bitflip" => "a flipped bit on the disk".to_string(),
        "disk-truncate" => "a file that has lost its end".to_string(),
        Place::DAMAGE => "damage to stored data".to_string(),
        "wipe" => "a replaced disk".to_string(),
        "stop" => "a graceful stop".to_string(),
        "clock" => "a clock fault".to_string(),
        "membership" => "a membership change".to_string(),
        "new-address" => "a restart with another address".to_string(),
        "failed-lookup" => "a slow or failed DNS query".to_string(),
        "stale-lookup" => "a stale DNS response".to_string(),
        "outage" => "a slow or unreachable node".to_string(),
        "connection-reset" | "disk-error" | "failed-read" | "failed-sync" | "failed-write"
        | "kill" | "power-loss" => format!("a {}", need.replace('-', " ")),
        kind => format!("a fault of the kind `{kind}`"),
    }
}

fn site_phrase(site: &FileSite) -> String {
    let (part, pattern) = match site {
        FileSite::Contents(pattern) => ("contents", pattern),
        FileSite::Name(pattern) => ("directory entry", pattern),
    };
    format!(
        "the unsynced {part} of `{}`",
        one_line(pattern, PATTERN_MAX)
    )
}

fn failed_runs(trials: Trials) -> String {
    let runs = count(trials.runs.into(), "run");
    format!("{} of {runs} failed", trials.failed)
}

impl Place {
    /// Returns a statement that follows the bug's name.
    pub(super) fn headline(&self) -> String {
        let quoted = |text: &str| format!("`{}`", one_line(text, PATTERN_MAX));
        match self {
            Place::Failed(access, pattern) => {
                let file = pattern.as_ref().map(|it| format!(" of {}", quoted(it)));
                format!(
                    "needs a failed {}{}",
                    access.name(),
                    file.unwrap_or_default()
                )
            }
            Place::Lost(site) => {
                format!("needs a power loss, and the loss of {}", site_phrase(site))
            }
            Place::Damage => "needs damage to stored data".to_string(),
            Place::Race(function) => format!("a thread must be late in {}", quoted(function)),
            Place::Test(name) => format!("the test {} fails", quoted(name)),
            Place::Request(endpoint) => format!("is in {}", quoted(endpoint)),
            Place::Sent(requests) => format!("needs {}", quoted(requests)),
            Place::LocalRead => {
                "a node answered the read without contacting another node".to_string()
            }
            Place::Error => "identified by the program's own error".to_string(),
            Place::Rule => "identified by the broken rule".to_string(),
            Place::Needs(class) => format!("needs {}, at an unknown place", need_phrase(class)),
            Place::General | Place::Unknown => "has no known place in the program".to_string(),
        }
    }
}

impl Signature {
    /// Describes the place, or else returns a phrase such as ``needs a power loss, and the loss of the
    /// unsynced contents of `log` ``.
    pub fn headline(&self) -> String {
        if !self.place.is_empty() {
            return Vec::from_iter(self.place.iter().map(Place::headline)).join("; ");
        }
        if self.needs.is_empty() {
            return "needs no fault".to_string();
        }
        let needs = enumerate(self.needs.iter().map(|it| need_phrase(it)));
        match enumerate(self.files.iter().map(site_phrase)) {
            files if files.is_empty() => format!("needs {needs}"),
            files => format!("needs {needs}, and the loss of {files}"),
        }
    }
}

impl NeededFault {
    fn describe(&self) -> String {
        let evidence = match self.without.runs {
            0 => "another fault refers to it".to_string(),
            _ => format!("{} without it", failed_runs(self.without)),
        };
        let at = seconds(SimTime(self.at_ns));
        format!("{} at {at}: {} ({evidence})", self.id, self.text)
    }
}

/// Returns whether `lost` is data that was renamed into place without a sync.
fn is_unsynced_rename(lost: &LostOperation) -> bool {
    matches!(lost.call, FileChange::Write | FileChange::Store)
        && lost.renamed_to.is_some()
        && lost.cause != LossCause::SyncFailed
}

impl Cause {
    /// States the time by which `subject` must be late, if the failure needs nothing else.
    pub fn lateness(&self, subject: &str) -> Option<String> {
        let millis = self.late_ns? as f64 / 1e6;
        Some(format!("fails if {subject} is {millis} ms late"))
    }

    /// Returns the cause as one phrase.
    pub fn headline(&self) -> String {
        if let Some(text) = self
            .lateness("one thread")
            .or_else(|| self.interruption.clone())
        {
            return text;
        }
        let mut signature = self.signature.clone();
        if self.extent != Extent::Repeat {
            signature.place.clear();
        }
        // The faults show which of the two it was.
        let needs = self.faults.iter().map(|it| &it.need);
        let restarts = needs
            .filter(|it| matches!(it.as_str(), "kill" | "stop"))
            .collect_set();
        if self.any_restart && signature.needs.remove("restart") {
            signature.needs.insert("any-restart".to_string());
        } else if restarts.len() == 1 && signature.needs.remove("restart") {
            signature.needs.extend(restarts.into_iter().cloned());
        }
        match self.extent {
            Extent::Partial => "only partly tested".to_string(),
            // A signature omits the faults that only make a failure more likely.
            _ if self.signature.needs.is_empty() && !self.faults.is_empty() => {
                "needs only a change of load or speed".to_string()
            }
            _ if self.faults.iter().any(|it| self.is_doubt(it)) => {
                format!("probably {}", signature.headline())
            }
            Extent::Complete | Extent::Repeat => signature.headline(),
        }
    }

    /// Returns whether `fault` is uncertain, and is the only evidence for a need of the signature.
    fn is_doubt(&self, fault: &NeededFault) -> bool {
        fn class(fault: &NeededFault) -> &str {
            match fault.need.as_str() {
                "kill" | "stop" => "restart",
                other => other,
            }
        }
        let mut alike = self.faults.iter().filter(|it| class(it) == class(fault));
        self.signature.needs.contains(class(fault)) && alike.all(|it| !it.is_certain)
    }

    /// Returns the headline, and the faults and the conditions that it stands for.
    pub(crate) fn brief_lines(&self) -> Vec<CauseLine> {
        let mut lines = vec![CauseLine::new("cause", self.headline())];
        let describe = |it: &NeededFault| {
            let doubt = if it.is_certain {
                ""
            } else {
                " (possibly harmless)"
            };
            format!("at {}: {}{doubt}", seconds(SimTime(it.at_ns)), it.text)
        };
        let mut faults = Vec::from_iter(self.faults.iter().map(describe));
        if faults.len() > FAULTS_MAX {
            let earlier = faults.drain(..=faults.len() - FAULTS_MAX).count();
            faults.insert(0, format!("{earlier} earlier faults"));
        }
        lines.extend(faults.into_iter().map(|it| CauseLine::new("needs", it)));
        if self.extent == Extent::Complete && !self.untested.is_empty() {
            let faults = count(self.untested.len() as u64, "further fault");
            let text = format!("{faults} may be needed too, which `squall explain` tests");
            lines.push(CauseLine::new("unsure", text));
        }
        lines.extend(self.window_line());
        let strict = self.disk_model.filter(|it| it.ext4.failed == 0);
        lines.extend(strict.and_then(|test| self.disk_line(test)));
        lines
    }

    fn window_line(&self) -> Option<CauseLine> {
        let kill = self.earlier_kill.as_ref()?;
        let text = format!("the run passes with `{kill}`, and fails once that call is made");
        Some(CauseLine::new("window", text))
    }

    /// Returns the results of the experiments, and then the places in the program.
    pub fn lines(&self) -> Vec<CauseLine> {
        [self.experiment_lines(), self.where_lines(vec![])].concat()
    }

    /// Returns the headline, then what the experiments have shown, and last what they left open.
    pub(crate) fn experiment_lines(&self) -> Vec<CauseLine> {
        let mut lines = vec![CauseLine::new("cause", self.headline())];
        let (certain, uncertain): (Vec<_>, Vec<_>) =
            self.faults.iter().partition(|it| it.is_certain);
        let needed = certain.into_iter().map(NeededFault::describe);
        lines.extend(needed.map(|text| CauseLine::new("needs", text)));
        if self.kill_is_enough {
            let text = "a kill is enough: it also fails if no unsynced data is lost";
            lines.push(CauseLine::new("disk", text));
        }
        lines.extend(self.window_line());
        lines.extend(self.lost_line());
        lines.extend(self.disk_model.and_then(|test| self.disk_line(test)));
        if !self.harmless.is_empty() {
            let text = match self.harmless.len() {
                1 => "1 fault is harmless: the failure also occurs without it".to_string(),
                n => format!("{n} faults are harmless: the failure also occurs without them"),
            };
            lines.push(CauseLine::new("others", text));
        }
        let (doubts, rest): (Vec<_>, Vec<_>) =
            uncertain.into_iter().partition(|it| self.is_doubt(it));
        if !doubts.is_empty() {
            let text = "the failure is so rare that runs without these may have passed by chance";
            let faults = doubts.into_iter().map(NeededFault::describe);
            lines.push(CauseLine::list("unsure", text, faults));
        }
        if !rest.is_empty() {
            let ids = Vec::from_iter(rest.iter().map(|it| it.id.as_str())).join(", ");
            let text = format!("the failure is too rare to show whether these are harmless: {ids}");
            lines.push(CauseLine::new("unsure", text));
        }
        if !self.untested.is_empty() {
            let text = format!("not tested: {}", self.untested.join(", "));
            lines.push(CauseLine::new("unsure", text));
        }
        lines
    }

    /// Returns the lost operations that reports show: first one for each site, and then others.
    pub(crate) fn shown_losses(&self) -> Vec<&LostOperation> {
        let mut sites = std::collections::BTreeSet::new();
        let (mut shown, others): (Vec<_>, Vec<_>) =
            (self.lost.iter()).partition(|it| sites.insert((FileSite::of(it), it.call.name())));
        shown.extend(others.first().filter(|_| shown.len() == 1));
        shown.truncate(LOST_MAX);
        shown
    }

    fn lost_line(&self) -> Option<CauseLine> {
        let shown = self.shown_losses();
        let text = match self.lost.len() {
            0 => return None,
            1 => "the failure does not occur if this survives".to_string(),
            all if all == shown.len() => "the failure does not occur if these survive".to_string(),
            all => format!(
                "the failure does not occur if these, and {} more like them, survive",
                all - shown.len()
            ),
        };
        Some(CauseLine::list(
            "lost",
            text,
            shown.into_iter().map(describe),
        ))
    }

    fn disk_line(&self, Ext4Test { ext4, own }: Ext4Test) -> Option<CauseLine> {
        if ext4.failed > 0 {
            let mut text = format!("also occurs on the ext4 model ({})", failed_runs(ext4));
            if self.lost.iter().any(is_unsynced_rename) {
                text += &format!(". {UNSYNCED_RENAME}");
            }
            return Some(CauseLine::new("disk", text));
        }
        if ext4.runs == 0 || own.failed == 0 {
            return None;
        }
        let passes = 1.0 - f64::from(own.failed) / f64::from(own.runs);
        let is_certain = passes.powf(ext4.runs.into()) <= CHANCE_MAX;
        let text = format!(
            "{}{STRICT_POSIX}. {} there, against {} of {}.",
            if is_certain { "" } else { "probably " },
            failed_runs(ext4),
            own.failed,
            own.runs
        );
        Some(CauseLine::new("disk", text))
    }
}
