# Three nodes on one machine. docs/operate/containers.md explains this file.
#
#   COTERIE_PASSWORD=... docker compose up --detach --wait
name: coterie

x-program: &program
  image: ${COTERIE_IMAGE:-localhost/coterie:0.6.0}
  secrets: [password]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *program
  # The peer and HTTP ports are not published: only containers of this project reach them.
  command:
    - serve
    - --node=auto
    - --cluster=1=node1:7579,2=node2:7579,3=node3:7579
    - --listen=0.0.0.0:7379
    - --peer-listen=0.0.0.0:7579
    - --http=0.0.0.0:7479
    - --data=/var/lib/coterie
    - --requirepass-file=/run/secrets/password
    - --insecure-network
  healthcheck:
    test: [CMD, coterie, status, --ready, --password-file=/run/secrets/password]
    interval: 5s
    start_period: 10m
  restart: unless-stopped
  stop_grace_period: 1m
  # Without a limit, each node would plan with all of the machine's memory.
  mem_limit: ${COTERIE_MEMORY:-1g}
  ulimits:
    nofile: 65536

services:
  node1:
    <<: *node
    hostname: node1
    ports: ["127.0.0.1:7379:7379"]
    volumes: ["node1:/var/lib/coterie"]
  node2:
    <<: *node
    hostname: node2
    ports: ["127.0.0.1:7380:7379"]
    volumes: ["node2:/var/lib/coterie"]
  node3:
    <<: *node
    hostname: node3
    ports: ["127.0.0.1:7381:7379"]
    volumes: ["node3:/var/lib/coterie"]

  # docker compose run --rm backup
  backup:
    <<: *program
    profiles: [tools]
    command: [backup, --url=redis://node1:7379, --password-file=/run/secrets/password, --to=/var/backups/coterie, --verify]
    volumes: ["backups:/var/backups/coterie"]

secrets:
  password:
    environment: COTERIE_PASSWORD

volumes:
  node1:
  node2:
  node3:
  backups:
