"""coterie.dask on real Dask. It also tests the conversions and the writing that coterie.spark shares."""

import contextlib
import datetime
import decimal
import io
import json
import math
import os
import pathlib
import re
import unittest
import unittest.mock

from frames_support import ROOT, FramesTest, need, shared_node

need("distributed")

import dask  # noqa: E402
import dask.dataframe as dd  # noqa: E402
import distributed  # noqa: E402
import pandas as pd  # noqa: E402
import pyarrow as pa  # noqa: E402

import coterie  # noqa: E402
import coterie.dask  # noqa: E402
from coterie._frames import writing  # noqa: E402
from coterie._frames.access import access_of  # noqa: E402

MOMENT = datetime.datetime(2024, 3, 31, 1, 30, 0, 123456, datetime.timezone.utc)
TABLE = pa.table({
    "key": ["row:1", "row:2 'é\""], "text": ["", "a\tb\n😀"], "big": [2 ** 63 - 1, None], "share": [0.1, -math.inf], "flag": [False, None],
    "blob": [b"\xff\x00", None], "at": [MOMENT, None], "local": pa.array([1_700_000_000_123_456_789, None], pa.timestamp("ns")), "day": [MOMENT.date(), None],
    "price": [decimal.Decimal("12345678901234567890.10"), None], "tags": [["a", None], []],
    "inner": [{"blob": b"\xfe", "at": [MOMENT], "share": math.inf}, None], "counts": pa.array([[(1, 2)], None], pa.map_(pa.int8(), pa.int64()))})


def frame_of(table):
    return dd.from_pandas(table.to_pandas(types_mapper=pd.ArrowDtype), npartitions=2)


def rows_of(frame):
    return sorted(pa.Table.from_pandas(frame.compute(), preserve_index=False).to_pylist(), key=lambda row: repr(next(iter(row.values()))))


class Reading(FramesTest):
    def read(self, schema=None, **options):
        return rows_of(coterie.dask.read(self.view(), schema, **options))

    def test_a_frame_is_the_same_each_time_and_fails_without_its_view(self):
        self.client.pipeline([("HSET", f"{kind}:{i}", "n", i) for i in range(300) for kind in "ab"])
        view = self.view()
        frame = coterie.dask.read(view, prefix="a:", partitions=3)
        for _ in range(2):
            self.assertEqual((frame.npartitions, len(frame), frame.n.sum().compute()), (3, 300, sum(range(300))))
            self.client.flushall()
        view.close()
        with self.assertRaises(coterie.ViewLost):
            frame.compute()

    def test_an_empty_view_has_the_columns(self):
        self.assertEqual(list(coterie.dask.read(self.view(), {"n": "int64"}).compute().columns), ["key", "n"])
        self.assertEqual(self.read(), [])

    def test_inference_changes_no_value(self):
        columns = {"age": ["7", ""], "zip": ["01067", "10115"], "phone": ["+49", "1"], "price": ["9.90", "3.00"], "huge": [str(2 ** 63), "1"],
                   "exact": [str(2 ** 53 + 1), "0.5"], "flag": ["true", "false"], "blob": [b"\xff", "1"], "hash": ["12e45", "1"], "name": ["NaN", "NaN"]}
        for i in range(2):
            self.client.hset(f"k:{i}", mapping={name: values[i] for name, values in columns.items()})
        rows = self.read()
        self.assertEqual({name: [row[name] for row in rows] for name in columns},
                         {**columns, "age": [7, None], "price": [decimal.Decimal("9.9"), 3], "flag": [True, False], "blob": [b"\xff", b"1"]})
        coterie.dask.write(coterie.dask.read(self.view()), self.client, prefix="back:")
        self.assertEqual([self.client.hget(f"back:k:{i}", "price") for i in range(2)], [b"9.90", b"3.00"])

    def test_an_inferred_type_respells_nothing_in_the_sample_or_outside_it(self):
        for values in ["9.90", "3"], ["7", "007"], ["0.5", "0.50"], ["true", "1"]:
            with self.subTest(values):
                for order in values, values[::-1]:
                    self.client.pipeline([("HSET", f"k:{i}", "f", value) for i, value in enumerate(order)])
                    try:
                        coterie.dask.write(coterie.dask.read(self.view("k:"), sample=1), self.client, prefix="back:")
                    except coterie.BadValue as error:
                        self.assertIn("schema", str(error))
                    else:
                        self.assertEqual([self.client.hget(f"back:k:{i}", "f").decode() for i in range(2)], order)
        self.client.pipeline([("HSET", "k:0", "f", "9.90"), ("HSET", "k:1", "f", "3")])
        with self.assertRaisesRegex(coterie.BadValue, "no type of number keeps the field 'f'"):
            self.read(prefix="k:")
        self.assertEqual([row["f"] for row in self.read({"f": "double"}, prefix="k:")], [9.9, 3])

    def test_documents_have_nested_columns(self):
        documents = [{"home": {"city": "Ulm"}, "tags": [1, 2], "mixed": [1]}, {"home": {"zip": 5}, "tags": [], "mixed": "x", "none": None}]
        self.client.pipeline([("JSON.SET", f"k:{i}", "$", json.dumps(document)) for i, document in enumerate(documents)])
        self.assertEqual(self.read(), [{"key": "k:0", "home": {"city": "Ulm", "zip": None}, "mixed": "[1]", "none": None, "tags": [1, 2]},
                                       {"key": "k:1", "home": {"city": None, "zip": 5}, "mixed": "x", "none": None, "tags": []}])

    def test_a_field_outside_the_sample_is_not_dropped(self):
        self.client.pipeline([("HSET", "k:1", "a", 1), ("HSET", "k:2", "b", 2)])
        with self.assertRaisesRegex(coterie.BadValue, "the schema has no field.*sample=None"):
            self.read(sample=1)
        self.assertEqual(self.read(sample=None), [{"key": "k:1", "a": 1, "b": None}, {"key": "k:2", "a": None, "b": 2}])
        self.assertEqual(self.read({"a": "int8"}), [{"key": "k:1", "a": 1}, {"key": "k:2", "a": None}])

    def test_a_value_that_does_not_fit_is_named(self):
        for kind, stored in [("int8", "128"), ("int64", "1.5"), ("int64", "1_000"), ("double", "1,5"), ("bool", "yes"), ("string", b"\xe9"),
                             (pa.timestamp("us", "UTC"), "2024-01-01T00:00:00"), (pa.timestamp("us", "UTC"), "1700000000"), ("date32", "01/02/2024"),
                             (pa.decimal128(5, 2), "1.234"), (pa.list_(pa.int8()), "{}"), (pa.list_(pa.int8()), "[1")]:
            with self.subTest(kind=kind, stored=stored):
                self.client.hset("k:1", mapping={"f": stored, "good": 1})
                with self.assertRaisesRegex(coterie.BadValue, "the key 'k:1': in the field 'f'"):
                    self.read({"f": kind}, partitions=1)
                row, = self.read({"f": kind, "good": "int8"}, errors="why", partitions=1)
                self.assertEqual((row["f"], row["good"], row["why"][:13]), (None, 1, "the key 'k:1'"))

    def test_other_types_need_raw(self):
        self.client.transaction([("SET", "a", "é", "PXAT", 4_000_000_000_000), ("RPUSH", "b", 2, 1), ("SADD", "c", "y", "x"), ("ZADD", "d", "inf", "m", 1, "n"),
                                 ("XADD", "e", "1-1", "f", "v"), ("HSET", "f", "key", 1), ("JSON.SET", "g", "$", "[1.5,null]")])
        with self.assertRaisesRegex(coterie.BadValue, "this is a string.*raw=True"):
            self.read(prefix="a")
        with self.assertRaisesRegex(ValueError, "two columns would be named 'key'"):
            self.read(prefix="f")
        self.assertEqual(self.read(prefix="f", key="name"), [{"name": "f", "key": 1}])
        rows = self.read(raw=True)
        self.assertEqual([(row["type"], json.loads(row["value"])) for row in rows],
                         [("string", "é"), ("list", ["2", "1"]), ("set", ["x", "y"]), ("zset", {"m": "inf", "n": 1}),
                          ("stream", [{"id": "1-1", "fields": {"f": "v"}}]), ("hash", {"key": "1"}), ("json", [1.5, None])])
        self.assertEqual([row["expires"] for row in rows[:2]], [4_000_000_000_000, None])

    def test_bytes_that_are_not_utf8_are_kept_or_reported(self):
        self.client.hset(b"k:\xff", b"\xfe", b"\xe9\"")
        with self.assertRaisesRegex(coterie.BadValue, r"'k:\\xff': the key is not UTF-8.*binary=True"):
            self.read(raw=True)
        with self.assertRaisesRegex(coterie.BadValue, r"no field '\\xfe'"):
            self.read(binary=True)
        row, = self.read(raw=True, binary=True)
        self.assertEqual((row["key"], row["value"]), (b"k:\xff", b'{"\xfe":"\xe9\\""}'))

    def test_wrong_options_fail_at_once(self):
        for options in {"partitions": 0}, {"sample": 0}, {"schema": "a int"}, {"schema": {"a": "duration[s]"}}, {"schema": {"a": "int8"}, "raw": True}:
            with self.subTest(options), self.assertRaises((TypeError, ValueError)):
                coterie.dask.read(self.view(), **options)
        self.client.hset("k:wide", mapping=dict.fromkeys(range(1001), 1))
        with self.assertRaisesRegex(coterie.BadValue, "more than 1000 different fields"):
            self.read()


