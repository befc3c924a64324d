# A proxy for the stacks of compose.workers.yaml, on a host that has none. Add your certificates.
name: proxy

services:
  traefik:
    image: traefik:v3.7
    command:
      - --entrypoints.websecure.address=:443
      - --providers.docker.exposedbydefault=false
      - --global.checknewversion=false
      - --global.sendanonymoususage=false
    ports: ["443:443"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"] # to read the labels
    networks:
      proxy: {ipv4_address: 172.30.0.2} # the nodes trust this address
    restart: unless-stopped

networks:
  proxy:
    external: true
