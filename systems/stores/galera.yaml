format: 1
name: galera
about: A MariaDB Galera cluster, in which every node accepts writes.
nodes: { server: { count: 3 } }
binary: sh
args: [start.sh]
env: { PATH: "/usr/sbin:/usr/bin" }
peers: { each: "{ip}" }
files:
  db/: ""
  start.sh: |
    set -- --datadir=/data/db --socket=/data/socket --skip-name-resolve --innodb-buffer-pool-size=8M --innodb-log-file-size=4M --binlog-format=row
    set -- "$@" --wsrep-on --wsrep-provider=/usr/lib/libgalera_smm.so --wsrep-cluster-address=gcomm://{peers} --wsrep-node-address={ip}
    set -- "$@" --wsrep-sync-wait=15 --wsrep-provider-options="gcache.size=2M;evs.suspect_timeout=PT2S;evs.keepalive_period=PT0.5S;pc.wait_prim_timeout=PT1H"
    # A restarted node resumes at InnoDB's position. Only the first node of a new cluster, or the last to leave an old one, may start alone.
    [ -e db/grastate.dat ] && set -- "$@" $(mariadbd "$@" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: /--wsrep-start-position=/p')
    [ {name}-{cluster_state} = n1-new -a ! -e db/grastate.dat ] || grep -qs 'safe_to_bootstrap: 1' db/grastate.dat && set -- "$@" --wsrep-new-cluster
    exec mariadbd "$@"
prepare: { run: [sh, -c, "[ {name} != n1 ] || mariadb-install-db --datadir=/data/db --innodb-log-file-size=4M --auth-root-authentication-method=normal"] }
ready: Synchronized with group, ready for connections
setup: [{ run: [mariadb, -S, socket, -u, root, -e, "create user if not exists root; grant all on *.* to root"] }]
failover: 10s
protocol: { mysql: { isolation: repeatable read } }
# MariaDB falls back to temporary files that it names and then removes.
allow_untested: [refused/O_TMPFILE]
