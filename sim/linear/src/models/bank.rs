//! The model `bank`: accounts with transfers and reads of all balances.
//!
//! It first checks the invariants of Jepsen's bank test: every read has the same total, and no
//! balance is nil or negative. Unlike Jepsen, it then checks linearizability. The initial balances
//! are given, or derived from the first read.

use crate::{
    call::{Call, NEVER},
    check::{CheckResult, HistoryVerdict, Options, check_built_in},
    conversion::{InitialState, Parsed, UnsupportedCall, bad_input, bad_output},
    explain::Counterexample,
    model::{CallOf, Model, OpKind, Refutation},
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use std::collections::BTreeMap;

/// An operation on the accounts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum BankOp {
    /// Moves money between two accounts.
    Transfer {
        /// The source account.
        from: Value,
        /// The destination account.
        to: Value,
        /// The amount to move.
        amount: i64,
    },
    /// Reads all balances.
    Read,
}

/// The balance of each account.
pub type Accounts = BTreeMap<Value, i64>;

/// A model of bank accounts. The field holds the initial balances.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `transfer {:from a, :to b, :amount n}` | none | `n` moved from `a` to `b` |
/// | `read` | all balances | unchanged |
pub struct Bank(pub Accounts);

impl Model for Bank {
    type State = Accounts;
    type Input = BankOp;
    /// The balances that a read returned.
    type Output = Option<Accounts>;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Accounts {
        self.0.clone()
    }

    fn step(
        &self,
        state: &Accounts,
        input: &BankOp,
        output: Option<&Option<Accounts>>,
    ) -> Option<Accounts> {
        match (input, output) {
            (BankOp::Transfer { from, to, amount }, _) => {
                let mut next = state.clone();
                transfer(&mut next, from, to, *amount)?;
                Some(next)
            }
            (BankOp::Read, Some(Some(seen))) => (seen == state).then(|| state.clone()),
            (BankOp::Read, _) => Some(state.clone()),
        }
    }

    fn op_kind(&self, input: &BankOp, _: Option<&Option<Accounts>>) -> OpKind {
        if *input == BankOp::Read {
            OpKind::Observes
        } else {
            OpKind::Adds
        }
    }

    /// Finds a read whose total differs from the initial total, which transfers preserve.
    fn refute(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
        let total = |accounts: &Accounts| accounts.values().map(|n| i128::from(*n)).sum::<i128>();
        let all = total(&self.0);
        let shown = |call: &CallOf<Self>| {
            if call.returned == NEVER {
                None
            } else {
                call.output.clone().flatten()
            }
        };
        let read = calls
            .iter()
            .find(|call| shown(call).is_some_and(|seen| total(&seen) != all))?;
        let seen = total(&shown(read)?);
        let why = format!("the balances sum to {seen}, but transfers keep the total at {all}");
        Some(Refutation {
            calls: vec![read.id],
            call: read.id,
            possible: format!("a total of {all}"),
            why,
            minimal: true,
        })
    }

    fn show_state(&self, state: &Accounts) -> String {
        Value::map(
            state
                .iter()
                .map(|(account, n)| (account.clone(), Value::Int(*n))),
        )
        .to_string()
    }

    fn show_call(&self, input: &BankOp, output: Option<&Option<Accounts>>) -> String {
        match (input, output) {
            (BankOp::Transfer { from, to, amount }, _) => {
                format!("transfer {amount} from {from} to {to}")
            }
            (BankOp::Read, Some(Some(seen))) => format!("read: {}", self.show_state(seen)),
            (BankOp::Read, _) => "read".into(),
        }
    }
}

/// Moves money. Returns `None` if a balance overflows.
fn transfer(accounts: &mut Accounts, from: &Value, to: &Value, amount: i64) -> Option<()> {
    let source = accounts.entry(from.clone()).or_default();
    *source = source.checked_sub(amount)?;
    let target = accounts.entry(to.clone()).or_default();
    *target = target.checked_add(amount)?;
    Some(())
}

fn accounts(value: &Value) -> Option<Accounts> {
    let Value::Map(all) = value else { return None };
    all.iter()
        .map(|(account, n)| {
            if let Value::Int(n) = n {
                Some((account.clone(), *n))
            } else {
                None
            }
        })
        .collect()
}

