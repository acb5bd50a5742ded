#!/usr/bin/env bash
# uutils, dqlite, and current releases of Go, Python, Node.js and Java run under the supervisor, also on the x86-64-v3 CPU.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian go-dqlite patchelf
install_conda go 1.26
install_conda python 3.15
install_conda nodejs 26
install_conda openjdk 25
uutils=$tools/uutils
unpack_debian forky "$uutils" rust-coreutils libc6 libgcc-s1 libpcre2-8-0 libselinux1 libssl3t64 libsystemd0 libzstd1 zlib1g
# This release needs /proc/self/auxv, and chooses its utility by AT_EXECFN.
without_flags cargo install --quiet --debug --locked --root "$tools/uutils-0.8.0" coreutils@0.8.0 --no-default-features --features mkdir
enter_examples
PATH=$tools/go-1.26/bin:$tools/python-3.15/bin:$tools/nodejs-26/bin:$tools/openjdk-25/bin:$PATH

cp -r "$root/.ci/programs/current" "$work/project"
cd "$work/project"
mkdir original bin
echo contents >original/file

# copies COMMAND: on both fixed CPUs, the shell command must copy the directory `original` to `copy`.
copies() {
  local model
  for model in portable x86-64-v3; do
    squall test --count 1 --states 1 --check true --cpu-model "$model" --mount "$tools" --env PATH -- \
      sh -c "$1 && cmp original/file copy/file && echo copied"
  done
}

cp "$tools/uutils-0.8.0/bin/coreutils" mkdir
copies './mkdir copy && cp original/file copy'

# Debian's build runs on its own, newer glibc.
libraries=$uutils/usr/lib/x86_64-linux-gnu
patchelf --set-interpreter "$libraries/ld-linux-x86-64.so.2" --force-rpath --set-rpath "$libraries" --output bin/coreutils "$uutils/usr/bin/coreutils"
for name in cat cp ls mv sort stat sync; do ln -s coreutils "bin/$name"; done
copies 'bin/cp -a original draft && bin/sync draft/file && bin/mv draft copy && bin/ls -l copy && bin/stat copy && bin/cat copy/file | bin/sort'

CGO_ENABLED=0 GOAMD64=v2 go build -C go -o ../bin/copy
copies bin/copy
copies "python3 -c 'import pathlib; pathlib.Path(\"original\").copy(\"copy\")'"
copies "node -e 'fs.cpSync(\"original\", \"copy\", { recursive: true, mode: fs.constants.COPYFILE_FICLONE })'"
javac -Xlint:all -Werror Copy.java
copies 'java Copy'

cp -r "$root/.ci/programs/test-command/go" "$work/go" && cd "$work/go"
export CGO_ENABLED=0
expect_exit 1 squall test --count 200 -- go test -race=false -run TestWithdraw
expect_output 'the balance is -40'
GOAMD64=v3 squall test --env FIXED=1 --count 10 --cpu-model x86-64-v3 -- go test -race=false ./...

mkdir "$work/python" && cd "$work/python"
cp "$root/sim/init/tests/server.py" .
check_service python3 server.py --listen 0.0.0.0:8080

mkdir "$work/node" && cd "$work/node"
cp "$root/sim/init/tests/server.mjs" .
check_service node server.mjs

mkdir "$work/java" && cd "$work/java"
javac -d . "$root/sim/init/tests/Server.java"
jar --create --file app.jar --main-class Server Server.class
check_service java -jar app.jar

cd "$work/project/dqlite"
expect_exit 0 squall run power-loss.yaml --system system.yaml --recheck
grep '^VALID' "$work/output"
