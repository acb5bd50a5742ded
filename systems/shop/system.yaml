# yaml-language-server: $schema=../schema.json
format: 1
name: shop
about: A shop with an API, a queue, a worker and a payment service, tested by its own script, pytest and assertions.
binary: /usr/bin/python3
install:
  packages: [python3-flask, python3-pip, python3-pytest, python3-redis, redis-server]
  run: [/usr/bin/python3 -m pip install --target site-packages --requirement requirements.txt]
params:
  # With `random`, a restart of the worker can charge an order twice.
  keys: [stable, random]
  assertions: [enabled, disabled]
env: { PYTHONPATH: "{system_dir}/site-packages", KEYS: "{param.keys}", ASSERTIONS: "{param.assertions}" }
ports: { client: 8080 }
nodes:
  api: { count: 1, args: ["{system_dir}/api.py"] }
  worker: { count: 1, clients: false, args: ["{system_dir}/worker.py"] }
  payments: { count: 1, clients: false, args: ["{system_dir}/payments.py"] }
  redis: { count: 1, clients: false, binary: redis-server, args: [--appendonly, "yes", --appendfsync, always, --protected-mode, "no"] }
setup: []
commands:
  orders: { run: [/usr/bin/python3, "{system_dir}/place_orders.py"] }
  charges: { phase: after, run: [/usr/bin/python3, -m, pytest, -q, "{system_dir}/test_charges.py"] }
