//! Registry entries, which describe, decode and randomly generate each kind of fault.

use super::{
    aim::Aim,
    aiming::{AimContext, Strike},
    family::{Family, Requirement},
    fault::Fault,
    kind::Kind,
};
use crate::{
    Decoder, Profile, Service, Vocabulary,
    language::{Argument, Value, arguments_of, join_doc_lines},
    target::Target,
    yaml::Node,
};
use serde_json::Value as Json;
use squall_history::SeededStream;

/// A registry entry for one kind of fault.
pub struct FaultKind {
    /// The kind's name. If the kind is nested under one of the [`GROUPS`] keys in YAML, its name
    /// starts with that key, as in `clock-jump`.
    pub name: &'static str,
    /// The kind's family.
    pub family: Family,
    /// An example of the fault, in YAML.
    pub example: &'static str,
    /// Whether the fault can cause a process to exit.
    pub(crate) ends_processes: bool,
    /// Whether the fault restarts nodes one after another.
    pub is_rolling: bool,
    is_opt_in: bool,
    pub(crate) aim: Aim,
    pub(crate) includes: &'static [&'static str],
    requires: &'static [Requirement],
    about: &'static [&'static str],
    arguments: fn() -> Vec<Argument>,
    pub(crate) schema: fn(&Vocabulary) -> Json,
    pub(crate) read: fn(&mut Decoder, &Node) -> Option<Box<dyn Fault>>,
    pub(crate) draw: fn(&mut SeededStream, &Service, &Profile) -> Box<dyn Fault>,
    pub(crate) draw_aimed: fn(&mut SeededStream, &AimContext<'_>, &Target) -> Option<Strike>,
}

impl FaultKind {
    pub(super) const fn of<K: Kind>() -> FaultKind {
        FaultKind {
            name: K::NAME,
            family: K::INFO.family,
            example: K::INFO.example,
            ends_processes: K::INFO.ends_processes,
            is_rolling: K::INFO.is_rolling,
            is_opt_in: K::INFO.is_opt_in,
            aim: K::INFO.aim,
            includes: K::INFO.includes,
            requires: K::INFO.requires,
            about: K::ABOUT,
            arguments: arguments_of::<K>,
            schema: K::schema,
            read: |decoder, node| {
                Some(Box::new(
                    K::read(decoder, node)?.completed(&decoder.scope.profile),
                ))
            },
            draw: |rng, service, profile| Box::new(K::draw(rng, service, profile)),
            draw_aimed: K::aim,
        }
    }

    /// Returns whether faults of this kind have the requirement.
    pub fn requires(&self, requirement: Requirement) -> bool {
        self.family.requirement() == Some(requirement) || self.requires.contains(&requirement)
    }

    /// Returns whether a swarm draws this kind only if its `kinds` names it.
    pub(crate) fn is_opt_in(&self) -> bool {
        self.requires(Requirement::MachineCode)
            || self.requires(Requirement::Messages)
            || self.is_opt_in
    }

    /// Returns whether faults of this kind can end a process.
    pub fn may_kill(&self) -> bool {
        self.ends_processes || self.includes.contains(&"kill")
    }

    /// Returns a short description of the fault kind.
    pub fn about(&self) -> String {
        join_doc_lines(self.about)
    }

    /// Returns the descriptions of the kind's arguments.
    pub fn arguments(&self) -> Vec<Argument> {
        (self.arguments)()
    }
}

/// The YAML keys that group several fault kinds. For example, `clock-jump` is written `clock: {
/// jump: ... }`.
pub const GROUPS: &[&str] = &["clock", "disk", "dns", "load", "message"];

impl FaultKind {
    /// Returns the YAML key of this kind, and its nested key if it has one.
    pub fn keys(&self) -> KindKeys {
        keys(self.name)
    }
}

/// The YAML keys under which a scenario writes a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindKeys {
    /// The outer key, such as `clock` for `clock-jump`, or `kill`.
    pub key: &'static str,
    /// The nested key, such as `jump` for `clock-jump`. `kill` has none.
    pub nested: Option<&'static str>,
}

/// Returns the YAML key of the fault kind called `name`, and its nested key if it has one.
pub(crate) fn keys(name: &'static str) -> KindKeys {
    match name.split_once('-') {
        Some((group, rest)) if GROUPS.contains(&group) => KindKeys {
            key: group,
            nested: Some(rest),
        },
        _ => KindKeys {
            key: name,
            nested: None,
        },
    }
}
