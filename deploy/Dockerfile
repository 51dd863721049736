# A node with its MySQL. In a checkout:
#
#   npm run release -- --format archive --arch amd64 && docker build --tag binraft build/image
#
# It needs no root, and writes to its volume and to /tmp alone: run it with --read-only --tmpfs /tmp.

# The patch release is named, so that building the image again never upgrades the data unasked.
ARG MYSQL=8.4.11

# mysqlbinlog reads the transactions that a recovery saves. Only the images of MySQL 9 have it, inside MySQL Shell.
FROM mysql:9.7 AS shell

FROM mysql:${MYSQL}
COPY --from=shell /usr/libexec/mysqlsh/mysqlbinlog /usr/bin/mysqlbinlog
# Node.js needs libatomic.
RUN ldconfig -p | grep -q libatomic || { microdnf install -y libatomic && microdnf clean all; }
ARG TARGETARCH
ADD binraft-*-linux-${TARGETARCH:-amd64}.tar.gz /opt/
RUN set -- /opt/binraft-* \
 && { [ $# -eq 1 ] && [ -d "$1" ] || { echo 'Build the context that `npm run release` writes.' >&2; exit 1; }; } \
 && ln -s "$1" /opt/binraft && ln -s /opt/binraft/bin/binraft /usr/local/bin/binraft \
 && install --directory --mode 700 --owner 999 --group 999 /var/lib/binraft \
 && binraft --version && mysqlbinlog --version
# This is the user mysql. Kubernetes needs a number to verify that it is not root.
USER 999:999
ENV HOME=/var/lib/binraft NODE_OPTIONS=--max-semi-space-size=8
WORKDIR /var/lib/binraft
VOLUME /var/lib/binraft
EXPOSE 7100-7105 7108 7109
ENTRYPOINT ["binraft"]
CMD ["node"]

# The container is healthy while the node answers at all, so that no restart interrupts a recovery.
# The start period is long because a node checks its whole log before it answers.
HEALTHCHECK --start-period=24h --interval=30s --timeout=20s --retries=10 \
  CMD binraft status > /dev/null || [ $? -eq 3 ]
