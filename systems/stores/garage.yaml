format: 1
name: garage
about: Three Garage nodes that each keep a copy of every object, with their options for syncing on.
nodes: { server: { count: 3 } }
binary: garage
args: [server]
env: { GARAGE_CONFIG_FILE: garage.toml, GARAGE_RPC_SECRET: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
ports: { client: 3900 }
files:
  garage.toml: |
    metadata_dir = "meta"
    data_dir = "blocks"
    metadata_fsync = true
    data_fsync = true
    replication_factor = 3
    rpc_bind_addr = "0.0.0.0:3901"
    s3_api = { api_bind_addr = "{ip}:{client_port}", s3_region = "us-east-1" }
    admin = { api_bind_addr = "{ip}:3903", admin_token = "admin" }
setup:
  - { on: all, run: [sh, -c, 'curl -fsS --oauth2-bearer admin n1:3903/v2/ConnectClusterNodes -d "[\"$(garage node id -q | cut -c-64)@{ip}:3901\"]"'] }
  - { run: [sh, -c, "garage layout assign -z dc -c 1G $(garage status | grep -Eo '^\\w{16}') && garage layout apply --version 1"] }
  - { run: [sh, -c, "garage key import --yes -n test GK0123456789abcdef01234567 $GARAGE_RPC_SECRET && garage key allow --create-bucket test"] }
  - { run: [sleep, "60"], timeout: 2m } # Garage saves the addresses of its peers once a minute.
failover: 10s
exam: [quorum, leaders, restart] # Garage never syncs the last commit of LMDB, so a power loss can undo a write.
protocol: { s3: { access_key: GK0123456789abcdef01234567, secret_key: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef, conditional_writes: false } }
