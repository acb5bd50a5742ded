//! Finds a request that a service repeated because it got no response. The first one may have taken
//! effect too.

use super::{Exchange, Graph, words};
use crate::narrative::StoryLine;
use squall_wire::TurnKind;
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
            let earlier = if is_answered {
                unanswered.remove(&route)
            } else {
                unanswered.insert(route, exchange)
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

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{NodeId, Party, SimTime};
    use squall_wire::{Destination, TraceEvent, Traffic, Turn};

    /// Returns the lines for requests from n1 to n2, each with its response if that arrives.
    fn retry_of(exchanges: &[(&str, Option<&str>)]) -> Vec<String> {
        let [client, server] = [1, 2].map(|it| Party::Node(NodeId(it)));
        let mut all = Vec::new();
        for (connection, (request, response)) in (0..).zip(exchanges) {
            let messages = [
                (TurnKind::Request, client, server, Some(*request)),
                (TurnKind::Response, server, client, *response),
            ];
            for (step, (kind, from, to, text)) in (0..).zip(messages) {
                let at = SimTime((connection * 10 + step * 2) * 1_000_000);
                let content = text.unwrap_or("lost").to_string();
                let event = TraceEvent {
                    at,
                    from,
                    to: Destination::Host(to),
                    arrived: text.map(|_| SimTime(at.0 + 1_000_000)),
                    held_up: false,
                    about: String::new(),
                    text: content.clone(),
                    because: None,
                };
                let turn = Turn {
                    connection,
                    call: 0,
                    kind,
                    content,
                    is_routine: false,
                };
                all.extend(text.map(|_| (event, Some(turn))));
            }
        }
        let lines = Graph::new(&Traffic::new(all)).last_retry();
        lines.into_iter().map(|it| it.text).collect()
    }

    #[test]
    fn an_unanswered_request_is_paired_with_the_next_one_like_it() {
        let lines = retry_of(&[
            ("charge key=a1", None),
            ("status", Some("up")),
            ("charge key=b2", Some("paid")),
            ("charge key=c3", Some("paid")),
        ]);
        let expected = ["charge key=a1 → no response", "charge key=b2 → paid"];
        assert_eq!(lines, expected);
    }

    #[test]
    fn answered_and_unrelated_requests_are_not_retries() {
        let paid = ("charge key=a1", Some("paid"));
        assert_eq!(retry_of(&[paid, paid]), [""; 0]);
        assert_eq!(retry_of(&[("refund key=a1", None), paid]), [""; 0]);
    }
}
