"""The Python client with one node: its commands, its options, and requests or replies that are lost or late."""

import asyncio
import contextlib
import os
import socket
import threading
import unittest
import unittest.mock

import redis

from base import RecipeTest, coterie
from coterie import _cluster, _commands, _exchange, _resp, objects, steps
from coterie.lease import Lease
from harness import PATIENCE_S, ROOT, Authority, Background, in_threads, serve_mutual_tls, wait_until

NEVER_SILENT = {"silence": 600, "hedge_after": None}


def script_of_calls(client, key):
    """Calls whose replies redis-py converts."""
    for method, *arguments in [
            ("set", key, "é"), ("get", key), ("setnx", key, 1), ("expire", key, 1000), ("type", key), ("dump", key), ("delete", key), ("mget", []),
            ("incrbyfloat", key, 1.5), ("delete", key), ("hset", key, "f", "v"), ("hgetall", key), ("hscan", key), ("delete", key),
            ("sadd", key, "a", "b"), ("smembers", key), ("delete", key), ("zadd", key, {"a": 1.5}), ("zrange", key, 0, -1, False, True), ("zscore", key, "a"),
            ("delete", key), ("xadd", key, {"a": 1}, "1-1"), ("xgroup_create", key, "g", 0), ("xread", {key: 0}), ("xreadgroup", "g", "c", {key: ">"}, 1, 50),
            ("delete", key), ("rpush", key, "x"), ("blpop", key, 1), ("blpop", key, 0.02), ("eval", "return {1, 'a'}", 0), ("publish", key, "m"), ("ping",),
            ("config_get", "maxmemory-policy")]:
        yield getattr(client, method)(*arguments)


class Commands(RecipeTest):
    def test_the_replies_are_those_of_redis_py(self):
        async def awaited(client):
            return [await reply for reply in script_of_calls(client, "same")]

        for decodes in False, True:
            with self.node.client(decode_responses=decodes) as plain:
                expected = list(script_of_calls(plain, "same"))
            self.assertEqual(list(script_of_calls(self.client(decode_responses=decodes, **NEVER_SILENT), "same")), expected)
            self.assertEqual(asyncio.run(awaited(self.async_client(decode_responses=decodes, **NEVER_SILENT))), expected)

    def test_the_commands_that_are_repeated_freely_only_read(self):
        described = self.client().read("COMMAND", "INFO", *_commands.READS)
        self.assertEqual([name for name, _, flags, *_ in described if b"write" in flags or b"may_replicate" in flags], [])

    def test_raw_replies_and_errors(self):
        client, key, value = self.client(decode_responses=True), self.name(), bytes(range(256)) * 20_000
        self.assertEqual((client.write("SET", key, value), client.read("MGET", key, "absent")), (b"OK", [value, None]))
        with self.assertRaises(redis.ResponseError) as raised:
            client.lpush(key, 1)
        self.assertEqual(raised.exception.code, "WRONGTYPE")
        self.assertRaises(redis.DataError, client.pipeline, [("DEL", key)] * 600 + [("SET", key, None)])
        self.assertRaises(TypeError, client.pipeline, ["DEL", key])
        self.assertEqual(client.exists(key), 1)

    def test_an_argument_that_is_too_long_is_an_error_and_no_unknown_outcome(self):
        client, key = self.client(), self.name()
        commands = [("INCR", key), ("SET", key, bytes(33 << 20)), ("INCR", key)]
        self.assertRaisesRegex(coterie.ReplyError, "at most 33554432 bytes", client.transaction, commands)
        first, error, last = client.pipeline(commands)
        self.assertEqual((first, type(error), last), (1, coterie.ReplyError, 2))

    def test_replies_may_arrive_in_any_pieces(self):
        wire, parser, replies = b"*3\r\n*0\r\n*2\r\n$4\r\na\r\nb\r\n$-1\r\n:-7\r\n+OK\r\n*-1\r\n", _resp.Parser(), []
        for byte in wire:
            parser.feed(bytes([byte]), replies)
        self.assertEqual(replies, [[[], [b"a\r\nb", None], -7], b"OK", None])

    def test_a_wrong_command_does_not_stop_a_pipeline_but_undoes_a_transaction(self):
        client, key = self.client(), self.name()
        for wrong in ("LPUSH", key, 1), ("NOSUCHCOMMAND",):
            client.delete(key)
            first, error, last = client.pipeline([("INCR", key), wrong, ("INCR", key)])
            self.assertEqual((first, type(error), last), (1, coterie.ReplyError, 2))
            self.assertRaisesRegex(coterie.ReplyError, "^EXECABORT.*(WRONGTYPE|NOSUCHCOMMAND)", client.transaction, [("INCR", key), wrong])
            self.assertEqual(client.get(key), b"2")

    def test_pipelines_and_scripts_as_in_redis_py(self):
        client, key = self.client(decode_responses=True), self.name()
        for is_atomic in True, False:
            with client.pipeline(transaction=is_atomic) as pipe:
                client.register_script(f"return '{is_atomic}'")(client=pipe.set(key, 1).incr(key).mget([]).get(key))
                self.assertEqual(pipe.execute(), [True, 2, [], "2", str(is_atomic)])
                self.assertEqual(pipe.get(key).exists(key).execute(), ["2", 1])
                self.assertRaises(redis.ResponseError, pipe.lpush(key, 1).execute)
        self.assertEqual(client.register_script("return ARGV[1]")(args=["loaded"]), "loaded")

        async def awaited(client):
            async with client.pipeline() as pipe:
                return await pipe.incr(key).execute(), await client.register_script("return 5")(), [found async for found in client.scan_iter(key)]

        self.assertEqual(asyncio.run(awaited(self.async_client())), ([3], 5, [key.encode()]))

    def test_what_needs_one_connection_is_refused_with_advice(self):
        client = self.client()
        for call in (client.pubsub, client.client_id, lambda: client.select(1), lambda: client.write("WATCH", "a"), lambda: client.lock("a"),
                     lambda: client.config_set("maxmemory", 0), lambda: client.read(b"select", 1), lambda: client.read("coterie", "readonly")):
            self.assertRaises(coterie.Unsupported, call)

    def test_many_threads_and_tasks_share_a_few_connections(self):
        client, key = self.client(max_calls=3, **NEVER_SILENT), self.name()
        connections_before = client.info("stats")["total_connections_received"]
        in_threads(20, lambda _: [client.incr(key) for _ in range(10)])

        async def many(client):
            return await asyncio.gather(*(client.incr(key) for _ in range(300)))

        self.assertEqual(sorted(asyncio.run(many(self.async_client(max_calls=3, **NEVER_SILENT)))), list(range(201, 501)))
        self.assertLessEqual(client.info("stats")["total_connections_received"] - connections_before, 5)

    def test_a_forked_child_has_its_own_numbers(self):
        client, key = self.client(), self.name()
        client.incr(key)
        if (child := os.fork()) == 0:
            try:
                client.incr(key)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        self.assertEqual(client.incr(key), 3)

    def test_a_blocked_call_ends_when_it_is_stopped_or_its_client_is_closed(self):
        client, stop = self.client(**NEVER_SILENT), coterie.Event()
        for end in stop.set, client.close:
            wait_until(lambda: self.node.client().info("clients")["blocked_clients"] == 0, "no call to be blocked")
            with Background(lambda _: self.assertRaises(coterie.Cancelled, client.block, "BLPOP", self.name(), 0, blocks_for=600, stop=stop)):
                wait_until(lambda: self.node.client().info("clients")["blocked_clients"], "the call to block")
                end()
            stop = coterie.Event()
        self.assertRaises(coterie.Cancelled, client.ping)


class Connecting(RecipeTest):
    def test_wrong_options_are_refused_without_showing_a_password(self):
        for urls in [], "", "http://a", "redis://:secret@a:port", "redis://:secret/x@a", "redis://a?password=secret&db", "a b", "redis://a/-1", "a,rediss://b":
            with self.subTest(urls), self.assertRaises(ValueError) as raised:
                coterie.Client(urls)
            self.assertNotIn("secret", str(raised.exception))
        for options in {"timeout": 0}, {"timeout": None}, {"silence": float("nan")}, {"max_calls": 0.5}, {"ca_file": "ca.crt"}:
            self.assertRaises(ValueError, coterie.Client, self.node.url(), **options)
        self.assertRaisesRegex(ValueError, "absent.crt", coterie.Client, "rediss://localhost", ca_file="absent.crt")

    def test_a_host_name_a_database_and_the_environment(self):
        with unittest.mock.patch.dict(os.environ, COTERIE_URL=f"localhost:{self.node.resp_port}/3"), coterie.Client(discover=False) as client:
            client.set("where", 3)
        self.assertEqual(self.node.client(db=3).get("where"), "3")

    def test_redis_is_refused(self):
        server = self.start_redis()
        self.assertRaisesRegex(coterie.Refused, "not a Coterie node", coterie.Client(f"127.0.0.1:{server.port}").incr, "a")

    def test_tls_and_users(self):
        cluster = self.cluster(1, start=False)
        authority, identity = serve_mutual_tls(cluster, "--tls-auth-clients", "yes")
        stranger = Authority(cluster.directory, "stranger")
        cluster.start()[1].client().execute_command("ACL", "SETUSER", "shop", "on", ">p@ss", "~shop:*", "+@all", "-@dangerous")
        files = {"ca_file": authority.certificate, "cert_file": identity.certificate, "key_file": identity.key}
        client, value = coterie.Client(cluster[1].url().replace("//", "//shop:p%40ss@"), **files), os.urandom(3 << 20)
        self.assertEqual((client.set("shop:a", value), client.get("shop:a") == value), (True, True))
        self.assertEqual(asyncio.run(self.async_client(cluster.nodes, username="shop", password="p@ss", **files).strlen("shop:a")), len(value))
        self.assertRaises(redis.exceptions.NoPermissionError, client.set, "other", 1)
        for wrong, message in [({"username": "shop", "password": "wrong"}, "WRONGPASS"), ({"ca_file": stranger.certificate}, "CERTIFICATE_VERIFY_FAILED")]:
            self.assertRaisesRegex(coterie.Refused, message, self.client(cluster.nodes, **{**files, **wrong}).ping)
        self.assertRaisesRegex(coterie.Refused, "TLS", coterie.Client(f"127.0.0.1:{cluster[1].resp_port}").ping)

    def test_an_empty_retry_budget_slows_a_call_down_until_its_deadline(self):
        accepted = []
        with socket.create_server(("127.0.0.1", 0)) as listener, unittest.mock.patch.object(_exchange.RetryBudget, "spend", lambda _: False):
            listener.settimeout(0.05)

            def hang_up(stop):
                while not stop.is_set():
                    with contextlib.suppress(TimeoutError):
                        accepted.append(listener.accept()[0].close())

            began = coterie.now()
            with Background(hang_up):
                self.assertRaises(coterie.Timeout, coterie.Client(f"127.0.0.1:{listener.getsockname()[1]}", timeout=0.7, silence=600).incr, "a")
        self.assertGreaterEqual(coterie.now() - began, 0.7)
        self.assertLessEqual(len(accepted), 3)

    def test_the_retry_budget_grows_with_calls_and_with_time(self):
        with unittest.mock.patch.object(_exchange, "now", return_value=0.0) as clock:
            budget = _exchange.RetryBudget()
            self.assertEqual(sum(budget.spend() for _ in range(50)), 10)
            for _ in range(26):
                budget.earn()
            clock.return_value = 1.0
            self.assertEqual(sum(budget.spend() for _ in range(50)), 15)


class Tapped(RecipeTest):
    def setUp(self):
        self.tap, self.key, self.direct = self.new_tap(), self.name().encode(), self.client()
        self.tapped = self.client([self.tap], discover=False)


class LostAndLate(Tapped):
    def test_a_write_whose_reply_is_lost_is_executed_once(self):
        self.tap.lose_reply(self.key, after=b":1\r\n")
        self.assertEqual((self.tapped.incr(self.key), self.direct.get(self.key), self.tap.sprung.is_set()), (1, b"1", True))

    def test_more_commands_than_a_name_has_replies(self):
        for send in self.tapped.pipeline, self.tapped.transaction:
            self.direct.delete(self.key)
            self.tap.lose_reply(self.key, after=b":300\r\n")
            self.assertEqual(send([("INCR", self.key)] * 1200), list(range(1, 1201)))
            self.assertEqual((self.direct.get(self.key), self.tap.sprung.is_set()), (b"1200", True))

    def test_the_outcome_is_unknown_if_the_reply_has_been_dropped(self):
        for number in *range(1, 130), 2:
            self.assertEqual(self.direct.write("ONCE", self.key, number, "INCR", self.key), number)
        self.assertRaises(coterie.OutcomeUnknown, self.direct.write, "ONCE", self.key, 1, "INCR", self.key)

    def test_a_connection_that_stays_silent_is_replaced(self):
        self.tap.keep(self.key, then="silent")
        self.assertEqual(self.client([self.tap], discover=False, silence=0.05).incr(self.key), 1)
        self.tap.deliver()
        self.assertEqual(self.direct.get(self.key), b"1")

    def test_a_transaction_that_has_failed_is_not_executed_by_a_late_copy(self):
        self.direct.set(self.key, "no number")
        self.tap.keep(self.key, then="closed")
        self.assertRaisesRegex(coterie.ReplyError, "not an integer", self.tapped.transaction, [("INCR", self.key)])
        self.direct.delete(self.key)
        self.assertIn(b"EXECABORT", self.tap.deliver())
        self.assertIsNone(self.direct.get(self.key))

    def test_a_write_that_was_cancelled_does_not_overwrite_a_later_one(self):
        async def cancel_and_write(client):
            task = asyncio.ensure_future(client.set(self.key, "old"))
            await asyncio.get_running_loop().run_in_executor(None, self.tap.sprung.wait)
            task.cancel()
            await asyncio.wait([task])
            await client.set(self.key, "new")
            return task.cancelled()

        self.tap.keep(self.key, then="silent")
        self.assertTrue(asyncio.run(cancel_and_write(self.async_client([self.tap], discover=False, timeout=6000, **NEVER_SILENT))))
        self.tap.deliver()
        self.assertEqual(self.direct.get(self.key), b"new")

    def test_a_slow_read_is_hedged(self):
        client = self.client([self.tap, self.node], discover=False, silence=600, timeout=6000)
        # The tap stays first, and the budget does not run out.
        with unittest.mock.patch.object(_cluster.Cluster, "_rank"), unittest.mock.patch.object(_exchange.RetryBudget, "spend"):
            self.tap.keep(self.key, then="silent")
            while not self.tap.sprung.is_set():
                self.assertIsNone(client.get(self.key))


ECHO = objects.Library("echo_v1", b"""#!lua name=echo_v1
redis.register_function('echo_v1_add', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function('echo_v1_refuse', function() error(redis.error_reply('LOST it is gone')) end)
""")


def hang():
    while True:
        yield steps.Wait()


class Plumbing(Tapped):
    def test_keys(self):
        self.assertEqual(objects.object_key("lock", "a {%}\udcff"), b"coterie:lock:{a %7B%25%7D\xff}")
        self.assertRaises(ValueError, objects.object_key, "lock", "")

    def test_every_library_loads(self):
        recipes = [path.stem for path in (ROOT / "python/coterie/lua").iterdir() if path.read_bytes().startswith(b"#!lua")]
        self.assertIn("lock", recipes)
        for library in map(objects.library, recipes):
            self.assertEqual(self.direct.write("FUNCTION", "LOAD", "REPLACE", library.source), library.name.encode())

    def test_a_flushed_library_is_loaded_again_and_refusals_keep_their_code(self):
        echo = objects.Object(self.direct, ECHO, self.key)
        for count, call in enumerate([echo.call("add"), echo.call_with("add", writes=[("SET", "beside", 1)])], 1):
            self.direct.function_flush()
            self.assertEqual(self.direct.run(call), count)
        for call in echo.call("refuse"), echo.call_with("refuse", writes=[("DEL", "beside")]):
            self.assertRaisesRegex(coterie.ReplyError, "^LOST it is gone$", self.direct.run, call)
        self.assertEqual(self.direct.get("beside"), b"1")

    def test_a_cancelled_task_cleans_up(self):
        async def cancel(client):
            waits = coterie.Event()

            def logic():
                try:
                    waits.set()
                    yield from hang()
                finally:
                    yield from steps.clean_up(client.calls.write(("SET", self.key, "clean")), PATIENCE_S)

            task = asyncio.ensure_future(client.run(logic()))
            await waits.wait_async()
            task.cancel()
            await asyncio.wait([task])
            return task.cancelled()

        self.assertTrue(asyncio.run(cancel(self.async_client())))
        self.assertEqual(self.direct.get(self.key), b"clean")

    def lease(self, client, ttl, age=0.0, renew=None):
        return Lease(client, renew or (lambda deadline: client.calls.write(("INCR", self.key), deadline)), ttl, coterie.now() - age)

    def test_a_lease_is_renewed_until_it_is_stopped(self):
        lease = self.lease(self.direct, 600, age=300)
        wait_until(lambda: lease.valid_until > coterie.now() + 500, "the renewal")
        self.assertTrue(lease.valid() and lease.valid_until < coterie.now() + 590)
        lease.stop()
        self.assertEqual((lease.valid(), lease.lost.is_set(), self.direct.get(self.key)), (False, False, b"1"))

    def test_a_lease_is_lost_when_its_renewal_hangs_or_is_refused_or_its_client_is_closed(self):
        async def lost(client, **options):
            return await self.lease(client, **options).lost.wait_async(PATIENCE_S)

        hangs = {"ttl": 0.2, "renew": lambda _: hang()}
        refused = {"ttl": 600, "age": 300, "renew": lambda _: objects.Object(self.direct, ECHO, self.key).call("refuse")}
        for options in hangs, refused, {"ttl": 600}:
            client, told = self.client(), threading.Event()
            lease = self.lease(client, **options)
            lease.on_lost(told.set)
            if "renew" in options:
                self.assertTrue(asyncio.run(lost(self.async_client(), **options)))
            else:
                client.close()
            self.assertTrue(told.wait(PATIENCE_S) and lease.lost.is_set() and not lease.valid())
