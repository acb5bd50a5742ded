"""Runs at the start of each Python process of a test, and waits for its second thread.

It restores `PYTHONPATH` and `sys.path`, and then gives way to the installation's own `sitecustomize`.
Every process compiles this file, so the other modules are only loaded on demand.
"""

import _thread
import builtins
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

HERE = os.path.dirname(__file__)
FOLLOWER = "squall_monitoring" if hasattr(sys, "monitoring") else "squall_tracing"
read = sys.modules[__name__].__loader__.get_data  # type: ignore[union-attr]
modules: "dict[str, Any]" = {}


def load(name: str, *args: "Any", real: "Any" = builtins.__import__) -> "Any":
    """Imports a module. Those of this directory stay out of `sys.modules`."""
    if not name.startswith("squall_"):
        return real(name, *args)
    if name not in modules:
        module, path = type(sys)(name), f"{HERE}/{name}.py"
        vars(module)["__builtins__"] = own_builtins
        exec(compile(read(path), path, "exec"), vars(module))
        modules[name] = module
    return modules[name]


# The hook has its own copy, because tests replace built-in functions.
own_builtins = {**vars(builtins), "__import__": load}


class Starter:
    """Replaces a function that starts a thread. Like that, it never becomes a method."""

    def __init__(self, start: "Any") -> None:
        self.start, self.__name__ = start, start.__name__

    def reset_places(self) -> None:
        """Makes all threads report their places again. The plugin for pytest calls this."""
        load(FOLLOWER)
        for cache in load("squall_arrivals").caches:
            cache.clear()

    def __call__(self, function: "Any", *args: "Any", **options: "Any") -> "Any":
        return self.start(load(FOLLOWER).follow(function), *args, **options)


def install() -> None:
    for module, prefix in (_thread, ""), (sys.modules.get("threading"), "_"):
        for name in prefix + "start_new_thread", prefix + "start_joinable_thread":
            if hasattr(module, name):
                setattr(module, name, Starter(getattr(module, name)))
    os.register_at_fork(before=lambda: load(FOLLOWER).follow(None))
    os.access(HERE + "/hooked", 0)


first, separator, others = os.environ.get("PYTHONPATH", "").partition(":")
if first == HERE and separator:
    os.environ["PYTHONPATH"] = others
elif first == HERE:
    del os.environ["PYTHONPATH"]
sys.path.remove(HERE)
sys.path_importer_cache.pop(HERE, None)
if sys.implementation.name == "cpython" and sys.hexversion >= 0x03080000:
    install()
# `site` ignores the error if there is no other module of this name.
itself = sys.modules.pop(__name__)
__import__(__name__)
