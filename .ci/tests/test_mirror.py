"""Tests that a run in the mirror has the result of a fresh clone, with real cargo builds of a tiny package."""

import contextlib
import io
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import mirror
from slow_record import tested_commit

CI = Path(mirror.__file__).parent
MANIFEST = '[package]\nname = "tiny"\nedition = "2021"\n[workspace]\n'
MAIN = 'mod value;\nfn main() { println!("{}", value::VALUE); }\n'


class Checkout(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.source, self.cache = self.top / "source", self.top / "cache"
        self.tree = self.cache / "tree"
        self.source.mkdir()
        self.git("init", "--quiet", "--initial-branch=work")
        self.commit({"Cargo.toml": MANIFEST, ".gitignore": "/target\n/ignored\n", "src/main.rs": MAIN, "src/value.rs": "pub const VALUE: u8 = 1;"})

    def git(self, *arguments):
        settings = ["user.name=test", "user.email=test@example.org", "advice.detachedHead=false", "init.defaultBranch=work"]
        return mirror.git(self.source, *(word for setting in settings for word in ("-c", setting)), *arguments)

    def write(self, files, directory=None):
        for name, text in files.items():
            mirror.write((directory or self.source) / name, "program" if text.startswith("#!") else "file", text.encode())

    def commit(self, files):
        self.write(files)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "change")

    def sync(self, compiler="1"):
        mirror.mirror(self.source, self.cache, compiler)


class Commits(Checkout):
    def test_a_shallow_source_does_not_leave_the_mirror_shallow(self):
        self.commit({"more": ""})
        self.git("clone", "--quiet", "--depth", "1", self.source.as_uri(), str(self.top / "shallow"))
        for _ in range(2):
            mirror.mirror(self.top / "shallow", self.cache, "1")
        self.sync()
        self.assertEqual(mirror.git(self.tree, "rev-list", "--count", "HEAD").strip(), "2")

    def test_the_record_marks_a_commit_whose_files_were_edited(self):
        self.commit({".ci/slow-stages.tsv": ""})
        commit = self.git("rev-parse", "--short=8", "HEAD").strip()
        self.write({".ci/slow-stages.tsv": "a pass"})
        self.assertEqual(tested_commit(self.source), commit)
        self.write({"src/value.rs": ""})
        self.assertEqual([tested_commit(self.source), tested_commit(self.top)], [f"{commit}+", "-"])


class Builds(Checkout):
    def run_cargo(self, directory):
        environment = {**os.environ, "CARGO_TARGET_DIR": str(directory / "target")}
        return subprocess.run(["cargo", "run", "--offline"], cwd=directory, env=environment, capture_output=True, text=True)

    def assert_like_a_fresh_clone(self, expected):
        """`expected` is the program's output, or None if it must not compile."""
        self.sync()
        clone = self.top / "clone"
        shutil.rmtree(clone, ignore_errors=True)
        self.git("clone", "--quiet", ".", str(clone))
        for directory in (self.tree, clone):
            done = self.run_cargo(directory)
            self.assertEqual(done.stdout.strip() if done.returncode == 0 else None, expected, done.stderr)
        self.assertEqual(mirror.git(self.tree, "rev-parse", "HEAD"), mirror.git(clone, "rev-parse", "HEAD"))

    def test_another_clone_of_the_same_commit_compiles_nothing(self):
        self.assert_like_a_fresh_clone("1")
        log = (self.tree / ".git/logs/HEAD").read_text()
        self.source = self.top / "clone"
        self.sync()
        done = self.run_cargo(self.tree)
        self.assertEqual(done.stdout, "1\n")
        self.assertNotIn("Compiling", done.stderr)
        self.assertEqual((self.tree / ".git/logs/HEAD").read_text(), log)

    def test_a_removed_file_is_missing_also_if_it_remains_untracked(self):
        self.assert_like_a_fresh_clone("1")
        self.git("rm", "--quiet", "src/value.rs")
        self.commit({})
        self.assert_like_a_fresh_clone(None)
        self.write({"src/value.rs": "pub const VALUE: u8 = 1;"})
        self.assert_like_a_fresh_clone(None)

    def test_an_older_commit_with_older_files_is_built_again(self):
        self.commit({"src/value.rs": "pub const VALUE: u8 = 2;"})
        self.assert_like_a_fresh_clone("2")
        self.git("switch", "--quiet", "--detach", "HEAD~")
        os.utime(self.source / "src/value.rs", (0, 0))
        self.assert_like_a_fresh_clone("1")

    def test_a_second_file_for_a_module_is_an_error(self):
        self.assert_like_a_fresh_clone("1")
        self.commit({"src/value/mod.rs": ""})
        self.assert_like_a_fresh_clone(None)


