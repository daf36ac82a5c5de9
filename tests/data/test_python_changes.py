"""coterie.Feed and coterie.View, against real nodes."""

import asyncio
import os
import random
import re
import sys
import threading

import coterie
import coterie.asyncio
from frames_support import ROOT, FramesTest, shared_node
from harness import run_program, wait_until

ODD = b"\xff\x00 \r\n'\""
VALUES = {b"k:string": ("string", ODD), b"k:empty": ("string", b""), b"k:hash": ("hash", {b"key": b"1", b"more": b"1", b"value": b"", ODD: ODD}),
          b"k:list": ("list", [b"b", b"a", b"b"]), b"k:set": ("set", {b"", ODD}), b"k:zset": ("zset", {b"a": 0.1, b"b": float("-inf")}),
          b"k:stream": ("stream", [(b"1-1", {b"a b": b"1", b"c": b"2"}), (b"2-0", {b"a b": b"3"})]), b"k:json": ("json", {"a": [1, None, "é"]})}


def store_all_types(client):
    client.transaction([("SET", "k:string", ODD), ("SET", "k:empty", ""), ("HSET", "k:hash", "key", 1, "more", 1, "value", "", ODD, ODD),
                        ("RPUSH", "k:list", "b", "a", "b"), ("SADD", "k:set", "", ODD), ("ZADD", "k:zset", 0.1, "a", "-inf", "b"),
                        ("XADD", "k:stream", "1-1", "a b", 1, "c", 2), ("XADD", "k:stream", "2-0", "a b", 3),
                        ("JSON.SET", "k:json", "$", '{"a":[1,null,"é"]}'), ("SET", "other", 1)])


