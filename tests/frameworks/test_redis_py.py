"""redis-py, and Django's cache on top of it. Its Cluster and Sentinel clients are tested in tests/e2e."""

import asyncio

import django.conf
import django.core.cache
import redis.asyncio

from framework import FrameworkTest, kill_leader
from harness import in_threads, wait_until


class RedisPy(FrameworkTest):
    def test_a_lock_excludes(self):
        def work(thread):
            client = (self.node, self.other)[thread % 2].client()
            for _ in range(25):
                with client.lock("lock", timeout=60, sleep=0.005) as lock:
                    count = int(client.get("count") or 0)
                    if count == 50:
                        kill_leader()
                    lock.extend(1)
                    client.set("count", count + 1)

        in_threads(4, work)
        self.assertEqual(self.redis.mget("count", "lock"), ["100", None])

    def test_pipelines_and_transactions(self):
        def work(thread):
            client = self.node.client()
            add = client.register_script("return redis.call('INCR', KEYS[1])")
            for batch in range(20):
                pipeline = client.pipeline(transaction=thread % 2 == 0)
                for _ in range(25):
                    add(keys=[thread], client=pipeline).incr(thread)
                if (thread, batch) == (0, 10):
                    kill_leader()
                self.assertEqual(pipeline.execute(), list(range(50 * batch + 1, 50 * batch + 51)))

        in_threads(4, work)

    def test_asyncio_with_publish_and_subscribe(self):
        async def publish(client):
            for number in range(200):
                if number == 100:
                    kill_leader()
                await client.publish(f"news.{number}", number)

        async def receive(subscriber):
            messages = subscriber.listen()
            return [int((await anext(messages))["data"]) for _ in range(200)]

        async def both():
            async with redis.asyncio.Redis(port=self.node.resp_port) as one, redis.asyncio.Redis(port=self.other.resp_port) as other:
                subscriber = other.pubsub()
                await subscriber.psubscribe("news.*")
                await anext(subscriber.listen())
                self.assertEqual(await one.pubsub_numpat(), 1)
                return (await asyncio.gather(receive(subscriber), publish(one)))[0]

        self.assertEqual(asyncio.run(asyncio.wait_for(both(), 60)), list(range(200)))


class Django(FrameworkTest):
    def test_cache(self):
        django.conf.settings.configure(
            CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{self.node.resp_port}/1"}})
        cache = django.core.cache.cache
        pages = {f"page:{number}": {"title": f"Größe {number}"} for number in range(100)}
        cache.set_many(pages)
        cache.set("brief", 1, timeout=0.5)
        self.assertEqual([cache.add("visits", 0), cache.add("visits", 7)], [True, False])

        def visit(_):
            for _ in range(50):
                if cache.incr("visits") == 100:
                    kill_leader()

        in_threads(4, visit)
        self.assertEqual(cache.get("visits"), 200)
        self.assertEqual(cache.get_many(pages), pages)
        self.assertEqual(cache.delete_pattern("page:*"), 100)
        wait_until(lambda: cache.get("brief") is None, "a key to expire")
