#!/usr/bin/env bash
# Services on Node.js and Java run under faults and repeat exactly, and their missing syncs are detected.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian python3 nodejs openjdk-17-jdk-headless
enter_examples

mkdir "$work/node" && cd "$work/node"
cp "$root/sim/init/tests/server.mjs" .
check_service node server.mjs

mkdir "$work/java" && cd "$work/java"
javac -Xlint:all -Werror -d . "$root/sim/init/tests/Server.java"
jar --create --file app.jar --main-class Server Server.class
check_service java -jar app.jar
