# One Sojourn node with a login. Run `docker compose up`, and open the link that it prints.
# Put your own settings in compose.override.yaml; see docs/production/install.md.
name: sojourn

services:
  sojourn:
    image: sojourn:local
    build: { context: ., dockerfile: packaging/image/Containerfile }
    pull_policy: never
    command: [serve, --config=/etc/sojourn/sojourn.toml, --bootstrap]
    hostname: sojourn
    environment:
      SOJOURN_LISTEN__PLAIN: "true"
      SOJOURN_LISTEN__PEER: 127.0.0.1:7412
      SOJOURN_LISTEN__CONSOLE_URL: http://localhost:7411
    # These ports have no TLS, so they are published only on loopback.
    ports: ["127.0.0.1:7410:7410", "127.0.0.1:7411:7411"]
    volumes: ["data:/var/lib/sojourn"]
    # The node prints the first administrator's link only to a terminal.
    tty: true
    healthcheck:
      test: [CMD, sojourn, cluster, nodes]
      interval: 10s
      start_period: 10m
    restart: unless-stopped
    stop_grace_period: 2m
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges]

volumes:
  data:
