//! How this service refuses: etcd's sentences.

use squall_rpc::Refusals;
use tonic::Code;

/// How this service refuses, and etcd does.
pub const REFUSALS: Refusals = Refusals {
    before_proposing: BEFORE_PROPOSING,
    for_good: &[(Code::FailedPrecondition, ONE_SHARD)],
    own: "etcdserver:",
    everywhere: |status| {
        matches!(
            status.message(),
            "etcdserver: unhealthy cluster" | "squall: the shard has moved"
        ) || (status.code() == Code::FailedPrecondition
            && status.message() != "etcdserver: not leader")
    },
};

/// How the refusal begins of a request whose keys are of several shards.
pub(crate) const ONE_SHARD: &str = "squall: a request is about one shard, and";

/// Why a watch is cancelled whose keys have moved to another Raft group: its client watches again.
pub const WATCH_MOVED: &str = "squall: the shard has moved: watch again";

/// The messages by which it says that it did not propose a request.
const BEFORE_PROPOSING: &[(Code, &str)] = &[
    // api/v3rpc/rpctypes: ErrGRPCNotLeader. The request was not put into any log.
    (Code::FailedPrecondition, "etcdserver: not leader"),
    // ErrGRPCNoLeader. The same, where no leader is known.
    (Code::Unavailable, "etcdserver: no leader"),
    // ErrGRPCTooManyRequests: refused at the door.
    (Code::ResourceExhausted, "etcdserver: too many requests"),
    // ErrGRPCNoSpace: the leader's disk is full, and it turns new writes away.
    (
        Code::ResourceExhausted,
        "etcdserver: mvcc: database space exceeded",
    ),
    // ErrGRPCUnhealthy: a change of the members that could not be committed is not proposed.
    (Code::Unavailable, "etcdserver: unhealthy cluster"),
    // Ours: applied where the keys are no more, and not done.
    (Code::Unavailable, "squall: the shard has moved"),
    // ErrGRPCRequestTooLarge: refused at the door.
    (Code::InvalidArgument, "etcdserver: request is too large"),
];
