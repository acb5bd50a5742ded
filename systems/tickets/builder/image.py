"""Turns the changes to a directory into layers, and writes them as a `docker save` archive or an OCI layout."""

import gzip
import hashlib
import io
import json
import shutil
import tarfile
from pathlib import Path

from debian import run

OCI = "application/vnd.oci.image"


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


class Image:
    """An image under construction. Its root shares files with its parent's, so replace a file instead of writing to it."""

    def __init__(self, root: Path, parent: "Image | None" = None) -> None:
        self.root = root
        self.layers: list[bytes] = list(parent.layers) if parent else []
        self.owners: dict[str, int] = dict(parent.owners) if parent else {}
        self.config: dict[str, object] = dict(parent.config) if parent else {}
        if parent:
            run("cp", "--archive", "--link", parent.root, root)
        else:
            root.mkdir()
        self.committed = self.versions()

    def versions(self) -> dict[str, str]:
        return dict(line.split("\t") for line in run("find", self.root, "-mindepth", "1", "-printf", r"%P\t%i %m %T@\n").splitlines())

    def replace(self, path: str) -> Path:
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        return file

    def write(self, path: str, text: str) -> None:
        self.replace(path).write_text(text)

    def link(self, path: str, target: str) -> None:
        self.replace(path).symlink_to(target)

    def copy(self, path: str, source: Path, mode: int = 0o755) -> None:
        shutil.copyfile(source, self.replace(path)).chmod(mode)

    def directory(self, path: str, owner: int = 0, mode: int = 0o755) -> None:
        (self.root / path).mkdir(parents=True, exist_ok=True)
        (self.root / path).chmod(mode)
        self.owners[path] = owner

    def add_user(self, name: str, number: int, home: str) -> None:
        for path, line in [("etc/passwd", f"{name}:x:{number}:{number}::{home}:/bin/sh\n"), ("etc/group", f"{name}:x:{number}:\n")]:
            self.write(path, (self.root / path).read_text() + line)

    def commit(self) -> None:
        """Adds a layer with the changes since the last one. Its times are fixed, so equal files give an equal digest."""

        def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
            entry.uid = entry.gid = self.owners.get(entry.name, 0)
            entry.uname = entry.gname = ""
            entry.mtime = 1_700_000_000
            return entry

        current, layer = self.versions(), io.BytesIO()
        with tarfile.open(fileobj=layer, mode="w") as tar:
            for name in sorted(current):
                if current[name] != self.committed.get(name):
                    tar.add(self.root / name, name, recursive=False, filter=normalize)
            for removed in map(Path, sorted(self.committed.keys() - current.keys())):
                if (self.root / removed.parent).is_dir():
                    tar.addfile(tarfile.TarInfo(str(removed.with_name(f".wh.{removed.name}"))))
        self.layers.append(layer.getvalue())
        self.committed = current

    def configuration(self) -> bytes:
        rootfs = {"type": "layers", "diff_ids": [f"sha256:{sha256(layer)}" for layer in self.layers]}
        return json.dumps({"architecture": "amd64", "os": "linux", "config": self.config, "rootfs": rootfs}).encode()

    def save_archive(self, path: Path, name: str) -> None:
        self.commit()
        config = self.configuration()
        layers = {f"{sha256(layer)}/layer.tar": layer for layer in self.layers}
        manifest = [{"Config": f"{sha256(config)}.json", "RepoTags": [name], "Layers": list(layers)}]
        with tarfile.open(path, "w") as tar:
            for member, data in {**layers, f"{sha256(config)}.json": config, "manifest.json": json.dumps(manifest).encode()}.items():
                entry = tarfile.TarInfo(member)
                entry.size = len(data)
                tar.addfile(entry, io.BytesIO(data))
        print(f"{name}: {path}")

    def save_layout(self, path: Path, name: str) -> None:
        def blob(kind: str, data: bytes) -> dict[str, object]:
            digest = sha256(data)
            (path / "blobs/sha256" / digest).write_bytes(data)
            return {"mediaType": f"{OCI}.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

        self.commit()
        (path / "blobs/sha256").mkdir(parents=True, exist_ok=True)
        # Compressing the large lower layers would take longer than building them.
        layers = [blob("layer.v1.tar", layer) for layer in self.layers[:-1]]
        layers.append(blob("layer.v1.tar+gzip", gzip.compress(self.layers[-1], 1, mtime=0)))
        manifest = {"schemaVersion": 2, "config": blob("config.v1+json", self.configuration()), "layers": layers}
        entry = {**blob("manifest.v1+json", json.dumps(manifest).encode()), "annotations": {"org.opencontainers.image.ref.name": name}}
        (path / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
        (path / "oci-layout").write_text(json.dumps({"imageLayoutVersion": "1.0.0"}))
        print(f"{name}: {path}")
