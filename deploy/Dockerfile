# A node with its MySQL. In a checkout:
#
#   npm pack && docker build --tag binraft --file deploy/Dockerfile .
#
# It needs no root, and writes to its volume and to /tmp alone: run it with --read-only --tmpfs /tmp.

# The patch release is named, so that building the image again never upgrades the data unasked.
ARG MYSQL=8.4.11

FROM node:24 AS program
COPY binraft-*.tgz /package/
# Without its install scripts, the package downloads no Node. The image gets the Node of this stage.
RUN set -- /package/*.tgz \
 && { [ $# -eq 1 ] || { echo "The build context has several packages. Keep one of: $*" >&2; exit 1; }; } \
 && npm install --global --ignore-scripts --prefix /opt/binraft "$1"
# The package may come from a machine without a compiler for this architecture.
RUN cd /opt/binraft/lib/node_modules/binraft/dist/mysql-bridge/replication/server/process \
 && library="client-address-$(node --print process.arch).so" \
 && { [ -e "$library" ] || cc -O2 -shared -fPIC -nostdlib -o "$library" client-address.c; }

# mysqlbinlog reads the transactions that a recovery saves. Only the images of MySQL 9 have it, inside MySQL Shell.
FROM mysql:9.7 AS shell

FROM mysql:${MYSQL}
COPY --from=shell /usr/libexec/mysqlsh/mysqlbinlog /usr/bin/mysqlbinlog
COPY --from=program /usr/local/bin/node /usr/local/bin/node
COPY --from=program /opt/binraft /opt/binraft
RUN ln -s /opt/binraft/bin/binraft /usr/local/bin/binraft \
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
