//! The identities that earlier releases gave a bug. Their known failures and nightly histories name
//! those, and lack what tells today's bugs apart, so each stands for all the bugs that it included.

use super::{BugKey, Place, Signature, key::without_state};
use std::collections::BTreeSet;

/// Returns the text of a [`Place::Sent`] without its `FIELD=WORDS`. Equal requests then count once.
fn without_operations(requests: &str) -> String {
    let is_kept = |word: &&str| word.starts_with('/') || !word.contains('=');
    let words = Vec::from_iter(requests.split(' ').filter(is_kept));
    // A field can have the name `with` too, but no method and path follow it.
    let separator = (words.windows(3)).position(|it| it[0] == "with" && it[2].starts_with('/'));
    let Some(separator) = separator else {
        return words.join(" ");
    };
    let both = [&words[..separator], &words[separator + 1..]].map(|words| words.join(" "));
    Vec::from_iter(BTreeSet::from(both)).join(" with ")
}

impl BugKey {
    /// Returns the other identities that releases d832eaf0, 0c36d01e and 9fb6c684 gave this bug.
    pub(crate) fn earlier_identities(&self) -> Vec<BugKey> {
        let Some(signature) = self.signature.as_ref().filter(|_| !self.is_former()) else {
            return vec![];
        };
        let at = |place: Vec<Place>| BugKey {
            manifestation: without_state(&self.manifestation).to_string(),
            signature: Some(Signature::at(place)),
        };
        // All pairs and cuts of an endpoint were one bug.
        let parts = signature
            .place
            .iter()
            .filter(|part| !matches!(part, Place::Sent(_)));
        let mut all = vec![at(parts.cloned().collect())];
        // Up to release 9fb6c684, only the name of an endpoint distinguished its operations.
        let sent = signature.place.iter().map(|part| match part {
            Place::Sent(requests) => Place::Sent(without_operations(requests)),
            other => other.clone(),
        });
        all.push(at(sent.collect()));
        all.dedup();
        // Release d832eaf0 did not distinguish the bugs without a place by their faults.
        if signature.place.iter().any(Place::is_by_faults) {
            all.push(at(vec![Place::Unknown]));
        }
        all.retain(|earlier| earlier != self);
        all
    }
}
