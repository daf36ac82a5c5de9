"""Search, vector sets and Bloom filters on real nodes, together with the other features."""

import array
import os
import random
import subprocess
import unicodedata
import unittest

import redis

from harness import BINARY, Background, coterie, long_test, wait_until
from importing import Importer, ImportTest

KEYS = 1500
ALL_COLD = ["--tiering", "yes", "--tiering-cache", "0"]
CREATE = "FT.CREATE items PREFIX 1 item: SCHEMA kind TAG price NUMERIC text TEXT v VECTOR HNSW 6 TYPE FLOAT32 DIM 16 DISTANCE_METRIC L2".split()


def vector(number):
    return array.array("f", random.Random(number).choices(range(-999, 1000), k=16))


def fill(client, keys=range(KEYS)):
    pipeline = client.pipeline(transaction=False)
    for key in keys:
        text = " ".join(random.Random(key).choices(["tea", "cups", "green", "pot", "water"], k=1 + key % 9))
        pipeline.hset(f"item:{key}", mapping={"kind": key % 7, "price": key % 100, "text": text, "v": vector(key).tobytes(), "rest": "x" * 300})
    pipeline.execute()


def answers(node):
    ask = node.client(decode_responses=False).execute_command
    return [ask("FT.SEARCH", "items", "@kind:{3}=>[KNN 5 @v $v]", "PARAMS", 2, "v", vector(KEYS).tobytes(), "NOCONTENT", "DIALECT", 2),
            ask("FT.SEARCH", "items", "cup | tea", "WITHSCORES", "LIMIT", 5, 20),
            ask("FT.SEARCH", "items", "@price:[10 20]", "SORTBY", "price", "DESC", "RETURN", 1, "text"),
            ask(*"FT.AGGREGATE items * GROUPBY 1 @kind REDUCE AVG 1 @price".split()),
            ask(*"FT.AGGREGATE items tea ADDSCORES GROUPBY 1 @kind REDUCE SUM 1 @__score REDUCE QUANTILE 2 @price 0.9 REDUCE FIRST_VALUE 1 @text".split()),
            ask(*"FT.AGGREGATE items * LOAD 1 @__key FILTER @kind==2 SORTBY 2 @price DESC MAX 5".split()), ask("FT.TAGVALS", "items", "kind"),
            ask(*"FT.HYBRID items SEARCH green|pot VSIM @v $v PARAMS 2 v".split(), vector(KEYS).tobytes())[:-1],
            ask("VSIM", "set", "ELE", 1, "WITHSCORES"), ask("BF.MEXISTS", "filter", "in", "out")]


def count(client, query="*"):
    return client.execute_command("FT.SEARCH", "items", query, "LIMIT", 0, 0)[0]


def ids(group, number):
    return " ".join(f"{group}x{one}" for one in range(number))


