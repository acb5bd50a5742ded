#!/bin/sh
# Links all Erlang modules into one directory, and hides the unused plugins. Erlang otherwise searches about 90 directories for each module,
# and switches threads for each attempt, which accounts for most of the cost of a boot.
set -eu
mkdir modules plugins
ln -s /usr/lib/erlang/lib/*/ebin/*.beam /usr/lib/rabbitmq/lib/*/plugins/*/ebin/*.beam modules
ln -s /usr/lib/rabbitmq/lib/*/plugins/rabbit-* plugins
