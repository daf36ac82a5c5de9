"""All queues with their depths: in Python, in the shell and in the metrics."""

import json
import subprocess

from base import RecipeTest, coterie, harness
from harness import basic, metrics

STATES = "waiting", "delayed", "blocked", "running", "dead"


def depths(node, authorization=None):
    return {name: value for name, value in metrics(node, authorization).items() if name.startswith("queue_jobs")}


class AllQueues(RecipeTest):
    def listed(self, url, *flags):
        return subprocess.check_output([harness.BINARY, "queue", "list", "--url", url, *flags], text=True, timeout=harness.PATIENCE_S)

    def fill(self, queue):
        """With 1, 2, 3, 4 and 5 jobs in the STATES."""
        parent = queue.put_many(["x"] * 10)[-1]
        for job in [queue.take(ttl=600) for _ in range(9)][4:]:
            job.reject("no")
        queue.put_many([coterie.NewJob("x", delay=600)] * 2 + [coterie.NewJob("x", after=parent)] * 3)

    def test_every_front_counts_the_same(self):
        node, odd = self.cluster(1)[1], 'a"{%}\n'
        client = self.client([node])
        self.fill(coterie.Queue(client, "mail"))
        coterie.Queue(client, odd).configure(attempts=2)
        coterie.Queue(self.enterContext(coterie.Client(node.url() + "/3")), "mail").put("x")
        client.mset({"coterie:queue:{}": 1, "coterie:queue:{open": 1, "coterie:queue:{gone}:end:}:jobs": 1})
        expected = {odd: [0] * 5, "mail": [1, 2, 3, 4, 5]}
        self.assertEqual({name: [getattr(one, state) for state in STATES] for name, one in coterie.Queue.inspect_all(client).items()}, expected)
        self.assertEqual([[one[state] for state in STATES] for one in json.loads(self.listed(node.url(), "--json"))["queues"]], list(expected.values()))
        self.assertEqual(self.listed(node.url()).splitlines()[2].split(), "1 2 3 4 5 0 mail".split())
        page = metrics(node)
        self.assertEqual([page[f'queue_jobs{{db="0",queue="mail",state="{state}"}}'] for state in STATES], expected["mail"])
        self.assertEqual([page[name] for name in ('queues{group="1"}', 'jobs{group="1",state="waiting"}', 'queue_jobs{db="3",queue="mail",state="waiting"}')],
                         [3, 2, 1])
        self.assertIn(r'queue_jobs{db="0",queue="a\"%7B%25%7D\\n",state="dead"}', page)
        client.set("coterie:queue:{mail}:dead", "of another type")
        self.assertEqual(depths(node)['queue_jobs{db="0",queue="mail",state="dead"}'], 0)
        client.flushall()
        self.assertEqual(depths(node), {})

    def test_many_keys_take_several_steps_and_only_the_longest_queues_are_named(self):
        node = self.cluster(1, ["--fsync", "never"])[1]
        client = self.client([node])
        client.mset(dict.fromkeys(range(20_000), "x"))
        coterie.Queue(client, "n" * 201).put_many(["x"] * 3)
        coterie.Queue(client, "z").put_many(["x"] * 2)
        client.pipeline([("FCALL", "coterie_queue_v1_put", 1, f"coterie:queue:{{{i}}}", "PAYLOAD", "x") for i in range(120)])
        self.assertEqual(depths(node), {})
        named = harness.wait_until(lambda: depths(node), "the walk to end")
        self.assertEqual((len(named), named['queue_jobs{db="0",queue="z",state="waiting"}'], sum(named.values())), (500, 2, 101))
        self.assertEqual((metrics(node)['jobs{group="1",state="waiting"}'], len(coterie.Queue.inspect_all(client))), (125, 122))

    def test_names_are_for_those_who_may_see_them(self):
        node = self.cluster(1)[1]
        for name in "shop-a", "bank-a":
            coterie.Queue(self.client([node]), name).put("x")
        admin = node.client()
        admin.execute_command("ACL SETUSER shop on >secret ~coterie:*:{shop-* +@all")
        admin.execute_command("ACL SETUSER watcher on >secret +coterie|status")
        url = node.url().replace("//", "//shop:secret@")
        self.assertEqual(list(coterie.Queue.inspect_all(self.enterContext(coterie.Client(url)))), ["shop-a"])
        self.assertEqual([one["name"] for one in json.loads(self.listed(url, "--json"))["queues"]], ["shop-a"])
        admin.execute_command("ACL SETUSER default -scan")
        for login in None, basic("watcher", "secret"), basic("shop", "wrong"):
            self.assertEqual((depths(node, login), metrics(node, login)['queues{group="1"}']), ({}, 2))
        self.assertEqual(len(depths(node, basic("shop", "secret"))), 10)

    def test_a_sharded_cluster(self):
        node = self.cluster(1, ["--fsync", "never"], shards=2)[1]
        client = self.client([node])
        for name in "ab":  # in different halves of the slots
            self.fill(coterie.Queue(client, name))
        self.assertEqual([one["blocked"] for one in json.loads(self.listed(node.url(), "--json"))["queues"]], [3, 3])
        self.assertEqual(([metrics(node)[f'jobs{{group="{group}",state="blocked"}}'] for group in (1, 2, 3)], sum(depths(node).values())), ([0, 3, 3], 30))
        coterie.Queue(client, "a").take(ttl=600).ack(writes=[("INCR", "b")])
        self.assertEqual({name: one.waiting for name, one in coterie.Queue.inspect_all(client).items()}, {"a": 3, "b": 1})
