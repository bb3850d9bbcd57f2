# Three nodes on one machine, for evaluation and tests: npm ci && npm pack && docker compose up --build --detach --wait
# Peers are listed by host name, so a container may restart with another IP address.
x-node: &node
  image: holdfast
  # The node1 service builds the image for all three.
  pull_policy: never
  restart: unless-stopped
  # A node drains its clients for up to five seconds, and then stops within ten.
  stop_grace_period: 20s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-settings: &settings
  HOLDFAST_PEERS: node1@node1:9081,node2@node2:9081,node3@node3:9081
  # This cluster is disposable: empty volumes form a new one, whose tokens start at 1.
  HOLDFAST_BOOTSTRAP: auto
  # It needs no key, because its ports are published on 127.0.0.1 only.
  HOLDFAST_INSECURE: "true"
  # With these names, a node rejects reads under any other, which protects it against DNS rebinding.
  HOLDFAST_OWN_ORIGINS: http://node1:8081,http://node2:8081,http://node3:8081

services:
  node1:
    <<: *node
    build: .
    hostname: node1
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: node1
    ports: ["127.0.0.1:8081:8081", "127.0.0.1:7081:7081"]
    volumes: ["node1:/var/lib/holdfast"]
  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: node2
    ports: ["127.0.0.1:8082:8081", "127.0.0.1:7082:7081"]
    volumes: ["node2:/var/lib/holdfast"]
  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: node3
    ports: ["127.0.0.1:8083:8081", "127.0.0.1:7083:7081"]
    volumes: ["node3:/var/lib/holdfast"]

volumes:
  node1:
  node2:
  node3:
