#!/usr/bin/python3
"""Administers the replica set from one of its members. Usage: admin.py COMMAND MEMBER,..."""

import sys

from pymongo import MongoClient
from pymongo.errors import PyMongoError


def connect(host: str = "localhost") -> MongoClient:
    return MongoClient(host, directConnection=True, serverSelectionTimeoutMS=1000)


def initiate(hosts: list[str]) -> None:
    members = [{"_id": index, "host": host} for index, host in enumerate(hosts)]
    settings = {"electionTimeoutMillis": 1000, "heartbeatIntervalMillis": 500, "heartbeatTimeoutSecs": 1}
    admin = connect().admin
    if "setName" not in admin.command("ismaster"):
        admin.command("replSetInitiate", {"_id": "rs", "members": members, "settings": settings})


def create_collection(hosts: list[str]) -> None:
    """Returns once every member has the collection."""
    connect().test.command("create", "values", writeConcern={"w": len(hosts)})


def step_down(_hosts: list[str]) -> None:
    connect().admin.command("replSetStepDown", 2, secondaryCatchUpPeriodSecs=1)


def compare(_hosts: list[str]) -> None:
    """Fails unless this member has the same data as the primary."""
    local = connect()
    primary = local.admin.command("ismaster").get("primary") or sys.exit("this member knows of no primary")
    here, there = (member.test.command("dbHash")["md5"] for member in (local, connect(primary)))
    if here != there:
        sys.exit(f"the data has the hash {here} on this member, and {there} on {primary}")


if __name__ == "__main__":
    commands = {"initiate": initiate, "create-collection": create_collection, "step-down": step_down, "compare": compare}
    try:
        commands[sys.argv[1]](sys.argv[2].split(","))
    except PyMongoError as error:
        sys.exit(str(error))
