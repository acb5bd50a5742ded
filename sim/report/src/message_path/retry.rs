//! Finds a request that a service repeated because it got no response. The first one may have taken
//! effect too.

use super::{Exchange, Graph, words};
use crate::narrative::StoryLine;
use squall_wire::internal::TurnKind;
use std::collections::BTreeMap;

impl Graph<'_> {
    /// Returns the request of `exchange` without its numbers and identifiers.
    fn shape(&self, exchange: &Exchange) -> String {
        let text = self.text(&exchange.requests);
        words(&text).fold(text.clone(), |rest, word| rest.replacen(word, "", 1))
    }

    /// Describes the last request between nodes that arrived but got no response, and the next one like it.
    pub(super) fn last_retry(&self) -> Vec<StoryLine> {
        let (mut unanswered, mut last) = (BTreeMap::new(), vec![]);
        for exchange in &self.exchanges {
            let first = exchange.requests[0];
            let (event, turn) = (&self.traffic.events[first], self.turn(first));
            if turn.kind != TurnKind::Request || event.arrived.is_none() {
                continue;
            }
            let is_response = |it: &usize| {
                self.turn(*it).kind == TurnKind::Response
                    && self.traffic.events[*it].arrived.is_some()
            };
            let is_answered = exchange.responses.iter().any(is_response);
            if is_answered && unanswered.is_empty() {
                continue;
            }
            let route = (event.from, format!("{:?}", event.to), self.shape(exchange));
            let earlier = match is_answered {
                true => unanswered.remove(&route),
                false => unanswered.insert(route, exchange),
            };
            let describe =
                |it: &Exchange| self.line(it, &[&it.requests[..], &it.responses].concat(), &[]);
            if let Some(pair) =
                earlier.and_then(|it| Some(vec![describe(it)?, describe(exchange)?]))
            {
                last = pair;
            }
        }
        last
    }
}
