"""ext4 with default mount options, on a sparse image in memory."""

from __future__ import annotations

import errno
import os
import re
import tempfile
from contextlib import suppress
from pathlib import Path

from .common import WORK, NotReached, call, until

BLOCK = 4096
POOL_SIZE = "4g"
# In the output of `filefrag -v`: the first block of an extent, its length and its flags.
EXTENT = re.compile(r"(?m)^ *\d+: *\d+\.\. *\d+: *(\d+)\.\. *\d+: *(\d+):(.*)")


def new_image() -> Path:
    """Returns a path in a new tmpfs, whose size can be limited without affecting other disks."""
    pool = Path(tempfile.mkdtemp(dir=WORK))
    call("mount", "-t", "tmpfs", "-o", f"size={POOL_SIZE},huge=never", "pool", pool)
    return pool / "image"


class Disk:
    """A file system. A node sees its directory `data`."""

    def __init__(self) -> None:
        self.root = Path(tempfile.mkdtemp(dir=WORK))
        self.data, self.image = self.root / "data", new_image()
        self.saved: dict[int, bytes] = {}
        self.errors = 0
        call("truncate", "-s", "2G", self.image)
        options = "lazy_itable_init=0,lazy_journal_init=0"
        call("mkfs.ext4", "-q", "-b", BLOCK, "-N", 65536, "-m", 0, "-e", "continue", "-J", "size=16", "-E", options, self.image)
        self.mount()
        self.data.mkdir(mode=0o700)

    def mount(self) -> None:
        # The kernel frees this kind of loop device with its last mount, so none outlives the namespace.
        call("mount", "-t", "ext4", "-o", "loop", self.image, self.root)
        number = self.root.stat().st_dev
        self.device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()

    def discard(self) -> None:
        call("umount", "--lazy", self.root, self.image.parent)

    def sync(self) -> None:
        call("sync", "--file-system", self.root)

    def snapshot(self) -> Path:
        """Copies what the device holds. That excludes the page cache, but includes every write that the kernel has issued."""
        copy = new_image()

        def is_copied() -> bool:
            before = (self.device / "stat").read_text().split()[4:9]
            call("cp", "--sparse=auto", self.image, copy)
            return before[-1] == "0" and before == (self.device / "stat").read_text().split()[4:9]

        if not until(is_copied, 30):
            raise NotReached("the disk did not become idle")
        return copy

    def restore(self, snapshot: Path) -> None:
        """Mounts a snapshot, which replays its journal."""
        self.discard()
        self.image = snapshot
        self.mount()

    def is_read_only(self) -> bool:
        try:
            os.setxattr(self.root, "user.probe", os.urandom(4))
        except OSError as error:
            return error.errno != errno.ENOSPC
        return False

    def fill(self, leaves: int) -> bool:
        """Uses all but `leaves` bytes, and returns whether that worked."""
        with (self.root / "filler").open("ab") as filler:
            for _ in range(3):
                with suppress(OSError):
                    os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, self.available() - leaves)
        return self.available() < leaves + BLOCK

    def available(self) -> int:
        return os.statvfs(self.root).f_bavail * BLOCK

    def free(self) -> None:
        (self.root / "filler").unlink(missing_ok=True)

    def count_errors(self) -> int:
        return sum(int(Path("/sys/fs/ext4", self.device.name, it).read_text()) for it in ("warning_count", "errors_count"))

    def fail(self, with_journal: bool) -> None:
        """Makes the device reject writes of file data, like a full thin pool: their blocks become holes in a full tmpfs."""
        files = [it for it in self.data.rglob("*") if it.is_file() and not it.is_symlink()]
        # While its blocks are holes, a file must be read from the page cache.
        for file in files:
            file.read_bytes()
        # A loop device takes a short write for a success, so no free block may be stored either.
        call("fstrim", self.root)
        found = EXTENT.findall(call("filefrag", "-v", *files)) if files else []
        extents = [(int(first), int(length), "unwritten" in flags) for first, length, flags in found if "delalloc" not in flags]
        journal = re.findall(r"\):(\d+)-(\d+)", call("debugfs", "-R", "stat <8>", self.image))
        with self.image.open("r+b") as image:
            for first, last in journal:
                start, length = int(first), int(last) - int(first) + 1
                os.posix_fallocate(image.fileno(), start * BLOCK, length * BLOCK)
                extents += [(start, length, False)] * with_journal
            for start, length, is_unwritten in extents:
                if not is_unwritten:
                    self.saved[start * BLOCK] = os.pread(image.fileno(), length * BLOCK, start * BLOCK)
                call("fallocate", "--punch-hole", "-o", start * BLOCK, "-l", length * BLOCK, self.image)
        pool, self.errors = os.statvfs(self.image.parent), self.count_errors()
        call("mount", "-o", f"remount,size={(pool.f_blocks - pool.f_bfree) * pool.f_frsize}", self.image.parent)

    def repair(self) -> bool:
        """Undoes `fail`, and returns whether ext4 has seen a write fail."""
        with_errors = self.count_errors() > self.errors
        call("mount", "-o", f"remount,size={POOL_SIZE}", self.image.parent)
        with self.image.open("r+b") as image:
            while self.saved:
                offset, data = self.saved.popitem()
                os.pwrite(image.fileno(), data, offset)
        return with_errors or self.is_read_only()
