"""Clients and queues over TLS, as restricted users. The rules for Celery and BullMQ are read from docs/develop/frameworks.md.

With the argument `worker` this file is Celery's worker.
"""

import gc
import os
import re
import shlex
import subprocess
import sys

import redis
from celery import Celery, chord

from framework import HERE, FrameworkTest, kill_leader
from harness import use_tls, wait_until

JOBS = 40
APP_RULES = ["on", ">secret", "~app:*", "&app:*", "+@all", "-@dangerous", "+info", "+sentinel", "+role"]


def command_on_page(name):
    page = (HERE.parent.parent / "docs/develop/frameworks.md").read_text()
    command = re.search(rf"^    (ACL SETUSER {name} (?:.*\\\n)*.*)", page, re.MULTILINE)[1]
    return shlex.split(command.replace("\\\n", " ").replace("PASSWORD", "secret"))


def square(number):
    if number == JOBS // 2:
        kill_leader()
    return number * number


def total(numbers):
    return sum(numbers)


def make_app():
    def url(port):
        return f"rediss://celery:secret@127.0.0.1:{os.environ[port]}/0?ssl_cert_reqs=required&ssl_ca_certs={os.environ['CA_FILE']}"

    app = Celery(broker=url("PORT"), backend=url("OTHER_PORT"))
    app.conf.task_acks_late = True
    for job in (square, total):
        app.task(job, name=job.__name__, shared=False)
    return app


class Secured(FrameworkTest):
    flags = ("--requirepass", "administrator")
    maxDiff = None

    def prepare(self, cluster):
        self.certificates = use_tls(cluster)
        cluster.client_options["password"] = "administrator"
        os.environ["CA_FILE"] = str(self.certificates / "ca.crt")

    def tearDown(self):
        gc.collect()  # Celery's results unsubscribe when they are freed, which needs the nodes
        super().tearDown()

    def add_app(self):
        self.redis.execute_command("ACL", "SETUSER", "app", *APP_RULES)

    def assert_confined(self, user):
        """Nothing was denied to the framework, and its user reaches nothing else."""
        self.assertEqual([entry for node in (self.node, self.other) for entry in node.client().execute_command("ACL", "LOG")], [])
        client = self.node.client(username=user, password="secret")
        for command in (["GET", "other"], ["PUBLISH", "other", "x"], ["FLUSHALL"], ["KEYS", "*"], ["ACL", "LIST"]):
            self.assertRaises(redis.exceptions.NoPermissionError, client.execute_command, *command)

    def test_redis_cli(self):
        self.add_app()
        command = ["redis-cli", "-p", os.environ["PORT"], "--tls", "--cacert", os.environ["CA_FILE"], "--user", "app"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, "REDISCLI_AUTH": "secret"}) as cli:
            def ask(line):
                print(line, file=cli.stdin, flush=True)
                return cli.stdout.readline().strip()

            for number in range(1, 101):
                if number == 50:
                    kill_leader()
                self.assertEqual(ask("INCR app:count"), str(number))
            self.assertRegex(ask("GET other"), "^NOPERM")

    def test_redis_py(self):
        self.add_app()
        client, listener = (node.client(username="app", password="secret", ssl_check_hostname=True) for node in (self.node, self.other))
        news = listener.pubsub()
        news.subscribe("app:news")
        self.assertEqual(news.get_message(timeout=30)["type"], "subscribe")
        for number in range(1, 101):
            if number == 50:
                kill_leader()
            with client.lock("app:lock", timeout=60):
                self.assertEqual(client.pipeline().incr("app:count").publish("app:news", number).execute()[0], number)
            self.assertEqual(news.get_message(timeout=30)["data"], str(number))
        self.assert_confined("app")

    def test_ioredis(self):
        self.add_app()
        self.check("node", "node/secured.js", "ioredis")

    def test_ioredis_sentinel(self):
        self.add_app()
        self.check("node", "node/secured.js", "ioredisSentinel")

    def test_bullmq(self):
        self.redis.execute_command(*command_on_page("bullmq"))
        self.check("node", "node/secured.js", "bullmq")
        self.assert_confined("bullmq")

    def test_celery(self):
        self.redis.execute_command(*command_on_page("celery"))
        app = make_app()
        self.start(sys.executable, __file__, "worker")
        wait_until(lambda: app.control.ping(timeout=0.5, limit=1), "the worker to answer a broadcast", patience_s=90)
        delayed = app.tasks["total"].apply_async([[1, 2]], countdown=1)
        summed = chord(app.tasks["square"].s(number) for number in range(JOBS))(app.tasks["total"].s())
        self.assertEqual(summed.get(timeout=60), sum(n * n for n in range(JOBS)))
        self.assertEqual(delayed.get(timeout=60), 3)
        self.assert_confined("celery")


if __name__ == "__main__":
    if sys.argv[1:2] == ["worker"]:
        sys.exit(make_app().worker_main(["worker", "--concurrency", "2", "--task-events"]))
