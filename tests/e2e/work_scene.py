"""Puts healthy and stuck work of every recipe into a cluster, through the recipes' own functions."""

import functools
import json
import subprocess

from harness import BINARY, get, wait_until

HOUR_MS = 3_600_000
KINDS = "queues", "schedules", "locks", "elections", "services", "breakers"
STUCK = "overdue_schedules", "unattended_queues", "queues_with_dead_letters", "down_services"
# As if the job had been added ten minutes earlier.
BACKDATE = """local job = {cmsgpack.unpack(redis.call('HGET', KEYS[1], ARGV[1]))}
job[4] = job[4] - 600000
redis.call('HSET', KEYS[1], ARGV[1], cmsgpack.pack(unpack(job)))"""


@functools.cache
def _source(recipe):
    return subprocess.check_output([BINARY, "recipes", "source", recipe])


def work(node, authorization=None, path="/console/work.json"):
    status, text, _ = get(node, path, authorization, node.cluster.https)
    assert status == 200, (status, text)
    return json.loads(text)


def work_when(node, condition, what, authorization=None):
    """The first view of the whole cluster that meets the condition."""
    return wait_until(lambda: not (view := work(node, authorization))["counting"] and condition(view) and view, what, step_s=0.1)


def names(view):
    return {kind: [one["name"] for one in view[kind]] for kind in KINDS}


class Scene:
    def __init__(self, client):
        self.client = client
        for recipe in "queue", "schedule", "lock", "election", "registry", "breaker":
            client.execute_command("FUNCTION LOAD", "REPLACE", _source(recipe))

    def call(self, recipe, verb, name, *words):
        kind = {"schedule": "queue", "registry": "service"}.get(recipe, recipe)
        return self.client.execute_command("FCALL", f"coterie_{recipe}_v1_{verb}", 1, f"coterie:{kind}:{{{name}}}", *words)

    def old_job(self, queue, job="old"):
        self.call("queue", "put", queue, "ID", job, "PAYLOAD", "x")
        self.client.eval(BACKDATE, 1, f"coterie:queue:{{{queue}}}:jobs", job)

    def take(self, queue, ttl_ms=HOUR_MS):
        """The id and the token of the attempt."""
        job = self.call("queue", "take", queue, "worker", ttl_ms, 1)[0][0]
        return job[0], job[2]

    def dead_letter(self, queue):
        self.call("queue", "put", queue, "PAYLOAD", "x")
        self.call("queue", "reject", queue, *self.take(queue), "no such address")

    def healthy(self):
        """With all that looks stuck and is not: a backlog, a standby, a deployment, and a failing instance among good ones."""
        for job in "abc":
            self.old_job("thumbnails", job)
        self.take("thumbnails")
        self.call("queue", "put", "invoices", "PAYLOAD", "x", "DELAY", HOUR_MS, "PAYLOAD", "x")
        self.call("schedule", "add", "invoices", "yearly", "0 3 1 1 *", "GRACE", HOUR_MS)
        for owner in "build-1:4711:9f2c", "build-2:815:07ab", "build-3:90:c1d4":
            self.call("lock", "acquire", "deploy", owner, HOUR_MS, "VALUE", "deploy.sh")
        for owner in "app-1:12:aa01", "app-2:31:b7e2":
            self.call("lock", "acquire", "licenses", owner, HOUR_MS, "PERMITS", 3)
            self.call("election", "acquire", "indexer", owner, HOUR_MS, "VALUE", owner[:5] + ".internal:9000")
        for address, state in ("10.0.0.7:8080", "up"), ("10.0.0.8:8080", "up"), ("10.0.0.9:8080", "failing"):
            self.call("registry", "register", "web", "owner", address, HOUR_MS, state, "ZONE", "north", "META", "version", "2")
        self.call("registry", "register", "search", "owner", "10.0.1.4:9200", HOUR_MS, "starting")
        self.call("breaker", "fail", "bank", self.call("breaker", "admit", "bank", "FAILURES", 1, "OPEN", HOUR_MS)[0])

    def stuck(self):
        """One of each kind. The schedule is overdue after two seconds."""
        self.call("schedule", "add", "reports", "summary", "* * * * * *", "GRACE", 1000)
        self.old_job("mail")
        self.dead_letter("webhooks")
        self.call("registry", "register", "payments", "owner", "10.0.2.5:443", HOUR_MS, "failing")

    def mend(self):
        self.call("schedule", "remove", "reports", "summary")
        self.take("mail")
        self.call("queue", "purge", "webhooks", "COUNT", 10)
        self.call("registry", "renew", "payments", "owner", "10.0.2.5:443", "up")
