#!/bin/bash
# Checks what the entry points of images rely on. It runs as the first process of the role `debian` in probes.yaml.
# shellcheck disable=SC2016
[[ $(uname -r) == *squall* ]] || { echo "error: this script changes system files, so it runs only as a node" >&2; exit 2; }

# probe NAME PATTERN SCRIPT: the script must succeed, and its output must match the pattern.
probe() {
  local output
  # shellcheck disable=SC2053
  if output=$(eval "$3" 2>&1) && [[ $output == $2 ]]; then echo "ok $1"; else echo "not ok $1: $output" | tee -a /failed; fi
}

cd /tmp || exit
probe first-process '1 0' 'echo $$ $EUID'
probe gosu 'uid=101(nginx) gid=101(nginx) groups=101(nginx)' 'gosu nginx id'
probe setpriv '7 8 9' 'setpriv --reuid 7 --regid 7 --groups 8,9 id -G'
probe no-way-back '*not permitted*' '! gosu nginx setpriv --reuid 0 true'
probe set-user-id 0 'install -m 4755 /usr/bin/id /opt-id && gosu nginx /opt-id -u'
probe owner-and-mode 'nginx:mail 3775' 'install -d -o nginx -g mail -m 3775 /var/run/service && stat -c "%U:%G %a" /run/service'
probe inherited-group nginx:mail 'gosu nginx touch /run/service/file && stat -c %U:%G /run/service/file'
probe chown-image-files nginx 'chown -R nginx /etc/nginx && stat -c %U /etc/nginx/mime.types'
probe denied-write '*Permission denied' '! gosu nginx touch /etc/new'
probe denied-read '*Permission denied' 'install -m 600 /etc/passwd private && ! gosu nginx cat private'
probe sticky-directory '*not permitted' '! gosu nginx rm -f private'
probe edit-image-file 'user other;' 'sed -i "1s/nginx/other/" /etc/nginx/nginx.conf && head -n 1 /etc/nginx/nginx.conf'
probe append-image-file extra 'echo extra:x:500: >>/etc/group && getent group 500 | cut -d : -f 1'
probe remove-image-files '' 'rm -r /etc/nginx/snippets && mkdir /etc/nginx/snippets && ls /etc/nginx/snippets'
probe move-image-files index.html 'mv /usr/share/nginx /var/lib/moved && [ ! -e /usr/share/nginx ] && ls /var/lib/moved/html'
probe whiteout '' '[ ! -e /etc/nginx/sites-available ]'
probe no-host-files '' '[ ! -e /usr/bin/python3 ] && [ ! -e /usr/bin/apt-get ]'
probe link-above-root 'root:*' 'ln -s ../../../etc/passwd up && cat up'
probe log-link logged 'echo logged >>/var/log/nginx/access.log'
probe parent-output inherited 'parent=$BASHPID; sh -c "echo inherited >/proc/$parent/fd/1" >/dev/null; true'
probe first-process-output '' 'echo "a line for the log" >/proc/1/fd/1'
probe process-substitution text 'gosu nginx bash -c "cat <(echo text)"'
probe executable-path /usr/bin/readlink '/bin/readlink /proc/self/exe'
probe copied-executable /usr/local/bin/copy 'cp /bin/readlink /usr/local/bin/copy && copy /proc/self/exe'
probe archive-keeps-owners nginx 'tar -C /run -c service | tar -x && stat -c %U service/file'
probe subreaper '' 'tini -s true'
probe ignored-signal '' 'kill -TERM 1'
probe memory-limit '@(max|+([0-9]))' 'cat /sys/fs/cgroup/memory.max'
probe cpu-flags sse2 'grep -m 1 -ow sse2 /proc/cpuinfo'
probe mount-table /shared 'findmnt --noheadings --output TARGET /shared'
probe host-name 'box 10.*' 'echo $(hostname) $(hostname -i)'
probe alias '10.*' 'getent ahostsv4 small'
probe shared-volume 'from musl' 'cat /shared/greeting'
echo finished
exec sleep infinity
