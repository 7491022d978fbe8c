# Three nodes on one machine, to try rast. Run from the root of the project:
#
#     docker compose -f docker/compose.yaml up --build --detach
#     curl -X PUT localhost:8001/kv/greeting -d hello
#     docker compose -f docker/compose.yaml exec rast1 rast status
#     docker compose -f docker/compose.yaml down            # with --volumes: deletes the data, too
#
# Clients and peers are not authenticated yet (hence --insecure-peers): anyone who reaches port 8001 can read and write
# everything, and can impersonate a node. So the nodes have a separate network, which nothing else should join, and the
# ports are published on loopback only.
#
# --redirect=no: clients outside cannot resolve the names of the nodes, so followers forward requests to the leader
# instead of redirecting clients.

name: rast

x-peers: &peers --peers=1=http://rast1:8001,2=http://rast2:8001,3=http://rast3:8001

x-node: &node
  image: rast:latest
  build:
    context: ..
    dockerfile: docker/Dockerfile
  # A node that stops is restarted with its data.
  restart: unless-stopped
  # On SIGTERM, a node transfers leadership and finishes its requests, for at most 5 s.
  stop_grace_period: 15s
  networks: [nodes]
  # A node writes only to /data, and needs only port 8001.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # As in the Dockerfile, because images in the OCI format lose its health check.
  healthcheck:
    test: ["CMD", "rast", "health"]
    interval: 10s
    timeout: 5s
    start_period: 60s
    retries: 3

services:
  rast1:
    <<: *node
    command: [serve, --id=1, "--listen=*:8001", --data=/data, *peers, --insecure-peers, --redirect=no]
    ports: ["127.0.0.1:8001:8001"]
    volumes: ["data1:/data"]

  rast2:
    <<: *node
    command: [serve, --id=2, "--listen=*:8001", --data=/data, *peers, --insecure-peers, --redirect=no]
    ports: ["127.0.0.1:8002:8001"]
    volumes: ["data2:/data"]

  rast3:
    <<: *node
    command: [serve, --id=3, "--listen=*:8001", --data=/data, *peers, --insecure-peers, --redirect=no]
    ports: ["127.0.0.1:8003:8001"]
    volumes: ["data3:/data"]

networks:
  nodes:

volumes:
  data1:
  data2:
  data3:
