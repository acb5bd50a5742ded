"""Tests the benchmark with a mock of Squall. Run `python3 -m unittest journeys.test_journeys` in the parent directory."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from argparse import ArgumentTypeError
from pathlib import Path
from unittest import mock

from catalog import ROOT
from runs import RunError, Squall

from journeys import caps, compare, process, results, stored
from journeys.journey import Journey
from journeys.results import PARTS, STEPS, Build, Result, Step
from journeys.rows import Bug, Row, signature, substitute

FUNCTIONS = r"""
save() {
  run=reports/runs/1/swarm/$1
  mkdir -p $run.partial-1 && touch $run.partial-1/plan.yaml && echo "$2" >$run.partial-1/report.txt
  echo '{"verdict": "invalid", "standard_fingerprint": "durable/lost"}' >$run.partial-1/verdict.json
  mv $run.partial-1 $run
}
record() {
  printf '{"scenario": "swarm", "seed": "%s", "verdict": "invalid", "cpu_s": 0, "findings": [{"cause": {"extent": "%s", "cpu_s": 0}}]}\n' \
    "$@" >>reports/runs/1/records.jsonl
}
spin() { while :; do :; done; }
"""
COMMANDS = {
    "init": "echo broken >code",
    "run": """echo '{"verdict": "valid", "cpu_s": 0}'""",
    "sweep": "save 1 other; save 2 intended; record 2 complete; sleep 60",
    "explain": """echo '{"cause": {"extent": "partial"}}'""",
    "keep": """mkdir -p scenarios/regressions; touch scenarios/regressions/journey.yaml; echo '{"runs": 1}'""",
    "verify": """printf '{"conclusion": "%s", "runs": 1}\\n' $(cat code)""",
}
BUG = Bug(signature("^durable/", "intended"), substitute("code", "broken", "fixed"))


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def program(self, **commands):
        cases = "".join(f"{name}) {code} ;;\n" for name, code in (COMMANDS | commands).items())
        path = self.work / "squall"
        path.write_text(f"#!/bin/sh\n{FUNCTIONS}case $1 in\n{cases}esac\n")
        path.chmod(0o755)
        return str(path)


class Journeys(InDirectory):
    def expect(self, statuses, bug=BUG, **commands):
        (self.work / "inputs").mkdir()
        journey = Journey(Squall(self.program(**commands), self.work), Row("init", bug), dict.fromkeys(STEPS, 0.3), lambda *_: None)
        with mock.patch("journeys.journey.POLL_SECONDS", 0.02):
            journey.measure(self.work / "inputs")
        self.assertEqual([it.status for it in journey.steps.values()], statuses.split(), journey.steps)
        self.assertEqual(process.descendants(), {})
        return journey

    def test_the_intended_bug_is_followed_to_its_fix(self):
        self.assertEqual(self.expect("reached " * 5).steps["bug"].note, "seed 2 of swarm")

    def test_another_bug_does_not_count(self):
        journey = self.expect("reached failed skipped skipped skipped", sweep="save 1 other; exit 1")
        self.assertIn("other failures: durable/lost", journey.steps["bug"].note)

    def test_a_bug_in_the_first_run_needs_no_sweep(self):
        explain = COMMANDS["explain"].replace("partial", "complete")
        self.expect("reached " * 5, run=f"save 0 intended; {COMMANDS['run']}", sweep="exit 70", explain=explain)

    def test_a_partial_cause_does_not_count_and_does_not_end_the_journey(self):
        self.expect("reached reached failed reached reached", sweep="save 2 intended; record 2 partial; exit 1")

    def test_a_bug_counts_while_its_cause_is_being_tested(self):
        self.expect("reached reached capped reached reached", sweep="save 2 intended; spin")

    def test_an_unknown_conclusion_is_not_fixed(self):
        self.expect("reached " * 4 + "failed", verify="""echo '{"conclusion": "unknown", "reason": "too few runs"}'; exit 4""")

    def test_a_fix_that_changes_nothing_is_an_error(self):
        self.expect("reached " * 4 + "error", init="echo fixed >code")

    def test_a_false_alarm_is_not_a_verdict(self):
        self.expect("failed" + " skipped" * 4, bug=None, run=COMMANDS["run"].replace("valid", "invalid"))

    def test_a_crash_is_an_error(self):
        self.assertIn("code 70", self.expect("error" + " skipped" * 4, run="exit 70").steps["verdict"].note)

    def test_an_orphan_of_a_stopped_step_is_charged(self):
        journey = self.expect("capped" + " skipped" * 4, run="(spin &); sleep 60")
        self.assertGreaterEqual(journey.steps["verdict"].cpu_s, 0.3)
        self.assertGreater(journey.parts["unattributed"], 0.2)

    def test_an_idle_command_is_stopped(self):
        with mock.patch("journeys.journey.IDLE_SECONDS", 0.1):
            self.expect("error" + " skipped" * 4, run="sleep 60")

    def test_only_an_argument_turns_off_a_default(self):
        with mock.patch.dict(os.environ, SQUALL_CAUSES="0", SQUALL_CACHE="0"):
            self.assertFalse({"SQUALL_CAUSES", "SQUALL_CACHE"} & set(Squall("true", self.work).env))
        self.assertEqual(Squall("true", self.work, causes=False).env["SQUALL_CAUSES"], "0")

    def test_an_interruption_saves_the_finished_journeys(self):
        for row in ("postgresql", "built-in"):
            (self.work / f"journey-{row}").mkdir()
        options = ["--installed", self.work, "--out", self.work / "out", "--row", "postgresql", "--row", "built-in"]
        command = [sys.executable, ROOT / "measure-journeys", self.program(examples="sleep 60"), *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as script:
            next(line for line in script.stderr if line.startswith("built-in"))
            script.send_signal(signal.SIGTERM)
            self.assertIn("no result for built-in", script.communicate()[0])
        self.assertEqual(script.returncode, 130)
        self.assertIn("using the stored result", subprocess.run(command[:-2], capture_output=True, text=True, check=True).stderr)


class Files(InDirectory):
    def test_each_cost_in_a_record_is_counted_once(self):
        records = [
            {"verdict": "valid", "cpu_s": 1},
            {"verdict": "valid", "cpu_s": 2, "made": {"twice": True}},
            {"verdict": "invalid", "cpu_s": 4, "made": {"twice": True}, "findings": [{"cause": {"cpu_s": 8}}, {}]},
        ]
        path = self.work / "records.jsonl"
        path.write_text("".join(json.dumps(it) + "\n" for it in records) + '{"unfinished')
        self.assertEqual(stored.run_costs(stored.json_lines(path)), {"search": 1, "rechecked runs": 2, "failing runs": 4, "causes": 8})

    def test_results_are_read_back_and_other_files_are_rejected(self):
        path = self.work / "build.json"
        build("reached", 1).save(path)
        self.assertEqual(results.load(path), build("reached", 1))
        for text in ("", "[]", '{"format": 1}', path.read_text().replace('"format": 1', '"format": 2')):
            path.write_text(text)
            self.assertRaises(RunError, results.load, path)


def build(status, cpu_s, cap=300):
    steps = dict.fromkeys(STEPS, Step(status, cpu_s, "a reason"))
    return Build("hash", {"etcd": Result(steps, dict.fromkeys(PARTS, 0), 1, dict.fromkeys(STEPS, cap), "inputs", "processor")})


class Comparisons(unittest.TestCase):
    def test_a_lost_step_or_an_empty_comparison_fails_the_check(self):
        for old, new, count in [("reached", "reached", 0), ("capped", "reached", 0), ("reached", "failed", 5), ("capped", "capped", 1)]:
            self.assertEqual(len(compare.regressions({"old": build(old, 1), "new": build(new, 9)}, ["etcd"])), count)
        self.assertEqual(compare.regressions({"old": Build(""), "new": build("reached", 1)}, ["etcd"]), ["etcd: old has no result"])

    def test_the_ratio_to_a_capped_step_is_a_bound(self):
        text = compare.report({"old": build("capped", 40, cap=40), "new": build("reached", 10)}, ["etcd"])
        for expected in ("> 40.0", "10.0 (< 0.25x)", "a reason", "differs from the first build in its caps"):
            self.assertIn(expected, text)
        self.assertNotIn("median", text)
        self.assertIn("median to FIXED 0.25x", compare.report({"old": build("reached", 40), "new": build("reached", 10)}, ["etcd"]))


class Caps(unittest.TestCase):
    def test_the_last_matching_cap_applies(self):
        parsed = [caps.parse(it) for it in ("9", "bug=2", "shop=3", "etcd.keep=4")]
        self.assertEqual(list(caps.of_row(parsed, "etcd").values()), [9, 2, 9, 4, 9])
        self.assertEqual(list(caps.of_row(parsed, "shop").values()), [3] * 5)

    def test_invalid_caps_are_rejected(self):
        for text in ("0", "nan", "inf", "5s", "bugs=5", "bug.etcd=5"):
            self.assertRaises(ArgumentTypeError, caps.parse, text)
