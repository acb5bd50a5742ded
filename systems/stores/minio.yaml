format: 1
name: minio
about: Distributed MinIO, with one drive on each of four nodes.
nodes: { server: { count: 4 } }
binary: minio
# By default, requests wait up to 30 s each for a silent node, long after it has gone.
args: [server, --conn-user-timeout=2s, --address, ":{client_port}", "http://n{1...{node_count}}:{client_port}/data/drive"]
# MINIO_CI_CD permits a drive on the root disk, and shrinks the buffer pool.
env: { MINIO_ROOT_USER: squall, MINIO_ROOT_PASSWORD: squall-secret, MINIO_BROWSER: "off", MINIO_UPDATE: "off", MINIO_CI_CD: "on", HOME: /data }
ports: { client: 9000 }
setup:
  - { on: all, until: [curl, --fail, --silent, "{ip}:{client_port}/minio/health/cluster"] }
failover: 15s
protocol: { s3: { access_key: squall, secret_key: squall-secret } }
# MinIO counts each drive's writes in extended attributes, which the simulated disk lacks.
allow_untested: [refused/setxattr]
