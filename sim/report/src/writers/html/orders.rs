//! The operations of a violation as a picture: when each was open, and the orders that are left until the answer that fits none of them.

use crate::plain::one_line;
use maud::{Markup, html};
use squall_collections::LookupSet;
use squall_history::{CompletedOp, OpEnd, OpId};
use squall_judge::Witness;
use squall_linear::Surviving;
use std::collections::BTreeMap;

/// How wide a moment is, how high an operation, and how wide what is written beside them. In the picture's own units.
const MOMENT: f64 = 46.0;
const ROW: usize = 24;
const NAMES: usize = 300;

/// No more orders are drawn.
const DRAWN_MAX: usize = 4;

/// Of more operations than these nobody could follow the line.
const OPS_MAX: usize = 24;

/// Each order that is left, as a line through the operations; nothing where their order was not looked for.
pub(super) fn orders(ops: &[CompletedOp], witness: &Witness) -> Markup {
    // What an order needs may be of unknown outcome, and then it proves nothing by itself.
    let in_orders = witness
        .surviving
        .iter()
        .flat_map(|left| &left.order)
        .map(|id| OpId(id.0));
    let wanted: LookupSet<OpId> = witness.ops.iter().copied().chain(in_orders).collect();
    let ops: Vec<&CompletedOp> = ops.iter().filter(|op| wanted.contains(&op.id)).collect();
    if witness.surviving.is_empty() || ops.len() > OPS_MAX {
        return html! {};
    }
    let more = witness.surviving.len().saturating_sub(DRAWN_MAX);
    html! {
        @for (at, left) in witness.surviving.iter().take(DRAWN_MAX).enumerate() {
            figure {
                figcaption {
                    "An order that explains every response but the last leaves " code { (one_line(&left.leaves, 80)) }
                    @if witness.surviving.len() > 1 { " (" (at + 1) " of " (witness.surviving.len()) " possible states)" }
                    ", where the last response is impossible."
                }
                div class="wide" tabindex="0" role="region" aria-label=(format!("Order {}", at + 1)) { (picture(&ops, left)) }
            }
        }
        @if more > 0 { p class="detail" { "and " (more) " more orders in verdict.json" } }
    }
}

/// Where each operation happened: as early as it can have in this order. Time is told by what came before what: each invocation and each
/// answer is one moment.
fn points(
    ops: &[&CompletedOp],
    order: &[OpId],
    moments: &BTreeMap<usize, usize>,
) -> Vec<(usize, f64)> {
    let step = 0.8 / (order.len() + 1) as f64;
    let mut last = 0.0_f64;
    let place = |id: &OpId| {
        let row = ops.iter().position(|op| op.id == *id)?;
        last = last.max(moments[&ops[row].invoked_at] as f64) + step;
        Some((row, last))
    };
    order.iter().filter_map(place).collect()
}

fn picture(ops: &[&CompletedOp], left: &Surviving) -> Markup {
    let ends = |op: &&CompletedOp| {
        [
            Some(op.invoked_at),
            (op.ended_at != usize::MAX).then_some(op.ended_at),
        ]
    };
    let mut moments: BTreeMap<usize, usize> = ops
        .iter()
        .flat_map(ends)
        .flatten()
        .map(|place| (place, 0))
        .collect();
    moments
        .values_mut()
        .enumerate()
        .for_each(|(at, moment)| *moment = at);
    let order: Vec<OpId> = left.order.iter().map(|id| OpId(id.0)).collect();
    let points = points(ops, &order, &moments);
    let x = |moment: f64| NAMES as f64 + moment * MOMENT;
    let y = |row: usize| row * ROW + ROW / 2;
    let width = x(moments.len() as f64) as usize;
    let line: Vec<String> = points
        .iter()
        .map(|(row, at)| format!("{:.0},{}", x(*at), y(*row)))
        .collect();
    let last = ops
        .iter()
        .filter(|op| matches!(op.end, OpEnd::Ok(..)))
        .max_by_key(|op| op.ended_at)
        .map(|op| op.id);
    html! {
        svg class="order" viewBox=(format!("0 0 {width} {}", ops.len() * ROW)) width=(width) role="img" aria-label=(told(ops, &order)) {
            @for (row, op) in ops.iter().enumerate() {
                @let (from, to) = (x(moments[&op.invoked_at] as f64), moments.get(&op.ended_at).map_or(width as f64, |to| x(*to as f64)));
                @let fits_nowhere = Some(op.id) == last && !order.contains(&op.id);
                text x="0" y=(y(row) + 4) { (op.client) " " (one_line(&said(op), 42)) }
                rect class=(if fits_nowhere { "failed" } else { "open" }) x=(format!("{from:.0}")) y=(y(row) - 6) width=(format!("{:.0}", to - from)) height="12" rx="2" {}
                @if fits_nowhere { text class="sign" x=(format!("{:.0}", f64::midpoint(from, to))) y=(y(row) + 4) text-anchor="middle" { "✕" } }
            }
            polyline points=(line.join(" ")) {}
            @for (at, (row, moment)) in points.iter().enumerate() {
                circle cx=(format!("{:.0}", x(*moment))) cy=(y(*row)) r="8" {}
                text class="sign" x=(format!("{:.0}", x(*moment))) y=(y(*row) + 4) text-anchor="middle" { (at + 1) }
            }
        }
    }
}

fn said(op: &CompletedOp) -> String {
    match &op.end {
        OpEnd::Ok(_, output) => format!("{} → {output}", op.ask),
        OpEnd::Fail(_) => format!("{}: failed", op.ask),
        OpEnd::Open => format!("{}: ?", op.ask),
    }
}

/// The same in words.
fn told(ops: &[&CompletedOp], order: &[OpId]) -> String {
    let one = |id: &OpId| {
        ops.iter()
            .find(|op| op.id == *id)
            .map(|op| format!("{} by {}", one_line(&said(op), 80), op.client))
    };
    order
        .iter()
        .filter_map(one)
        .collect::<Vec<_>>()
        .join(", then ")
}
