#!/bin/bash
# A client for one counter.
while read -r line; do
  request='PUT /increment' value=''
  [[ $line != *'"read"'* ]] || request='GET /get' value=',"value":'
  exec 3<>/dev/tcp/n1/80 && printf '%s/k HTTP/1.1\r\n\r\n' "$request" >&3 && read -r -d '' response <&3
  count=${response##*$'\n'}
  [[ $count =~ ^[0-9]+$ ]] || count=0
  [[ $line =~ \"id\":([0-9]+) ]]
  echo "{\"id\":${BASH_REMATCH[1]},\"outcome\":\"ok\"${value:+$value$count}}"
done
