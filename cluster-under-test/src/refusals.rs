//! The gRPC statuses with which this service and etcd reject a request.

use squall_rpc::RejectionRules;
use tonic::Code;

/// The rules by which a client classifies the error statuses of this service and of etcd.
pub const REFUSALS: RejectionRules = RejectionRules {
    before_proposing: BEFORE_PROPOSING,
    for_good: &[(Code::FailedPrecondition, CROSS_SHARD_PREFIX)],
    own: "etcdserver:",
    everywhere: |status| {
        matches!(
            status.message(),
            "etcdserver: unhealthy cluster" | "squall: the shard has moved"
        ) || (status.code() == Code::FailedPrecondition
            && status.message() != "etcdserver: not leader")
    },
};

/// The start of the error message for a request whose keys span several shards.
pub(crate) const CROSS_SHARD_PREFIX: &str = "squall: a request must stay within one shard, but";

/// The cancel reason of a watch whose keys have moved to another Raft group. The client should
/// create the watch again.
pub const WATCH_MOVED: &str = "squall: the shard has moved: watch again";

/// The statuses that guarantee that a request had no effect.
const BEFORE_PROPOSING: &[(Code, &str)] = &[
    // api/v3rpc/rpctypes: ErrGRPCNotLeader. The request was not put into any log.
    (Code::FailedPrecondition, "etcdserver: not leader"),
    // ErrGRPCNoLeader. Likewise, when no leader is known.
    (Code::Unavailable, "etcdserver: no leader"),
    // ErrGRPCTooManyRequests: rejected before it was proposed.
    (Code::ResourceExhausted, "etcdserver: too many requests"),
    // ErrGRPCNoSpace: the leader's disk is full, so it rejects new writes.
    (
        Code::ResourceExhausted,
        "etcdserver: mvcc: database space exceeded",
    ),
    // ErrGRPCUnhealthy: a membership change that could not be committed is not proposed.
    (Code::Unavailable, "etcdserver: unhealthy cluster"),
    // Not from etcd: the request reached a group that no longer owns its keys.
    (Code::Unavailable, "squall: the shard has moved"),
    // ErrGRPCRequestTooLarge: rejected before it was proposed.
    (Code::InvalidArgument, "etcdserver: request is too large"),
];
