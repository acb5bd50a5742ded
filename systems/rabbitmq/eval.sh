#!/bin/sh
# Evaluates an Erlang expression in this node's server, and fails if it raises an exception. Unlike `rabbitmqctl eval`, this does not start
# another virtual machine. Usage: eval.sh EXPRESSION
set -eu
result=$(echo "$1, done." | erl_call -sname "$RABBITMQ_NODENAME" -R -e)
echo "$result"
[ "$result" = '{ok, done}' ]