class Feeds(FramesTest):
    def setUp(self):
        super().setUp()
        self.feed = coterie.Feed(self.client, "changes")
        self.start = self.feed.create("k:")

    def test_applied_patches_keep_a_copy_equal_to_a_view(self):
        draw = random.Random(1).randrange
        for decodes in False, True:
            client = self.enterContext(coterie.Client(shared_node().url(), decode_responses=decodes))
            feed, copy, patched = coterie.Feed(client, "patches"), {}, set()
            position = feed.create("p:", whole_bytes=1)
            client.flushdb()
            client.write("JSON.SET", "p:json", "$", '{"a/~1":[0,1,2],"":{}}')
            for i in range(1, 200):
                name, other = f"é{draw(20)}", f"é{draw(20)}"
                commands = [("HSET", "p:hash", name, i), ("HDEL", "p:hash", other), ("SADD", "p:set", name), ("SREM", "p:set", other),
                            ("ZADD", "p:zset", i / 3, name), ("ZREM", "p:zset", other), ("LPUSH", "p:list", name, i), ("LREM", "p:list", 1, other),
                            ("SETRANGE", "p:string", 2 * draw(i), "é"), ("EXPIRE", "p:string", 9000 + i), ("EXPIRE", "p:list", 9000 + i),
                            ("XDEL", "p:stream", f"{draw(i)}-0"), ("XADD", "p:stream", "MAXLEN", 30, f"{i}-0", name, i, "a b", ""),
                            ("JSON.ARRAPPEND", "p:json", '$["a/~1"]', i, "[]"), ("JSON.ARRPOP", "p:json", '$["a/~1"]', draw(5)),
                            ("JSON.SET", "p:json", f'$[""]["{name}"]', i), ("JSON.DEL", "p:json", f'$[""]["{other}"]')]
                client.transaction([command for command in commands if draw(2)])
            for change in feed.read(position, count=10_000).changes:
                feed.apply(change, copy)
                if change.op == "patch":
                    patched.add(change.type)
                    self.assertRaisesRegex(coterie.Overtaken, "lacks", feed.apply, change, {})
            with coterie.View(client, "p:") as view:
                self.assertEqual(copy, {record.key: record.value for record in view})
            self.assertEqual(patched, {kind for kind, _ in VALUES.values()})
        self.assertRaisesRegex(coterie.Overtaken, "reload", feed.apply, change._replace(op="reload", patch=None), copy)

    def test_changes_have_typed_values(self):
        store_all_types(self.client)
        batch = self.feed.read(self.start)
        self.assertEqual({change.key: (change.type, change.value) for change in batch.changes}, VALUES)
        self.assertEqual((len(batch.transactions()), batch.behind, batch.position), (1, 0, self.feed.info().position))
        self.client.set("k:a", 1, pxat=4_000_000_000_000)
        self.client.delete("k:a")
        self.client.flushdb()
        self.assertEqual([(change.op, change.key, change.value, change.expires) for change in self.feed.read(batch.position).changes],
                         [("put", b"k:a", b"1", 4_000_000_000_000), ("delete", b"k:a", None, None), ("flush", None, None, None)])

    def test_a_batch_ends_with_the_transaction_that_reaches_its_count(self):
        sizes = [1, 2, 3, 30, 1, 7]
        for size in sizes:
            self.client.mset({f"k:{i}": size for i in range(size)})
        end = self.feed.info().position
        self.client.set("k:later", 1)
        for count, expected in (1, [[size] for size in sizes]), (4, [[1, 2, 3], [30], [1, 7]]), (1000, [sizes]):
            batches = list(self.feed.follow(self.start, count=count, until=end))
            self.assertEqual([[len(changes) for changes in batch.transactions()] for batch in batches], expected)
            self.assertEqual(batches[-1].position, end)

    def test_an_end_inside_a_transaction_is_refused(self):
        self.client.mset({"k:a": 1, "k:b": 2})
        inside = self.client.read("FEED", "READ", "changes", self.start, "COUNT", 1)[0].decode()
        with self.assertRaisesRegex(ValueError, "inside a transaction"):
            self.feed.read(self.start, until=inside)

    def test_a_patch_has_its_fields_and_no_value(self):
        self.feed.create("k:", whole_bytes=1024)
        self.client.hset("k:big", mapping={i: "x" * 100 for i in range(100)})
        self.client.hset("k:big", "one", "more")
        change = self.feed.read(self.start).changes[-1]
        self.assertEqual((change.op, change.value), ("patch", None))
        self.assertIn((b"+one", b"more"), change.patch)

    def test_an_overtaken_reader_is_told(self):
        self.feed.create("k:", max_bytes=1 << 20)
        self.client.pipeline([("SET", f"k:{i}", "x" * 10_000) for i in range(300)])
        with self.assertRaises(coterie.Overtaken):
            self.feed.read(self.start)
        info = self.feed.info()
        self.assertEqual((info.prefixes, info.max_bytes), ([b"k:"], 1 << 20))
        self.assertEqual(sum(len(batch.changes) for batch in self.feed.follow(info.first_position, until=info.position)), info.length)
        self.assertEqual((self.feed.drop(), self.feed.drop()), (True, False))
        with self.assertRaisesRegex(coterie.ReplyError, "NOFEED"):
            self.feed.read(info.position)

    def test_waiting_ends_at_the_timeout_and_by_an_event(self):
        self.assertEqual(self.feed.read(self.start, wait=0.05), ([], self.start, 0))
        self.client.set("k:a", 1)
        stop, seen = coterie.Event(), []
        for batch in self.feed.follow(self.start, stop=stop):
            seen += batch.changes
            threading.Thread(target=stop.set).start()
        self.assertEqual(len(seen), 1)
        with self.assertRaisesRegex(TypeError, "a position is"):
            self.feed.read(None)


