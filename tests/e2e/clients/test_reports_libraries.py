"""Reports whose matter shows in a library or a tool: redis-py, redis-cli and what dashboards read of INFO, on Coterie and on redis-server.

Each names its thread (repository and number on GitHub).
"""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import redis

from beside_redis import SideBySide
from harness import PATIENCE_S, Wire, run_program, wait_until

# Fields of INFO that libraries and dashboards read.
INFO_FIELDS = [
    ("sidekiq/sidekiq 755", "redis_version uptime_in_days connected_clients used_memory_human used_memory_peak_human"),
    ("appsignal/appsignal-ruby 1007", "used_memory used_memory_rss"),
    ("taskforcesh/bullmq 921", "maxmemory_policy"),
    ("redis/ioredis 1293", "loading role"),
    ("oliver006/redis_exporter 514", "total_commands_processed total_net_input_bytes total_net_output_bytes"),
]


def names_itself(client):
    """redis/redis-py 905: CLIENT LIST with an equals sign in a name."""
    client.client_setname("roi=lipman")
    return [entry["name"] for entry in client.client_list() if entry["id"] == str(client.client_id())]


def finds_the_few_among_many(client):
    """redis-rs/redis-rs 13: pages of SCAN without a match are not the end."""
    client.mset({f"many-{i}": i for i in range(1000)})
    client.mset({f"few-{i}": i for i in range(3)})
    return sorted(client.scan_iter("few-*", count=10))


def scans_while_keys_come_and_go(client):
    """redis/redis 5144: what a whole iteration finds while other keys come and go."""
    stays = {f"stays-{i}" for i in range(300)}
    client.mset({key: 1 for key in stays})
    found = set()
    for i, key in enumerate(client.scan_iter(count=20)):
        found.add(key.decode())
        client.pipeline().mset({f"goes-{i}-{j}": 1 for j in range(10)}).delete(*[f"goes-{i - 3}-{j}" for j in range(10)]).execute()
    return stays <= found


def lives_for_the_last_half_second(client):
    """redis/redis-py 693: TTL answers 0 while the key is still there."""
    return client.pipeline().set("k", "v", px=499).ttl("k").exists("k").execute()


def goes_on_after_its_connection_was_killed(client):
    """celery/celery 9054: a consumer that was cut off connects again, and nothing was taken in its name."""
    other = redis.Redis(port=client.connection_pool.connection_kwargs["port"])
    consumer = client.client_id()
    with ThreadPoolExecutor() as pool:
        consuming = pool.submit(client.brpop, "tasks", timeout=30)
        wait_until(lambda: other.info("clients")["blocked_clients"] == 1, "the consumer to wait")
        other.client_kill_filter(_id=consumer)
    other.rpush("tasks", "one")
    other.close()
    return [isinstance(consuming.exception(), redis.ConnectionError), client.brpop("tasks", timeout=30)]


def hears_again_after_its_connection_was_killed(client):
    """redis/redis-py 46: a subscriber that is cut off connects and subscribes again."""
    with client.pubsub() as subscriber:
        subscriber.subscribe("news")
        heard = [subscriber.get_message(timeout=PATIENCE_S)["type"]]
        client.client_kill_filter(_type="pubsub")
        with contextlib.suppress(redis.ConnectionError):
            subscriber.get_message(timeout=PATIENCE_S)
        subscriber.ping()
        heard += [subscriber.get_message(timeout=PATIENCE_S)["type"] for _ in range(2)]
        client.publish("news", "hello")
        return [*heard, subscriber.get_message(timeout=PATIENCE_S)["data"]]


def comes_and_goes_a_thousand_times(client):
    """redis/jedis 1362: clients that have closed are not counted any more."""
    port = client.connection_pool.connection_kwargs["port"]
    before = client.info("clients")["connected_clients"]
    for _ in range(10):
        wires = [Wire(port) for _ in range(100)]
        for wire in wires[::2]:
            wire.socket.sendall(b"PING\r\n")
        for wire in wires:
            wire.close()
    return bool(wait_until(lambda: client.info("clients")["connected_clients"] <= before, "connections to be forgotten"))


def keeps_large_values(client):
    """redis/redis 2514: much content at once, in a string and in a hash."""
    value = bytes(range(256)) * (1 << 12)
    client.set("large", value)
    client.hset("hash", "large", value)
    return client.get("large") == value, client.hget("hash", "large") == value, client.strlen("large")


LIBRARY = [names_itself, finds_the_few_among_many, scans_while_keys_come_and_go, lives_for_the_last_half_second,
           goes_on_after_its_connection_was_killed, hears_again_after_its_connection_was_killed,
           comes_and_goes_a_thousand_times, keeps_large_values]


class Libraries(SideBySide):
    def test_redis_py(self):
        for ask in LIBRARY:
            with self.subTest(ask.__doc__):
                answers = []
                for port in self.ports:
                    with redis.Redis(port=port, socket_timeout=PATIENCE_S + 5) as client:
                        client.flushall()
                        answers.append(ask(client))
                self.assertEqual(answers[1], answers[0])

    def test_fields_of_info(self):
        for port in self.ports:
            with redis.Redis(port=port) as client:
                info = client.info()
                for source, fields in INFO_FIELDS:
                    self.assertEqual([name for name in fields.split() if name not in info], [], source)

    def test_redis_cli_pipe(self):
        """redis/redis 681: with an error among the commands, it ends all the same."""
        commands = "SET a 1\r\nnosuch\r\nINCR a\r\n" + "LPUSH l x\r\n" * 5000
        ended = [run_program("redis-cli", "-p", port, "--pipe", input=commands) for port in self.ports]
        self.assertEqual((ended[1].returncode, ended[1].stdout), (ended[0].returncode, ended[0].stdout))
