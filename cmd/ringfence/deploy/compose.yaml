# Three nodes on one machine, for development and tests. cmd/docs/containers.md has the commands.
name: ringfence

x-container: &container
  image: ${IMAGE:-ringfence:latest}
  pull_policy: never # load or build the image first
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  command:
    - node
    - --data=/var/lib/ringfence/node
    - --listen=0.0.0.0:7420
    - --join=node1:7421,node2:7421,node3:7421
    - --bootstrap-expect=3
    - --cluster-name=${COMPOSE_PROJECT_NAME} # on a shared network, node1 names other stacks too
  environment:
    RINGFENCE_TLS: /tls
    RINGFENCE_TOKEN: # an admin token, if you have set one
  restart: unless-stopped
  # Longer than --drain-timeout (25 s) and the 8 s that a node may take after it.
  stop_grace_period: 40s

services:
  # Before the first start, create the nodes' CA: docker compose run --rm certs
  certs:
    <<: *container
    profiles: [certs]
    command: [cert, init, ringfence, --ca=/var/lib/ringfence]
    volumes: ["certs:/var/lib/ringfence"]
  node1:
    <<: *node
    volumes: ["node1:/var/lib/ringfence", "certs:/tls:ro"]
    ports: ["127.0.0.1:7422:7422"] # the console, which is plain HTTP
  node2:
    <<: *node
    volumes: ["node2:/var/lib/ringfence", "certs:/tls:ro"]
    ports: ["127.0.0.1:7432:7422"]
  node3:
    <<: *node
    volumes: ["node3:/var/lib/ringfence", "certs:/tls:ro"]
    ports: ["127.0.0.1:7442:7422"]

volumes:
  certs:
  node1:
  node2:
  node3:
