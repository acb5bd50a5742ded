"""Builds the images of compose.yaml from Debian's packages, without Docker or privileges.

Usage: python3 builder/build.py [DIRECTORY]

It needs Debian 12 with current package lists, and the packages bzip2, make, musl-tools and patch.
"""

import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from debian import Apt, run
from image import Image

HERE = Path(__file__).resolve().parent
PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
BASE = "base-files base-passwd bash coreutils dash diffutils findutils gosu grep hostname libc-bin netbase sed tar tini tzdata util-linux".split()
APPLETS = "ash cat chown echo env grep hostname httpd id kill ls mkdir nc nslookup ps rm sleep test touch true wget".split()
BUSYBOX_FEATURES = "ASH_ECHO ASH_TEST BUSYBOX FEATURE_HTTPD_SETUID FEATURE_SH_MATH LFS SH_IS_ASH".split()


class Builder:
    def __init__(self, work: Path) -> None:
        self.work = work
        self.apt = Apt(work)
        self.base_packages = self.apt.with_dependencies(BASE)
        self.base = base = Image(work / "base")
        self.apt.unpack(self.base_packages, base.root)
        for name in ["passwd", "group"]:
            base.copy(f"etc/{name}", base.root / f"usr/share/base-passwd/{name}.master", 0o644)
        base.copy("etc/nsswitch.conf", base.root / "usr/share/libc-bin/nsswitch.conf", 0o644)
        shutil.rmtree(base.root / "var/run", ignore_errors=True)
        base.link("var/run", "/run")
        base.link("usr/bin/awk", "mawk")
        base.link("etc/localtime", "/usr/share/zoneinfo/Etc/UTC")
        base.config = {"Env": [PATH], "Cmd": ["bash"]}
        base.commit()

    def debian(self, name: str, *packages: str) -> Image:
        """Starts an image with the base layer and a layer of packages."""
        image = Image(self.work / name, self.base)
        self.apt.unpack(self.apt.with_dependencies([*BASE, *packages]) - self.base_packages, image.root)
        run("/sbin/ldconfig", "-X", "-r", image.root)
        shutil.rmtree(image.root / "var/cache/ldconfig", ignore_errors=True)
        image.commit()
        return image

    def nginx(self) -> Image:
        image = self.debian("nginx", "nginx")
        image.add_user("nginx", 101, "/nonexistent")
        shutil.rmtree(image.root / "etc/nginx/sites-available")
        image.copy("etc/nginx/nginx.conf", HERE / "nginx.conf", 0o644)
        image.link("var/log/nginx/access.log", "/dev/stdout")
        image.link("var/log/nginx/error.log", "/dev/stderr")
        image.config.update(Cmd=["nginx", "-g", "daemon off;"], StopSignal="SIGQUIT")
        return serve(image, "nginx.sh", 80)

    def postgres(self) -> Image:
        image = self.debian("postgres", "postgresql-15")
        data = "var/lib/postgresql/data"
        image.add_user("postgres", 999, "/var/lib/postgresql")
        image.directory(data)
        env = [f"{PATH}:/usr/lib/postgresql/15/bin", f"PGDATA=/{data}", "LANG=C.UTF-8"]
        image.config.update(Cmd=["postgres"], Env=env, Volumes={f"/{data}": {}}, StopSignal="SIGINT")
        return serve(image, "postgres.sh", 5432)

    def redis(self) -> Image:
        image = self.debian("redis", "redis-server")
        image.add_user("redis", 999, "/data")
        image.directory("data", owner=999)
        image.config.update(Cmd=["redis-server"], WorkingDir="/data", Volumes={"/data": {}})
        return serve(image, "redis.sh", 6379)

    def app(self) -> Image:
        image = self.debian("app", "python3-psycopg2", "python3-redis")
        libraries = [image.root / "usr/lib/python3", image.root / "usr/lib/python3.11"]
        run(image.root / "usr/bin/python3", "-Bm", "compileall", "-q", "--invalidation-mode=unchecked-hash", "-s", image.root, "-p/", *libraries)
        image.commit()
        image.add_user("app", 1000, "/app")
        image.directory("srv/receipts")
        for file in (HERE.parent / "app").glob("*.py"):
            image.copy(f"app/{file.name}", file, 0o644)
        image.config.update(Cmd=["python3", "api.py"], Env=[PATH, "PYTHONUNBUFFERED=1"], WorkingDir="/app")
        return serve(image, "app.sh", 8000)

    def busybox(self) -> Image:
        """BusyBox, linked dynamically with musl as in Alpine. Debian's own build uses glibc."""
        source = self.apt.source("busybox")
        make = ["env", "KCONFIG_NOTIMESTAMP=1", "make", "--silent", "CC=musl-gcc", "HOSTCFLAGS=-w"]
        run(*make, "allnoconfig", cwd=source)
        options = "|".join(APPLETS + BUSYBOX_FEATURES).upper()
        config = source / ".config"
        config.write_text(re.sub(f"# (CONFIG_({options})) is not set", r"\1=y", config.read_text()))
        # Empty lines accept the defaults of the options that these enable.
        run(*make, "oldconfig", cwd=source, stdin="\n" * 1000)
        # musl-gcc does not search the kernel's headers.
        run(*make, "EXTRA_CFLAGS=-w -idirafter /usr/include -idirafter /usr/include/x86_64-linux-gnu", "busybox", cwd=source)
        image = Image(self.work / "busybox")
        image.copy("lib/ld-musl-x86_64.so.1", Path("/lib/ld-musl-x86_64.so.1"))
        image.copy("bin/busybox", source / "busybox")
        for applet in [*APPLETS, "sh"]:
            image.link(f"bin/{applet}", "/bin/busybox")
        image.write("etc/passwd", "")
        image.write("etc/group", "")
        image.add_user("root", 0, "/")
        image.add_user("nobody", 65534, "/")
        image.directory("tmp", mode=0o1777)
        image.config = {"Env": [PATH], "Cmd": ["sh"]}
        return image


def serve(image: Image, entry_point: str, port: int) -> Image:
    image.copy("usr/local/bin/entrypoint.sh", HERE / entry_point)
    image.config.update(Entrypoint=["entrypoint.sh"], ExposedPorts={f"{port}/tcp": {}})
    return image


def main() -> None:
    out = Path(sys.argv[1]) if len(sys.argv) > 1 else HERE.parent / "images"
    out.mkdir(parents=True, exist_ok=True)
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as work:
        builder = Builder(Path(work))
        builder.nginx().save_archive(out / "nginx.tar", "tickets-nginx:1.22")
        builder.postgres().save_layout(out / "postgres", "tickets-postgres:15")
        builder.redis().save_layout(out / "redis", "tickets-redis:7")
        app = builder.app()
        app.save_archive(out / "app-1.0.tar", "tickets-app:1.0")
        run("patch", "-p1", "--input", HERE.parent / "fix.patch", cwd=app.root)
        app.save_archive(out / "app-1.1.tar", "tickets-app:1.1")
        builder.busybox().save_layout(out / "busybox", "tickets-busybox:musl")


if __name__ == "__main__":
    main()
