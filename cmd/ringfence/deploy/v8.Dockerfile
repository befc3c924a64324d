# The image of a node with Node.js, for Workers on V8. It takes the program from the plain image:
#
#	docker build --build-arg IMAGE=shop -t shop:v8 - < v8.Dockerfile

ARG IMAGE=ringfence:latest
FROM ${IMAGE} AS plain

FROM gcr.io/distroless/nodejs24-debian13:nonroot
ENV PATH=/nodejs/bin
COPY --from=plain /ringfence /ringfence
# A new volume takes its owner from this directory.
COPY --from=plain --chown=65532:65532 /var/lib/ringfence /var/lib/ringfence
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
