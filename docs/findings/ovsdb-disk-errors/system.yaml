format: 1
name: ovsdb
about: A clustered OVSDB database with one table.
# The server needs a newer C library than the host may have, so it runs with the loader of its own Debian release.
binary: root/usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2
args: [--library-path, "{system_dir}/root/usr/lib/x86_64-linux-gnu", "{system_dir}/root/usr/sbin/ovsdb-server", "--remote=ptcp:{client_port}", --unixctl=/tmp/ctl, -vsyslog:off, -vconsole:info, /data/db]
ports: { client: 6641, peer: 6643 }
files:
  schema: '{"name": "db", "tables": {"kv": {"columns": {"key": {"type": "string"}, "value": {"type": "string"}}}}}'
  ovs: |
    lib={system_dir}/root/usr/lib/x86_64-linux-gnu
    tool=$1; shift
    exec $lib/ld-linux-x86-64.so.2 --library-path $lib {system_dir}/root/usr/bin/$tool "$@"
prepare:
  run:
    - sh
    - -c
    - |
      if [ {name} = n1 ]; then sh ovs ovsdb-tool create-cluster db schema tcp:{ip}:{peer_port}
      else sh ovs ovsdb-tool join-cluster db db tcp:{ip}:{peer_port} tcp:{first.ip}:{peer_port}; fi
setup:
  - { on: all, until: [sh, ovs, ovsdb-client, --timeout=5, wait, "tcp:{ip}:{client_port}", db, connected] }
actions:
  # The server compacts by itself at most every 10 minutes.
  compact: { run: [sh, ovs, ovs-appctl, --timeout=5, -t, /tmp/ctl, ovsdb-server/compact] }
protocol: json-lines
client: { binary: ./client.py, workloads: [register, set] }
