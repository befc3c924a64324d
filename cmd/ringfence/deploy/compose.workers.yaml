# One node with Workers, TLS and tokens, behind a proxy. cmd/docs/containers.md has the commands.
name: ringfence-workers

services:
  node:
    image: ${IMAGE:-ringfence:latest}
    pull_policy: never # load or build the image first
    command:
      - node
      - --setup=/var/lib/ringfence
      - --cluster-name=${COMPOSE_PROJECT_NAME}
      # Not the whole network, or any container there could choose a visitor's address.
      - --trusted-proxies=${PROXY_ADDRESS:-172.30.0.2}
    environment:
      RINGFENCE_NAME: ${RINGFENCE_NAME:-localhost}
    ports: ["${PORT:-7420}:7420"] # for login and deploy; it needs a token
    networks: [proxy]
    labels:
      - traefik.enable=true
      # The console, and the Workers' own addresses. Add the hosts of your routes.
      - traefik.http.routers.${COMPOSE_PROJECT_NAME}.rule=HostRegexp(`^([^.]+\.)?\Q${RINGFENCE_NAME:-localhost}\E$$`)
      - traefik.http.routers.${COMPOSE_PROJECT_NAME}.tls=true
      - traefik.http.services.${COMPOSE_PROJECT_NAME}.loadbalancer.server.port=7423
    healthcheck:
      test: [CMD, /ringfence, probe, "http://127.0.0.1:7422/readyz"]
      interval: 5s # Traefik sends nothing until the first check has passed
      timeout: 10s
      start_period: 15m
    volumes: ["data:/var/lib/ringfence", /tmp] # a tmpfs would count as memory
    read_only: true
    restart: unless-stopped
    # Longer than --drain-timeout (25 s) and the 8 s that a node may take after it.
    stop_grace_period: 40s
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

networks:
  proxy:
    name: ${PROXY_NETWORK:-proxy}
    external: true

volumes:
  data:
