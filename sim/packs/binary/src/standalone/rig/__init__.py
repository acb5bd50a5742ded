"""Performs faults on real processes, TCP and ext4. It uses only its own namespaces and image files."""

from .host import Program
from .main import main
from .node import Node
from .pair import Race
from .run import Run
from .symptoms import Exit, FailedCommand, LostWrite, MalformedResult, NoService, UnequalReplicas

__all__ = ["Exit", "FailedCommand", "LostWrite", "MalformedResult", "NoService", "Node", "Program", "Race", "Run", "UnequalReplicas", "main"]