class Search(ImportTest):
    def filled(self, nodes=1, flags=(), shards=0):
        cluster = self.cluster(nodes, flags, shards=shards)
        client = cluster[1].client()
        fill(client)
        client.execute_command("BF.ADD", "filter", "in")
        for number in range(20):
            client.execute_command("VADD", "set", "VALUES", 16, *vector(number), number)
        client.execute_command(*CREATE)
        return cluster

    @long_test
    def test_the_answers_stay_through_a_restart_sharding_and_a_restore(self):
        cluster = self.filled(3, ALL_COLD)
        expected = answers(cluster[1])
        nearest = sorted(range(3, KEYS, 7), key=lambda key: sum((a - b) ** 2 for a, b in zip(vector(key), vector(KEYS))))
        self.assertEqual(expected[0], [5, *(b"item:%d" % key for key in nearest[:5])])
        for step in lambda: None, lambda: cluster[1].client().execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 3) and cluster.wait_settled():
            with Background(lambda _: self.assertEqual(answers(cluster[2]), expected)):
                step()
            wait_until(lambda: not int(cluster[1].client().ft("items").info()["indexing"]), "the old keys to be indexed")
            node = cluster.leader()
            node.client().save()
            cluster.wait_ready([node.restart()])
            self.assertEqual([answers(one) for one in cluster.nodes], [expected] * 3)
            self.assertEqual(node.client().info("tiering")["tiering_blocking_reads"], 0)
            restored = self.cluster(1, start=False)
            backup = restored.directory / "backup"
            for words in ["backup", "--url", node.url(), "--to", backup], ["restore", "--from", backup, "--data", restored[1].data]:
                subprocess.run([BINARY, *words], check=True, stdout=subprocess.DEVNULL)
            self.assertEqual(answers(restored.start()[1]), expected)

    @long_test
    def test_a_search_sees_all_of_a_transaction_or_nothing(self):
        for shards in 0, 3:
            cluster = self.filled(shards=shards)
            client = cluster[1].client()
            search = ["FT.SEARCH", "items", "*", "LIMIT", 0, 0]
            self.assertEqual(client.pipeline().delete("item:1").execute_command(*search).execute(), [1, [KEYS - 1]])
            with self.assertRaises(redis.ResponseError):
                client.pipeline().execute_command("ONERROR", "ROLLBACK").delete("item:2", "item:3").incr("item:4").execute()

            def move_keys(stop, client=client):
                for key in range(2, KEYS):
                    if not stop.is_set():
                        client.rename(f"item:{key}", f"item:moved:{key}")

            with Background(move_keys):
                self.assertEqual({count(client, "tea | cups | green | pot | water") for _ in range(30)}, {KEYS - 1})
            client.execute_command("FT.DROPINDEX", "items", "DD")
            self.assertEqual((sorted(client.keys()), client.execute_command("FT._LIST")), (["filter", "set"], []))

    @long_test
    def test_users_and_cursors(self):
        for shards in 0, 2:
            node = self.filled(shards=shards)[1]
            ask = node.client().execute_command
            users = {}
            for name, keys in ("reader", "%R~item:*"), ("other", "~item:1*"):
                ask("ACL", "SETUSER", name, "on", ">a-long-enough-password", keys, "+@all")
                users[name] = node.client(username=name, password="a-long-enough-password")
            self.assertEqual(count(users["reader"]), KEYS)
            self.assertRaises(redis.exceptions.NoPermissionError, count, users["other"])
            self.assertRaisesRegex(redis.ResponseError, "prefixes", users["other"].eval, "return redis.call('FT.SEARCH', 'items', '*')", 0)
            self.assertRaises(redis.exceptions.NoPermissionError, users["reader"].execute_command, "FT.DROPINDEX", "items", "DD")
            (_, *rows), cursor = ask(*"FT.AGGREGATE items * LOAD 1 @__key WITHCURSOR COUNT 400".split())
            self.assertRaisesRegex(redis.ResponseError, "not found", users["other"].execute_command, "FT.CURSOR", "READ", "items", cursor)
            ask("DEL", "item:999")
            while cursor:
                (_, *more), cursor = ask("FT.CURSOR", "READ", "items", cursor)
                rows += more
            self.assertEqual([key for _, key in rows], sorted(f"item:{key}" for key in range(KEYS)))

    def test_a_cursor_reads_more_than_the_working_memory_holds(self):
        for shards in 0, 2:
            client = self.cluster(1, ["--memory-limit", "128mb"], shards=shards)[1].client()
            client.execute_command(*"FT.CREATE items SCHEMA n NUMERIC".split())
            for first in range(0, 20_000, 1000):
                client.eval("for i = ARGV[1], ARGV[1] + 999 do redis.call('HSET', '{a}' .. i, 'n', i); redis.call('HSET', '{b}' .. i, 'n', i) end", 0, first)
            query = "FT.AGGREGATE items * LOAD 1 @__key FILTER @n>=10".split()
            self.assertRaisesRegex(redis.ResponseError, "working memory", client.execute_command, *query)
            (_, *rows), cursor = client.execute_command(*query, "WITHCURSOR", "COUNT", 3000)
            while cursor:
                (_, *more), cursor = client.execute_command("FT.CURSOR", "READ", "items", cursor)
                rows += more
            self.assertEqual([row[1] for row in rows], sorted(f"{{{tag}}}{key}" for tag in "ab" for key in range(10, 20_000)))

    def test_a_timeout_ends_a_query(self):
        for shards in 0, 2:
            client = self.filled(shards=shards)[1].client()
            slow = "FT.AGGREGATE items * LOAD 1 @rest".split() + ["APPLY", "+".join(["strlen(upper(@rest))"] * 150), "AS", "x"] * 50 + ["GROUPBY", 0]
            self.assertRaisesRegex(redis.ResponseError, "Timeout", client.execute_command, *slow, "TIMEOUT", 1)
            self.assertEqual(client.execute_command("FT.CONFIG", "SET", "TIMEOUT", 1), "OK")
            self.assertEqual(client.execute_command("FT.CONFIG", "GET", "TIMEOUT"), [["TIMEOUT", "1"]])
            self.assertRaisesRegex(redis.ResponseError, "Timeout", client.execute_command, *slow)
            self.assertRaisesRegex(redis.ResponseError, "search-timeout", client.execute_command, "FT.CONFIG", "SET", "TIMEOUT", "soon")

    def test_an_index_that_does_not_fit_fails_by_itself(self):
        for shards in 0, 2:
            node = self.cluster(1, shards=shards)[1]
            client = node.client()
            pipeline = client.pipeline(transaction=False)
            for key in range(KEYS):
                pipeline.hset(f"item:{key}", "text", " ".join(f"w{key}x{number}" for number in range(60)))
            pipeline.execute()
            client.config_set("maxmemory", 8_000_000, "maxmemory-policy", "allkeys-lru")
            client.execute_command(*CREATE)
            wait_until(lambda client=client: "OOM failure" in client.execute_command("FT.INFO", "items")[-1], "the index to fail")
            self.assertRaisesRegex(redis.ResponseError, "'items' did not fit", count, client)
            self.assertEqual(client.dbsize(), KEYS)
            self.assertTrue(client.set("other", "x" * 500_000))
            doctor = coterie("doctor", "--url", node.url())
            self.assertIn("index 'items'", doctor.stdout)

    def small_node(self, flags=(), shards=0):
        cluster = self.cluster(1, flags, shards=shards, started_by=["prlimit", "--core=0", f"--data={200 << 20}"])
        client = cluster[1].client()
        wait_until(lambda: client.info("memory")["memory_ceiling"], "the memory ceiling")
        return cluster, client

    def test_indexes_draw_on_the_memory_of_a_request(self):
        for shards in 0, 3:
            _, client = self.small_node(shards=shards)
            for number in range(40):
                client.execute_command("FT.CREATE", f"items{number or ''}", "PREFIX", 1, "item:", "SCHEMA", "text", "TEXT")
            self.assertRaisesRegex(redis.ResponseError, "memory", client.hset, "item:one", "text", ids(0, 50_000))
            pipeline = client.pipeline().execute_command("ONERROR", "ROLLBACK")
            for key in range(100):
                pipeline.hset(f"item:{key}", "text", ids(key, 500))
            self.assertRaisesRegex(redis.ResponseError, "memory", pipeline.execute)
            self.assertEqual(client.dbsize(), 0)
            pipeline = client.pipeline()
            for key in range(10):
                pipeline.hset(f"item:{key}", "text", ids(key, 200))
            self.assertEqual((pipeline.execute(), count(client, "9x7")), ([1] * 10, 1))

    @long_test
    def test_a_node_gets_past_an_older_entry_whose_indexes_exceed_its_memory(self):
        cluster, client = self.small_node(["--feature-level-max", "18"])
        for number in range(8):
            client.execute_command("FT.CREATE", f"items{number or ''}", "SCHEMA", "text", "TEXT")
        self.assertEqual(client.hset("item:1", "text", ids(0, 200_000)), 1)
        cluster[1].kill()
        (cluster[1].data / "applying").unlink()  # like a follower that has the entry, and has never tried it
        cluster.flags.clear()
        client = cluster.start()[1].client()
        wait_until(lambda: client.info("memory")["mem_counted_for_evict"] < 100 << 20, "the indexes to give way")
        self.assertEqual(count(client, "0x7"), 1)

    @long_test
    def test_a_node_survives_an_older_script_whose_indexes_exceed_its_memory(self):
        _, client = self.small_node(["--feature-level-max", "18"])
        for number in range(8):
            client.execute_command("FT.CREATE", f"items{number or ''}", "SCHEMA", "text", "TEXT")
        script = "return redis.call('HSET', KEYS[1], 'text', redis.call('GET', KEYS[2]))"
        client.set("text", ids(0, 200_000))
        self.assertEqual(client.eval(script, 2, "item:1", "text"), 1)
        self.assertEqual(count(client, "0x7"), 1)

    def test_folding_finds_each_letter_in_both_forms(self):
        client = self.cluster(1)[1].client()
        client.execute_command(*"FT.CREATE items FOLDACCENTS SCHEMA text TEXT NOSTEM".split())
        letters = [chr(code) for code in [*range(0xac80), *range(0xfb00, 0x11a00)] if unicodedata.category(chr(code))[0] == "L"]
        words = [f"w{ord(letter)}{letter}" for letter in letters if unicodedata.normalize("NFD", letter) != letter]
        client.hset("composed", "text", " ".join(words))
        client.hset("apart", "text", unicodedata.normalize("NFD", " ".join(words)))
        self.assertEqual([word for word in words if count(client, word) != 2], [])

    def test_an_index_counts_for_the_memory_limit(self):
        client = self.cluster(1)[1].client()
        client.config_set("maxmemory", 600_000)
        held = []
        for first in ["PING"], CREATE:
            client.flushall()
            client.execute_command(*first)
            self.assertRaisesRegex(redis.ResponseError, "maxmemory", fill, client)
            held.append(client.dbsize())
        self.assertLess(held[1], 0.7 * held[0])
        self.assertEqual(count(client), held[1])

    @long_test
    def test_an_index_counts_for_a_quota_until_it_is_dropped(self):
        for shards in 0, 2:
            client = self.cluster(1, shards=shards)[1].client()
            client.execute_command("COTERIE", "SETQUOTA", "items", 300_000, "PREFIX", "item:")
            client.execute_command(*CREATE)
            self.assertRaisesRegex(redis.ResponseError, "quota 'items'", fill, client)
            self.assertEqual(count(client), client.dbsize())
            client.execute_command("FT.DROPINDEX", "items")
            # A key takes about 780 bytes, and 1,470 with the index. How many keys the groups admit varies.
            wait_until(lambda client=client: 0 < client.info("limits")["quota_items"]["used"] < 1000 * client.dbsize(), "the index to give its memory back")

    def test_an_rdb_file_takes_vector_sets_and_filters_to_another_cluster(self):
        source, target = self.filled()[1], self.cluster(1)[1]
        self.assertEqual(self.export(source).returncode, 0)
        self.imported(Importer(self, self.folder / "export.rdb", target).result())
        target.client().execute_command(*CREATE)
        self.assertEqual(answers(target), answers(source))


