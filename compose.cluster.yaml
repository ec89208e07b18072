# Three Sojourn nodes on one machine, for trying failover: docker compose -f compose.cluster.yaml up
# To log in, open the link after "Create the first administrator" near the start of the log.
# Do not give it real data. The nodes trust their network, so any program on this machine can take control of them.
name: sojourn-cluster

x-node: &node
  image: sojourn:local
  pull_policy: never
  command: [serve, --config=/etc/sojourn/sojourn.toml, --rejoin]
  environment:
    SOJOURN_CLUSTER__JOIN: '["node-1:7412", "node-2:7412", "node-3:7412"]'
    SOJOURN_LISTEN__PLAIN: "true"
    SOJOURN_LISTEN__PEER_PLAIN: "true"
    SOJOURN_LISTEN__CONSOLE_URL: http://localhost:7411
  # A node prints the first administrator's link only to a terminal.
  tty: true
  healthcheck:
    test: [CMD, sojourn, cluster, nodes]
    interval: 10s
    start_period: 10m
  stop_grace_period: 2m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

services:
  node-1:
    <<: *node
    build: { context: ., dockerfile: packaging/image/Containerfile }
    # With an empty volume, this node creates a cluster unless the others respond with one. In production, use `cluster init`.
    command: [serve, --config=/etc/sojourn/sojourn.toml, --rejoin, --bootstrap]
    depends_on: [node-2, node-3]
    hostname: node-1
    ports: ["127.0.0.1:7410:7410", "127.0.0.1:7411:7411"]
    volumes: ["data-1:/var/lib/sojourn"]

  node-2:
    <<: *node
    hostname: node-2
    ports: ["127.0.0.1:7420:7410", "127.0.0.1:7421:7411"]
    volumes: ["data-2:/var/lib/sojourn"]

  node-3:
    <<: *node
    hostname: node-3
    ports: ["127.0.0.1:7430:7410", "127.0.0.1:7431:7411"]
    volumes: ["data-3:/var/lib/sojourn"]

volumes:
  data-1:
  data-2:
  data-3:
