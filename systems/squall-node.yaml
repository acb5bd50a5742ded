# yaml-language-server: $schema=schema.json
format: 1
name: squall-node
about: Squall's etcd-style server, as a real process.
binary: squall-node
protocol: etcd
extensions: [session, hello]
args:
  - --name={name}
  - --data-dir={data_dir}/squall
  - --listen-client=http://{ip}:{client_port}
  - --listen-peer=http://{ip}:{peer_port}
  - --initial-cluster={peers}
  - --initial-cluster-state={cluster_state}
  - --heartbeat-ms={heartbeat_ms}
  - --election-ms={election_timeout_ms}
  - --snapshot-count={snapshot_every}
min_election_heartbeats: 5
ready: ': serving name='
leadership:
  leader: 'term=(?<term>\d+) role=Leader'
  candidate: 'term=(?<term>\d+) role=Candidate'
  follower: 'term=(?<term>\d+) role=Follower'
fatal:
  - '^squall-node: (.*)'
# squall-node needs no more than POSIX guarantees.
disk: { atomic_sectors: false, journaled_names: false }
