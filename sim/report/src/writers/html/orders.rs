//! Draws a linearizability violation: the time interval of each operation, and the partial
//! linearizations that are consistent with every response before the violating one.

use crate::plain::one_line;
use maud::{Html, html};
use squall_collections::{Collect, LookupSet};
use squall_history::{CompletedOp, OpEnd, OpId};
use squall_judge::Witness;
use squall_linear::PartialLinearization;
use std::collections::BTreeMap;

/// The width of one logical time step, in SVG units.
const STEP_WIDTH: f64 = 46.0;
/// The height of one operation's row, in SVG units.
const ROW_HEIGHT: usize = 24;
/// The width of the labels, in SVG units.
const LABEL_WIDTH: usize = 300;

/// The maximum number of partial linearizations that are drawn.
const DRAWN_MAX: usize = 4;

/// The maximum number of operations in a diagram. A larger one would be unreadable.
const OPS_MAX: usize = 24;

/// Draws the orders of operations that explain every response before the violating one, each as a
/// line through the operations. Draws nothing if `witness` has no such order, or if there are too
/// many operations.
pub(super) fn orders(ops: &[CompletedOp], witness: &Witness) -> Html {
    // An order may include operations with an unknown outcome that the witness does not list.
    let in_orders = witness
        .surviving
        .iter()
        .flat_map(|surviving| &surviving.order)
        .map(|id| OpId(id.0));
    let wanted: LookupSet<OpId> = witness.ops.iter().copied().chain(in_orders).collect();
    let ops: Vec<&CompletedOp> = ops.iter().filter(|op| wanted.contains(&op.id)).collect();
    if witness.surviving.is_empty() || ops.len() > OPS_MAX {
        return html! {};
    }
    let more = witness.surviving.len().saturating_sub(DRAWN_MAX);
    html! {
        @for (at, surviving) in witness.surviving.iter().take(DRAWN_MAX).enumerate() {
            figure {
                figcaption {
                    "This order explains every response except the last one. It leads to the state "
                    code { (one_line(&surviving.leaves, 80)) }
                    @if witness.surviving.len() > 1 {
                        " (" (at + 1) " of " (witness.surviving.len()) " possible states)"
                    }
                    ", in which the last response is impossible."
                }
                div class="wide" tabindex="0" role="region"
                    aria-label=(format!("Order {}", at + 1)) {
                    (picture(&ops, surviving))
                }
            }
        }
        @if more > 0 { p class="detail" { "and " (more) " more orders in verdict.json" } }
    }
}

/// Returns the row and the earliest possible linearization point of each operation in `order`.
///
/// Time is logical: each invocation and each response is one step.
fn points(
    ops: &[&CompletedOp],
    order: &[OpId],
    moments: &BTreeMap<usize, usize>,
) -> Vec<(usize, f64)> {
    let step = 0.8 / (order.len() + 1) as f64;
    let mut last = 0.0_f64;
    let point = |id: &OpId| {
        let row = ops.iter().position(|op| op.id == *id)?;
        last = last.max(moments[&ops[row].invoked_at] as f64) + step;
        Some((row, last))
    };
    order.iter().filter_map(point).collect()
}

fn picture(ops: &[&CompletedOp], surviving: &PartialLinearization) -> Html {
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
        .map(|index| (index, 0))
        .collect_map();
    moments
        .values_mut()
        .enumerate()
        .for_each(|(at, moment)| *moment = at);
    let order: Vec<OpId> = surviving.order.iter().map(|id| OpId(id.0)).collect();
    let points = points(ops, &order, &moments);
    let x = |moment: f64| LABEL_WIDTH as f64 + moment * STEP_WIDTH;
    let y = |row: usize| row * ROW_HEIGHT + ROW_HEIGHT / 2;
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
        svg class="order" viewBox=(format!("0 0 {width} {}", ops.len() * ROW_HEIGHT)) width=(width)
            role="img" aria-label=(describe_order(ops, &order)) {
            @for (row, op) in ops.iter().enumerate() {
                @let from = x(moments[&op.invoked_at] as f64);
                @let to = moments.get(&op.ended_at).map_or(width as f64, |to| x(*to as f64));
                @let fits_nowhere = Some(op.id) == last && !order.contains(&op.id);
                text x="0" y=(y(row) + 4) { (op.client) " " (one_line(&describe_op(op), 42)) }
                rect class=(if fits_nowhere { "failed" } else { "open" }) x=(format!("{from:.0}"))
                    y=(y(row) - 6) width=(format!("{:.0}", to - from)) height="12" rx="2" {}
                @if fits_nowhere {
                    text class="sign" x=(format!("{:.0}", f64::midpoint(from, to))) y=(y(row) + 4)
                        text-anchor="middle" {
                        "✕"
                    }
                }
            }
            polyline points=(line.join(" ")) {}
            @for (at, (row, moment)) in points.iter().enumerate() {
                circle cx=(format!("{:.0}", x(*moment))) cy=(y(*row)) r="8" {}
                text class="sign" x=(format!("{:.0}", x(*moment))) y=(y(*row) + 4)
                    text-anchor="middle" {
                    (at + 1)
                }
            }
        }
    }
}

fn describe_op(op: &CompletedOp) -> String {
    match &op.end {
        OpEnd::Ok(_, output) => format!("{} → {output}", op.ask),
        OpEnd::Fail(_) => format!("{}: failed", op.ask),
        OpEnd::Open => format!("{}: ?", op.ask),
    }
}

/// Describes an order in words, for screen readers.
fn describe_order(ops: &[&CompletedOp], order: &[OpId]) -> String {
    let one = |id: &OpId| {
        ops.iter()
            .find(|op| op.id == *id)
            .map(|op| format!("{} by {}", one_line(&describe_op(op), 80), op.client))
    };
    order
        .iter()
        .filter_map(one)
        .collect::<Vec<_>>()
        .join(", then ")
}
