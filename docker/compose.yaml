# Three nodes on one machine, with TLS, tokens and authenticated peers, to try rast. From the root of the project:
#
#     docker compose -f docker/compose.yaml up --build --detach
#     docker compose -f docker/compose.yaml run --rm admin rast status
#     docker compose -f docker/compose.yaml down            # with --volumes: deletes data and secrets, too
#
# docs/operations/containers.md shows how curl and browsers get the CA's certificate and the token.
#
# --redirect=no: clients outside cannot resolve the names of the nodes, so followers forward requests to the leader
# instead of redirecting clients.

name: rast

x-container: &container
  image: rast:latest
  pull_policy: never
  networks: [nodes]
  # Only volumes are written.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  # Waits for the service admin. With depends_on, podman would not restart a node once that service has ended.
  entrypoint: [sh, -c, 'until [ -e /secrets/ready ]; do sleep 0.2; done; exec rast "$$@"', rast]
  environment:
    RAST_PEERS: 1=https://rast1:8001,2=https://rast2:8001,3=https://rast3:8001
    RAST_TLS_CERT: /secrets/node.pem
    RAST_TLS_KEY: /secrets/node-key.pem
    RAST_PEER_TLS_CERT: /secrets/node.pem
    RAST_PEER_TLS_KEY: /secrets/node-key.pem
    RAST_PEER_TLS_CA: /secrets/ca.pem
    RAST_TOKENS: /secrets/tokens.json
    # For the health check.
    RAST_ENDPOINTS: https://localhost:8001
    RAST_CACERT: /secrets/ca.pem
  # A node that stops is restarted with its data.
  restart: unless-stopped
  # On SIGTERM, a node transfers leadership and finishes its requests, for at most 5 s.
  stop_grace_period: 15s
  # As in the Dockerfile, because images in the OCI format lose its health check.
  healthcheck:
    test: ["CMD", "rast", "health"]
    interval: 10s
    timeout: 5s
    start_period: 60s
    retries: 3

services:
  # Makes the secrets at the first start, and runs client commands. Only its own volume has the CA's key and the token.
  admin:
    <<: *container
    # Only one service builds the image: concurrent exports of one tag fail with containerd's image store.
    build:
      context: ..
      dockerfile: docker/Dockerfile
    entrypoint: [env]
    command:
      - sh
      - -ec
      - |
        umask 077
        [ -e /data/ca.pem ] || rast cert create-ca /data
        [ -e /data/node.pem ] || rast cert create-node /data --name node \
          --host rast1 --host rast2 --host rast3 --host localhost --host 127.0.0.1
        [ -e /secrets/tokens.json ] || rast token create root --admin --file /secrets/tokens.json >/data/token
        cp --update /data/ca.pem /data/node.pem /data/node-key.pem /secrets
        touch /secrets/ready
    environment:
      RAST_ENDPOINTS: https://rast1:8001,https://rast2:8001,https://rast3:8001
      RAST_CACERT: /data/ca.pem
      RAST_TOKEN_FILE: /data/token
    healthcheck:
      disable: true
    volumes: ["admin:/data", "secrets:/secrets"]

  rast1:
    <<: *node
    command: [serve, --id=1, "--listen=*:8001", --data=/data, --redirect=no]
    ports: ["127.0.0.1:8001:8001"]
    volumes: ["data1:/data", "secrets:/secrets:ro"]

  rast2:
    <<: *node
    command: [serve, --id=2, "--listen=*:8001", --data=/data, --redirect=no]
    ports: ["127.0.0.1:8002:8001"]
    volumes: ["data2:/data", "secrets:/secrets:ro"]

  rast3:
    <<: *node
    command: [serve, --id=3, "--listen=*:8001", --data=/data, --redirect=no]
    ports: ["127.0.0.1:8003:8001"]
    volumes: ["data3:/data", "secrets:/secrets:ro"]

networks:
  nodes:

volumes:
  admin:
  secrets:
  data1:
  data2:
  data3:
