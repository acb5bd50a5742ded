//! The workloads and checkers of etcd's API.

use crate::final_reads::EtcdFinalReads;
use squall_etcd_model as model;
use squall_history::{ClientId, Codec, EntryKind, Event, Ownership, View};
use squall_linear::{CheckResult, HistoryVerdict, RawHistory};
use squall_run::{
    Checker, EventInfo, FinalReads, HolderTarget, KeyPlace, PackModel, ServiceEvents, Suite,
};
use squall_scenario::workloads::WorkloadKind;

/// The model for `squall check --model kv`, which checks all keys together.
static KV_MODEL: PackModel = PackModel {
    name: "kv",
    about: "an etcd-style key-value store with revisions (get, put, cas, delete, range, txn); \
            checks all keys together",
    judge: |view, options| {
        let judged = model::ops::View::with_typed(view, |view| {
            model::checks::linearizable::check_kv(view.ops(), options)
        });
        judged.unwrap_or_else(|| {
            let reason = "the history is not from an etcd-style service".to_string();
            CheckResult {
                calls: 0,
                keys: 0,
                verdict: HistoryVerdict::Unknown(reason),
                remarks: vec![],
            }
        })
    },
    at_once: Some(|file, on_loaded, should_continue| {
        let Some(columns) = model::checks::linearizable::read_columns(file)? else {
            return Ok(None);
        };
        on_loaded();
        let decision = columns.decide(should_continue);
        // Freeing a long history takes as long as checking it, and the process is about to exit.
        std::mem::forget(columns);
        Ok(Some(decision))
    }),
};

/// An adapter from the etcd model's event tracker to the [`ServiceEvents`] trait.
struct ModelEvents(model::ServiceEvents);

impl ServiceEvents for ModelEvents {
    fn of(&mut self, entry: &EntryKind, client: Option<ClientId>) -> Option<Event> {
        self.0.observe(entry, client)
    }

    fn holder(&self) -> Option<ClientId> {
        self.0.holder()
    }

    fn place_of(&self, key: &str, groups: u64) -> Option<KeyPlace> {
        let shard = model::ops::shard_of(key);
        let group = model::ops::initial_group(shard, groups);
        Some(KeyPlace { shard, group })
    }
}

/// The suite for any implementation of etcd's API.
pub struct EtcdSuite;

impl Suite for EtcdSuite {
    fn workloads(&self) -> &'static [WorkloadKind] {
        model::workloads::ALL
    }

    fn checkers(&self) -> &'static [Checker] {
        model::checks::ALL
    }

    fn codec(&self) -> Codec {
        model::DIALECT
    }

    fn events(&self) -> &'static [EventInfo] {
        model::EVENTS
    }

    fn holder(&self) -> Option<&'static HolderTarget> {
        Some(&model::LEASE_HOLDER)
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(ModelEvents(model::ServiceEvents::default()))
    }

    fn final_reads(&self) -> Box<dyn FinalReads> {
        Box::new(EtcdFinalReads::default())
    }

    fn rule(&self, checker: &str, kind: &str) -> Option<&'static str> {
        model::rule(checker, kind)
    }

    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |view| {
            model::ops::View::with_typed(view, |view| {
                model::checks::linearizable::raw_history(view.ops())
            })
        }
    }

    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        model::owners
    }

    fn model(&self) -> Option<&'static PackModel> {
        Some(&KV_MODEL)
    }
}
