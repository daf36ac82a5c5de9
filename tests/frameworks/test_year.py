"""The year of docs/operate/operations.md, while a BullMQ application works: from Sentinel to two regions and back. Every job is accounted for."""

import datetime
import json
import re
import signal
import subprocess
import threading
import time

import redis

from framework import HERE
from harness import (BINARY, PATIENCE_S, Authority, ClusterTest, free_ports, job_of, job_processes, new_key_file, wait_for_growth, wait_for_job,
                     wait_until)

PASSWORD = "s3cret"
TENANT = {f"tenant:7:{number}": f"order {number}" for number in range(200)}


class Application:
    def __init__(self, test):
        self.added, self.ran, self.starts = {}, set(), []  # `added` has the time of each job's acknowledgement
        self.process = test.spawn("node", HERE / "node" / "year.js", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        for event, *numbers in map(str.split, self.process.stdout):
            if event == "added":
                self.added[int(numbers[0])] = int(numbers[1])
            elif event == "ran":
                self.ran.add(int(numbers[0]))
            else:
                self.starts.append(event)

    def use_sentinels(self, ports, **options):
        count = len(self.starts)
        sentinels = [{"host": "127.0.0.1", "port": port} for port in ports]
        print(json.dumps({"name": "mymaster", "sentinels": sentinels, "username": "shop", "password": "own", **options}), file=self.process.stdin, flush=True)
        wait_until(lambda: len(self.starts) > count, "the application to restart", patience_s=2 * PATIENCE_S)

    def wait_for_work(self):
        wait_for_growth(self.added, 20, "further jobs")
        wait_for_growth(self.ran, 20, "further runs")


class Year(ClusterTest):
    def setUp(self):
        self.authority = Authority(self.folder)
        self.identity = self.authority.issue("node")
        self.key = new_key_file(self.folder / "key")
        (self.folder / "password").write_text(PASSWORD + "\n")
        self.login = ["--password-file", self.folder / "password", "--cacert", self.authority.certificate]
        self.application = Application(self)
        self.may_be_lost = set()

    def operate(self, *words, at):
        return self.coterie(*words, "--url", at.leader().url(), *self.login)

    def region(self, name, *flags):
        """TLS is optional only for the old Sentinels and for Redis as a follower."""
        cluster = self.cluster(flags=[*self.identity.flags(), "--tls-mode", "optional", "--requirepass-file", str(self.folder / "password"),
                                      "--backup-to", str(self.folder / name), "--backup-key-file", str(self.key), *flags], start=False)
        cluster.connect_with_tls(self.authority)
        cluster.client_options["password"] = PASSWORD
        cluster.login_flags = self.login
        return cluster.start()

    def standby_of(self, primary):
        options = f"?password_file={self.folder / 'password'}&ssl_ca_certs={self.authority.certificate}"
        return "--standby-of", ",".join(node.url() + (options if node.number == 1 else "") for node in primary.nodes)

    def use_clusters(self, *clusters):
        tls = {"ca": self.authority.certificate.read_text()}
        self.application.use_sentinels([node.resp_port for cluster in clusters for node in cluster.nodes], sentinelUsername="shop", sentinelPassword="own",
                                       tls=tls, sentinelTLS=tls, enableTLSForSentinelMode=True, updateSentinels=False)

    def restart_in_turn(self, cluster):
        for node in cluster.nodes:
            self.assertEqual(node.terminate(), 0)
            node.start().wait_ready()
            self.application.wait_for_work()

    def catch_up(self, primary, standby):
        mark = str(primary.leader().client().incr("mark"))
        wait_until(lambda: standby.leader().client().get("mark") == mark, "the standby to catch up", patience_s=2 * PATIENCE_S)

    def switch(self, primary, standby):
        self.catch_up(primary, standby)
        self.assertIn("no write was lost", self.operate("standby", "switch", "--from", primary.leader().url(), at=standby))
        self.application.wait_for_work()
        self.catch_up(standby, primary)

    def point_sentinels_to(self, port):
        for sentinel in self.sentinels.values():
            if sentinel.sentinel_masters():
                sentinel.sentinel_remove("mymaster")
        for sentinel in self.sentinels.values():
            sentinel.sentinel_monitor("mymaster", "127.0.0.1", port, 2)
            sentinel.sentinel_set("mymaster", "auth-pass", PASSWORD)

    def begin_at_sentinel(self):
        self.redis_port, *ports = free_ports(4)
        settings = {self.redis_port: f"requirepass {PASSWORD}\nmasterauth {PASSWORD}\nrepl-diskless-sync-delay 0\nuser shop on >own ~* &* +@all -@admin\n"}
        for port in self.redis_port, *ports:
            (self.folder / f"{port}.conf").write_text(f"bind 127.0.0.1\nport {port}\ndir {self.folder}\n{settings.get(port, '')}")
            self.spawn("redis-server", self.folder / f"{port}.conf", *(() if port in settings else ("--sentinel",)), log=self.folder / f"{port}.log")
        self.redis = redis.Redis(port=self.redis_port, password=PASSWORD, decode_responses=True)
        self.sentinels = {port: redis.Redis(port=port) for port in ports}
        for client in self.redis, *self.sentinels.values():
            wait_until(client.ping, "Redis and the Sentinels")
        self.point_sentinels_to(self.redis_port)
        self.redis.mset(TENANT)
        self.application.use_sentinels(ports)

    def move_in(self):
        self.east = self.region("east", "--feature-level-max", "18")
        self.east[1].client().execute_command("ACL SETUSER shop on >own ~* &* +@all -@admin")
        importer = self.spawn(BINARY, "import", "--from", f"redis://127.0.0.1:{self.redis_port}", "--from-password-file", self.folder / "password", "--url",
                              self.east[1].url(), *self.login, "--follow", "--accept-clients", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertTrue(any("caught up and following" in line for line in importer.stdout))
        self.redis.config_set("min-replicas-to-write", 99)
        importer.send_signal(signal.SIGINT)
        self.assertEqual(importer.wait(PATIENCE_S), 0, importer.stdout.read())
        self.point_sentinels_to(self.east[1].resp_port)
        self.redis.client_kill_filter(_type="normal")
        self.application.wait_for_work()
        self.use_clusters(self.east)

    def upgrade(self):
        del self.east.flags[-2:]
        self.restart_in_turn(self.east)
        wait_for_job(self.east, "backup")

    def add_a_region(self):
        self.west = self.region("west", *self.standby_of(self.east))
        self.catch_up(self.east, self.west)
        self.use_clusters(self.east, self.west)

    def make_a_mistake_and_undo_it(self):
        client = self.east.leader().client()
        client.delete(*TENANT)
        client.set("tenant:7:0", "written later")
        place = ["--from", self.folder / "east", "--key-file", self.key]
        flags = wait_until(lambda: re.search(r"deleted .*\n +to undo: (.*)", subprocess.run(
            [BINARY, "backup", "history", *place, "--prefix", "tenant:7:"], capture_output=True, text=True).stdout), "the backup to have it", step_s=0.3)[1]
        self.assertIn("kept", self.operate("restore", *place, *flags.split(), "--prefix", "tenant:7:", "--accept-loss", at=self.east))
        self.assertEqual(client.mget(*TENANT), ["written later", *list(TENANT.values())[1:]])

    def switch_as_planned(self):
        self.switch(self.east, self.west)

    def lose_a_region(self):
        self.west.kill_all()
        until = json.loads(self.operate("standby", "promote", "--accept-loss", "--json", at=self.east))["until"]
        until_ms, promoted_ms = datetime.datetime.fromisoformat(until).timestamp() * 1_000, time.time() * 1_000
        self.may_be_lost = {job for job, time_ms in list(self.application.added.items()) if until_ms <= time_ms <= promoted_ms}
        self.application.wait_for_work()
        self.west.start()
        wait_until(lambda: self.west.leader().status().get("standby", {}).get("fenced"), "the old primary to stop")
        self.operate("standby", "lost", "--from", self.west.leader().url(), at=self.east)
        self.operate("standby", "create", "--replace", "--from", self.east.leader().url(), at=self.west)
        self.catch_up(self.east, self.west)

    def outgrow_memory(self):
        for cluster in self.west, self.east:
            cluster.flags += ["--tiering", "yes"]
            self.restart_in_turn(cluster)
        self.east.leader().client().mset({f"cold:{number}": "v" * 10_000 for number in range(100)})

    def shard_and_regret_it(self):
        self.assertEqual(self.east.shard("add", 2).returncode, 0)
        self.east.wait_settled()
        self.application.wait_for_work()
        self.switch(self.east, self.west)
        self.assertFalse(self.west.leader().shard_list()["sharded"])

    def check_the_jobs(self):
        for cluster, name in (self.east, "east"), (self.west, "west"):
            wait_for_job(cluster, "backup")
            self.coterie("backup", "verify", "--from", self.folder / name, "--key-file", self.key)
        self.assertEqual((job_of(self.east, "standby"), sum(len(job_processes(node, "keep")) for node in self.west.nodes)), (None, 1))

    def leave(self):
        client = self.west.leader().client()
        self.redis.config_set("min-replicas-to-write", 0)
        self.redis.replicaof("127.0.0.1", self.west.leader().resp_port)
        wait_until(lambda: self.redis.info()["master_link_status"] == "up", "Redis to follow")
        self.point_sentinels_to(self.west.leader().resp_port)
        self.application.use_sentinels(list(self.sentinels))
        client.execute_command("CLIENT PAUSE 86400000 WRITE")
        wait_until(lambda: client.execute_command("COTERIE FOLLOWERS WAIT 10000"), "Redis to have the last write")
        self.west.kill_all()
        self.redis.replicaof("NO", "ONE")
        self.point_sentinels_to(self.redis_port)

    def test_the_year(self):
        for step in (self.begin_at_sentinel, self.move_in, self.upgrade, self.add_a_region, self.make_a_mistake_and_undo_it, self.switch_as_planned,
                     self.lose_a_region, self.outgrow_memory, self.shard_and_regret_it, self.check_the_jobs, self.leave):
            step()
            self.application.wait_for_work()
            print(f"{step.__name__}: {len(self.application.added)} jobs", flush=True)
        promised = set(self.application.added) - self.may_be_lost
        wait_until(lambda: promised <= self.application.ran, "every acknowledged job to run")
        self.assertEqual((len(self.redis.keys("tenant:7:*")), len(self.redis.keys("cold:*"))), (len(TENANT), 100))
        print(f"the forced switch could lose {len(self.may_be_lost)} jobs, and has lost {len(self.may_be_lost - self.application.ran)}")
