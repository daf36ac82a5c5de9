"""Every version opens the value files, blocks, increments and indexes that earlier ones have written, with and without encryption and tiering.
They are in the files tiered.tar.xz in the folders beside this one."""

import contextlib
import itertools
import struct

import harness
from archives import ArchiveTest, make_if_asked

ALL_COLD = ["--tiering", "yes", "--tiering-cache", "0"]
KINDS = ("plain", "encrypted")
ITEMS = [f"item {number:03} " * 5 for number in range(100)]
TEXT = "".join(ITEMS)
OLD_KEYS = 1000
LONG = [f"{number:05}" * 80 for number in range(3000)]  # enough for blocks
PASSAGES = [" ".join(f"w{(number + place * place) % 300}" for place in range(250)) for number in range(1200)]  # enough for a saved index
BEFORE_BLOCKS = ("d196dca", "0d94d3c", "213d048")


def key_flags(cluster, kind):
    (cluster.directory / "key").write_text("5a" * 32)
    return ["--encryption-key-file", cluster.directory / "key"] if kind == "encrypted" else []


def fill_blocks_and_saved_index(client):
    client.rpush("long list", *LONG)
    client.sadd("long set", *LONG)
    client.hset("long hash", mapping=dict(enumerate(LONG)))
    client.zadd("long sorted", {item: number // 10 for number, item in enumerate(LONG)})
    client.execute_command(*"FT.CREATE passages PREFIX 1 passage: SCHEMA text TEXT".split())
    for number, text in enumerate(PASSAGES):
        client.hset(f"passage:{number}", "text", text)


def fill(client, kind):
    harness.wait_until(lambda: client.info("tiering")["tiering_in_force"], "tiering to be in force")
    client.mset({"string": TEXT, "twin": TEXT, "deleted": TEXT[1:]})
    client.rpush("list", *ITEMS)
    client.sadd("set", *ITEMS)
    client.hset("hash", mapping=dict(zip(ITEMS, ITEMS)))
    client.zadd("sorted", {item: -number for number, item in enumerate(ITEMS)})
    client.execute_command("JSON.SET", "document", "$", f'{{"text":"{TEXT}"}}')
    transaction = client.pipeline()
    for item in ITEMS * 2:
        transaction.xadd("stream", {"item": item})
    transaction.execute()
    client.execute_command(*"FT.CREATE notes PREFIX 1 note: SCHEMA text TEXT n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2".split())
    client.execute_command("FT.ALIASADD", "alias", "notes")
    client.execute_command("BF.INSERT", "filter", "CAPACITY", 20, "ERROR", 1e-9, "ITEMS", *ITEMS[1:])
    for number in range(10):
        client.hset(f"note:{number}", mapping={"text": TEXT, "n": number, "v": struct.pack("<f", number)})
        client.execute_command("VADD", "vectors", "VALUES", 2, 10, number, number, "SETATTR", f'{{"n":{number}}}')
    if kind == "plain":  # encrypted, these would make the archive twenty times as large
        fill_blocks_and_saved_index(client)
    # Enough for an increment to follow. Keys stay in the snapshot, and these compress well.
    client.eval("for i = 1, ARGV[1] do redis.call('SET', string.rep('k', 5000) .. i, i) end", 0, OLD_KEYS)
    client.mset({f"old:{number}": TEXT for number in range(3)})
    client.save()
    client.delete("old:0")
    client.set("old:1", "in an increment")
    client.save()
    client.append("twin", "in the log")
    client.delete("deleted", "note:5", "passage:0")
    if kind == "plain":
        client.lset("long list", 1500, "in the log")


def make(archive):
    for kind in KINDS:
        with contextlib.closing(harness.Cluster(1, ALL_COLD)) as cluster:
            cluster[1].flags = key_flags(cluster, kind)
            fill(cluster.start()[1].client(), kind)
            cluster[1].kill()
            archive.add(cluster[1].data, kind)


class Tiered(ArchiveTest):
    def expect_all(self, client):
        self.assertEqual(client.mget("string", "twin", "deleted"), [TEXT, TEXT + "in the log", None])
        self.assertEqual(client.lrange("list", 0, -1), ITEMS)
        self.assertEqual(client.smembers("set"), set(ITEMS))
        self.assertEqual(client.hgetall("hash"), dict(zip(ITEMS, ITEMS)))
        self.assertEqual(client.zrevrange("sorted", 0, -1), ITEMS)
        self.assertEqual(client.execute_command("JSON.GET", "document"), f'{{"text":"{TEXT}"}}')
        self.assertEqual([fields["item"] for _, fields in client.xrange("stream")], ITEMS * 2)

    def expect_search(self, ask):
        query = "(items @n:[5 9])=>[KNN 2 @v $v]"
        self.assertEqual(ask("FT.SEARCH", "alias", query, "PARAMS", 2, "v", bytes(4), "NOCONTENT", "DIALECT", 2), [2, "note:6", "note:7"])
        self.assertEqual(ask("VSIM", "vectors", "ELE", 9, "FILTER", ".n < 3"), ["2", "1", "0"])
        self.assertEqual(ask("BF.MEXISTS", "filter", *ITEMS), [0] + [1] * 99)

    def expect_blocks_and_saved_index(self, client):
        self.assertEqual(client.lrange("long list", 0, -1), [*LONG[:1500], "in the log", *LONG[1501:]])
        self.assertEqual(client.smembers("long set"), set(LONG))
        self.assertEqual(client.hmget("long hash", range(len(LONG))), LONG)
        self.assertEqual(client.zrange("long sorted", 0, -1), LONG)
        self.assertEqual(client.execute_command("FT.SEARCH passages w1 LIMIT 0 0"), [sum("w1" in text.split() for text in PASSAGES[1:])])

    def test_the_data_are_all_there(self):
        for path, kind, flags in itertools.product(self.archives("tiered"), KINDS, (ALL_COLD, [])):
            with self.unpacked(path, flags=flags, data=kind) as cluster:
                self.assertTrue(list(cluster[1].data.glob("*.values")))
                has_increment = path.parent.name != "d196dca"
                self.assertEqual(len(list(cluster[1].data.glob("*.snap"))), 1 + has_increment)
                cluster[1].flags = key_flags(cluster, kind)
                for _ in range(2):
                    self.expect_all(cluster.start()[1].client())
                    if has_increment:
                        self.assertEqual(cluster[1].client().mget("old:0", "old:1", "old:2"), [None, "in an increment", TEXT])
                    if path.parent.name not in ("d196dca", "0d94d3c"):
                        self.expect_search(cluster[1].client().execute_command)
                    if path.parent.name not in BEFORE_BLOCKS and kind == "plain":
                        self.expect_blocks_and_saved_index(cluster[1].client())
                    cluster[1].client().save()
                    cluster[1].kill()


make_if_asked("tiered", make)
