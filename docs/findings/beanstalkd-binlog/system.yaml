format: 1
name: beanstalkd
about: beanstalkd with a log that is synced after every write.
binary: ./beanstalkd
args: [-b, /data, -f0, -s, "65536"]
ports: { client: 11300 }
setup: []
workload_options:
  queue: { delivery: at-least-once }
  set: { keys: 1 }
protocol: json-lines
client: { binary: ./client.py, workloads: [queue, set] }
# The set exists because a script for a real kernel cannot check a queue.
