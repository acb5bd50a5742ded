//! The key `swarm.chains`, and the settings that chains must leave alone.

use crate::{
    Decoder, Profile, Vocabulary,
    language::{Value, as_written, schema, words},
    values::Set,
    yaml::{Kind, Node, is_same_word, parse_tree},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::calls::CallFilter;
use std::collections::BTreeSet;

words! {
    /// The name of a backbone, or of a backbone with a layer.
    pub(crate) enum Chain, "a chain" {
        CrashAtCall = "crash-at-call",
        CrashInRecovery = "crash-in-recovery",
        CrashAfterReply = "crash-after-reply",
        TornWrite = "torn-write",
        DiskError = "disk-error",
        Soak = "soak",
        Failover = "failover",
        StaleLeader = "stale-leader",
        NextLeader = "next-leader",
        Election = "election",
        LaggingNode = "lagging-node",
        LateMessages = "late-messages",
        LostReply = "lost-reply",
        Clock = "clock",
        Race = "race",
        Random = "random",
        AtAssertion = "at-assertion",
        Deploy = "deploy",
        Dependency = "dependency",
        BetweenCalls = "between-calls",
        LongTail = "long-tail",
        Stall = "stall",
        Action = "action",
        AbsentClient = "absent-client",
        OneMessage = "one-message",
    }
}

/// The number of consecutive seeds among which a sweep with feedback chooses each run.
pub const CANDIDATES_PER_RUN: u64 = 1_000;

/// A situation that a chain tries to bring about.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Aim {
    /// The description, from the general to the particular, such as a site, the moment of a crash
    /// there, and the state of the disk.
    pub parts: Vec<String>,
    /// The calls that the decisive fault waits for, if it waits for any.
    pub trigger: Option<&'static CallFilter>,
}

/// The value of `swarm.chains`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Chains {
    All,
    Named(Set<Chain>),
}

impl Chains {
    pub(crate) fn list(&self) -> Vec<Chain> {
        match self {
            Chains::All => Chain::WORDS.iter().map(|(_, chain)| *chain).collect(),
            Chains::Named(named) => named.0.clone(),
        }
    }
}

impl Value for Chains {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.as_text() {
            Some(text) if is_same_word("all", text) => Some(Chains::All),
            _ => Set::read(decoder, node).map(Chains::Named),
        }
    }

    fn write(&self) -> Yaml {
        match self {
            Chains::All => "all".into(),
            Chains::Named(named) => named.write(),
        }
    }

    fn form() -> String {
        "`all`, or a list of chains".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [schema::words(["all"]), Set::<Chain>::schema(vocabulary)] })
    }
}

/// The settings that a scenario's file gives, as paths such as `workloads.register.keys`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stated {
    paths: BTreeSet<String>,
    has_chains: bool,
    pub(super) has_stable_leader: bool,
}

impl Stated {
    pub(crate) fn of(tree: &Node, profile: &Profile) -> Stated {
        let swarm = tree.get("swarm");
        let mut stated = Stated {
            paths: BTreeSet::new(),
            has_chains: swarm.is_some_and(|swarm| swarm.get("chains").is_some()),
            has_stable_leader: (tree.get("liveness"))
                .is_some_and(|liveness| liveness.get("stable_leader").is_some()),
        };
        let is_tuned = stated.has_chains || tree.get("calibration").is_some();
        let sections: &[&str] = if is_tuned {
            &["cluster", "clients", "workloads", "params"]
        } else if tree.get("steps").is_some() {
            &["cluster", "params"]
        } else {
            &[]
        };
        for section in sections {
            tree.get(section)
                .into_iter()
                .for_each(|node| stated.collect(section, node));
        }
        if !is_tuned {
            return stated;
        }
        if tree
            .get("workloads")
            .is_some_and(|workloads| workloads.as_text().is_some())
        {
            let all = profile
                .binary
                .iter()
                .flat_map(|binary| &binary.all_workloads);
            all.flat_map(|text| parse_tree(text))
                .for_each(|workload| stated.collect("workloads", &workload));
            // These only list the operations that the client implements.
            stated.paths.retain(|path| !path.ends_with(".mix"));
        } else {
            stated.paths.insert("workloads".to_string());
        }
        stated
    }

    fn collect(&mut self, path: &str, node: &Node) {
        match &node.kind {
            Kind::Scalar(_) => {}
            Kind::List(items) => items.iter().for_each(|item| self.collect(path, item)),
            Kind::Map(entries) => {
                for (key, value) in entries {
                    let path = format!("{path}.{}", key.as_text().unwrap_or_default());
                    self.collect(&path, value);
                    self.paths.insert(path);
                }
            }
        }
    }

    /// Makes chains leave a setting as it is.
    pub(crate) fn keep(&mut self, path: &str) {
        self.paths.insert(path.to_string());
    }

    /// Returns whether chains must leave the setting as it is.
    pub(crate) fn has(&self, path: &str) -> bool {
        self.has_chains && self.is_written(path)
    }

    /// Returns whether the probes of the calibration, and rounds, must leave the setting as it is.
    pub(crate) fn is_written(&self, path: &str) -> bool {
        self.paths.contains(path)
    }
}
