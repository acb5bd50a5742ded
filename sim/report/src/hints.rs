//! Adds to the story of a violation what a history lacks: the names of roles, the messages between
//! services, and unusual log lines.

use crate::{
    bugs::CodePlace,
    names::NodeNames,
    narrative::{LineKind, StoryLine, seconds},
    new_lines::NewLines,
};
use serde::{Deserialize, Serialize};
use squall_history::SimTime;

/// The additions to the story of a run's main violation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Hints {
    #[serde(skip_serializing_if = "NodeNames::is_empty")]
    pub(crate) names: NodeNames,
    /// The exchanges between nodes that belong to the failing operations, and the faults that
    /// interrupted them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) messages: Vec<StoryLine>,
    /// The stacks that a program printed as it failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) printed: Vec<CodePlace>,
    /// A request between nodes that got no response, and its repetition.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) retry: Vec<StoryLine>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) new_lines: Option<NewLines>,
    /// The varied parameters that do not have their defaults, each with its value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) varied: Vec<String>,
}

impl Hints {
    /// Returns a row for each attempt of the repeated request.
    pub(crate) fn retry_rows(&self) -> Vec<String> {
        let row = |it: &StoryLine| {
            let (route, at) = (self.names.apply(&it.actor), seconds(SimTime(it.at_ns)));
            format!("{route} at {at}: {}", it.text)
        };
        self.retry.iter().map(row).collect()
    }

    /// Returns `story` as people read it.
    pub(crate) fn story(&self, story: &[StoryLine]) -> Vec<StoryLine> {
        let own = story.iter().map(|line| StoryLine {
            text: self.names.apply(&line.text),
            ..line.clone()
        });
        let (mut lines, ending): (Vec<_>, Vec<_>) =
            own.partition(|line| line.kind != LineKind::Violation);
        let logs = self.new_lines.iter().flat_map(NewLines::story_lines);
        for mut line in self.messages.iter().cloned().chain(logs) {
            if line.kind == LineKind::Fault {
                if (story.iter()).any(|it| it.actor == line.actor && it.at_ns == line.at_ns) {
                    continue;
                }
                line.text = self.names.apply(&line.text);
            }
            let earlier = lines.iter().rposition(|it| it.at_ns <= line.at_ns);
            lines.insert(earlier.map_or(0, |index| index + 1), line);
        }
        lines.extend(ending);
        for line in &mut lines {
            line.actor = self.names.apply(&line.actor);
        }
        lines
    }
}
