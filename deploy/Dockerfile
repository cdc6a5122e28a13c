# A Debian-based image that installs the package from ./package deb. ./package image builds a smaller image without
# Docker. Run this from the repository's root:
#   ./package deb && docker build -t graft -f deploy/Dockerfile artifacts/packages
FROM debian:12-slim

RUN groupadd --system --gid 999 graft \
 && useradd --system --uid 999 --gid 999 --home-dir /var/lib/graft --no-create-home --shell /usr/sbin/nologin graft

COPY graft_*_amd64.deb /tmp/
# Slim images exclude /usr/share/doc, where the package has its third-party notices.
RUN apt-get update \
 && apt-get install -y --no-install-recommends -o 'Dpkg::Options::=--path-include=/usr/share/doc/graft/*' \
    ca-certificates /tmp/graft_*_amd64.deb \
 && rm -rf /tmp/graft_*_amd64.deb /var/lib/apt/lists/*

# Kubernetes can verify runAsNonRoot only for a numeric user. The package has created the home directory.
USER 999:999
WORKDIR /var/lib/graft
VOLUME /var/lib/graft
EXPOSE 8080
ENTRYPOINT ["graft"]
