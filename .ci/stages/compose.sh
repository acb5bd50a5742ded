#!/usr/bin/env bash
# The Compose example fails when its worker is killed, and its fixed version passes. `programs/images` searches for that fault.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

apt-get update >/dev/null || skip "cannot update the package lists"
install_debian bzip2 make musl-tools patch wget
enter_examples
cd systems/tickets

# The images are a build, so they are kept until their sources or main packages change.
sources=$(find builder app fix.patch -type f -print0 | sort -z | xargs -0 sha256sum)
versions=$(apt-cache policy base-files busybox libc6 nginx postgresql-15 python3.11 redis-server | grep Candidate)
images=$tools/tickets-$(sha256sum <<<"$sources $versions" | cut -c 1-16)
if [ ! -d "$images" ]; then
  python3 builder/build.py
  mkdir -p "$tools"
  rm -rf "$tools"/tickets-*
  mv images "$images.new"
  mv "$images.new" "$images"
fi
cp -r "$images" images

squall init --compose compose.yaml --test 'bash tests/order.sh'
cp "$root/.ci/images/worker-killed.yaml" scenarios

expect_exit 1 squall sweep scenarios/worker-killed.yaml --count 1
expect_failure no-panic/failed-command/test
expect_output 'ordered 2 tickets, but got'
expect_output 'cause:  needs a kill'

APP_VERSION=1.1 expect_exit 0 squall run scenarios/worker-killed.yaml
expect_output '1 fired'

# Neither a fault that never fires nor a checker without operations passes.
sed 's/count: 5 /count: 500000 /' scenarios/worker-killed.yaml >unfired.yaml
echo 'checkers: [no-panic, linearizable]' >>unfired.yaml
expect_exit 4 squall sweep unfired.yaml --seed 0
expect_output "\`kill\` was not tested"
expect_output "\`linearizable\` was not tested"
