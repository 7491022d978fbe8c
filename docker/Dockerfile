# The container image of rast. Run from the root of the project:
#
#     docker build -f docker/Dockerfile -t rast --build-arg RAST_COMMIT=$(git rev-parse --short=12 HEAD) .
#     docker run --rm -p 127.0.0.1:8001:8001 -v rast:/data rast serve --insecure    # one node, without tokens
#
# For a secured cluster of three: docker/compose.yaml, docker/chart.

FROM swift:6.3.1-bookworm AS build

# The packages of scripts/setup that the base image lacks. The base image is not rebuilt, so this also updates the two
# that reach the result: the static binary contains glibc, and the image gets the public CAs.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends \
        ca-certificates libc6-dev libdeflate-dev libnghttp2-dev libssl-dev libyaml-dev pkg-config zlib1g-dev \
    && rm -rf /var/lib/apt/lists/*

WORKDIR /rast
# Packages have a separate layer, because they change less often than the sources.
COPY Package.* ./
RUN RAST_SERVER_ONLY=1 swift package --scratch-path .build-static resolve
COPY . .
# For `rast --version`: the context has no .git.
ARG RAST_COMMIT
RUN packaging/build-binary /out/rast

FROM debian:bookworm-slim

LABEL org.opencontainers.image.title="rast" \
    org.opencontainers.image.description="A small, replicated, strongly consistent key-value store over HTTP" \
    org.opencontainers.image.licenses="Apache-2.0"
# A node without tokens suggests a command that finds its container by this label.
LABEL rast=node

COPY --from=build /out/ /usr/local/bin/
# Client commands trust the public CAs unless they get --cacert. OpenSSL looks for them here.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /usr/lib/ssl/cert.pem

# The binary is static; the base image supplies a shell for compose and for operators.
# A new volume gets the owner and the mode of the folder that it is mounted on. Every user id may write to /data.
RUN rast --version \
    && install -d -o 10001 -g 10001 -m 0750 /secrets \
    && install -d -o 10001 -g 10001 -m 1777 /data \
    && echo '{"listen":"*:8001","data":"/data","redirect":"no"}' >/etc/rast-defaults.json

# Flags in CMD would override a user's variables, and variables such as RAST_DATA would override a user's --config.
ENV RAST_DEFAULTS=/etc/rast-defaults.json

# A numeric user, because Kubernetes' runAsNonRoot cannot check names. Only /data is written.
USER 10001:10001
VOLUME /data
EXPOSE 8001

# Checks that the node is alive, not that it is ready: a node must not be restarted when its cluster loses the quorum.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["rast", "health"]

ENTRYPOINT ["rast"]
CMD ["serve"]
