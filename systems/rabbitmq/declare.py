#!/usr/bin/python3
"""Declares a quorum queue on this node's server. Usage: declare.py QUEUE REPLICAS"""

import sys

import pika

if __name__ == "__main__":
    arguments = {"x-queue-type": "quorum", "x-quorum-initial-group-size": int(sys.argv[2])}
    with pika.BlockingConnection() as connection:
        connection.channel().queue_declare(sys.argv[1], durable=True, arguments=arguments)
