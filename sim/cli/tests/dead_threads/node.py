"""A server whose argument selects what one of its threads does."""

import logging
import sys
import threading
import time
import traceback

MODE = sys.argv[1]


def fail() -> None:
    raise KeyError(time.time())


def survive() -> None:
    try:
        fail()
    except KeyError:
        logging.exception("failed")
        traceback.print_exc()
        print("Exception in thread a:\n" + traceback.format_exc(), file=sys.stderr)


def chatter() -> None:
    for _ in range(200):
        print("busy", file=sys.stderr)


print("ready", flush=True)
time.sleep(0.2)
threading.Thread(target=time.sleep, args=(3600,)).start()
if MODE == "main":
    fail()
if MODE == "noisy":
    threading.Thread(target=chatter).start()
threading.Thread(target=survive if MODE == "catches" else fail).start()
if MODE == "catches":
    survive()
