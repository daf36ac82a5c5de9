"""coterie.Client in the place of redis.Redis, and what the recipes take as arguments. The tier `engines` runs this with redis-py 7 too."""

import asyncio
import datetime
import inspect
import zoneinfo

import redis

from base import RecipeTest, coterie
from harness import PATIENCE_S, in_threads


def use_documents(client, key):
    json = client.json()
    yield json.set(key, "$", {"n": 1, "list": [1, "é"], "text": "a", "on": True})
    for read in json.get, json.type, json.objkeys, json.objlen, json.resp:
        yield read(key)
    yield json.numincrby(key, "$.n", 2)
    yield json.arrappend(key, "$.list", {"a": None})
    yield json.arrpop(key, "$.list", 0)
    yield json.toggle(key, "$.on")
    yield json.mget([key, "absent"], "$.n")
    yield client.pipeline().json().get(key).exists(key).execute()
    yield json.pipeline(False).set(key, "$.n", [5]).get(key, "$.n").execute()
    yield json.delete(key)


def use_pipelines(client, key):
    yield client.pipeline(False).set(key, 1).incr(key).execute()
    yield client.pipeline(True, None).get(key).execute()
    pipeline = client.pipeline(transaction=False, shard_hint=None)
    yield [words for words, _ in pipeline.set(key, 9).command_stack]
    yield pipeline.reset()
    yield pipeline.execute()
    yield pipeline.watch(key)
    yield pipeline.watching
    yield pipeline.get(key)
    yield pipeline.multi()
    yield pipeline.incr(key).execute()
    yield pipeline.watch(key)
    yield client.incr(key)
    yield pipeline.unwatch()
    yield pipeline.incr(key).execute()
    yield client.transaction(lambda watching: watching.multi() or len(watching.incr(key)), key, value_from_callable=True)
    yield client.transaction(lambda _: None, key)
    yield client.getdel(key)


class AsRedis(RecipeTest):
    def test_both_clients_answer_as_redis_py_does(self):
        async def awaited(results):
            return [await one if inspect.isawaitable(one) else one for one in results]

        for use in use_documents, use_pipelines:
            for decodes in False, True:
                key = self.name()
                expected = list(use(redis.Redis.from_url(self.node.url(), decode_responses=decodes), key))
                self.assertEqual(list(use(coterie.Client.from_url(self.node.url(), decode_responses=decodes), key)), expected)
                self.assertEqual(asyncio.run(awaited(use(coterie.asyncio.Client.from_url(self.node.url(), decode_responses=decodes), key))), expected)

    def test_documents_are_read_by_a_user_who_may_not_send_once(self):
        key = self.name()
        self.client().json().set(key, "$", {"a": [1], "b": "c"})
        self.node.client().execute_command("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all", "-once")
        json = self.client(username="reader", password="secret").json()
        self.assertEqual((json.get(key, ".b"), json.mget([key], ".b"), json.strlen(key, ".b"), json.arrlen(key, ".a"), json.objlen(key)), ("c", ["c"], 1, 1, 2))
        self.assertTrue(json.type(key) and json.objkeys(key) and json.resp(key) and json.arrindex(key, "$.a", 1) and json.debug("MEMORY", key))

    def test_the_arguments_of_redis_py(self):
        key, port, url = self.name(), self.node.resp_port, self.node.url()
        coterie.Client(host="127.0.0.1", port=port, db=2, socket_timeout=PATIENCE_S, max_connections=3, ssl=False, protocol=2).incr(key)
        coterie.Client("127.0.0.1", port, 2).incr(key)
        with self.assertLogs("coterie") as logged:
            coterie.Client.from_url(url, db=2, health_check_interval=30).incr(key)
        self.assertIn("health_check_interval", logged.output[0])
        self.assertEqual(self.node.client(db=2).get(key), "3")
        for wrong in {"port": port}, {"host": "127.0.0.1"}, {"ssl": True}, {"db": -1}, {"protocol": 3}, {"timeout": 1, "socket_timeout": 2}:
            self.assertRaises(ValueError, coterie.Client, url, **wrong)
        self.assertRaisesRegex(TypeError, "pasword", coterie.Client, url, pasword="secret")

    def test_watching_threads_lose_no_update(self):
        def add_one(pipeline):
            value = int(pipeline.get("sum") or 0)
            pipeline.multi()
            pipeline.set("sum", value + 1).incr("count")

        client = self.client(self.cluster(1, shards=2).nodes)
        in_threads(3, lambda _: [client.transaction(add_one, "sum", "count") for _ in range(10)])
        self.assertEqual(client.mget("sum", "count"), [b"30", b"30"])

    def test_a_transaction_whose_watch_is_in_doubt_is_repeated(self):
        client, rounds = self.client(self.cluster(1).nodes), []

        def create(pipeline):
            if not rounds:
                client.set("other", 1)
                for _ in range(2):
                    client.swapdb(0, 1)
            rounds.append(pipeline.multi())
            pipeline.set("new", 1)

        self.assertEqual(client.transaction(create, "new"), [True])
        self.assertEqual(len(rounds), 2)

    def test_a_watched_transaction_says_truly_whether_it_was_executed(self):
        tap, key, direct = self.new_tap(), self.name(), self.client()
        pipeline = self.client([tap], discover=False).pipeline()

        def increment(meanwhile):
            pipeline.watch(key)
            meanwhile()
            pipeline.multi()
            return pipeline.incr(key).incr(key).execute()

        self.assertRaises(redis.WatchError, increment, lambda: direct.set(key, 10))
        self.assertEqual(increment(lambda: tap.lose_reply(b"INCRBY", after=b":12")), [11, 12])
        self.assertRaises(redis.WatchError, increment, lambda: tap.keep(b"INCRBY", "closed"))
        tap.deliver()
        self.assertRaises(redis.WatchError, increment, lambda: (direct.incr(key), tap.lose_reply(b"INCRBY", after=b"*-1")))
        self.assertEqual(direct.get(key), b"13")


class Arguments(RecipeTest):
    def test_every_recipe_refuses_the_wrong_kind_of_client(self):
        refused = set()
        for module, wrong in (coterie, self.async_client()), (coterie.asyncio, self.client()):
            for name in module.__all__:
                recipe = getattr(module, name)
                parameters = inspect.signature(recipe).parameters if inspect.isfunction(getattr(recipe, "__init__", None)) else {}
                if "client" in parameters and {"name", "queue", "prefixes"} & set(parameters):
                    more = [2 for one in list(parameters.values())[2:] if one.default is one.empty]
                    for client in wrong, self.node.client():
                        with self.subTest(recipe=recipe), self.assertRaisesRegex(TypeError, f"{name} needs a {module.__name__}.Client"):
                            recipe(client, "name", *more)
                    refused.add(name)
        self.assertLess({"Lock", "RateLimiter", "Barrier", "Queue", "Schedules", "View", "Resolver"}, refused)

    def test_times_may_be_timedeltas_and_zones_may_be_objects(self):
        hour, name = datetime.timedelta(hours=1), self.name()
        client = self.client(timeout=hour)
        lock = coterie.Lock(client, name, ttl=hour)
        with lock.acquire(hour), coterie.Election(client, name, ttl=hour).campaign(timeout=hour), coterie.View(client, name, ttl=hour):
            self.assertGreater(lock.inspect().holders[0].lease_left, 3000)
            self.assertRaisesRegex(coterie.Timeout, "^TAKEN", lock.acquire, 0 * hour)
        with coterie.Barrier(client, name, 1, ttl=hour).enter(hour), coterie.Service(client, name).register("a:1", ttl=hour, check_interval=hour, timeout=hour):
            self.assertEqual(coterie.CachedValue(client, name, hour, stale=hour, lease=hour).get(lambda: "value", timeout=hour), b"value")
        limiter, schedules = coterie.RateLimiter(client, name, 1, hour), coterie.Schedules(client, name)
        limiter.acquire(timeout=hour)
        self.assertEqual(limiter.inspect().per, 3600)
        schedules.add("a", "0 9 * * *", time_zone=zoneinfo.ZoneInfo("Asia/Tokyo"), grace=hour, job_timeout=hour)
        schedules.add("b", "0 9 * * *", time_zone=datetime.timezone.utc)
        self.assertEqual([(one.time_zone, one.grace, one.job_timeout) for one in schedules.list()], [("Asia/Tokyo", 3600, 3600), ("UTC", 60, None)])
        self.assertRaisesRegex(ValueError, "ZoneInfo", schedules.preview, "0 9 * * *", time_zone=datetime.timezone(hour))

    def test_a_lock_releases_only_what_its_caller_holds(self):
        name = self.name()
        lock, awaited = coterie.Lock(self.client(), name, ttl=600), coterie.asyncio.Lock(self.async_client(), name, ttl=600)
        held = lock.acquire()
        in_threads(1, lambda _: self.assertRaisesRegex(coterie.ReplyError, "^LOST", lock.release))
        self.assertTrue(held.valid())
        lock.release()
        self.assertRaisesRegex(coterie.ReplyError, "^LOST", lock.release)

        async def take_and_release():
            self.assertTrue(await awaited.try_acquire())
            await awaited.release()

        asyncio.run(take_and_release())
        self.assertEqual(lock.inspect().holder_count, 0)