@unittest.skipUnless("COTERIE_REDIS_8" in os.environ, "needs Redis 8")
class VectorSetsOfRedis(ImportTest):
    program = os.environ.get("COTERIE_REDIS_8")

    def test_they_are_imported_and_answer_alike(self):
        source, target = self.redis(), self.cluster(1)[1]
        theirs, ours = source.client.execute_command, self.target(target).execute_command
        for key in "NOQUANT", "Q8", "BIN":
            for number in range(200):
                theirs("VADD", key, "VALUES", 16, *vector(number), number, key, "SETATTR", f'{{"year":{number},"kind":"k{number % 3}"}}')
        self.assertEqual(self.export(type("Source", (), {"resp_port": source.port})).returncode, 0)
        self.imported(Importer(self, self.folder / "export.rdb", target).result())
        for key, delta in ("NOQUANT", 1e-6), ("Q8", 0.01), ("BIN", 1e-6):
            for name, *words in (["VCARD"], ["VDIM"], ["TYPE"], ["VGETATTR", 7], ["VISMEMBER", 200], ["VRANGE", "(12", "[15", 30], ["VREM", 3], ["VREM", 3],
                                 ["VSETATTR", 4, ""], ["VGETATTR", 4], ["VADD", "VALUES", 16, *vector(300), "new", key], ["VEMB", "absent"]):
                self.assertEqual(ours(name, key, *words), theirs(name, key, *words), name)
            for words in ["ELE", "new"], ["VALUES", 16, *vector(301), "FILTER", '.year % 2 == 0 and .kind in ["k1", "k2"]']:
                found = [ask("VSIM", key, *words, "WITHSCORES", "TRUTH", "COUNT", 500) for ask in (ours, theirs)]
                scores = [dict(zip(one[::2], map(float, one[1::2]))) for one in found]
                self.assertEqual(scores[0].keys(), scores[1].keys())
                self.assertLess(max(abs(score - scores[1][name]) for name, score in scores[0].items()), delta, key)