class Views(FramesTest):
    def test_records_have_typed_values_from_the_time_of_opening(self):
        store_all_types(self.client)
        view = self.view("k:")
        self.client.delete(*VALUES)
        self.assertEqual({record.key: (record.type, record.value) for record in view}, VALUES)
        self.assertEqual((view.get("k:list").value, view.get("k:none")), ([b"b", b"a", b"b"], None))

    def test_parts_cover_the_view_and_join_large_values(self):
        text, elements = os.urandom(5 << 20), [os.urandom(5000) for _ in range(1000)]
        self.client.mset({"k:text": text, **{f"k:{i}": i for i in range(100)}})
        self.client.rpush("k:list", *elements)
        view = self.view("k:")
        self.assertNotEqual(self.client.read("VIEW", "GET", view.id, "k:list", 0)[0], b"0", "the value must come in pieces")
        elsewhere = coterie.View.attach(self.connect(), view.id)
        records = [record for part in range(3) for record in elsewhere.records(part, 3, count=7)]
        values = {record.key: record.value for record in records}
        self.assertEqual((len(records), len(values)), (102, 102))
        elsewhere.close()
        self.assertTrue(values[b"k:text"] == view.get("k:text").value == text and values[b"k:list"] == view.get("k:list").value == elements)

    def test_a_view_outlives_its_ttl_until_it_is_closed(self):
        self.client.set("k:a", 1)
        view = self.view("k:", ttl=8)
        abandoned = self.client.write("VIEW", "OPEN", "TTL", 8000)
        abandoned = coterie.View.attach(self.client, dict(zip(abandoned[::2], abandoned[1::2]))[b"id"].decode())

        def has_expired():
            try:
                abandoned.get("k:a")
            except coterie.ViewLost:
                return True

        wait_until(has_expired, "the view without renewals to expire", step_s=0.2)
        self.assertEqual(view.get("k:a").value, b"1")
        view.close()
        with self.assertRaisesRegex(coterie.ViewLost, "must stay open"):
            list(view)

    def test_misuse_is_explained(self):
        with self.assertRaisesRegex(ValueError, "not open"):
            list(coterie.View(self.client))
        with self.assertRaisesRegex(ValueError, "without feed="):
            self.view().position
        with self.assertRaisesRegex(ValueError, "only once"):
            self.view().open()
        with self.assertRaisesRegex(ValueError, "ttl"):
            coterie.View(self.client, ttl=0)

    def test_asyncio_reads_a_view_and_then_its_feed(self):
        async def main():
            async with coterie.asyncio.Client(shared_node().url(), decode_responses=True) as client:
                feed = coterie.asyncio.Feed(client, "changes")
                await feed.create(["a:", "b:"])
                await client.hset("a:1", "name", "Zoë")
                async with coterie.asyncio.View(client, feed="changes") as view:
                    await client.set("b:1", "later")
                    self.assertEqual([(record.key, record.value) async for record in view], [("a:1", {"name": "Zoë"})])
                    self.assertIsNone(await view.get("b:1"))
                changes = [change async for batch in feed.follow(view.position, until=(await feed.info()).position) for change in batch.changes]
                self.assertEqual([(change.key, change.value) for change in changes], [("b:1", "later")])
                self.assertGreater(changes[0].revision, view.revision)

        asyncio.run(main())


class Failures(FramesTest):
    def test_a_scan_goes_on_at_a_node_that_has_the_view(self):
        cluster = self.cluster(3)
        client = self.connect([node.url() for node in cluster.nodes])
        client.mset({f"k:{i}": i for i in range(200)})
        view = self.view("k:", client, ttl=600)

        def lose_copy(node):
            node.client().execute_command("SAVE")  # or it would rebuild the view from the log
            cluster.wait_ready([node.restart()])
            wait_until(node.client().dbsize, "the node to serve reads")
            with self.assertRaisesRegex(Exception, "VIEWLOST"):
                node.client().execute_command("VIEW", "SCAN", view.id, 0)

        cluster.wait_same_state()
        records = view.records(count=10)
        keys = [next(records).key for _ in range(15)]
        for node in cluster[1], cluster[2]:
            lose_copy(node)
        cluster.make_leader(cluster[1])
        self.assertEqual(sorted(keys + [record.key for record in records]), sorted(b"k:%d" % i for i in range(200)))
        self.assertEqual(len(list(coterie.View.attach(self.connect(cluster[1].url()), view.id))), 200)
        lose_copy(cluster[3])
        with self.assertRaisesRegex(coterie.ViewLost, "no node has a copy"):
            list(view)

    def test_a_waiting_reader_survives_its_node(self):
        cluster = self.cluster(3)
        client = self.connect([node.url() for node in cluster.nodes])
        feed, batches = coterie.Feed(client, "changes"), []
        position = feed.create("k:")
        reader = threading.Thread(target=lambda: batches.append(feed.read(position, wait=120)))
        reader.start()
        wait_until(lambda: next((node for node in cluster.nodes if node.client().info("clients")["blocked_clients"]), None), "the reader to wait").kill()
        client.set("k:a", 1)
        reader.join()
        self.assertEqual([change.key for change in batches[0].changes], [b"k:a"])


class Package(FramesTest):
    def run_python(self, program):
        ran = run_program(sys.executable, "-c", program, env={**os.environ, "COTERIE_URL": shared_node().url()})
        return (ran.stdout + ran.stderr).strip()

    def test_the_engines_are_optional(self):
        without = "import sys; sys.modules.update(dict.fromkeys(['pyarrow', 'pandas', 'dask', 'pyspark'])); import coterie.asyncio"
        self.assertEqual(self.run_python(without), "")
        for name in "dask", "spark":
            self.assertIn(f"needs the extra coterie[{name}]", self.run_python(f"{without}, coterie.{name}"))

    def test_the_example_of_the_page(self):
        example = re.search(r"```python\n(.*?)```", (ROOT / "docs/data/python-changes.md").read_text(), re.DOTALL)[1]
        self.assertEqual(self.run_python(example), example.rpartition("# ")[2].strip())