fn parse(call: &RawCall) -> Parsed<BankOp, Option<Accounts>> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    Ok(Some(match &*call.kind {
        "transfer" => {
            let Value::Map(fields) = &call.input else {
                return bad_input(call, "{:from :to :amount}");
            };
            let field = |name: &str| {
                fields
                    .iter()
                    .find(|(key, _)| *key == Value::text(name))
                    .map(|(_, value)| value.clone())
            };
            let (Some(from), Some(to), Some(Value::Int(amount))) =
                (field("from"), field("to"), field("amount"))
            else {
                return bad_input(call, "{:from :to :amount}");
            };
            (BankOp::Transfer { from, to, amount }, Some(None))
        }
        "read" => match &call.end {
            RawOutcome::Ok(None) | RawOutcome::Unknown | RawOutcome::Failed(_) => {
                (BankOp::Read, Some(None))
            }
            RawOutcome::Ok(Some(Value::Nil)) => (BankOp::Read, Some(Some(Accounts::new()))),
            RawOutcome::Ok(Some(value)) => match accounts(value) {
                Some(seen) => (BankOp::Read, Some(Some(seen))),
                None => return bad_output(call, "a map of accounts to whole numbers"),
            },
        },
        _ => return bad_input(call, "transfer or read"),
    }))
}

impl Bank {
    /// Checks a history like the model `bank`, but allows negative balances, as Jepsen's
    /// `:negative-balances? true` does.
    ///
    /// # Errors
    /// If a call is not a transfer or a read of balances, or an initial balance is not an integer.
    pub fn check_allowing_negative_balances(
        history: &RawHistory,
        options: &mut Options<'_>,
    ) -> Result<CheckResult, UnsupportedCall> {
        check(history, options, true)
    }
}

pub(super) fn check_raw(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    check(history, options, false)
}

fn check(
    history: &RawHistory,
    options: &mut Options<'_>,
    allow_negative: bool,
) -> Result<CheckResult, UnsupportedCall> {
    let given = match &options.initial {
        InitialState::Keys(all) => Some(Value::map(all.iter().cloned())),
        InitialState::Value(value) => Some(value.clone()),
        InitialState::Default | InitialState::Unknown => None,
    };
    let known = given.as_ref().and_then(accounts);
    if let (Some(given), None, Some(call)) = (&given, &known, history.calls.first()) {
        let what = format!(
            "the initial state must give each account an integer balance, as in `a=10,b=10`, not \
             {given}"
        );
        return Err(UnsupportedCall {
            kind: call.kind.to_string(),
            process: call.process.clone(),
            what,
        });
    }
    let mut banks: BTreeMap<Option<&Value>, Vec<&RawCall>> = BTreeMap::new();
    for call in history
        .calls
        .iter()
        .filter(|call| !matches!(call.end, RawOutcome::Failed(_)))
    {
        banks.entry(call.key.as_ref()).or_default().push(call);
    }
    let judged = |verdict| CheckResult {
        calls: banks.values().map(Vec::len).sum(),
        keys: banks.len().max(1),
        verdict,
        remarks: vec![],
    };
    if let Some(found) = banks
        .iter()
        .find_map(|(key, calls)| broken_invariant(*key, calls, known.as_ref(), allow_negative))
    {
        return Ok(judged(HistoryVerdict::Not(Box::new(found))));
    }
    let mut starts: BTreeMap<Option<Value>, Vec<Accounts>> = BTreeMap::new();
    for (key, calls) in &banks {
        match initial_states(calls, known.as_ref())? {
            Ok(states) => _ = starts.insert(key.cloned(), states),
            Err(why) => {
                return Ok(judged(HistoryVerdict::Unknown(format!(
                    "every read has the right total, but linearizability was not checked: {why}"
                ))));
            }
        }
    }
    check_built_in(
        |key, _| starts[&key.cloned()].iter().cloned().map(Bank).collect(),
        parse,
        true,
        history,
        options,
    )
}

/// Returns the balances if `call` is a successful read. A read of nil found no accounts.
fn balances(call: &RawCall) -> Option<&[(Value, Value)]> {
    match (&*call.kind, &call.end) {
        ("read", RawOutcome::Ok(Some(Value::Map(balances)))) if call.returned != NEVER => {
            Some(balances)
        }
        ("read", RawOutcome::Ok(Some(Value::Nil))) => Some(&[]),
        _ => None,
    }
}