class Writing(FramesTest):
    def test_all_types_come_back(self):
        for kind in "hash", "json":
            with self.subTest(kind):
                self.client.set("row:1", "replaced", ex=1000)
                self.assertEqual(coterie.dask.write(frame_of(TABLE), self.client, type=kind), 2)
                self.assertEqual(rows_of(coterie.dask.read(self.view(), TABLE.schema)), sorted(TABLE.to_pylist(), key=lambda row: repr(row["key"])))
                self.assertEqual((self.client.dbsize(), self.client.ttl("row:1")), (2, -1))

    def test_what_is_stored(self):
        columns = {"n": [1.5, math.nan], "at": [pd.Timestamp(MOMENT).tz_convert("+02:00"), pd.NaT], 3: pd.Categorical(["x", "y"])}
        frame = dd.from_pandas(pd.DataFrame(columns, pd.Index([7, 8], name="id")))
        coterie.dask.write(frame, self.client, key="id", prefix="h:")
        coterie.dask.write(frame, self.client, key="id", prefix="j:", type="json")
        self.assertEqual({record.key: record.value for record in self.view(client=self.connect(decode_responses=True))},
                         {"h:7": {"n": "1.5", "at": "2024-03-31T01:30:00.123456Z", "3": "x"}, "h:8": {"3": "y"},
                          "j:7": {"n": 1.5, "at": "2024-03-31T01:30:00.123456Z", "3": "x"}, "j:8": {"n": None, "at": None, "3": "y"}})

    def test_merging_keeps_other_fields(self):
        self.client.transaction([("HSET", "h:1", "old", 1, "gone", 1), ("JSON.SET", "j:1", "$", '{"old":1,"gone":1}'), ("SET", "s:2", "text")])
        frame = frame_of(pa.table({"key": [1, 2], "new": [5, 6], "gone": pa.array([None, None], pa.int8())}))
        coterie.dask.write(frame, self.client, prefix="h:", merge=True)
        coterie.dask.write(frame, self.client, prefix="j:", merge=True, type="json")
        view = self.view()
        self.assertEqual([view.get(key).value for key in ("h:1", "j:1", "j:2")], [{b"old": b"1", b"new": b"5"}, {"old": 1, "new": 5}, {"new": 6}])
        with self.assertRaisesRegex(coterie.ReplyError, "WRONGTYPE.*at the key 's:2'"):
            coterie.dask.write(frame, self.client, prefix="s:", merge=True)

    def test_two_rows_with_one_key_are_an_error_unless_the_loss_is_accepted(self):
        frame = frame_of(pa.table({"key": [b"\xff", b"b", b"c", b"\xff"], "n": [1, 2, 3, 4]}))
        with self.assertRaisesRegex(coterie.BadValue, r"2 rows have the key 'k:\\xff'.*accept_loss=True"):
            coterie.dask.write(frame, self.client, prefix="k:")
        self.assertEqual(coterie.dask.write(frame, self.client, prefix="k:", accept_loss=True), 4)
        self.assertEqual([coterie.dask.write(frame[frame.n > least], self.client) for least in (1, 4)], [3, 0])

    def test_frames_that_cannot_be_stored(self):
        for columns, message in [({"id": [1], "a": [1]}, "no column 'key'.*'id', 'a'"), ({"key": ["k", None], "a": [1, 2]}, "is null in the row {'a': b'2'}"),
                                 ({"key": [1.5], "a": [1]}, "cast it"), ({"key": ["k"]}, "nothing to store"),
                                 ({"key": ["k"], "a": [datetime.timedelta(1)]}, "'a': a column of the type duration")]:
            with self.subTest(message), self.assertRaisesRegex((TypeError, ValueError), message):
                coterie.dask.write(frame_of(pa.table(columns)), self.client)
        self.assertEqual(self.client.keys("coterie:*"), [])

    def test_a_repeated_task_changes_nothing_and_a_late_one_writes_nothing(self):
        table = pa.table({"key": range(600), "n": range(600)})
        with writing.job(self.client, table.schema, key="key", prefix="k:", type="hash", merge=False) as job:
            for rows in table.slice(0, 300), table, table:
                self.assertEqual(job.store(rows.to_batches()), len(rows))
        self.assertEqual({record.key: record.value for record in self.view()}, {b"k:%d" % i: {b"n": b"%d" % i} for i in range(600)})
        self.client.hset("k:0", "n", "newer")
        with self.assertRaisesRegex(coterie.Cancelled, "its job has ended"):
            job.store(table.to_batches())
        self.assertEqual(self.client.hget("k:0", "n"), b"newer")