class Files(Checkout):
    def files(self, directory):
        return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file() and ".git" not in path.parts}

    def test_only_builds_and_tools_outlast_a_run(self):
        self.sync()
        tracked = self.files(self.tree)
        kept = {"debug/.cargo-lock", "debug/build/a/1/out/a-1", "cross/arm/debug/.cargo-lock", "ci-tools/etcd/bin"}
        results = {"debug/a", "debug/examples/b", "tmp/debug/.cargo-lock", "package/a.crate", "dist/a.whl", "cross/arm/debug/a"}
        self.write({f"target/{name}": "" for name in kept | results}, self.tree)
        self.write({"reports/run.json": "", "ignored": "", "src/stray.rs": "", "src/main.rs": "changed by a stage"}, self.tree)
        self.sync()
        self.assertEqual(self.files(self.tree), tracked | {f"target/{name}" for name in kept})
        self.assertEqual((self.tree / "src/main.rs").read_text(), MAIN)
        self.assertEqual(list((self.tree / "target/tmp").iterdir()), [])

    def test_a_directory_with_other_files_is_not_used(self):
        self.write({"precious": ""}, self.tree)
        with self.assertRaisesRegex(SystemExit, "was not made by .ci/run"):
            self.sync()
        self.assertEqual(self.files(self.tree), {"precious"})

    def test_edits_and_added_files_count_before_their_commit(self):
        self.write({"src/value.rs": "edited", "added": "", "untracked": "", "ignored": ""})
        self.git("add", "added")
        (self.source / "src/main.rs").unlink()
        self.sync()
        self.assertEqual(self.files(self.tree), {"Cargo.toml", ".gitignore", "src/value.rs", "added"})
        self.assertEqual(set(mirror.git(self.tree, "ls-files").split()), self.files(self.tree))
        self.assertEqual((self.tree / "src/value.rs").read_text(), "edited")

    def test_an_entry_can_change_its_kind(self):
        entry, copy = self.source / "entry", self.tree / "entry"
        for kind in ("file", "program", "link", "directory", "link", "file", "directory", "file"):
            mirror.remove(entry)
            mirror.write(entry / "value.rs" if kind == "directory" else entry, kind, b"src")
            self.commit({})
            self.sync()
            self.assertEqual(mirror.read(copy), mirror.read(entry), kind)
            self.assertEqual(mirror.read(copy / "value.rs"), mirror.read(entry / "value.rs"), kind)

    def test_a_new_example_system_makes_its_bundler_run(self):
        self.commit({str(mirror.BUNDLER): "", "systems/old/a.yaml": ""})
        self.sync()
        os.utime(self.tree / mirror.BUNDLER, (0, 0))
        for name, is_rewritten in (("systems/old/b.yaml", False), ("systems/new/a.yaml", True)):
            self.commit({name: ""})
            self.sync()
            self.assertEqual((self.tree / mirror.BUNDLER).stat().st_mtime > 0, is_rewritten)
        self.assertTrue((CI.parent / mirror.BUNDLER).is_file())

    def test_builds_are_dropped_for_a_new_compiler_an_earlier_clock_or_their_size(self):
        def keeps_builds(compiler="1"):
            self.write({"target/debug/.cargo-lock": "a"}, self.tree)
            self.sync(compiler)
            return (self.tree / "target/debug").exists()

        self.sync()
        self.assertTrue(keeps_builds())
        with mock.patch.object(mirror, "MAX_BYTES", 0):
            self.assertFalse(keeps_builds())
        os.utime(self.cache / "compiler", (1 << 33, 1 << 33))
        self.assertFalse(keeps_builds())
        self.assertFalse(keeps_builds("2"))


class Runs(Checkout):
    """Runs the real `.ci/run` with made-up stages."""

    def start(self, stages, *arguments):
        scripts = {f".ci/{name}": (CI / name).read_text() for name in ("run", "in-mirror", "mirror.py", "slow_record.py")}
        stages = {f".ci/stages/{name}.sh": text for name, text in stages.items()}
        self.commit({**scripts, **stages, ".ci/slow-stages.tsv": "", ".ci/fixtures/releases.txt": "one\ntwo\n"})
        environment = {**os.environ, "SQUALL_CI_CACHE": str(self.cache)}
        command = [self.source / ".ci/run", *arguments]
        return self.enterContext(subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))

    def test_only_the_slow_parts_that_pass_are_recorded_in_the_checkout(self):
        stages = {"a/one": "exit 3", "a/two": "pwd", "b": "true", "benchmarks/one": "true", "c/one": "echo SKIPPED: no tool", "d/one": "true"}
        run = self.start(stages, "a", "b", "benchmarks/one", "c", "d/one")
        output = run.communicate()[0]
        self.assertEqual(run.returncode, 1, output)
        self.assertIn(f"\n{self.tree.resolve()}\n", output)
        self.assertIn("stages: 4 passed, 2 failed", output)
        lines = (self.source / ".ci/slow-stages.tsv").read_text().splitlines()
        self.assertEqual([line.split("\t")[0] for line in lines if not line.startswith("#")], ["a/two", "d/one"])

    def test_a_signal_ends_the_stage_and_the_run(self):
        run = self.start({"a/one": "echo $$ started; exec sleep 1000"}, "oldest")
        stage = next(line for line in run.stdout if "started" in line).split()[0]
        run.send_signal(signal.SIGTERM)
        self.assertIn("Interrupted", run.communicate()[0])
        self.assertEqual(run.returncode, 130)
        state = Path(f"/proc/{stage}/stat")
        self.assertTrue(not state.exists() or ") Z " in state.read_text())
