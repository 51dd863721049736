# Three nodes on one machine, to try them as containers. In a checkout:
#
#   npm pack && docker compose --file deploy/compose.yaml up
#
# Applications connect to port 7101 of this machine as `app`. Its password:
#
#   docker compose --file deploy/compose.yaml exec n1 cat /var/lib/binraft/n1/app.password
#
# On machines of their own use the image with `network_mode: host`, and `binraft init` and `join`.
name: binraft

x-node: &node
  image: binraft
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  volumes: ['hosts:/var/lib/binraft']

x-member: &member
  <<: *node
  depends_on:
    files: { condition: service_completed_successfully }
  restart: unless-stopped
  # A stop may wait for a replica, and then for MySQL's shutdown. The node gives up if that stalls.
  stop_grace_period: 1h
  init: true

services:
  files:
    <<: *node
    build: { context: .., dockerfile: deploy/Dockerfile }
    entrypoint: [sh, -c]
    command: ['[ -e n1/node.yaml ] || binraft init --into . n1 n2 n3']
  n1:
    <<: *member
    command: [node, --config, n1/node.yaml]
    ports: ['127.0.0.1:7101:7101', '127.0.0.1:7102:7102']
  n2:
    <<: *member
    command: [node, --config, n2/node.yaml]
  n3:
    <<: *member
    command: [node, --config, n3/node.yaml]

volumes:
  hosts:
