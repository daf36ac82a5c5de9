"""Scripts and transactions on three nodes: through a failover, without end, and very long."""

import redis

from harness import MIB, SANITIZER, ClusterTest, long_test, resident_bytes

LIBRARY = "#!lua name=shop\nredis.register_function('draw', function(keys) return redis.call('rpush', keys[1], math.random(), tostring({})) end)"


class Scripts(ClusterTest):
    @long_test
    def test_they_run_where_addresses_are_limited(self):
        for limit in (f"--as={2 << 30}", f"--as={300 << 20}", f"--data={250_000 << 10}"):
            with self.subTest(limit):
                cluster = self.cluster(1, started_by=["prlimit", limit])
                client = cluster[1].client()
                self.assertEqual(client.eval("return 6 * 7", 0), 42)
                with self.assertRaisesRegex(redis.ResponseError, "bytes of memory"):
                    client.eval("local t = {} while true do t[#t + 1] = string.rep('x', 2^20 + #t) end", 0)
                cluster[1].kill()
                self.assertEqual(cluster.start()[1].client().eval("return 6 * 7", 0), 42)

    @long_test
    def test_one_script_deletes_750000_keys_by_default(self):
        client = self.cluster(1)[1].client(socket_timeout=120)
        for first in range(0, 50_000 if SANITIZER else 750_000, 50_000):  # under a sanitizer, all would take minutes
            client.eval("for i = ARGV[1] + 1, ARGV[1] + 50000 do redis.call('set', 'cache:views:' .. i, i) end", 0, first)
        client.eval("for _, key in ipairs(redis.call('keys', ARGV[1])) do redis.call('del', key) end", 0, "cache:*")
        self.assertEqual(client.dbsize(), 0)

    def test_what_was_loaded_at_the_leader_outlives_it(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        sha1 = leader.client().script_load("redis.log(redis.LOG_WARNING, 'two\\nlines') return redis.call('llen', KEYS[1])")
        leader.client().execute_command("FUNCTION", "LOAD", LIBRARY)
        self.assertEqual(leader.client().execute_command("FCALL", "draw", 1, "drawn"), 2)
        leader.kill()
        self.assertEqual(follower.client().execute_command("FCALL", "draw", 1, "drawn"), 4)
        self.assertEqual(follower.client().evalsha(sha1, 1, "drawn"), 4)
        leader.start()
        cluster.wait_ready()
        cluster.wait_same_state()
        follower.wait_logged("script: two\\nlines")
        self.assertNotIn("script: two", leader.log_text())
        self.assertEqual(leader.client().execute_command("EVALSHA_RO", sha1, 1, "drawn"), 4)

    @long_test
    def test_scripts_without_end_are_undone_and_their_memory_returns(self):
        cluster = self.cluster()
        client = cluster[1].client()
        client.config_set("script-steps-max", 1_000_000 if SANITIZER else 50_000_000)
        client.set("stock", 4)
        before = resident_bytes(cluster[1]) // MIB
        for rest in ("while true do pcall(function() while true do end end) end",
                     "string.rep('a', 99):find(string.rep('a*', 30) .. 'b')",
                     "local t = {} while true do t[#t + 1] = string.rep('x', 2^20 + #t) end"):
            with self.assertRaisesRegex(redis.ResponseError, "all its changes were undone"):
                client.eval("redis.call('flushall') " + rest, 0)
            self.assertEqual(int(cluster[2].client().get("stock")), 4)
        if not SANITIZER:  # which keeps freed memory
            self.assertLess(resident_bytes(cluster[1]) // MIB, before + 32)
        cluster.wait_same_state()

    @long_test
    def test_a_transaction_of_100000_commands_is_rolled_back_or_applied(self):
        cluster = self.cluster()
        client = cluster.followers()[0].client()

        def transaction(*last):
            pipe = client.pipeline().execute_command("ONERROR", "ROLLBACK")
            for i in range(99_999):
                pipe.incr(i)
            return pipe.execute_command(*last).execute()

        with self.assertRaisesRegex(redis.exceptions.ExecAbortError, "rolled back because command 100000 failed: WRONGTYPE"):
            transaction("LPUSH", 0, "x")
        self.assertEqual(client.dbsize(), 0)
        self.assertEqual(transaction("DBSIZE")[1:], [1] * 99_999 + [99_999])
        cluster.wait_same_state()
