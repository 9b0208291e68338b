# Three secured nodes (docs/security.md). After `scripts/package && podman build -t pessoa .`:
#   (umask 077; echo PESSOA_SECRET=$(podman run --rm pessoa security secret) >> .env)     # once
#   podman-compose up -d                                                                  # or: docker compose up -d
#   export $(grep ^PESSOA_SECRET= .env)                                                   # logs Pessoa's command in
# On this machine Kafka's clients begin at localhost:9092, and Pessoa's command and clients at localhost:18880.
# In other containers of this network they begin at node-1:9092 and node-1:18880.
# For a cluster that serves everyone who reaches it, replace the secret below by PESSOA_INSECURE: "true".
# For a bucket (docs/reference/bucket.md), add PESSOA_BUCKET, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY there.
x-environment: &environment
  PESSOA_SECRET: ${PESSOA_SECRET:?write it to .env, as the top of compose.yaml shows}

x-node: &node
  image: pessoa
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 5m
  command: [start, --new, --join, "node-1:18881,node-2:18881,node-3:18881"]

services:
  node-1:
    <<: *node
    # Only here: parallel builds of one tag fail.
    build: {context: ., dockerfile: Containerfile}
    environment:
      <<: *environment
      PESSOA_ADVERTISE: node-1
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9092
      PESSOA_LISTENERS: outside://0.0.0.0:18884?advertise=localhost:18880
    ports: ["127.0.0.1:9092:9094", "127.0.0.1:18880:18884"]
    volumes: ["node-1:/var/lib/pessoa"]

  node-2:
    <<: *node
    environment:
      <<: *environment
      PESSOA_ADVERTISE: node-2
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9093
      PESSOA_LISTENERS: outside://0.0.0.0:18884?advertise=localhost:18890
    ports: ["127.0.0.1:9093:9094", "127.0.0.1:18890:18884"]
    volumes: ["node-2:/var/lib/pessoa"]

  node-3:
    <<: *node
    environment:
      <<: *environment
      PESSOA_ADVERTISE: node-3
      PESSOA_KAFKA_LISTENERS: outside://0.0.0.0:9094?advertise=localhost:9094
      PESSOA_LISTENERS: outside://0.0.0.0:18884?advertise=localhost:18900
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:18900:18884"]
    volumes: ["node-3:/var/lib/pessoa"]

volumes:
  node-1:
  node-2:
  node-3:
