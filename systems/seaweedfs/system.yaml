# yaml-language-server: $schema=../schema.json
format: 1
name: seaweedfs
about: A SeaweedFS master, volume server and filer in one process. Debian has no package, so put conda-forge's `weed` on PATH.
binary: weed
install: { packages: [curl] }
args:
  - -logtostderr
  - server
  - -ip={ip}
  - -dir={data_dir}
  - -filer
  - -master.peers=none
  - -master.volumeSizeLimitMB=1
  - -volume.max=200
  - -volume.preStopSeconds=0
ports: { client: 8888 }
# A new master creates no volumes for ten seconds, so the first writes wait.
setup:
  - { until: [sh, -c, "sleep 15 && curl --fail --silent --request PUT --data 1 {ip}:{client_port}/ready"] }
protocol: http
http:
  register:
    read: GET /kv/{key}
    write: PUT /kv/{key}?fsync=true
    delete: DELETE /kv/{key}