/// Finds the first read with a nil or negative balance, or with a wrong total.
fn broken_invariant(
    key: Option<&Value>,
    calls: &[&RawCall],
    known: Option<&Accounts>,
    allow_negative: bool,
) -> Option<Counterexample> {
    // The total, and the read that it was taken from.
    let mut expected: Option<(i128, Option<&RawCall>)> =
        known.map(|known| (known.values().map(|n| i128::from(*n)).sum(), None));
    let reads = calls
        .iter()
        .filter_map(|call| Some((*call, balances(call)?)));
    // A read without accounts must not define the total.
    let (empty, full): (Vec<_>, Vec<_>) = reads.partition(|(_, balances)| balances.is_empty());
    for (read, balances) in full.into_iter().chain(empty) {
        let violation = |other: Option<&RawCall>, why: String| {
            let span = |call: &RawCall| Call {
                id: call.id,
                input: (),
                output: Some(()),
                invoked: call.invoked,
                returned: call.returned,
            };
            let spans: Vec<_> = other.into_iter().chain([read]).map(span).collect();
            let found = Refutation {
                calls: spans.iter().map(|call| call.id).collect(),
                call: read.id,
                possible: String::new(),
                why,
                minimal: true,
            };
            Some(Counterexample::from_refutation(
                key.cloned(),
                &spans,
                &found,
            ))
        };
        let mut total = 0;
        for (account, balance) in balances {
            match balance {
                Value::Nil => {
                    return violation(None, format!("account {account} has a nil balance"));
                }
                Value::Int(n) if *n < 0 && !allow_negative => {
                    return violation(
                        None,
                        format!(
                            "account {account} has the negative balance {n} \
                             (--allow-negative-balances permits that)"
                        ),
                    );
                }
                Value::Int(n) => total += i128::from(*n),
                // Parsing rejects this read.
                _ => return None,
            }
        }
        let (expected, other) = *expected.get_or_insert((total, Some(read)));
        if total != expected {
            return violation(
                other,
                format!("the balances sum to {total}, but transfers keep the total at {expected}"),
            );
        }
    }
    None
}

/// Returns the possible initial balances, or the reason why the search cannot run.
fn initial_states(
    calls: &[&RawCall],
    known: Option<&Accounts>,
) -> Result<Result<Vec<Accounts>, String>, UnsupportedCall> {
    let first = calls
        .iter()
        .filter(|call| balances(call).is_some())
        .min_by_key(|call| call.returned);
    let (mut seen, mut early, mut moved) = (None, vec![], 0_u128);
    for call in calls {
        match parse(call)? {
            Some((BankOp::Transfer { from, to, amount }, _)) => {
                moved += u128::from(amount.unsigned_abs());
                if known.is_none() && first.is_some_and(|first| call.invoked < first.returned) {
                    early.push((from, to, amount));
                }
            }
            Some((BankOp::Read, read)) if first.is_some_and(|first| first.id == call.id) => {
                seen = read.flatten()
            }
            Some((BankOp::Read, _)) | None => {}
        }
    }
    let mut states = vec![known.cloned().or(seen).unwrap_or_default()];
    if states[0]
        .values()
        .map(|n| u128::from(n.unsigned_abs()))
        .max()
        .unwrap_or(0)
        + 2 * moved
        > u128::from(i64::MAX.unsigned_abs())
    {
        return Ok(Err("a balance could overflow 64 bits".to_string()));
    }
    if early.len() > EARLY_TRANSFERS_MAX {
        return Ok(Err(format!(
            "the initial balances cannot be inferred because too many transfers ({}) may precede \
             the first read; give the balances with --initial, as in `--initial a=10,b=10`",
            early.len()
        )));
    }
    // Undo each subset of the transfers that the first read may include.
    for (from, to, amount) in early {
        for mut state in states.clone() {
            if transfer(&mut state, &to, &from, amount).is_some() && !states.contains(&state) {
                states.push(state);
            }
        }
    }
    Ok(Ok(states))
}

/// The maximum number of transfers that may precede the first read when the initial balances are
/// not given. The number of possible initial states is exponential in it.
const EARLY_TRANSFERS_MAX: usize = 10;
