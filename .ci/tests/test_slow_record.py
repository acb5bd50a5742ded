"""Tests of the record of the slow stages."""

import unittest

from slow_record import Pass, oldest, overdue, parse, render

RECORD = {
    "early": Pass("2026-01-09 23:00", "aaaa", "one", "1", "2"),
    "middle": Pass("2026-01-10 01:00", "bbbb", "two", "1", "2"),
    "late": Pass("2026-02-01 00:00", "cccc", "three", "1", "2"),
}


class Record(unittest.TestCase):
    def test_the_record_reads_back(self):
        self.assertEqual(parse(render(RECORD)), RECORD)

    def test_a_damaged_line_is_named(self):
        with self.assertRaisesRegex(SystemExit, r"slow-stages.tsv:6: expected six fields"):
            parse(render(RECORD) + "<<<<<<< HEAD\n")

    def test_a_stage_that_never_passed_is_the_oldest(self):
        self.assertEqual(oldest(RECORD, ["late", "early", "middle"]), "early")
        self.assertEqual(oldest(RECORD, ["early", "new"]), "new")

    def test_each_stage_must_have_passed_since_the_release_before_the_last(self):
        self.assertEqual(overdue(RECORD, [*RECORD, "new"], ["one", "two", "three"]), ["early", "new"])
