#!/usr/bin/env bash
# The ignored tests whose names start with `full_`, which take the longest.
exec bash "$(dirname "$0")/../test-full.sh" full
