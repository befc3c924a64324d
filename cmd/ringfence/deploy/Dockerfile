# The image of a node. Copy this file beside your go.mod, and name your program:
#
#	docker build --build-arg PACKAGE=./cmd/shop -t shop .

FROM golang:1.26 AS build
WORKDIR /src
COPY . .
ARG PACKAGE=./cmd/ringfence
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -trimpath -o /out/ringfence "$PACKAGE" && mkdir /out/data

FROM gcr.io/distroless/static:nonroot
COPY --from=build /out/ringfence /ringfence
# A new volume takes its owner from this directory.
COPY --from=build --chown=65532:65532 /out/data /var/lib/ringfence
USER 65532:65532
VOLUME /var/lib/ringfence
EXPOSE 7420 7421 7421/udp 7422 7423
# The commands ask the node in their own container.
ENV RINGFENCE_SERVER=127.0.0.1:7420
# Swarm kills an unhealthy container, and a new node may be unready for longer than --replace-after.
HEALTHCHECK --start-period=15m --timeout=10s CMD ["/ringfence", "probe", "http://127.0.0.1:7422/readyz"]
ENTRYPOINT ["/ringfence"]
# The node sets itself up. If that token file is mounted or the volume has other data, it needs
# RINGFENCE_TLS instead.
CMD ["node", "--data=/var/lib/ringfence/node", "--listen=0.0.0.0:7420", \
    "--admin-token-file=/etc/ringfence/token", "--setup=/var/lib/ringfence"]
