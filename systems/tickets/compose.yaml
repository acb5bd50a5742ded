# A ticket office. `python3 builder/build.py` builds its images.
name: tickets

x-app: &app
  image: tickets-app:${APP_VERSION}
  init: true
  restart: unless-stopped
  environment:
    DATABASE_URL: postgresql://tickets:${POSTGRES_PASSWORD}@db/tickets
    REDIS_URL: redis://queue
    RECEIPTS: /srv/receipts
  depends_on:
    migrate: { condition: service_completed_successfully }
    queue: { condition: service_healthy }

x-health: &health
  interval: 30s
  timeout: 3s
  start_period: 1m
  start_interval: 1s

services:
  proxy:
    image: tickets-nginx:1.22
    restart: unless-stopped
    ports: ["${HTTP_PORT:-8080}:80"]
    volumes: ["./proxy.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on:
      api: { condition: service_healthy }
      files: { condition: service_started }

  api:
    <<: *app
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/8000"]

  worker:
    <<: *app
    command: python3 worker.py
    volumes: ["receipts:/srv/receipts"]

  migrate:
    <<: *app
    command: python3 migrate.py
    restart: "no"
    depends_on:
      db: { condition: service_healthy }

  files:
    image: tickets-busybox:musl
    command: httpd -f -p 8000 -u nobody -h /srv
    init: true
    restart: unless-stopped
    volumes: ["receipts:/srv/receipts:ro"]

  db:
    image: tickets-postgres:15
    command: >-
      postgres -c shared_buffers=2MB -c max_connections=30 -c max_files_per_process=64
      -c recovery_init_sync_method=syncfs -c idle_in_transaction_session_timeout=5s
    restart: unless-stopped
    environment:
      POSTGRES_USER: tickets
      POSTGRES_DB: tickets
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env}
      POSTGRES_INITDB_ARGS: --wal-segsize=1
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      <<: *health
      test: pg_isready -h 127.0.0.1 -U "$$POSTGRES_USER"

  queue:
    image: tickets-redis:7
    command: redis-server --protected-mode no --hz 1
    x-squall: { cache: true }
    restart: unless-stopped
    volumes: ["queue:/data"]
    healthcheck:
      <<: *health
      test: [CMD, redis-cli, -e, ping]

volumes:
  db:
  queue:
  receipts:
