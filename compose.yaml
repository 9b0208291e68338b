# Three nodes with one command line: scripts/package && podman compose up -d
# Kafka's clients begin at localhost:9092 on this machine, and at node-1:9092 in other containers of this network.
# The command runs in any node: podman compose exec node-1 pessoa cluster info
# To secure it (docs/security.md), give each node PESSOA_SECRET: ${PESSOA_SECRET:?}, with the output of `pessoa security secret` in .env.
# For a bucket (docs/reference/bucket.md), give each node PESSOA_BUCKET, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the same way.
services:
  node-1: &node
    build: {context: ., dockerfile: Containerfile}
    image: pessoa
    restart: unless-stopped
    stop_grace_period: 5m
    command: [start, --new, --join, "node-1:18881,node-2:18881,node-3:18881"]
    environment:
      PESSOA_ADVERTISE: node-1
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9092
    ports: ["127.0.0.1:9092:9094"]
    volumes: ["node-1:/var/lib/pessoa"]

  node-2:
    <<: *node
    environment:
      PESSOA_ADVERTISE: node-2
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9093
    ports: ["127.0.0.1:9093:9094"]
    volumes: ["node-2:/var/lib/pessoa"]

  node-3:
    <<: *node
    environment:
      PESSOA_ADVERTISE: node-3
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9094
    ports: ["127.0.0.1:9094:9094"]
    volumes: ["node-3:/var/lib/pessoa"]

volumes:
  node-1:
  node-2:
  node-3:
