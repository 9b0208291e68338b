# A node in a container, from the package for this kind of processor:
#   scripts/package && podman build -t pessoa . && podman run -p 127.0.0.1:9092:9092 -p 127.0.0.1:18880:18880 -v pessoa:/var/lib/pessoa pessoa
# On Debian 13, whose packages need its own libraries, add --build-arg DEBIAN=trixie.
ARG DEBIAN=bookworm
FROM debian:${DEBIAN}-slim
RUN --mount=type=bind,source=build/packages,target=/packages \
    apt-get update \
    && apt-get install -y --no-install-recommends /packages/pessoa_*.deb \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin
# Clients go where they are told to, which is here the machine that publishes the ports.
ENV PESSOA_DATA=/var/lib/pessoa PESSOA_HOST=0.0.0.0 PESSOA_ADVERTISE=localhost
USER pessoa
VOLUME /var/lib/pessoa
EXPOSE 18880 18881 18882 9092
ENTRYPOINT ["/usr/bin/pessoa"]
CMD ["start", "--new"]
