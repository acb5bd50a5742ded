//! The messages between nodes. Each is a line: words, and then items that follow tabs.

/// An HTTP status and body.
pub type Reply = (u16, String);

/// The request had no effect.
pub const REJECTED: u16 = 503;
/// The request may have taken effect.
pub const UNKNOWN: u16 = 504;

/// Identifies a log entry. The greater position is the more recent one.
#[derive(Clone, Copy, Default, PartialEq, PartialOrd)]
pub struct Position {
    pub term: u64,
    pub index: u64,
}

#[derive(Clone)]
pub struct Entry {
    pub term: u64,
    pub command: String,
}

pub struct Request {
    pub term: u64,
    pub from: usize,
    pub body: Body,
}

pub enum Body {
    Vote {
        last: Position,
    },
    Append {
        previous: Position,
        commit: u64,
        entries: Vec<Entry>,
    },
    Install {
        last: Position,
        image: String,
    },
}

pub struct Response {
    pub term: u64,
    pub accepted: bool,
    /// The index up to which the follower's log is known to match the leader's.
    pub index: u64,
}

/// Parses `N` numbers at the start of `text`, and returns them with the rest.
pub fn numbers<const N: usize>(text: &str) -> Option<([u64; N], &str)> {
    let mut words = text.splitn(N + 1, ' ');
    let mut numbers = [0; N];
    for number in &mut numbers {
        *number = words.next()?.parse().ok()?;
    }
    Some((numbers, words.next().unwrap_or_default()))
}

impl Entry {
    pub fn encode(&self) -> String {
        format!("{} {}", self.term, self.command)
    }

    pub fn decode(text: &str) -> Option<Self> {
        let ([term], command) = numbers(text)?;
        Some(Self {
            term,
            command: command.into(),
        })
    }
}

impl Request {
    pub fn encode(&self) -> String {
        let (kind, at, rest) = match &self.body {
            Body::Vote { last } => ("vote", last, String::new()),
            Body::Install { last, image } => ("install", last, image.clone()),
            Body::Append {
                previous,
                commit,
                entries,
            } => {
                let entries: Vec<_> = entries.iter().map(Entry::encode).collect();
                (
                    "append",
                    previous,
                    format!("{commit} {}", entries.join("\t")),
                )
            }
        };
        format!(
            "{kind} {} {} {} {} {rest}",
            self.term, self.from, at.term, at.index
        )
    }

    pub fn decode(line: &str) -> Option<Self> {
        let (kind, rest) = line.split_once(' ')?;
        let ([term, from, log_term, index], rest) = numbers(rest)?;
        let last = Position {
            term: log_term,
            index,
        };
        let body = match kind {
            "vote" => Body::Vote { last },
            "install" => Body::Install {
                last,
                image: rest.into(),
            },
            "append" => {
                let ([commit], rest) = numbers(rest)?;
                let entries = rest
                    .split_terminator('\t')
                    .map(Entry::decode)
                    .collect::<Option<_>>()?;
                Body::Append {
                    previous: last,
                    commit,
                    entries,
                }
            }
            _ => return None,
        };
        Some(Self {
            term,
            from: from as usize,
            body,
        })
    }
}

impl Response {
    pub fn encode(&self) -> String {
        format!("{} {} {}", self.term, u8::from(self.accepted), self.index)
    }

    pub fn decode(line: &str) -> Option<Self> {
        let ([term, accepted, index], _) = numbers(line)?;
        Some(Self {
            term,
            accepted: accepted == 1,
            index,
        })
    }
}
