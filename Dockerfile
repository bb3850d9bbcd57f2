# One Holdfast node. To build: npm ci && npm pack && docker build --tag holdfast .
# The base image needs Node 26 or later.
ARG BASE=docker.io/library/node:26-bookworm-slim

FROM ${BASE} AS package
COPY holdfast-*.tgz /packages/
RUN set -- /packages/*.tgz && \
  if [ $# -ne 1 ]; then echo "Found several packages: $*. Delete all but one." >&2; exit 1; fi && \
  mkdir /holdfast && tar -xzf "$1" -C /holdfast --strip-components=1 --no-same-owner

FROM ${BASE}
COPY --from=package /holdfast /opt/holdfast
# A new volume inherits the owner of this directory.
RUN ln -s /opt/holdfast/bin/holdfast.js /usr/local/bin/holdfast && install -d -o 1000 -g 1000 /var/lib/holdfast
# Listen on all IPv4 and IPv6 addresses. The node therefore requires credentials, unless HOLDFAST_INSECURE=true.
ENV HOLDFAST_HOST=:: HOLDFAST_DATA_DIR=/var/lib/holdfast
USER 1000:1000
VOLUME /var/lib/holdfast
# Client RPC, HTTP and Raft.
EXPOSE 7081 8081 9081
# Checks liveness, because Swarm replaces an unhealthy container; /readyz reports readiness. The start period is long
# because a node reads its whole log before it responds.
HEALTHCHECK --interval=10s --timeout=5s --start-period=300s CMD ["node", "/opt/holdfast/bin/health.js"]
ENTRYPOINT ["holdfast"]
CMD ["start"]
