"""The Python client with three nodes, which are killed, paused and drained."""

import asyncio
import os

from base import RecipeTest, coterie
from harness import PATIENCE_S, Background, wait_until


class Failover(RecipeTest):
    def zoned_cluster(self):
        """Node N is in the zone zN."""
        cluster = self.cluster(zones=["z1", "z2", "z3"])
        wait_until(lambda: all("zone" in member for node in cluster.nodes for member in node.status()["members"]), "all nodes to know the zones")
        return cluster

    def wait_served_by(self, client, node):
        wait_until(lambda: client.info("server")["tcp_port"] == node.resp_port, f"node {node.number} to serve the client")

    def test_counters_stay_exact_and_no_caller_sees_an_error(self):
        cluster = self.zoned_cluster()
        own = cluster[1]
        client, async_client = self.client([cluster[2]], zone="z1"), self.async_client([cluster[3]], zone="z1")
        replies = {"write": [], "pipeline": [], "transaction": [], "tasks": []}

        def keep_calling(name, call):
            def work(stop):
                while not stop.wait(0.005):
                    replies[name] += call()
            return Background(work)

        async def tasks():
            return sorted(await asyncio.gather(*(async_client.incr("tasks") for _ in range(4))))

        def wait_for_progress():
            before = {name: len(seen) for name, seen in replies.items()}
            wait_until(lambda: all(len(replies[name]) > count + 4 for name, count in before.items()), "every caller to go on")

        with keep_calling("write", lambda: [client.incr("write")]), keep_calling("pipeline", lambda: client.pipeline([("INCR", "pipeline")] * 3)), \
                keep_calling("transaction", lambda: client.transaction([("INCR", "transaction")] * 3)), keep_calling("tasks", lambda: asyncio.run(tasks())):
            for leader, victim in (cluster[2], own), (own, own), (cluster[2], cluster[2]):
                for fail, heal in (victim.kill, victim.start), (victim.pause, victim.resume):
                    cluster.make_leader(leader)
                    self.wait_served_by(client, own)
                    wait_for_progress()
                    fail()
                    wait_for_progress()
                    heal()
                    cluster.wait_ready()
            self.wait_served_by(client, own)
            cluster[2].client().execute_command("COTERIE", "DRAIN", "z1")
            wait_until(lambda: client.info("server")["tcp_port"] != own.resp_port, "the client to leave the drained node")
            wait_for_progress()
            cluster[2].client().execute_command("COTERIE", "UNDRAIN", "z1")
            self.wait_served_by(client, own)
        for name, seen in replies.items():
            self.assertEqual((seen, int(client.get(name))), (list(range(1, len(seen) + 1)), len(seen)))

    def test_without_a_majority_a_call_waits_until_its_deadline(self):
        cluster = self.cluster(flags=["--request-timeout", "300ms"])
        client = self.client(cluster.nodes)
        client.set("orders", 0)
        for node in cluster.nodes[1:]:
            node.kill()
        for call, error in (lambda: client.read("GET", "orders", timeout=0.7), coterie.Timeout), \
                           (lambda: client.write("INCR", "orders", timeout=0.7), (coterie.OutcomeUnknown, coterie.Timeout)):
            began = coterie.now()
            self.assertRaises(error, call)
            self.assertGreaterEqual(coterie.now() - began, 0.7)
        with Background(lambda _: self.assertEqual(client.incr("patient"), 1)):
            cluster[2].start()

    def test_a_write_is_unknown_if_it_was_sent_and_timed_out_if_it_was_not(self):
        cluster = self.cluster(1)
        client = self.client(cluster.nodes, silence=600)
        client.ping()
        cluster[1].pause()
        os.waitpid(cluster[1].process.pid, os.WUNTRACED)
        began = coterie.now()
        with self.assertRaises(coterie.OutcomeUnknown) as raised:
            client.write("INCR", "orders", timeout=1)
        self.assertGreaterEqual(coterie.now() - began, 1)
        self.assertNotIsInstance(raised.exception, coterie.Timeout)
        cluster[1].kill()
        self.assertRaisesRegex(coterie.Timeout, f"{cluster[1].resp_port}|before the call", client.write, "INCR", "orders", timeout=0.2)

    def test_a_blocked_call_leaves_a_node_that_is_drained(self):
        cluster = self.zoned_cluster()
        own = cluster[1]
        client = self.client(cluster.nodes, zone="z1", silence=600, hedge_after=None)
        self.wait_served_by(client, own)
        with Background(lambda _: self.assertEqual(client.blpop("jobs"), (b"jobs", b"job"))):
            try:
                wait_until(lambda: own.blocked_clients(), "the call to block")
                cluster[2].client().execute_command("COTERIE", "DRAIN", 1)
                wait_until(lambda: cluster[2].blocked_clients() + cluster[3].blocked_clients(), "the call to block at another node")
            finally:
                cluster[2].client().rpush("jobs", "job")

    def test_a_blocked_call_ends_when_its_node_is_silent(self):
        cluster, ended = self.cluster(1), coterie.Event()
        client, stop = self.client(cluster.nodes, silence=0.2), coterie.Event()

        def block(_):
            self.assertRaises(coterie.OutcomeUnknown, client.run, forever(), stop)
            ended.set()

        def forever():
            while True:  # None: the command was not sent
                yield from client.calls.block(("BLPOP", "nothing", 0), 6000)

        with Background(block):
            wait_until(lambda: ended.is_set() or cluster[1].blocked_clients(), "the call to block")
            cluster[1].pause()
            ended.wait(PATIENCE_S)
            stop.set()

    def test_a_node_behind_a_cut_link_is_avoided_until_it_answers_again(self):
        cluster = self.zoned_cluster()
        link = self.forwarder(cluster[1].resp_port)
        client = coterie.Client([f"127.0.0.1:{link.port}", cluster[2].url()], zone="z1", discover=False, timeout=30)
        self.addCleanup(client.close)
        self.wait_served_by(client, cluster[1])
        link.hold()
        self.assertEqual([client.incr("orders") for _ in range(3)], [1, 2, 3])
        self.assertEqual(client.calls._state.cluster.ranked[0].address.port, cluster[2].resp_port)
        link._flows.set()
        self.wait_served_by(client, cluster[1])
        self.assertEqual(client.get("orders"), b"3")

    def test_members_are_learnt_also_by_a_restricted_user_and_after_they_have_changed(self):
        cluster = self.cluster()
        cluster[1].client().execute_command("ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all", "-@dangerous")
        wait_until(lambda: all(node.client(username="shop", password="secret").ping() for node in cluster.nodes), "all nodes to know the user")
        clients = [self.client([cluster[1]]), self.client([cluster[1]], username="shop", password="secret")]
        for client in clients:
            client.ping()
        cluster.join()
        for client in clients:
            wait_until(lambda: client.ping() and len(client.calls._state.cluster.ranked) == 4, "the client to know the new member")
        cluster[1].kill()
        self.assertEqual([client.incr("orders") for client in clients], [1, 2])
