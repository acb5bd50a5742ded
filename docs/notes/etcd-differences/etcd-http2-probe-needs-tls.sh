#!/bin/sh
# etcd serves gRPC and plain HTTP (/health, /metrics, JSON) on one port. Over TLS both may come by HTTP/2. Without TLS only gRPC may: a probe
# that speaks HTTP/2 from its first byte, as balancers do towards a backend that they know to speak gRPC, has its stream reset, and takes a
# healthy member for a dead one. One would expect that TLS decides who may read, and not which version of HTTP a path is served by. (What
# helps: probe by HTTP/1.1, or by gRPC's own health service.)
#
# Needs: micromamba, python3, and a curl that speaks HTTP/2. Fails when the behaviour changes.
set -eu
curl --version | grep -q HTTP2 || { echo "this curl speaks no HTTP/2"; exit 2; }
dir=$(mktemp -d)
pid=
trap 'if [ -n "$pid" ]; then kill "$pid" 2>/dev/null || true; wait "$pid" 2>/dev/null || true; fi; rm -rf "$dir"' EXIT
micromamba create --yes --quiet --prefix "$dir/etcd" --channel conda-forge etcd=3.4.16 >/dev/null
"$dir/etcd/bin/etcd" --version | head -1
set -- $(python3 -c '
import socket
held = [socket.socket() for _ in range(2)]
for s in held: s.bind(("127.0.0.1", 0))
print(*(s.getsockname()[1] for s in held))')
start() { # SCHEME, and more flags
  scheme=$1
  shift
  "$dir/etcd/bin/etcd" --name "$scheme" --data-dir "$dir/$scheme" --log-level error --unsafe-no-fsync "$@" \
    --listen-client-urls "$scheme://127.0.0.1:$client" --advertise-client-urls "$scheme://127.0.0.1:$client" \
    --listen-peer-urls "http://127.0.0.1:$peer" --initial-advertise-peer-urls "http://127.0.0.1:$peer" \
    --initial-cluster "$scheme=http://127.0.0.1:$peer" >/dev/null 2>&1 &
  pid=$!
  for _ in $(seq 50); do
    [ "$(asks --http1.1)" = "1.1 200" ] && return
    sleep 0.2
  done
  echo "etcd does not start"
  exit 2
}
# The version of HTTP and the status that /health is answered with.
asks() { curl --silent --insecure --max-time 3 --output /dev/null --write-out '%{http_version} %{http_code}' "$1" "$scheme://127.0.0.1:$client/health" || true; }
client=$1 peer=$2
start https --auto-tls
tls=$(asks --http2)
kill "$pid"; wait "$pid" 2>/dev/null || true
start http
plain=$(asks --http2-prior-knowledge)
echo "/health by HTTP/2, over TLS: $tls"
echo "/health by HTTP/2, without:  $plain (000: no answer; by HTTP/1.1 it is $(asks --http1.1))"
[ "$tls" = "2 200" ] && [ "${plain#* }" = "000" ]
