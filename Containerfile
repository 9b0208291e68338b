# All of Pessoa's programs in a container, from the packages for this kind of processor. By default it runs a node:
#   scripts/package && podman build -t pessoa . && export PESSOA_SECRET=$(podman run --rm pessoa security secret)
#   podman run -e PESSOA_SECRET -p 127.0.0.1:9092:9092 -p 127.0.0.1:18880:18880 -v pessoa:/var/lib/pessoa pessoa
# It listens on all addresses of the container, so it needs that secret, or else -e PESSOA_INSECURE=true.
# On Debian 13, whose packages need its own libraries, add --build-arg DEBIAN=trixie.
# Where SELinux is enforced, add --security-opt label=disable, or the build may not read the packages.
ARG DEBIAN=bookworm
FROM debian:${DEBIAN}-slim
# The volumes of earlier images belong to these ids, so they must never change.
RUN --mount=type=bind,source=build/packages,target=/packages \
    groupadd --system --gid 101 pessoa \
    && useradd --system --uid 100 --gid 101 --no-create-home --home-dir /tmp --shell /usr/sbin/nologin pessoa \
    && apt-get update \
    && apt-get install -y --no-install-recommends /packages/*.deb \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin
# Clients go where they are told to, which is here the machine that publishes the ports.
# Any user can write this HOME. It lies outside the data directory, because a new node refuses foreign files there.
ENV PESSOA_DATA=/var/lib/pessoa PESSOA_HOST=0.0.0.0 PESSOA_ADVERTISE=localhost HOME=/tmp
# Kubernetes can check runAsNonRoot only for a number.
USER 100:101
VOLUME /var/lib/pessoa
EXPOSE 18880 18881 18882 9092
ENTRYPOINT ["/usr/bin/pessoa"]
CMD ["start", "--new"]
