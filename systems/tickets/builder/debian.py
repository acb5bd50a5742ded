"""Downloads Debian's packages from the configured apt sources, and unpacks them without installing anything."""

import os
import re
import subprocess
from pathlib import Path

# Dependencies that serve only the packages' installation scripts, or PostgreSQL's optional JIT compiler.
UNUSED = re.compile(r".*perl.*|adduser|debconf|dpkg|iproute2|libc-l10n|libllvm.*|libz3.*|locales|passwd|postgresql.*-common|ucf|usrmerge")
MERGED = ["bin", "sbin", "lib", "lib64"]


def run(*command: str | Path, cwd: Path | None = None, stdin: str = "") -> str:
    return subprocess.check_output(command, cwd=cwd, input=stdin, text=True, env={**os.environ, "LC_ALL": "C"})


class Apt:
    """apt, on a system on which nothing is installed."""

    def __init__(self, work: Path) -> None:
        self.work = work
        (work / "status").touch()

    def get(self, *args: str) -> str:
        state = [f"-oDir::State::status={self.work}/status", f"-oDir::Cache={self.work}", "-oDir::Cache::pkgcache=packages.bin"]
        return run("apt-get", "-oAPT::Sandbox::User=root", *state, *args, cwd=self.work)

    def with_dependencies(self, packages: list[str]) -> set[str]:
        plan = self.get("install", "--simulate", "--no-install-recommends", *packages)
        return {name for name in re.findall(r"^Inst (\S+)", plan, re.MULTILINE) if not UNUSED.fullmatch(name)}

    def unpack(self, packages: set[str], root: Path) -> None:
        """Unpacks packages below `root`, with a merged /usr and without documentation."""
        for name in MERGED:
            (root / "usr" / name).mkdir(parents=True, exist_ok=True)
            if not (root / name).is_symlink():
                (root / name).symlink_to(f"usr/{name}")
        self.get("download", *packages)
        omitted = [f"--exclude=./usr/share/{name}" for name in ["doc", "info", "locale", "man"]] + ["--exclude=bitcode", "--exclude=llvmjit*"]
        for package in sorted(packages):
            (archive,) = self.work.glob(f"{package}_*.deb")
            files = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", archive])
            subprocess.run(["tar", "-xp", "--no-same-owner", "--keep-directory-symlink", *omitted], cwd=root, input=files, check=True)

    def source(self, package: str) -> Path:
        """Returns a directory with the upstream source of a package."""
        archives = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE)", "Label: Debian").splitlines()
        key = "/usr/share/keyrings/debian-archive-keyring.gpg"
        (self.work / "sources.list").write_text("".join(f"deb-src [signed-by={key}] {archive} main\n" for archive in sorted(set(archives))))
        (self.work / "lists/partial").mkdir(parents=True, exist_ok=True)
        sources = [f"-oDir::Etc::SourceList={self.work}/sources.list", "-oDir::Etc::SourceParts=-", f"-oDir::State::Lists={self.work}/lists"]
        self.get(*sources, "update")
        self.get(*sources, "source", "--download-only", package)
        directory = self.work / f"{package}-source"
        directory.mkdir()
        run("tar", "-xf", min(self.work.glob(f"{package}_*.orig.tar.*")), "--strip-components=1", cwd=directory)
        return directory
