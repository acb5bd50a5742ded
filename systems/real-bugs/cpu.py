"""Reads the CPU time of a tree of processes from /proc."""

import os
from collections import defaultdict
from pathlib import Path


def process_tree(root: int) -> dict[int, float]:
    """Returns a process and its descendants, each with its CPU time and that of the children that it has waited for."""
    ticks, children = {}, defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        except OSError:
            continue
        ticks[int(pid)] = sum(map(int, fields[11:15]))
        children[int(fields[1])].append(int(pid))
    tree = [root]
    for parent in tree:
        tree += children[parent]
    return {pid: ticks.get(pid, 0) / os.sysconf("SC_CLK_TCK") for pid in tree}


def tree_cpu_seconds(root: int) -> float:
    """Returns the CPU time of a process and of its descendants, whether they are running or have been waited for."""
    return sum(process_tree(root).values())
