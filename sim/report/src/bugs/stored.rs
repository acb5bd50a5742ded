//! The identities that earlier releases gave a bug. Their known failures and nightly histories name
//! those, and lack what tells today's bugs apart, so each stands for all the bugs that it included.

use super::{BugKey, Place, Signature, key::without_state};

impl BugKey {
    /// Returns the other identities that releases d832eaf0 and 0c36d01e gave this bug.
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
        // Release d832eaf0 did not distinguish the bugs without a place by their faults.
        if signature.place.iter().any(Place::is_by_faults) {
            all.push(at(vec![Place::Unknown]));
        }
        all.retain(|earlier| earlier != self);
        all
    }
}
