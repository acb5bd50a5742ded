"""Tests of the record of the slow stages."""

import unittest

from slow_record import Pass, oldest, overdue, parse, render

RECORD = {
    "a/early": Pass("2026-01-09 23:00", "aaaa", "one", "1"),
    "b/middle": Pass("2026-01-10 01:00", "bbbb", "two", "1"),
    "a/late": Pass("2026-02-01 00:00", "cccc", "three", "1"),
}


class Record(unittest.TestCase):
    def test_the_record_reads_back(self):
        self.assertEqual(parse(render(RECORD)), RECORD)

    def test_a_damaged_line_is_named(self):
        with self.assertRaisesRegex(SystemExit, r"slow-stages.tsv:6: expected five fields"):
            parse(render(RECORD) + "<<<<<<< HEAD\n")

    def test_a_stage_is_as_old_as_its_oldest_part(self):
        self.assertEqual(oldest(RECORD, ["a/late", "b/middle"]), ["b/middle"])
        self.assertEqual(oldest(RECORD, ["a/late", "b/middle", "a/early"]), ["a/early", "a/late"])
        self.assertEqual(oldest(RECORD, [*RECORD, "b/new"]), ["b/new", "b/middle"])

    def test_a_long_stage_takes_several_turns(self):
        costs = {"a/1": "1000", "a/2": "2000", "a/3": "600"}
        record = {part: Pass(part, "aaaa", "one", cost) for part, cost in costs.items()}
        self.assertEqual(oldest(record, list(costs)), ["a/1", "a/3"])
        self.assertEqual(oldest(record, ["a/2", "a/3"]), ["a/2"])

    def test_each_part_must_have_passed_since_the_release_before_the_last(self):
        self.assertEqual(overdue(RECORD, [*RECORD, "b/new"], ["one", "two", "three"]), ["a/early", "b/new"])
