//! Finds the patterns and the status request of each invariant on the nodes of a role.

use super::{
    document::Document,
    invariants::{Invariant, Word},
    nodes::NodeKind,
    template::{Template, Values},
    values::Text,
};
use regex_lite::Regex;
use squall_input::excerpt;
use squall_run::InvariantRule;
use squall_scenario::yaml::{Diagnostic, suggest};
use std::time::Duration;

/// An invariant as it applies to the nodes of one role.
#[derive(Clone, Debug)]
pub struct NodeInvariant {
    /// The invariant's name in the system file.
    pub name: String,
    /// The rule that the values must obey.
    pub rule: InvariantRule,
    /// The patterns, each of which has all groups of `value` and `per`.
    pub patterns: Vec<Regex>,
    /// The groups of the patterns that form the value.
    pub value: Vec<String>,
    /// The groups that select which values are compared with each other.
    pub per: Vec<String>,
    /// The request whose responses have the values. Without one, the node's output has them.
    pub request: Option<StatusRequest>,
}

/// A request that a node receives repeatedly from its own host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusRequest {
    /// What is sent.
    pub message: StatusMessage,
    /// The node's port that receives it.
    pub port: u16,
    /// The pause between two requests.
    pub every: Duration,
}

/// The content of a [`StatusRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatusMessage {
    /// An HTTP request for this path.
    Get(String),
    /// This text, without any framing.
    Send(String),
}

/// Returns the invariants of a valid document for which the nodes of `kind` report values.
pub fn invariants_of(document: &Document, kind: &NodeKind) -> Vec<NodeInvariant> {
    let names = |groups: &[Word]| groups.iter().map(|it| it.0.clone()).collect();
    let resolve = |(name, invariant): &(String, Invariant)| {
        let request = match message(invariant) {
            Some(message) => Some(StatusRequest {
                message,
                port: port(invariant, kind)?,
                every: invariant.every,
            }),
            None => None,
        };
        Some(NodeInvariant {
            name: name.clone(),
            rule: invariant.rule(),
            patterns: patterns(invariant, kind).cloned().collect(),
            value: names(invariant.value()),
            per: names(&invariant.per.0),
            request,
        })
    };
    let own = document.invariants.0.iter();
    let own = own.filter(|it| is_on(&it.1, kind)).filter_map(resolve);
    own.filter(|it| !it.patterns.is_empty()).collect()
}

fn is_on(invariant: &Invariant, kind: &NodeKind) -> bool {
    let roles = &invariant.on.0;
    let is_listed = roles.iter().any(|it| Some(&it.0) == kind.role.as_ref());
    (roles.is_empty() || is_listed) && !(kind.is_job && message(invariant).is_some())
}

fn message(invariant: &Invariant) -> Option<StatusMessage> {
    let unescape = |text: &Option<Text>| {
        let template = Template::parse_file(&text.as_ref()?.0);
        template.try_expand(&Values::new()).ok()
    };
    let get = unescape(&invariant.get).map(StatusMessage::Get);
    get.or_else(|| unescape(&invariant.send).map(StatusMessage::Send))
}

fn port(invariant: &Invariant, kind: &NodeKind) -> Option<u16> {
    let name = invariant.port.as_ref().map_or("client", |it| &it.0);
    kind.ports.iter().find(|it| it.0 == name).map(|it| it.1)
}

/// Returns the patterns that `from` can name.
fn named_patterns(kind: &NodeKind) -> impl Iterator<Item = (&str, &Regex)> {
    let roles = kind.leadership.iter().flat_map(|roles| {
        [
            ("leader", Some(&roles.leader)),
            ("candidate", roles.candidate.as_ref()),
            ("follower", roles.follower.as_ref()),
        ]
    });
    let roles = roles.filter_map(|(name, pattern)| Some((name, pattern?.regex())));
    roles.chain(kind.events.iter().map(|(name, it)| (name.as_str(), &it.0)))
}

fn patterns<'d>(invariant: &'d Invariant, kind: &'d NodeKind) -> impl Iterator<Item = &'d Regex> {
    let named = named_patterns(kind).filter(|it| invariant.from.0.iter().any(|of| of.0 == it.0));
    invariant.own_patterns().chain(named.map(|it| it.1))
}

/// Returns an error for each role, pattern, port or group that an invariant names in vain.
pub(super) fn check_invariants(document: &Document, kinds: &[NodeKind]) -> Vec<Diagnostic> {
    let all = document.invariants.0.iter();
    all.filter_map(|(_, it)| check(it, kinds).err()).collect()
}

fn check(invariant: &Invariant, kinds: &[NodeKind]) -> Result<(), Diagnostic> {
    let roles = kinds.iter().filter_map(|it| it.role.as_deref());
    let help = "remove `on`, or define roles under `nodes`";
    require(&invariant.on.0, roles, "there is no role", help)?;
    let own = Vec::from_iter(kinds.iter().filter(|it| is_on(invariant, it)));
    if let (Some(Word(_, place)), []) = (invariant.on.0.first(), &own[..]) {
        let error = Diagnostic::new(*place, "a job cannot receive a status request");
        return Err(error.help("name a role that keeps running"));
    }
    let names = own.iter().flat_map(|it| named_patterns(it)).map(|it| it.0);
    let help = "add the pattern there, or write it in `matches`";
    let problem = "`leadership` and `events` have no pattern";
    require(&invariant.from.0, names, problem, help)?;
    let ports = own.iter().flat_map(|it| it.ports.iter()).map(|it| it.0);
    let help = "add it to `ports`";
    require(invariant.port.as_slice(), ports, "there is no port", help)?;
    for pattern in own.iter().flat_map(|it| patterns(invariant, it)) {
        let problem = format!("the pattern `{}` has no group", excerpt(pattern.as_str()));
        let help = r"capture the value with a named group, such as `(?<term>\d+)`";
        for groups in [invariant.value(), &invariant.per.0] {
            require(groups, pattern.capture_names().flatten(), &problem, help)?;
        }
    }
    Ok(())
}

/// Fails at the first of `words` that is not `known`. `help` applies if there is nothing to suggest.
fn require<'k>(
    words: &[Word],
    known: impl Iterator<Item = &'k str>,
    problem: &str,
    help: &str,
) -> Result<(), Diagnostic> {
    let mut distinct = Vec::new();
    for name in known {
        distinct.extend((!distinct.contains(&name)).then_some(name));
    }
    let Some(Word(word, place)) = words.iter().find(|it| !distinct.contains(&&*it.0)) else {
        return Ok(());
    };
    let error = Diagnostic::new(*place, format!("{problem} `{}`", excerpt(word)));
    Err(if distinct.is_empty() {
        error.help(help)
    } else {
        error.help(suggest(word, &distinct))
    })
}