class Workers(FramesTest):
    def test_a_worker_process_gets_the_login_and_no_log_shows_it(self):
        client = self.secured_client()
        client.pipeline([("HSET", f"in:{i}", "n", i) for i in range(50)])
        local = distributed.LocalCluster(n_workers=1, threads_per_worker=2, host="127.0.0.1", dashboard_address="127.0.0.1:0",
                                         worker_dashboard_address="127.0.0.1:0", memory_limit=None)
        with local, distributed.Client(local, timeout=120) as engine:
            view = self.view("in:", client)
            frame = coterie.dask.read(view, partitions=2)
            self.assertEqual(coterie.dask.write(frame.assign(n=frame.n * 2), client, prefix="out:"), 50)
            self.assertEqual(client.hmget("out:in:21", "n"), [b"42"])
            view.close()
            with self.assertRaises(coterie.ViewLost):
                frame.compute()
            logs = str(engine.get_worker_logs())
            self.assertIn("Compute Failed", logs)
            self.assert_no_secret(logs + str(engine.get_scheduler_logs()) + str(dict(frame.dask)) + frame.expr.tree_repr())

    def test_a_worker_without_the_certificates_uses_copies(self):
        access = access_of(self.secured_client())
        for _, path, _ in access.files:
            pathlib.Path(path).unlink()
        self.assertEqual(access.client().write("HSET", "k", "n", 1), 1)
        self.assert_no_secret(repr(access))

    def test_the_examples_of_the_pages(self):
        for page in "docs/data/dask.md", "docs/data/data-frames.md":
            example = re.search(r"```python\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)[1]
            with unittest.mock.patch.dict(os.environ, COTERIE_URL=shared_node().url()), contextlib.redirect_stdout(io.StringIO()) as printed:
                exec(example, {})
            self.assertEqual(printed.getvalue().strip(), example.rpartition("# ")[2].strip())


if __name__ == "__main__":
    dask.config.set({"distributed.comm.timeouts.connect": "120s"})
