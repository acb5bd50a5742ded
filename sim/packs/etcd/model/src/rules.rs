//! One-sentence descriptions of the rules that this pack's checkers enforce.

/// Returns a sentence that states the rule broken by a violation of type `kind` from `checker`.
/// Returns `None` if that checker has no such kind of violation.
pub fn rule(checker: &str, kind: &str) -> Option<&'static str> {
    Some(match (checker, kind) {
        ("linearizable", "stale-read") => {
            "A read must see every write that completed or was observed before the read began."
        }
        ("linearizable", "no-order") => {
            "Operations must appear to take effect one at a time, each between its request and \
             its response (linearizability)."
        }
        ("linearizable", "wrong-answer") => {
            "A response must match what the store held at the revision that it reports."
        }
        ("linearizable", "wrong-past") => {
            "A read of a past revision must return what the store held at that revision."
        }
        ("linearizable", "write-in-the-past") => {
            "A write must get a higher revision than every revision that was observed before the \
             write began."
        }
        ("linearizable", "two-writes-of-one-revision") => {
            "Two writes must not get the same revision."
        }
        ("linearizable", "written-twice") => "A write must take effect at most once.",
        ("linearizable", "unexplained-revision") => {
            "Every revision must result from a write that a client sent."
        }
        ("kv-api", "wrong-field") => {
            "Each field of a response must follow from the request and from what the store held."
        }
        ("kv-api", "wrong-header") => {
            "A response header must name the cluster, the responding member and a current term."
        }
        ("kv-api", "stale-revision") => {
            "A linearizable request must see every revision that was observed before it began."
        }
        ("kv-api", "shared-revision") => "Two writes must not get the same revision.",
        ("kv-api", "not-rejected") => "An invalid request must be rejected.",
        ("kv-api", "wrongly-rejected") => {
            "A request may be rejected only for a reason that applies to it."
        }
        ("kv-api", "outlived-lease") => "A key must be deleted when its lease is revoked.",
        ("durable", "lost-write") => "An acknowledged write must never be lost.",
        ("durable", "invented-value") => "The store must hold only values that a client wrote.",
        ("revisions", "monotonic") => "A client must never see the revision go backwards.",
        ("revisions", "compacted-too-much") => {
            "A revision must remain readable until it is compacted."
        }
        ("revisions", "disagreement") => {
            "All clients must see the same metadata for the same revision of a key."
        }
        ("revisions", "from-the-future") => {
            "A response must not contain data that is newer than the revision in its header."
        }
        ("revisions", "one-request-a-revision") => {
            "Two requests must not create the same revision."
        }
        ("revisions", "one-revision-a-request") => {
            "All changes of a request must have the revision that its response reports."
        }
        ("revisions", "version") => {
            "A key's version and create revision must follow from its history of puts and deletes."
        }
        ("sessions", "done-twice") => {
            "A request that is retried within its session must be applied only once."
        }
        ("sessions", "answered-otherwise") => {
            "Every retry of a request within a session must get the same response as the original."
        }
        ("sessions", "wrong-response") => {
            "A session must apply each new request once, repeat its response until the client \
             acknowledges it, and reject the request after that."
        }
        ("lease", "wrong-response") => {
            "A response about a lease or its keys must follow from the earlier requests and from \
             the lease's TTL."
        }
        ("mutual-exclusion", "wrong-response") => {
            "A lock or an election must serve its queue in order, and a request with an old entry \
             must not affect a newer one."
        }
        ("mutual-exclusion", "left-behind") => {
            "A lock or campaign call that is cancelled while it waits must leave the queue."
        }
        ("mutual-exclusion", "never-granted") => {
            "A lock or campaign call must return once its entry is at the head of the queue."
        }
        ("membership", "wrong-response") => {
            "The response to a membership request must follow from the earlier changes."
        }
        ("metadata", "wrong-header") => {
            "A response must have the right status code, and a header with its cluster, member, \
             term and revision."
        }
        ("metadata", "wrong-status") => "A node must report its actual leader, term and state.",
        ("metadata", "wrong-hash") => {
            "The hash of the keys must depend on the revision, and be the same on all members."
        }
        ("metadata", "wrong-snapshot") => "A snapshot must be complete, and match its checksum.",
        ("watch", "wrong-create") => {
            "A server must create a watch with the requested id or an unused one, and reject only \
             an empty range or an id that is in use."
        }
        ("watch", "no-response") => {
            "A server must respond to the requests on a watch stream, and send the requested \
             progress notifications."
        }
        ("watch", "unrequested") => {
            "A watch must send previous values, fragments and progress notifications only on request."
        }
        ("watch", "malformed") => {
            "A watch response must have a header, and only the fields of its kind."
        }
        ("watch", "stream-ended") => "No request may end a watch stream and its other watches.",
        ("greeting", "not-by-name") => {
            "The greeting service must respond with `Hello` and the name in the request."
        }
        ("membership", "came-back") => "A removed member must not be listed again.",
        ("membership", "demoted") => "A voting member must not become a learner again.",
        ("membership", "lost") => "An added member must be listed until it is removed.",
        ("raft", "election-safety") => {
            "A term must have at most one leader (Raft's election safety)."
        }
        ("raft", "log-matching") => {
            "If two logs have an entry with the same index and term, the logs must be identical \
             up to and including that entry (Raft's log matching)."
        }
        ("raft", "elected-without-quorum") => {
            "A candidate may lead only with the votes of a majority of the voters in its log."
        }
        ("raft", "elected-with-stale-log") => {
            "A node must not vote for a candidate whose log is less up to date than its own."
        }
        ("raft", "wrong-membership") => "A node must use the latest membership in its log.",
        ("raft", "wrong-applied-membership") => {
            "A state machine or snapshot must hold the latest membership of the entries it covers."
        }
        ("raft", "overlapping-membership-changes") => {
            "A leader may start a membership change only after the previous one is committed."
        }
        ("raft", "log-gap") => "A log must have no gaps.",
        ("raft", "leader-completeness") => {
            "A new leader must have every committed entry (Raft's leader completeness)."
        }
        ("raft", "state-machine-safety") => {
            "All nodes must commit the same entry at each index (Raft's state machine safety)."
        }
        ("raft", "truncated-without-conflict") => {
            "A node may remove log entries only if they conflict with the leader's log."
        }
        ("raft", "committed-truncated") => {
            "A node must never remove an entry that was committed in its current term or an earlier one."
        }
        ("raft", "committed-overwritten") => "A committed entry must never be replaced by another.",
        ("raft", "committed-lost") => "A committed entry must survive a restart.",
        ("raft", "committed-beyond-log") => {
            "A node must not commit an index beyond the end of its log."
        }
        ("raft", "commit-of-another-term") => {
            "A leader may advance the commit index only to an entry of its own term."
        }
        ("raft", "no-quorum") => {
            "An entry may be committed only after a majority of the voters has it on disk."
        }
        ("raft", "durable-lost") => "Log entries that a node has synced must survive its restart.",
        ("raft", "one-vote-a-term") => {
            "A node must vote for at most one candidate in each term, even across restarts."
        }
        ("raft", "vote-lost") => "A node must keep its vote across restarts.",
        ("raft", "monotonic-term") => "A node's term must never decrease, even across restarts.",
        ("raft", "monotonic-commit") => "A running node's commit index must never decrease.",
        ("raft", "monotonic-applied") => "A node must apply entries in order, each once.",
        ("raft", "applied-uncommitted") => "A node must apply only committed entries.",
        ("raft", "snapshot-ahead") => "A snapshot must cover only applied entries.",
        ("raft", "purged-ahead") => "A node must purge only log entries that a snapshot covers.",
        ("raft", "not-joint") => {
            "A membership change must pass through a joint configuration of the old and the new \
             voters."
        }
        ("mutual-exclusion", "two-holders") => {
            "At most one client at a time may hold a given lock or lead a given election."
        }
        ("mutual-exclusion", "held-without-place") => {
            "A client may hold a lock only while its key is in the lock's wait queue."
        }
        ("mutual-exclusion", "held-too-late") => {
            "After a client has held a lock, the lock must not be granted with a lower fencing \
             token than that client's."
        }
        ("mutual-exclusion", "returns") => {
            "A client that released or lost a lock must not hold it again with the same \
             fencing token."
        }
        ("mutual-exclusion", "stale-work") => {
            "A write with an outdated fencing token must be rejected."
        }
        ("mutual-exclusion", "old-leader") => {
            "A query for an election's leader must not return a leader that has already been \
             replaced."
        }
        ("mutual-exclusion", "lost-work") => {
            "A write that the holder of a lock completed must not be lost."
        }
        ("mutual-exclusion", "lost-place") => {
            "A client must keep its entry in a lock's wait queue until the client releases the \
             entry or the entry's lease ends."
        }
        ("mutual-exclusion", "observed-backwards") => {
            "An observer of an election must see the leaders in the order of their election."
        }
        ("mutual-exclusion", "invented-leader") => {
            "An observer of an election must see only values that a candidate proclaimed."
        }
        ("mutual-exclusion", "skipped-leader") => {
            "An observer of an election must see every leader."
        }
        ("lease", "early") => {
            "A lease must not expire before its TTL has passed since its last renewal."
        }
        ("lease", "never-ends") => "A lease that is not renewed must expire.",
        ("lease", "overdue") => "A lease must not outlive its TTL by more than `expires_within`.",
        ("lease", "revived") => "An expired or revoked lease must never reappear.",
        ("lease", "not-at-once") => "All keys of a lease must be deleted in the same revision.",
        ("lease", "wrong-keys") => "A lease must list exactly the keys that are attached to it.",
        ("lease", "left-too-little") => {
            "A lease must not report less remaining time than its last renewal guarantees."
        }
        ("lease", "left-too-much") => {
            "A lease must not report more remaining time than its TTL and its last renewal allow."
        }
        ("watch", "left-out") => "A watch must deliver every change in its range, without gaps.",
        ("watch", "unique") => "A watch must deliver each change only once.",
        ("watch", "ordered") => "A watch must deliver changes in order of revision.",
        ("watch", "atomic") => "A watch must deliver all changes of one revision in one response.",
        ("watch", "filter") => {
            "A watch must deliver only the keys, revisions and event types that were requested."
        }
        ("watch", "overtaken") => {
            "A watch must deliver every change up to a revision before it sends a progress \
             notification for that revision."
        }
        ("watch", "progress-goes-back") => {
            "The revision in a watch's progress notifications must never decrease."
        }
        ("watch", "ahead-of-itself") => {
            "A watch response must not contain changes newer than the revision in its header."
        }
        ("watch", "ended-for-nothing") => {
            "A watch may be cancelled only if the revisions that it needs were compacted."
        }
        ("watch", "created-twice") => "The server must confirm a watch's creation only once.",
        ("watch", "told-before-created") => {
            "A watch must deliver nothing before the server confirms its creation."
        }
        ("watch", "told-after-the-end") => "A watch must deliver nothing after it is cancelled.",
        ("watch", "disagreement") => {
            "All watches must deliver the same change for the same key and revision."
        }
        ("watch", "invented") => "A watch must deliver only values that a client wrote.",
        ("watch", "wrong-value") => {
            "A watch event must contain the value that was written at the event's revision."
        }
        ("watch", "without-before") => {
            "A watch event must include the key's previous value if the client asked for it."
        }
        ("watch", "wrong-before") => {
            "The previous value in a watch event must be the key's actual previous value."
        }
        ("watch", "versions") => {
            "A watch event's revision must be consistent with the key's version, create revision \
             and previous revision."
        }
        ("watch", "is-create") => {
            "A key that is written after its deletion must get a new create revision."
        }
        ("shards", "two-owners") => "A shard must belong to only one Raft group at a time.",
        ("shards", "disagreement") => {
            "All replicas must agree on the content of a shard that moves."
        }
        ("shards", "not-whole") => {
            "A shard that moves to another Raft group must arrive with its data unchanged."
        }
        ("shards", "nowhere") => "A shard that leaves one Raft group must arrive at another.",
        ("shards", "not-refused") => "An operation that spans several shards must be rejected.",
        _ => return None,
    })
}
