"""How a feed or a stream is cut into batches for Spark, without starting Spark."""

import json

from frames_support import FramesTest, need

need("pyarrow")

import pyarrow as pa  # noqa: E402

import coterie  # noqa: E402
from coterie._frames.following import FeedFollowing, StreamFollowing  # noqa: E402


def rows_of(batches):
    return [row for batch in batches for row in batch.to_pylist()]


class Source(FramesTest):
    def source(self, start="earliest", name=b"s", errors=None):
        return self.kind(name, start, 3, [pa.field("n", pa.int64())], False, errors)

    def next(self, offset, **options):
        """Each call is a new process to the source. A batch must be the same when it is read again."""
        batches, end = self.source(**options).next(self.client, offset)
        end = json.loads(json.dumps(end))
        self.assertEqual(rows_of(self.source(**options).again(self.client, offset, end)), rows_of(batches))
        return [row["value"] and row["value"]["n"] for row in rows_of(batches)], end


class Streams(Source):
    kind = StreamFollowing

    def add(self, *numbers):
        self.client.pipeline([("XADD", "s", f"{n}-0", "n", n) for n in numbers])

    def test_batches_are_bounded_and_an_idle_offset_stays(self):
        numbers, offset = self.next({})
        self.assertEqual((numbers, self.next(offset)), ([], ([], offset)))
        self.add(1, 2, 9, 10, 11)
        for expected in [1, 2, 9], [10, 11], []:
            numbers, offset = self.next(offset)
            self.assertEqual(numbers, expected)

    def test_where_it_starts(self):
        self.add(1, 2, 3, 4)
        self.client.xtrim("s", 3, approximate=False)
        self.assertEqual((self.next({})[0], self.next({}, start="2-0")[0]), ([2, 3, 4], [3, 4]))
        with self.assertRaises(coterie.Overtaken):
            self.next({}, start="0-1")
        with self.assertRaisesRegex(ValueError, "start is"):
            self.source("$")

    def test_latest_keeps_its_meaning_when_the_first_batch_is_repeated(self):
        self.add(1)
        _, first = self.next({}, start="latest")
        self.add(2)
        _, second = self.next(first, start="latest")
        self.add(3)
        self.assertEqual([row["id"] for row in rows_of(self.source("latest").again(self.client, {}, second))], ["2-0"])

    def test_trimming_is_an_error_only_if_it_passes_the_reader(self):
        self.add(*range(1, 11))
        _, first = self.next({})
        self.client.xtrim("s", 7, approximate=False)
        numbers, second = self.next(first)
        self.assertEqual(numbers, [4, 5, 6])
        self.client.xtrim("s", 6, approximate=False)
        with self.assertRaisesRegex(coterie.Overtaken, "2 of its 3 entries"):
            self.source().again(self.client, first, second)
        for length in 3, 0:
            self.client.xtrim("s", length, approximate=False)
            with self.assertRaisesRegex(coterie.Overtaken, "trimmed"):
                self.next(second)

    def test_deleted_entries_are_passed_over(self):
        self.add(1, 2, 3, 4, 5)
        _, offset = self.next({})
        self.client.xdel("s", "4-0")
        numbers, offset = self.next(offset)
        self.client.xtrim("s", 0, approximate=False)
        self.add(6)
        self.assertEqual((numbers, self.next(offset)[0]), ([5], [6]))

    def test_another_stream_is_noticed(self):
        self.add(5, 6)
        _, offset = self.next({})
        for numbers in [], [1, 2, 3], [7, 8, 9]:
            self.client.delete("s")
            self.add(*numbers)
            with self.assertRaisesRegex(coterie.Overtaken, "replaced"):
                self.next(offset)
        with self.assertRaisesRegex(ValueError, "belongs to 's'"):
            self.next(offset, name=b"other")

    def test_a_bad_entry_is_named(self):
        self.client.xadd("s", {"n": "seven"}, "1-0")
        with self.assertRaisesRegex(coterie.BadValue, "the entry '1-0': in the field 'n', 'seven'"):
            self.next({})
        self.assertEqual(self.next({}, errors="why")[0], [None])


class Feeds(Source):
    kind = FeedFollowing

    def setUp(self):
        super().setUp()
        self.feed = coterie.Feed(self.client, "s")
        self.feed.create("k:", max_bytes=1 << 20)

    def put(self, *numbers):
        self.client.transaction([("HSET", f"k:{n}", "n", n) for n in numbers])

    def test_batches_have_whole_transactions(self):
        offset = {}
        for numbers in [1, 2], [3, 4], [5]:
            self.put(*numbers)
        self.client.delete("k:1")
        for expected in [1, 2, 3, 4], [5, None], []:
            numbers, offset = self.next(offset)
            self.assertEqual(numbers, expected)
        self.assertEqual((self.next(offset)[1], self.next({}, start="latest")[1]["position"]), (offset, offset["position"]))

    def test_an_overtaken_query_fails(self):
        self.put(1)
        _, offset = self.next({})
        self.client.pipeline([("HSET", f"k:{i}", "n", i, "filler", "x" * 10_000) for i in range(300)])
        with self.assertRaises(coterie.Overtaken):
            self.next(offset)
        with self.assertRaises(coterie.Overtaken):
            self.source().again(self.client, {}, offset)
        self.assertEqual(len(self.next({})[0]), self.feed.info().length)

    def test_a_value_that_the_feed_lacks_is_no_silent_null(self):
        self.client.hset("k:large", mapping={"n": 1, "filler": "x" * 100_000})
        self.client.hset("k:large", "n", 2)
        with self.assertRaisesRegex(coterie.BadValue, "'k:large'.*whole_bytes"):
            self.next({})
