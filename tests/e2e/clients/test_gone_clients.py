"""A blocked client that is gone takes nothing: every pushed element is delivered, or is still there."""

import contextlib

import redis

from harness import Background, ClusterTest, in_threads, long_test, usual_elections, wait_for_growth, wait_until

# How a client waits, how an element is added, and how those that are left are counted.
KINDS = [
    (["BRPOP", "list", 0], ["LPUSH", "list", "job"], lambda client: client.llen("list")),
    (["BLMOVE", "{m}from", "{m}to", "LEFT", "LEFT", 0], ["LPUSH", "{m}from", "job"], lambda client: client.llen("{m}from")),
    (["BLMPOP", 0, 3, "a", "b", "c", "LEFT"], ["LPUSH", "b", "job"], lambda client: client.llen("b")),
    (["BZPOPMIN", "sorted", 0], ["ZADD", "sorted", 1, "job"], lambda client: client.zcard("sorted")),
    (["XREADGROUP", "GROUP", "g", "c", "NOACK", "BLOCK", 0, "STREAMS", "stream", ">"], ["XADD", "stream", "*", "f", "job"],
     lambda client: len(client.xreadgroup("g", "counter", {"stream": ">"}))),
]


class GoneClients(ClusterTest):
    shards = 0

    def wait_in_every_way(self, node, producer, **login):
        producer.flushall()
        producer.xgroup_create("stream", "g", "$", mkstream=True)
        for wait, _, _ in KINDS:
            self.begin_request(node, *wait, **login)
        wait_until(lambda: node.blocked_clients() == len(KINDS), "the workers to wait")
        # The requests of a node are applied in order, so the workers are in line after this.
        node.client().mset({key: 1 for key in "uvwxyz"})

    def assert_nothing_is_taken(self, producer, why):
        for wait, push, left in KINDS:
            producer.execute_command(*push)
            self.assertEqual(left(producer), 1, f"{wait[0]} of a client {why}")

    def test_workers_that_are_gone_take_nothing(self):
        cluster = self.cluster(shards=self.shards)
        home, other = cluster.followers()[0], cluster.leader()
        producer = other.client()
        producer.execute_command("ACL", "SETUSER", "worker", "on", ">secret", "~*", "+@all")

        self.wait_in_every_way(home, producer, username="worker", password="secret")
        self.assertEqual(producer.execute_command("CLIENT", "KILL", "USER", "worker"), len(KINDS))
        self.assert_nothing_is_taken(producer, "that was killed")

        for why, end in [("whose node has stopped", home.terminate), ("whose node has crashed", home.kill)]:
            self.wait_in_every_way(home, producer)
            end()
            self.assert_nothing_is_taken(producer, why)
            home.start()
            cluster.wait_ready()

    @usual_elections
    def test_the_job_of_a_frozen_node_goes_to_the_next_worker(self):
        cluster = self.cluster(shards=self.shards)
        frozen, healthy = cluster.followers()
        first = self.begin_request(frozen, "BRPOP", "jobs", 0)
        wait_until(lambda: frozen.blocked_clients() == 1, "the first worker to wait")
        frozen.client().set("{jobs}mark", 1)
        second = self.begin_request(healthy, "BRPOP", "jobs", 0)
        wait_until(lambda: healthy.blocked_clients() == 1, "the second worker to wait")
        producer = cluster.leader().client()
        frozen.pause()
        producer.lpush("jobs", "one")
        self.assertEqual(second.read_response(), ["jobs", "one"])
        frozen.resume()
        producer.lpush("jobs", "two")
        self.assertEqual(first.read_response(), ["jobs", "two"])

    @long_test
    def test_stopping_a_node_with_busy_workers_loses_no_job(self):
        cluster = self.cluster(shards=self.shards)
        home, producer = cluster.followers()[0], cluster.leader().client()
        pushed, taken = [], []

        def produce(stop):
            while not stop.is_set():
                jobs = [str(len(pushed) + number) for number in range(20)]
                producer.lpush("jobs", *jobs)
                pushed.extend(jobs)

        def work(_):
            client = home.client(retry=None)
            with contextlib.suppress(redis.RedisError):
                while True:
                    taken.append(client.brpop("jobs")[1])

        for _ in range(3):
            with Background(produce), Background(lambda _: in_threads(20, work)):
                wait_for_growth(taken, 200, "the workers to be busy")
                self.assertEqual(home.terminate(), 0)
            home.start()
            cluster.wait_ready()
        left = producer.lrange("jobs", 0, -1)
        self.assertEqual(set(pushed) - set(taken) - set(left), set())
        self.assertEqual(len(taken) + len(left), len(pushed))


@long_test
class GoneClientsOfAShardedCluster(GoneClients):
    shards = 2
