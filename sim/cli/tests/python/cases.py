"""Usage: cases.py CASE. `tickets` and `transfer` have races, and the other cases are correct."""
import os
import sys
import threading
import time
import weakref


def together(*bodies):
    threads = [threading.Thread(target=it) for it in bodies]
    for it in threads:
        it.start()
    for it in threads:
        it.join()


def tickets():
    issued = []

    def issue():
        for _ in range(3000):
            pass
        issued.append(max(issued, default=0) + 1)

    together(issue, issue)
    assert issued == [1, 2]


def transfer():
    left, right = threading.Lock(), threading.Lock()

    def move(source, target):
        with source, target:
            pass

    together(lambda: move(left, right), lambda: move(right, left))


def unnoticed():
    assert os.environ["PYTHONPATH"] == "site"
    assert sys.modules["sitecustomize"].OWNER == "user"
    assert not [it for it in [*sys.path, *sys.modules] if "squall" in it]
    lock, locked, atomic, freed = threading.Lock(), 0, 0, []

    def work():
        nonlocal locked, atomic
        locals()
        with lock:
            locked += 1
        atomic += 1
        value = set()
        reference = weakref.ref(value)
        del value
        freed.append(reference() is None)

    together(work, work)
    assert (locked, freed) == (2, [True, True])
    assert atomic == 2 or sys.version_info < (3, 10)


def busy():
    stopped = []

    def spin():
        while not stopped:
            pass

    together(spin, lambda: stopped.append(time.sleep(0.01)))


if __name__ == "__main__":
    globals()[sys.argv[1]]()
