//! The routes of etcd's JSON gateway.

/// Returns the gRPC service and method for a URL path, such as `("etcdserverpb.KV", "Range")`.
pub(super) fn method_at(path: &str) -> Option<(&'static str, &'static str)> {
    // etcd 3.3 uses the prefix `/v3beta`, and 3.4 accepts both prefixes.
    let path = path
        .strip_prefix("/v3beta/")
        .or_else(|| path.strip_prefix("/v3/"))?;
    Some(match path {
        "kv/range" => ("etcdserverpb.KV", "Range"),
        "kv/put" => ("etcdserverpb.KV", "Put"),
        "kv/deleterange" => ("etcdserverpb.KV", "DeleteRange"),
        "kv/txn" => ("etcdserverpb.KV", "Txn"),
        "kv/compaction" => ("etcdserverpb.KV", "Compact"),
        "watch" => ("etcdserverpb.Watch", "Watch"),
        "lease/grant" => ("etcdserverpb.Lease", "LeaseGrant"),
        "lease/revoke" | "kv/lease/revoke" => ("etcdserverpb.Lease", "LeaseRevoke"),
        "lease/keepalive" => ("etcdserverpb.Lease", "LeaseKeepAlive"),
        "lease/timetolive" | "kv/lease/timetolive" => ("etcdserverpb.Lease", "LeaseTimeToLive"),
        "lease/leases" | "kv/lease/leases" => ("etcdserverpb.Lease", "LeaseLeases"),
        "cluster/member/add" => ("etcdserverpb.Cluster", "MemberAdd"),
        "cluster/member/remove" => ("etcdserverpb.Cluster", "MemberRemove"),
        "cluster/member/update" => ("etcdserverpb.Cluster", "MemberUpdate"),
        "cluster/member/list" => ("etcdserverpb.Cluster", "MemberList"),
        "cluster/member/promote" => ("etcdserverpb.Cluster", "MemberPromote"),
        "maintenance/alarm" => ("etcdserverpb.Maintenance", "Alarm"),
        "maintenance/status" => ("etcdserverpb.Maintenance", "Status"),
        "maintenance/defragment" => ("etcdserverpb.Maintenance", "Defragment"),
        "maintenance/hash" => ("etcdserverpb.Maintenance", "Hash"),
        "maintenance/snapshot" => ("etcdserverpb.Maintenance", "Snapshot"),
        "maintenance/transfer-leadership" => ("etcdserverpb.Maintenance", "MoveLeader"),
        "auth/enable" => ("etcdserverpb.Auth", "AuthEnable"),
        "auth/disable" => ("etcdserverpb.Auth", "AuthDisable"),
        "auth/authenticate" => ("etcdserverpb.Auth", "Authenticate"),
        "auth/user/add" => ("etcdserverpb.Auth", "UserAdd"),
        "auth/user/get" => ("etcdserverpb.Auth", "UserGet"),
        "auth/user/list" => ("etcdserverpb.Auth", "UserList"),
        "auth/user/delete" => ("etcdserverpb.Auth", "UserDelete"),
        "auth/user/changepw" => ("etcdserverpb.Auth", "UserChangePassword"),
        "auth/user/grant" => ("etcdserverpb.Auth", "UserGrantRole"),
        "auth/user/revoke" => ("etcdserverpb.Auth", "UserRevokeRole"),
        "auth/role/add" => ("etcdserverpb.Auth", "RoleAdd"),
        "auth/role/get" => ("etcdserverpb.Auth", "RoleGet"),
        "auth/role/list" => ("etcdserverpb.Auth", "RoleList"),
        "auth/role/delete" => ("etcdserverpb.Auth", "RoleDelete"),
        "auth/role/grant" => ("etcdserverpb.Auth", "RoleGrantPermission"),
        "auth/role/revoke" => ("etcdserverpb.Auth", "RoleRevokePermission"),
        "lock/lock" => ("v3lockpb.Lock", "Lock"),
        "lock/unlock" => ("v3lockpb.Lock", "Unlock"),
        "election/campaign" => ("v3electionpb.Election", "Campaign"),
        "election/proclaim" => ("v3electionpb.Election", "Proclaim"),
        "election/leader" => ("v3electionpb.Election", "Leader"),
        "election/observe" => ("v3electionpb.Election", "Observe"),
        "election/resign" => ("v3electionpb.Election", "Resign"),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost_reflect::DescriptorPool;

    #[test]
    fn every_path_maps_to_an_existing_method() {
        let pool = DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap();
        let text = include_str!("paths.rs");
        let paths = text.split('"').filter(|part| {
            part.contains('/')
                && part
                    .chars()
                    .all(|c| c.is_ascii_lowercase() || "/-".contains(c))
        });
        let mut known = 0;
        for path in paths {
            let Some((service, method)) = method_at(&format!("/v3/{path}")) else {
                continue;
            };
            let service = pool.get_service_by_name(service).unwrap();
            assert!(
                service
                    .methods()
                    .any(|candidate| candidate.name() == method),
                "{path}: {method}"
            );
            known += 1;
        }
        assert!(known >= 40, "{known}");
        assert_eq!(method_at("/v3beta/kv/range"), method_at("/v3/kv/range"));
        assert_eq!(method_at("/v3/kv/nothing"), None);
    }
}
