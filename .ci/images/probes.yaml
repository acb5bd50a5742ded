format: 1
name: probes
about: Checks what entry points rely on, in an image with glibc and in one with musl and BusyBox.
nodes:
  debian:
    count: 1
    image: tickets-nginx:1.22
    args: [/probes.sh]
    mounts: { /probes.sh: probes.sh }
    hostname: box
    volumes: { /shared: { shared: files } }
    depends_on: { musl: healthy }
    ready: ^finished
  musl:
    count: 1
    image: tickets-busybox:musl
    args: [sh, -c, echo from musl >/shared/greeting && exec httpd -f -u nobody -h /shared]
    aliases: [small]
    volumes: { /shared: { shared: files } }
    health: { run: [wget, -qO-, "http://small/greeting"], interval: 1s }
checks:
  probes: { on: debian, run: [sh, -c, "! cat /failed"] }
  user: { on: musl, run: [sh, -c, "ps | grep '^ *1 nobody .*httpd'"] }
  names: { on: musl, run: [nslookup, debian] }
