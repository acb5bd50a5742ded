//! Changes the arguments of a workload of any kind.

use super::{commands::COMMANDS, workload::Workload};
use crate::{
    Decoder, Profile, Service,
    language::{Part, Value},
    values::{ByteRange, Span},
    vocabulary::Scope,
    yaml::Node,
};
use serde_yaml::Value as Yaml;
use squall_history::Op;
use std::sync::Arc;

/// An argument that several kinds of workload have, with its value.
#[derive(Clone, Copy)]
pub(crate) enum SharedArgument {
    Clients(u32),
    Keys(u32),
    Think(Span),
    /// The smallest and the largest size, in bytes.
    ValueSize(u64, u64),
    WriteOnce,
    RotateAfter(u32),
}

impl SharedArgument {
    pub(crate) fn entry(self) -> (&'static str, Yaml) {
        use SharedArgument::*;
        match self {
            Clients(count) => ("clients", count.into()),
            Keys(count) => ("keys", count.into()),
            Think(pause) => ("think", pause.write()),
            ValueSize(min, max) => ("value_size", ByteRange::<{ u64::MAX }> { min, max }.write()),
            WriteOnce => ("write_once", true.into()),
            RotateAfter(count) => ("rotate_after", count.into()),
        }
    }

    /// Returns the workload with this argument, if its kind and the client accept that. The kind
    /// decides by decoding its arguments, since its type belongs to a pack.
    pub(crate) fn apply(
        self,
        workload: &dyn Workload,
        service: &Arc<Service>,
        profile: &Profile,
    ) -> Option<Box<dyn Workload>> {
        let (key, value) = self.entry();
        let mut arguments = workload.to_yaml();
        arguments.as_mapping_mut()?.insert(key.into(), value);
        let mut decoder = Decoder {
            scope: Scope {
                service: Some(service.clone()),
                profile: profile.clone(),
                ..Scope::default()
            },
            ..Decoder::default()
        };
        let mut kinds = service.workloads.iter().chain([&COMMANDS]);
        let kind = kinds.find(|kind| kind.name == workload.kind())?;
        let changed = kind.decode(&mut decoder, &Node::of(&arguments))?;
        let is_supported = profile.binary.iter().all(|binary| {
            binary.why_unsupported(&*changed).is_none() && !binary.pads_numbers(&*changed)
        });
        (decoder.mistakes.is_empty() && is_supported).then_some(changed)
    }
}

/// Returns the largest size of the workload's values in bytes, or 0 if it has no `value_size`.
pub(crate) fn value_size(workload: &dyn Workload) -> u64 {
    numbers(workload, "value_size")
        .into_iter()
        .max()
        .unwrap_or(0)
}

/// Returns the weights in the workload's `mix`, which are empty if it has none.
pub(crate) fn weights(workload: &dyn Workload) -> Vec<u64> {
    numbers(workload, "mix")
}

fn numbers(workload: &dyn Workload, wanted: &str) -> Vec<u64> {
    let mut all = Vec::new();
    (*workload.boxed()).parts(&mut |key, part| {
        if let (true, Part::Number(number, ..)) = (key == wanted, part) {
            all.push(*number);
        }
    });
    all
}

/// Returns a copy of the workload whose operation at index `i` has the weight `weight(i)`.
pub(crate) fn with_weights(
    workload: &dyn Workload,
    weight: impl Fn(usize) -> u64,
) -> Box<dyn Workload> {
    let mut changed = workload.boxed();
    let mut index = 0;
    (*changed).parts(&mut |key, part| {
        if let ("mix", Part::Number(old, min, max)) = (key, part) {
            *old = weight(index).clamp(min, max);
            index += 1;
        }
    });
    changed
}

/// Returns whether the workload's clients can hold an exclusive resource, such as a lock.
pub(crate) fn may_hold(workload: &dyn Workload, service: &Service) -> bool {
    let acquires = |event| service.holder.is_some_and(|holder| holder.comes == event);
    let mut events = service.events.iter().filter(|entry| acquires(entry.event));
    events.any(|entry| (entry.never)(&workload.asks()).is_none())
}

/// Returns whether that holds for any of the workloads.
pub(crate) fn has_locks(workloads: &[Box<dyn Workload>], service: &Service) -> bool {
    (workloads.iter()).any(|workload| may_hold(&**workload, service))
}

/// Returns whether the operation at this index of the workload's `mix` may write.
pub(crate) fn may_write(workload: &dyn Workload, op: usize) -> bool {
    let alone = with_weights(workload, |i| u64::from(i == op));
    alone.asks().iter().any(Op::may_write)
}
