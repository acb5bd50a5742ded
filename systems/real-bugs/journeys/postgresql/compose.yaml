# One PostgreSQL with stock settings.
name: stock
services:
  db:
    image: stock-postgres:15
    environment: { POSTGRES_USER: app, POSTGRES_DB: app, POSTGRES_PASSWORD: only-an-example }
    ports: ["127.0.0.1:5432:5432"]
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, app]
      interval: 5s
      retries: 10
volumes:
  db:
