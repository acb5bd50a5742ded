"""Tests the check on small crates: each change to a released crate must be accepted or refused."""

import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).parent
RELEASED = """
pub struct Record { pub runs: u32 }
#[non_exhaustive] pub struct Options { pub jobs: u32 }
pub enum Ending { Valid, Invalid { at: u64 } }
pub trait Pack { fn name(&self) -> &str; }
#[derive(Clone)] pub struct Plan(u32);
impl Plan { pub fn run(&self, options: &Options) -> Record { Record { runs: self.0 + options.jobs } } }
#[doc(hidden)] pub fn old_name() {}
"""


class Check(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "rust-released.txt").touch()
        (self.dir / "rust-unreleased.txt").touch()
        self.assertEqual(self.check(RELEASED, "--release"), "")

    def check(self, source, *options):
        """Returns the errors, which are empty exactly if the check passes."""
        (self.dir / "api.rs").write_text(source)
        rustdoc = [HERE / "rustdoc-json", "--edition=2024", "--cap-lints=allow", "-o", self.dir, self.dir / "api.rs"]
        subprocess.run(rustdoc, check=True)
        command = [HERE / "check.py", self.dir / "api.json", "--listings", self.dir, *options]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 1 if result.stderr else 0)
        return result.stderr

    def test_breaking_changes_are_refused_even_with_write(self):
        for old, new, named in [
            ("pub runs: u32", "runs: u32", "field runs: u32"),
            ("pub runs: u32 }", "pub runs: u32, cause: u8 }", "only {runs}"),
            ("Valid,", "Valid, Unknown,", "only Invalid, Valid"),
            ("at: u64", "at: u32", "field Invalid.at: u64"),
            ("at: u64", "at: u64, why: u8", "only Invalid.{at}"),
            ("-> &str;", "-> &str; fn port(&self);", "requires port"),
            ("#[derive(Clone)]", "", "impl Clone"),
            ("Plan(u32)", "Plan(u32, std::rc::Rc<u8>)", "impl Send"),
            ("options: &Options", "options: Options", "fn run(self: &Self, &Options) -> Record"),
            ("pub fn old_name", "fn old_name", "api::old_name"),
        ]:
            with self.subTest(new):
                self.assertIn(named, self.check(RELEASED.replace(old, new), "--write"))

    def test_moves_and_internal_items_change_nothing(self):
        moved = f"mod compat {{ {RELEASED} }} pub use compat::*;"
        internal = "#[doc(hidden)] pub mod internal { pub struct Finding { pub at: u8 } }"
        method = "impl Plan { #[doc(hidden)] pub fn note(&self, _: internal::Finding) {} }"
        self.assertEqual(self.check(moved + internal + method), "")

    def test_compatible_additions_need_a_review(self):
        for source in [
            RELEASED.replace("pub jobs: u32", "pub jobs: u32, pub budget: u32"),
            RELEASED.replace("-> &str;", '-> &str { "" } fn port(&self) {}'),
            RELEASED.replace("Record", "Summary") + "#[deprecated] pub type Record = Summary;",
        ]:
            with self.subTest(source):
                self.assertIn("rust-unreleased.txt", self.check(source))
                self.assertEqual(self.check(source, "--write"), "")
                self.assertEqual(self.check(source), "")

    def test_new_types_are_neither_exhaustive_nor_internal(self):
        for addition, named in [
            ("pub enum Kind { Crash }", "non_exhaustive"),
            ("pub struct Goal { pub count: u32 }", "non_exhaustive"),
            ("pub mod internal { pub struct Goal; } pub fn goal() -> internal::Goal { internal::Goal }", "expose an internal type"),
        ]:
            with self.subTest(addition):
                self.assertIn(named, self.check(RELEASED + addition, "--write"))
