"""coterie.spark and the batch examples, in one session of real Spark."""

import collections
import contextlib
import datetime
import decimal
import io
import json
import math
import os
import re
import sys
import unittest
import unittest.mock

from frames_support import ROOT, SPARK_ENVIRONMENT, FramesTest, need, shared_node, temporary_folder

need("pyspark")
sys.path.append(str(ROOT / "examples/spark"))

import coterie  # noqa: E402
import coterie.spark  # noqa: E402
import interactions  # noqa: E402
import kmeans  # noqa: E402
from local_spark import session  # noqa: E402


def setUpModule():
    global spark
    os.environ.update(SPARK_ENVIRONMENT, SPARK_LOCAL_DIRS=str(temporary_folder()))
    unittest.enterModuleContext(contextlib.chdir(temporary_folder()))
    spark = session("test")
    spark.sparkContext.setLogLevel("OFF")
    unittest.addModuleCleanup(spark.stop)


def printed_by(function, *arguments):
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        function(*arguments)
    return printed.getvalue().strip()


class Frames(FramesTest):
    def test_all_types_come_back_through_tls_and_a_login(self):
        client = self.secured_client()
        schema = ("key string, `a.b 'c'` int, share double, blob binary, at timestamp, local timestamp_ntz, day date, price decimal(30,2), "
                  "inner struct<tags: array<string>, counts: map<string, long>>")
        moment = datetime.datetime(2024, 7, 1, 12, 30, 0, 123456)
        rows = [("1 'é", 7, math.nan, b"\xff\x00", moment.replace(tzinfo=datetime.timezone.utc), moment, moment.date(), decimal.Decimal("1" * 28 + ".10"),
                 (["a", None], {"b": 2 ** 63 - 1})), ("2", None, -0.5, None, None, None, None, None, None)]
        frame = spark.createDataFrame(rows, schema).coalesce(1)
        self.assertEqual([coterie.spark.write(frame, client, prefix=f"{kind}:", type=kind) for kind in ("hash", "json")], [2, 2])
        self.assertEqual(client.hmget("hash:1 'é", "a.b 'c'", "share", "blob", "at", "local"),
                         [b"7", b"NaN", b"\xff\x00", b"2024-07-01T12:30:00.123456Z", b"2024-07-01T12:30:00.123456"])
        view = self.view(client=client)
        read = coterie.spark.read(spark, view, schema, partitions=2)
        client.flushdb()
        self.assertEqual(read.schema, frame.schema)
        self.assertEqual(sorted(repr((row.key[5:], *row[1:])) for row in read.collect()), sorted(repr(tuple(row)) for row in frame.collect() * 2))
        view.close()
        with self.assertRaisesRegex(Exception, "ViewLost") as raised:
            read.count()
        self.assert_no_secret(printed_by(read.explain, True) + str(raised.exception) + str(spark.conf.getAll))

    def test_two_rows_with_one_key_are_an_error_unless_the_loss_is_accepted(self):
        frame = spark.range(3).selectExpr("id % 2 AS key", "id")
        with self.assertRaisesRegex(coterie.BadValue, "2 rows have the key '0'"):
            coterie.spark.write(frame, self.client)
        self.assertEqual([coterie.spark.write(frame, self.client, accept_loss=True), coterie.spark.write(frame.limit(0), self.client)], [3, 0])

    def test_a_missing_key_column_is_named(self):
        with self.assertRaisesRegex(ValueError, "no column 'key'.*It has 'id'"):
            coterie.spark.write(spark.range(1), self.client)

    def test_a_query_follows_a_view_and_repeats_the_batch_in_which_it_failed(self):
        feed, seen = coterie.Feed(self.client, "changes"), []
        feed.create("k:")
        self.client.hset("k:0", "n", 0)
        position = self.view(feed="changes").position
        for n in range(1, 4):
            self.client.hset(f"k:{n}", "n", n)
        changes = coterie.spark.read_feed(spark, feed, "n int", start=position, batch_size=4)
        with self.assertRaisesRegex(ValueError, "foreachBatch"):
            coterie.spark.write(changes, self.client)

        def take(batch, number):
            seen.append((number, [(row.op, row.key, row.value and row.value.n) for row in batch.collect()]))
            if len(seen) == 1:
                raise RuntimeError("planned failure")

        def run():
            query = changes.writeStream.foreachBatch(take).option("checkpointLocation", "checkpoint").start()
            with contextlib.ExitStack() as stack:
                stack.callback(query.stop)
                query.processAllAvailable()

        with self.assertRaisesRegex(Exception, "planned failure"):
            run()
        self.client.delete("k:1")
        run()
        first = (0, [("put", f"k:{n}", n) for n in range(1, 4)])
        self.assertEqual(seen, [first, first, (1, [("delete", "k:1", None)])])


class Examples(FramesTest):
    def run_example(self, example, *words):
        return json.loads(printed_by(example.main, ["--url", shared_node().url(), *words]))

    def test_the_example_of_the_page(self):
        example = re.search(r"```python\n(.*?)```", (ROOT / "docs/data/spark.md").read_text(), re.DOTALL)[1]
        with unittest.mock.patch.dict(os.environ, COTERIE_URL=shared_node().url()):
            self.assertEqual(printed_by(exec, example, {}), example.rpartition("# ")[2].strip())

    def test_interactions(self):
        counts = self.run_example(interactions, "--generate", "1000")
        totals, steps = collections.Counter(), collections.Counter()
        for user, action in interactions.made_up_interactions(1000):
            totals[action] += 1
            steps[user] += interactions.FUNNEL.index(action) == steps[user]
        self.assertEqual(counts["totals"], {"spark": totals, "counters": totals})
        self.assertEqual(counts["funnel"], {name: sum(taken > i for taken in steps.values()) for i, name in enumerate(interactions.FUNNEL)})
        self.assertEqual(counts["users"]["spark"], len(steps))
        self.assertAlmostEqual(counts["users"]["error"], counts["users"]["hyperloglog"] / len(steps) - 1, places=3)
        self.assertLess(abs(counts["users"]["error"]), 0.025)

    def test_kmeans(self):
        runs = self.run_example(kmeans, "--generate", "300", "--iterations", "3", "--partitions", "1")
        centres = kmeans.FIRST_CENTRES
        for _ in range(3):
            groups = [[] for _ in centres]
            for x, y in kmeans.made_up_points(300):
                groups[min(range(len(centres)), key=lambda i: (x - centres[i][0]) ** 2 + (y - centres[i][1]) ** 2)].append((x, y))
            centres = [[sum(axis) // len(group) for axis in zip(*group)] for group in groups]
        self.assertEqual([runs[name]["centres"] for name in ("cached", "uncached")], [centres, centres])


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # PySpark leaves a socket open for each result
