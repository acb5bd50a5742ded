//! The `bank` workload.
//!
//! An account that the service has not stored yet holds [`INITIAL`]. No operation opens accounts,
//! so neither a fault nor the shrinker can leave a bank half initialized.

use crate::{
    balance_ranges::{BalanceRange, BalanceRanges, INITIAL, changes},
    checks::{
        calls::{Access, Call, Object, any_request, calls, violation, worst},
        client::ADVICE,
        raw::{history_of, map},
    },
    definition::Definition,
    generator::{Draw, Generator, kind, samples},
    options::{Settle, template},
    request::Request,
    response::{Response, show},
    spec::{Guarantee, OpSpec, Returns, WorkloadSpec},
};
use squall_history::View;
use squall_judge::{Checker, Verdict, check_with_model};
use squall_linear::{InitialState, RawCall, RawOutcome, Value};
use squall_scenario::{
    language::{arguments, word_value},
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, OpTiming, Pacing},
};
use std::collections::BTreeMap;

const TRANSFER: &OpSpec = &OpSpec {
    fields: &["key", "from", "to", "amount"],
    returns: Returns::Applied,
    rejections: Some((5, "the balance was too low, but accounts start with 100")),
    ..OpSpec::write(
        "transfer",
        "moves `{amount}` from the account `{from}` to `{to}` if its balance suffices",
    )
};
const READ: &OpSpec = &OpSpec::read(Returns::Counts, "returns all balances of the bank `{key}`");

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "bank",
    objects: "banks",
    operations: &[TRANSFER, READ],
    inspection: READ,
    key_prefix: "bank",
    guarantees: &[Guarantee::SnapshotIsolation, Guarantee::Serializable],
};

pub(crate) const WORKLOAD: Definition = Definition {
    to_model,
    client_setup: misreads,
    durable: Some(durable),
    linearizable: Some(linearizable),
    // Balances do not show which transfers they include, so the service gets all of `settle`.
    is_complete: |_, _, _| false,
    is_overdue: |writes| writes.has_unexplained_balance,
    checker: Some((BALANCES, rule)),
    ..Definition::new::<Bank>(SPEC)
};

arguments! {
    /// Transfers money between accounts that start with 100 each, and reads all balances.
    struct Bank => PlannedBank, "the bank workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of independent banks
        keys: Keys = Number(1),
        /// number of accounts in each bank
        accounts: Number<2, 100> = Number(5),
        /// the largest amount of one transfer
        max_amount: Number<1, 100> = Number(50),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[1, 1]),
        /// the isolation level to check; the two lower ones allow stale reads
        isolation: Isolation = Isolation(Guarantee::Serializable),
        /// below `strict-serializable`, the time for which the final read is repeated
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |bank, check| Settle::check(bank.isolation.0, check)
}

/// An isolation level at which every read has the right total.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Isolation(Guarantee);

word_value!(
    Isolation,
    "an isolation level",
    [
        (
            "snapshot-isolation",
            Isolation(Guarantee::SnapshotIsolation)
        ),
        ("serializable", Isolation(Guarantee::Serializable)),
        ("strict-serializable", Isolation(Guarantee::Linearizable)),
    ]
);

kind! {
    Bank => PlannedBank, |bank|
    example: "bank: { accounts: 8, isolation: snapshot-isolation }",
    mix: [TRANSFER, READ],
    samples: samples(SPEC, &bank.mix, bank.keys.0),
    rotate_after: None,
    probe: template(SPEC, bank.isolation.0, bank.settle),
    generator: bank.clone(),
}

impl Generator for PlannedBank {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        let (mut request, accounts) = (draw.request(&self.mix), self.accounts.0);
        if request.operation() == TRANSFER {
            let from = draw.rng.in_range(1..=accounts);
            let to = (from + draw.rng.below(accounts - 1)) % accounts + 1;
            let amount = draw.rng.in_range(1..=self.max_amount.0);
            let fields = [("from", from), ("to", to), ("amount", amount)];
            request.numbers = fields.map(|(name, n)| (name, n as u32)).into();
        }
        (request, None)
    }
}

type Balances = BTreeMap<String, i64>;

/// Returns the result of a successful read.
fn balances(call: Call<'_>) -> Option<&Balances> {
    match call.response? {
        Response::Counts(balances) => Some(balances),
        _ => None,
    }
}

