# A cluster of three members on one machine. It survives the loss of a container, but not that of the machine.
#
#   docker compose up --build --wait
#   docker compose exec one flotilla put greetings world hello
name: flotilla

x-member: &member
  image: flotilla
  pull_policy: never  # the service `secret` builds it
  depends_on:
    secret:
      condition: service_completed_successfully
  environment:
    FLOTILLA_SECRET: /secret/cluster  # for `docker compose exec`
  healthcheck:
    # The status 1 means that commands succeed, but something needs attention, such as another member.
    test: [CMD-SHELL, "flotilla status; [ $$? -le 1 ]"]
    interval: 10s
    start_period: 1m
  restart: unless-stopped
  stop_grace_period: 15m  # a member whose files were removed saves its data while it closes

services:
  # Makes the secret at the first start. It has a volume of its own, so a member that loses its data can rejoin.
  secret:
    image: flotilla
    build:
      context: ../..
      dockerfile: packaging/Containerfile
    entrypoint: [sh, -c, "[ -e /secret/cluster ] || flotilla secret /secret/cluster"]
    volumes: ["secret:/secret"]

  # The image runs `flotilla serve /data/member` with these options.
  one:
    <<: *member
    command: --listen 0.0.0.0:7481 --advertise one:7481 --cluster one:7481,two:7481,three:7481 --secret /secret/cluster
    volumes: ["one:/data", "secret:/secret:ro"]
  two:
    <<: *member
    command: --listen 0.0.0.0:7481 --advertise two:7481 --cluster one:7481,two:7481,three:7481 --secret /secret/cluster
    volumes: ["two:/data", "secret:/secret:ro"]
  three:
    <<: *member
    command: --listen 0.0.0.0:7481 --advertise three:7481 --cluster one:7481,two:7481,three:7481 --secret /secret/cluster
    volumes: ["three:/data", "secret:/secret:ro"]

volumes:
  secret:
  one:
  two:
  three:
