"""Transactions and scripts that only read write nothing: docs/develop/scripts.md."""

import redis

from harness import ClusterTest, wait_until

READER = "#!lua flags=no-writes\nreturn redis.call('MGET', unpack(KEYS))"
LIBRARY = """#!lua name=l
redis.register_function{function_name='f', callback=function(keys, words) return redis.call(words[1], unpack(keys)) end, flags={%s}}"""
ROUNDS = 60


class ReadOnlyRequests(ClusterTest):
    def check_no_entries(self, cluster, entries):
        writer, reader = cluster.leader().client(), cluster.followers()[0].client(decode_responses=True)
        digest = writer.script_load(READER)
        writer.execute_command("FUNCTION", "LOAD", LIBRARY % "'no-writes'")
        for keys in (["a", "{a}2"], ["a", "b"]):  # with shards: in one group, and in two
            requests = {"MULTI": lambda: reader.pipeline().get(keys[0]).ping().get(keys[1]).execute()[::2],
                        "EVAL": lambda: reader.eval(READER, 2, *keys), "EVALSHA": lambda: reader.evalsha(digest, 2, *keys),
                        "EVAL_RO": lambda: reader.execute_command("EVAL_RO", READER, 2, *keys), "FCALL": lambda: reader.fcall("f", 2, *keys, "MGET")}
            for name, request in requests.items():
                writer.mset({key: name * 100 for key in keys})
                before = entries()
                self.assertEqual([request() for _ in range(ROUNDS)], [[name * 100] * 2] * ROUNDS)
                self.assertLess(entries() - before, ROUNDS / 2, (name, keys))
        self.assertEqual(reader.info("commandstats")["cmdstat_exec"]["calls"], 2 * ROUNDS)
        reader.execute_command("FUNCTION", "LOAD", "REPLACE", LIBRARY % "")
        self.assertEqual(reader.fcall("f", 1, "n", "INCR"), 1)

    def test_with_values_on_the_disk(self):
        cluster = self.cluster(flags=["--tiering", "yes", "--tiering-cache", "0"])
        self.check_no_entries(cluster, lambda: cluster[1].status()["applied"])

    def test_with_shards(self):
        cluster = self.cluster(shards=2)
        self.check_no_entries(cluster, lambda: sum(group["applied"] for group in cluster[1].status("DIGEST")["group_digests"]))

    def test_permissions_are_checked_again_at_exec(self):
        node = self.cluster(1)[1]
        admin, wire = node.client(), self.wire(node)
        admin.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        self.assertEqual(wire.ask_all(["AUTH", "ann", "secret"], ["MULTI"], ["GET", "a"], ["GET", "b"]), ["+OK", "+OK", "+QUEUED", "+QUEUED"])
        admin.execute_command("ACL", "SETUSER", "ann", "resetkeys", "~a")
        self.assertEqual([reply.startswith("-") for reply in wire.ask("EXEC")], [False, True])

    def test_readonly_does_not_make_them_stale(self):
        cluster = self.cluster(flags=["--request-timeout", "1s"])
        client = cluster[1].client()  # its one connection also serves the pipeline
        digest = wait_until(lambda: client.script_load(READER), "the script")
        client.execute_command("READONLY")
        cluster[2].kill()
        cluster[3].kill()
        self.assertIsNone(client.get("a"))
        self.assertRaisesRegex(redis.ResponseError, "CLUSTERDOWN", client.evalsha, digest, 1, "a")
        self.assertRaisesRegex(redis.ResponseError, "CLUSTERDOWN", client.pipeline().get("a").execute)
