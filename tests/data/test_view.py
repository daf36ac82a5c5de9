"""Views on real nodes, read by a plain Redis client."""

import contextlib
import itertools
import random
import threading
import urllib.request

import redis

from harness import Background, ClusterTest, as_dict, in_threads, wait_until


def open_view(client, *options):
    return as_dict(client.execute_command("VIEW", "OPEN", "TTL", 600_000, *options))


class ViewTest(ClusterTest):
    def test_the_example_of_the_manual(self):
        client = self.cluster(1).leader().client()
        client.hset("user:1", "name", "Ada")
        view = as_dict(client.execute_command("VIEW", "OPEN", "PREFIX", "user:"))
        self.assertEqual((list(view), view["ttl"], view["position"]), (["id", "revision", "time", "ttl", "position", "detailed"], 60_000, None))
        client.hset("user:1", "name", "Grace")
        self.assertEqual(client.execute_command("VIEW", "SCAN", view["id"], 0),
                         ["0", [["key", "user:1", "type", "hash", "revision", str(view["revision"]), "+name", "Ada"]]])
        self.assertEqual(client.execute_command("VIEW", "CLOSE", view["id"]), 1)

    def test_parallel_scanners_see_one_state_while_money_moves_and_a_node_dies(self):
        cluster = self.cluster(3)
        accounts, parts = 600, 4
        cluster.leader().client().mset({f"account:{i}": 100 for i in range(accounts)})
        cluster.leader().client().execute_command("FEED", "CREATE", "changes", "PREFIX", "account:")
        transfers = []

        def transfer(stop):
            clients = [node.client(socket_timeout=2) for node in cluster.nodes]
            while not stop.is_set():
                payer, payee = random.sample(range(accounts), 2)
                with contextlib.suppress(redis.RedisError):
                    transfers.append(random.choice(clients).pipeline().decrby(f"account:{payer}", 7).incrby(f"account:{payee}", 7).execute())

        def more_transfers():
            goal = len(transfers) + 30
            wait_until(lambda: len(transfers) >= goal, "more transfers")

        def kill_the_leader():
            cluster.leader().kill()
            more_transfers()

        records, midway = [], threading.Barrier(parts, kill_the_leader, timeout=120)

        def scan(part):
            clients, cursor = itertools.cycle([node.client(socket_timeout=2) for node in cluster.nodes]), "0"

            def next_page():
                with contextlib.suppress(redis.RedisError):
                    return next(clients).execute_command("VIEW", "SCAN", view["id"], cursor, "PART", part, parts, "COUNT", 20)

            for page in itertools.count():
                if page == 3:
                    midway.wait()
                cursor, found = wait_until(next_page, "a page of the view")
                records.extend(map(as_dict, found))
                if cursor == "0":
                    return

        with Background(transfer):
            more_transfers()
            view = open_view(cluster.leader().client(), "FEED", "changes")
            more_transfers()
            in_threads(parts, scan)
        mirror = {record["key"]: record["value"] for record in records}
        self.assertEqual((len(records), len(mirror), sum(map(int, mirror.values()))), (accounts, accounts, 100 * accounts))

        client, position, behind = cluster.leader().client(), view["position"], 1
        later = open_view(client, "FEED", "changes")
        while behind and position != later["position"]:
            position, behind, entries = client.execute_command("FEED", "READ", "changes", position, "UNTIL", later["position"])
            mirror.update((as_dict(fields)["key"], as_dict(fields)["value"]) for _, fields in entries)
        _, found = client.execute_command("VIEW", "SCAN", later["id"], 0)
        self.assertEqual(mirror, {as_dict(record)["key"]: as_dict(record)["value"] for record in found})

    def test_a_restarted_node_has_the_view_from_its_log_but_not_from_a_snapshot(self):
        cluster = self.cluster(1)
        node = cluster.leader()
        node.client().set("k", "old")
        view = open_view(node.client())["id"]
        node.client().set("k", "new")
        node.restart()
        cluster.wait_ready()
        self.assertEqual(node.client().execute_command("VIEW", "GET", view, "k", 0)[1][0][-1], "old")
        node.client().save()
        node.restart()
        cluster.wait_ready()
        self.assertRaisesRegex(redis.ResponseError, "^VIEWLOST", node.client().execute_command, "VIEW", "GET", view, "k", 0)
        self.assertEqual(node.client().execute_command("VIEW", "LIST"), [view])

    def test_a_read_replica_serves_a_view_in_a_pipeline_with_writes(self):
        cluster = self.cluster(3)
        replica = cluster.join(read_replica=True)
        client = replica.client()
        client.set("k", "old")
        view = open_view(client)["id"]
        get = ("VIEW", "GET", view, "k", 0)
        replies = client.pipeline(transaction=False).execute_command(*get).set("k", "new").execute_command(*get).get("k").execute()
        self.assertEqual((replies[0][1][0][-1], replies[2], replies[3]), ("old", replies[0], "new"))
        self.assertRaisesRegex(redis.ResponseError, "inside a transaction", client.pipeline().execute_command(*get).execute)

    def test_an_idle_cluster_ends_a_lease_and_shows_what_views_pin(self):
        node = self.cluster(1).leader()
        client = node.client()
        client.config_set("view-memory", "3mb")
        client.mset({"a": "x" * 2_000_000, "b": "x" * 2_000_000})
        view = open_view(client)["id"]
        client.delete("a")
        self.assertAlmostEqual(client.info("memory")["used_memory_views"], 2_000_000, delta=50_000)
        client.flushall()
        self.assertRaisesRegex(redis.ResponseError, "^VIEWLOST.*view-memory", client.execute_command, "VIEW", "SCAN", view, 0)
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}/metrics", timeout=15) as answer:
            self.assertRegex(answer.read().decode(), r"(?m)^coterie_views_lost_total\S* 1$")
        client.execute_command("VIEW", "RENEW", view, "TTL", 100)
        wait_until(lambda: client.info("memory")["views_open"] == 0, "the end of the lease")
