"""Tests the parts of the runtime that need no root."""

import math
import unittest

from rig import calls, grpc, resp, s3, sql, web
from rig.clients import Record
from rig.common import Malformed
from rig.pair import pattern_of, values
from rig.symptoms import contradiction, is_visible


def record(op, began, succeeded=math.inf, value=None, result=None, is_open=False, workload="register"):
    return Record({"workload": workload, "op": op, "key": "k", "value": value}, began, succeeded, is_open, result, "refused" * (succeeded == math.inf))


class LostWrites(unittest.TestCase):
    def test_a_register_may_show_any_write_that_was_not_certainly_replaced(self):
        first, second = record("write", 0, 1, "a"), record("write", 2, 3, "b")
        for writes, result, is_lost in [
            ([first, second], "b", False),
            ([first, second], "a", True),
            ([first, second], None, True),
            ([first, second], "c", True),
            ([record("write", 0, 2.5, "a"), second], "a", False),
            ([record("write", 0, value="a", is_open=True), second], "a", False),
            ([record("write", 0, 1, "a", is_open=True), second], "a", False),
            ([first, record("write", 2, 5, "b")], "a", False),
            ([first, record("cas", 2, 3, "b", result=False)], "a", False),
            ([first, record("delete", 2, is_open=True)], None, False),
            ([record("write", 0, value="a")], "a", True),
        ]:
            with self.subTest(writes=writes, result=result):
                self.assertEqual(bool(contradiction(record("read", 4, 6, result=result), writes)), is_lost)

    def test_a_set_needs_only_the_values_that_were_acknowledged_before_the_read(self):
        adds = [record("add", 0, 1, "1"), record("add", 2, value="2", is_open=True), record("add", 3, 5, "3")]
        self.assertIsNone(contradiction(record("read", 4, 6, result=[1], workload="set"), adds))
        self.assertIn("1 of 1", contradiction(record("read", 4, 6, result=["2", "3"], workload="set"), adds))
        self.assertIn("nobody wrote", contradiction(record("read", 4, 6, result=[1, 4], workload="set"), adds))

    def test_a_value_that_was_read_must_stay(self):
        records = [record("write", 0, value="a", is_open=True), record("read", 1, 2, result="a")]
        self.assertIn("should be 'a'", contradiction(record("read", 3, 4), records))
        self.assertIsNone(contradiction(record("read", 3, 4), records, trusts_reads=False))

    def test_a_counter_is_between_the_acknowledged_and_the_possible_increments(self):
        records = [record("increment", 0, 1), record("increment", 0, is_open=True)]
        found = [bool(contradiction(record("read", 3, 4, result=it, workload="counter"), records)) for it in range(4)]
        self.assertEqual(found, [True, False, False, True])

    def test_a_violation_that_only_a_compare_and_swap_shows_is_not_visible(self):
        def simulated(op, times, value=None, result=None):
            return {"op": record(op, 0, value=value).op, "times": times, "outcome": "ok", "result": result}

        write = simulated("write", [0, 1], "a")
        self.assertTrue(is_visible([write, simulated("read", [2, 3])]))
        self.assertFalse(is_visible([write, simulated("cas", [2, 3], "b", False), simulated("read", [4, 5], result="a")]))


class Formats(unittest.TestCase):
    def test_paths(self):
        for pattern, path, is_match in [("db/*.log", "db/1.log", True), ("*.log", "db/1.log", False), ("**/*.log", "1.log", True), (r"a\*", "ab", False)]:
            self.assertEqual(calls.matches(pattern, path), is_match, pattern)

    def test_protocol_buffers(self):
        message = grpc.field(1, 300) + grpc.field(2, "x" * 200) + grpc.field(2, "")
        self.assertEqual(message[:3], b"\x08\xac\x02")
        self.assertEqual([grpc.fields(message, it) for it in (1, 2)], [[b"300"], [b"x" * 200, b""]])

    def test_results(self):
        response = web.Response(200, [("Set-Cookie", "s=1; Path=/")], b'{"rows": [["YQ=="], ["Yg"]], "url": "/a/7"}')
        template = {"returns": "list", "value": {"pointer": "/rows/*/0", "base64": True}}
        self.assertEqual(web.result("ok", response, template), ["a", "b"])
        self.assertEqual(web.result("not_found", response, template), [])
        found = {pattern_of(path): value for path, value in values(response)}
        self.assertEqual([found[it] for it in ("cookie/s", "/url/~last", "/rows")], ["1", "7", "Yg"])


class WholeResponses(unittest.TestCase):
    def test_a_query_by_primary_key_has_one_complete_row(self):
        statement = {"sql": "select", "columns": ["item"], "least": 0, "most": 1}
        self.assertEqual(sql.values_in(([[b"a%2Cb,"]], 1), statement), ["a,b"])
        for rows in [[b"1,"], [b"2,"]], [[None]], [[b"12"]], [[b"1,2,"]], [[b"1,", b"2,"]]:
            with self.subTest(rows=rows), self.assertRaises(Malformed):
                sql.values_in((rows, len(rows)), statement)

    def test_a_template_selects_one_value(self):
        with self.assertRaises(Malformed):
            web.result("ok", web.Response(200, [], b"[1, 2]"), {"returns": "text", "value": {"pointer": "/*"}})

    def test_the_order_of_a_sentinel_never_chooses_the_primary(self):
        self.assertEqual([resp.choose_primary(["a"], None), resp.choose_primary(["a", "b"], "b")], ["a", "b"])
        for named in None, "c":
            with self.assertRaises(OSError):
                resp.choose_primary(["a", "b"], named)

    def test_a_set_has_the_fetched_objects_of_all_pages(self):
        def listing(key, rest=""):
            return f'<ListBucketResult xmlns="urn:s3"><Contents><Key>{key}</Key></Contents>{rest}</ListBucketResult>'.encode()

        more = "<IsTruncated>true</IsTruncated>"
        bodies = {
            "/b?list-type=2&prefix=s%2F": listing("s/1~0", more + "<NextContinuationToken>t</NextContinuationToken>"),
            "/b?continuation-token=t&list-type=2&prefix=s%2F": listing("s/2~1", more),
            "/b?marker=s%2F2~1&prefix=s%2F": listing("s/3~0"),
            "/b/s/1~0": b"1",
            "/b/s/2~1": b"2x",
        }
        request = {"path": "/b?list-type=2&prefix=s%2F", "is_final": False}
        self.assertEqual(s3.read_set(bodies.get, request), ["1", "2x", "3"])
        self.assertEqual(s3.read_set(bodies.get, {**request, "is_final": True}), ["1", "2x"])
        with self.assertRaises(Malformed):
            s3.read_set({**bodies, "/b/s/1~0": b""}.get, {**request, "is_final": True})
