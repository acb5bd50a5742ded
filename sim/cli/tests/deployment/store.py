#!/usr/bin/python3 -IS
"""A store whose data is on n1. The other nodes forward each request to it by its name.

With the argument `cached`, they resolve that name only once.
"""
import os
import socket
import sys
import threading

lock, primary = threading.Lock(), None


def forward(request):
    global primary
    if not primary or "cached" not in sys.argv:
        primary = socket.gethostbyname("n1")
    with socket.create_connection((primary, 80), 0.3) as peer:
        peer.sendall(request.replace(b"\r\n", b"\r\nForwarded: yes\r\n", 1))
        return peer.recv(4096)


def handle(request):
    method, path, _ = request.split(b" ", 2)
    key, _, value = path[1:].partition(b"=")
    if socket.gethostname() != "n1":
        return b"" if b"Forwarded" in request else forward(request)
    with lock:
        if method == b"PUT":
            with open("new", "wb") as file:
                file.write(value)
                file.flush()
                os.fsync(file.fileno())
            os.rename("new", key)
            os.fsync(directory)
        status, body = (200, open(key, "rb").read()) if os.path.exists(key) else (404, b"")
    return b"HTTP/1.1 %d -\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body)


def serve(connection):
    try:
        with connection:
            if request := connection.recv(4096):
                connection.sendall(handle(request))
    except OSError:
        pass


directory = os.open(".", os.O_RDONLY)
listener = socket.create_server((sys.argv[1], 80))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],)).start()