/// Returns the initial balance of every account that a transfer or a read names.
fn initial(bank: &Object<'_>) -> Balances {
    let transfers = bank.calls().filter_map(|call| changes(call.request));
    let changed = transfers.flatten();
    let read = bank.calls().filter_map(balances).flat_map(Balances::keys);
    let accounts = changed.map(|(account, _)| account).chain(read.cloned());
    accounts.map(|account| (account, INITIAL)).collect()
}

fn to_model(call: Call<'_>, raw: &mut RawCall) {
    if let Some([(from, _), (to, amount)]) = changes(call.request) {
        raw.input = Value::map([
            (Value::text("from"), Value::text(&from)),
            (Value::text("to"), Value::text(&to)),
            (Value::text("amount"), Value::Int(amount)),
        ]);
    }
    if call.response == Some(&Response::Applied(false)) {
        raw.end = RawOutcome::Failed(None);
    }
}

/// Finds reads that return something, but never an account number.
fn misreads(calls: &[Call<'_>]) -> Option<String> {
    let reads = calls.iter().copied().filter_map(balances);
    let mut names = reads.flat_map(Balances::keys).peekable();
    let first = show(names.peek()?);
    names
        .all(|name| name.parse::<u32>().is_err())
        .then(|| format!("reads return names such as {first} instead of account numbers. {ADVICE}"))
}

const BALANCES: Checker = Checker {
    name: "balances",
    about: "every read of a `bank` has the initial total and no negative balance",
    client_side: true,
    prefix: true,
    applies: &|view| any_request(view, |op| op.workload == SPEC.name),
    check: &|view| worst(calls(view).into_iter().filter_map(wrong_balances)),
};

fn rule(kind: &str) -> Option<&'static str> {
    match kind {
        "wrong-total" => Some("Transfers must neither create nor destroy money."),
        "negative-balance" => Some("A transfer must not overdraw its account."),
        _ => None,
    }
}

fn wrong_balances(read: Call<'_>) -> Option<Verdict> {
    let found = balances(read).filter(|_| read.request.workload == SPEC.name)?;
    let total: i128 = found.values().copied().map(i128::from).sum();
    let expected = i128::from(INITIAL) * found.len() as i128;
    let (kind, problem) = if total != expected {
        let problem = format!("the total is {total}, but these accounts started with {expected}");
        ("wrong-total", problem)
    } else {
        let account = show(found.iter().find(|(_, balance)| **balance < 0)?.0);
        (
            "negative-balance",
            format!("account {account} is overdrawn"),
        )
    };
    let summary = format!("{read} returned {}: {problem}", read.response?);
    Some(violation(kind, summary, &[read]))
}

/// Each final balance must lie within what the transfers with an unknown outcome can explain.
fn durable(_: &View<'_>, bank: &Object<'_>, last: &Access<'_>) -> Verdict {
    let mut ranges = BalanceRanges::default();
    for call in bank.calls().filter(Call::may_have_applied) {
        ranges.add(call.request);
        if !call.is_unknown() {
            ranges.resolve(call.request, true);
        }
    }
    let none = Balances::new();
    let Some(wrong) = ranges.unexplained(balances(last.call).unwrap_or(&none)) else {
        return Verdict::Valid;
    };
    let BalanceRange { least, most } = wrong.range;
    let expected = if least == most {
        least.to_string()
    } else {
        format!("{least} to {most}")
    };
    let summary = format!(
        "the transfers leave {expected} in account {} of {}, but the final read returned {}",
        wrong.account,
        show(bank.key),
        wrong.found
    );
    violation("lost-write", summary, &[last.call])
}

fn linearizable(view: &View<'_>, bank: &Object<'_>) -> Verdict {
    let (initial, mut history) = (initial(bank), history_of(bank.calls()));
    for (raw, call) in history.calls.iter_mut().zip(bank.calls()) {
        if let Some(found) = balances(call) {
            let mut all = initial.clone();
            all.extend(found.clone());
            raw.end = RawOutcome::Ok(Some(map(&all)));
        }
    }
    check_with_model(view, &history, |history, options| {
        options.initial = InitialState::Value(map(&initial));
        // `balances` reports negative ones.
        squall_linear::Bank::check_allowing_negative_balances(history, options)
    })
}
