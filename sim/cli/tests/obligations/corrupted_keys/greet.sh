#!/bin/bash
exec 3<>/dev/tcp/n1/80 && printf 'PUT /hello HTTP/1.1\r\n\r\n' >&3 && read -r <&3
