//! Rejects options of `squall check` that would have no effect.

use super::{Args, source::is_ours};
use squall_engine::{Error, Systems, process::rss_mb};
use squall_linear::{Initial, MODELS, txn::Workload};

/// Checks that the model exists and supports every option that was given.
pub(super) fn validate(args: &Args, systems: &Systems) -> Result<(), Error> {
    let reject = |message: &str| Err(Error::Usage(message.to_string()));
    if let Some(model) = args.model.as_deref() {
        let of_systems = systems
            .all()
            .iter()
            .filter_map(|pack| pack.model())
            .map(|own| own.name);
        let names: Vec<&str> = MODELS
            .iter()
            .map(|known| known.name)
            .chain(of_systems)
            .collect();
        if !names.contains(&model) {
            return reject(&format!(
                "unknown model `{model}`; expected one of {}",
                names.join(", ")
            ));
        }
        let with_initial: Vec<&str> = MODELS
            .iter()
            .filter(|known| known.initial)
            .map(|known| known.name)
            .collect();
        if args.initial.is_some() && !with_initial.contains(&model) {
            return reject(&format!(
                "the model {model} always starts empty; --initial applies only to {}",
                with_initial.join(", ")
            ));
        }
        if args.initial == Some(Initial::Unknown) && !matches!(model, "register" | "cas-register") {
            return reject(
                "`--initial unknown` applies only to the models register and cas-register",
            );
        }
        let is_transactional = Workload::from_name(model).is_some();
        if args.isolation.is_some() && !is_transactional {
            return reject("--isolation applies only to the models list-append and rw-register");
        }
        if is_transactional && args.nil_is_seen {
            return reject(&format!(
                "--nil-is-seen does not apply to {model}, where a read of nil always observes an absent key"
            ));
        }
        if is_transactional && args.explain.is_some() {
            return reject(&format!(
                "--explain does not apply to {model}, where the cycle is the explanation"
            ));
        }
        if args.allow_negative_balances && model != "bank" {
            return reject("--allow-negative-balances applies only to the model bank");
        }
        if args.witness && model == "set-full" {
            return reject("--witness does not apply to set-full, which does not order the calls");
        }
    }
    if (args.independent || args.nil_is_seen) && is_ours(&args.file)? {
        return reject(
            "--independent and --nil-is-seen do not apply to Squall's own histories, which record keys and empty reads",
        );
    }
    if args.memory_limit.is_some() && rss_mb() == 0.0 {
        return reject(
            "--memory-limit is not supported here: the system does not report the memory use of a process",
        );
    }
    Ok(())
}
