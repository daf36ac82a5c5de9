"""The continuous backup and the standby as jobs of the cluster. coterie/server/jobs has the tests of who runs them."""

import json
import os
import pathlib
import re
import shutil
import signal
import time

import redis

from harness import (ROOT, Background, ClusterTest, coterie, free_ports, get, job_of, job_processes, long_test, metrics_text, new_key_file, use_tls,
                     wait_for_growth, wait_for_job, wait_until)


class JobTest(ClusterTest):
    def wait_for_backup(self, place):
        now_ms = time.time() * 1_000
        wait_until(lambda: any(chain.get("until_ms", 0) > now_ms for chain in
                               json.loads(coterie("backup", "list", "--from", place, "--json").stdout).get("chains", [])), "the backup to go on", step_s=0.2)

    def restored(self, place, *flags, **login):
        cluster = self.cluster(1, ["--drop-safeguards", "all"], start=False)
        self.coterie("restore", "--from", place, "--data", cluster[1].data, *flags)
        return cluster.start()[1].client(**login)


class Backup(JobTest):
    def test_it_moves_when_its_node_dies_and_is_verified(self):
        place = self.folder / "backup"
        cluster = self.cluster(flags=["--backup-to", str(place)])
        first = wait_for_job(cluster, "backup")
        [pid] = job_processes(first, "--continuous")
        self.assertEqual([node for node in cluster.nodes if job_processes(node, "--continuous")], [first])
        wait_until(lambda: first.client().info("persistence").get("backup_last_verified_time"), "the verification")
        self.assertIn(f"the backup job runs on node {first.number}", self.coterie("status", "--url", first.url()))
        self.assertIn(f'coterie_job_node{{kind="backup"}} {first.number}', metrics_text(first))
        first.client().set("before", 1)
        first.kill()
        wait_until(lambda: not pathlib.Path(f"/proc/{pid}/cmdline").exists() or not pathlib.Path(f"/proc/{pid}/cmdline").read_text(), "the job to end too")
        wait_for_job(cluster, "backup").client().set("after", 2)
        self.wait_for_backup(place)
        self.assertEqual(len(json.loads(self.coterie("backup", "list", "--from", place, "--json"))["chains"]), 1)
        client = self.restored(place)
        self.assertEqual((client.mget("before", "after"), client.info("persistence").get("backup_job_node")), (["1", "2"], None))

    def test_it_needs_no_login_and_lends_none(self):
        place, key = self.folder / "backup", new_key_file(self.folder / "key")
        cluster = self.cluster(1, ["--backup-to", str(place), "--backup-key-file", str(key), "--encryption-key-file", str(key), "--allow-clients", "127.0.0.1",
                                   "--backup-verify-every", "1s"], start=False)
        use_tls(cluster)
        node = cluster.start()[1]
        node.client().execute_command("ACL SETUSER admin on >secret ~* &* +@all")
        node.client().execute_command("ACL SETUSER default off")
        cluster.client_options |= {"username": "admin", "password": "secret"}
        node.restart().wait_ready().client().set("k", "v")
        now = time.time()
        wait_until(lambda: node.client().info("persistence").get("backup_last_verified_time", 0) > now, "a later verification")
        with self.assertRaises(redis.RedisError):
            redis.Redis(unix_socket_path=str(node.data / "jobs.socket")).get("k")
        with self.assertRaises(redis.RedisError):
            node.client(username="(a job)", password="x").get("k")
        self.assertEqual(self.restored(place, "--key-file", key, "--plaintext", username="admin", password="secret").get("k"), "v")

    def test_a_failure_shows_until_it_is_mended_or_the_setting_is_removed(self):
        (place := self.folder / "backup").touch()
        cluster = self.cluster(1, ["--backup-to", str(place), "--backup-verify-every", "1s"])
        node = cluster[1]
        wait_until(lambda: str(place) in job_of(cluster, "backup")["problem"] if job_of(cluster, "backup") else None, "the problem to show")
        self.assertIn("the backup job on node 1 is failing", coterie("doctor", "--url", node.url()).stdout)
        self.assertIn('coterie_job_failing{kind="backup"} 1', metrics_text(node))
        place.unlink()
        [pid] = job_processes(wait_for_job(cluster, "backup"), "--continuous")
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: job_processes(node, "--continuous") not in ([], [pid]), "the job to start again")
        wait_for_job(cluster, "backup")
        snapshot = next(place.glob("*/snapshot"))
        snapshot.write_bytes(snapshot.read_bytes()[:-9] + b"123456789")
        wait_until(lambda: re.search("verification has failed: .*snapshot", job_of(cluster, "backup")["problem"]), "the damage to be found")
        self.assertEqual(node.terminate(), 0)
        cluster.flags = []
        node.start().wait_ready()
        wait_until(lambda: job_of(cluster, "backup") is None, "the job to be forgotten")

    def test_settings_that_cannot_work_are_refused(self):
        key = new_key_file(self.folder / "key")
        for flags, reason in (("--backup-retain 30d", "--backup-to is missing"), ("--backup-to data/backup", "would be lost with it"),
                              ("--backup-to gs://bucket", "neither a directory nor"), ("--backup-to b --backup-retain 30", "--backup-retain"),
                              (f"--backup-to b --encryption-key-file {key}", "needs a key too"), ("--backup-to b --backup-key-file none", "none"),
                              ("--standby-of redis://127.0.0.1:1/2", "all databases"), ("--standby-of http://127.0.0.1", "--standby-of")):
            done = coterie("serve", "--check-config", "--data", "data", *flags.split(), cwd=self.folder)
            self.assertIn(reason, done.stderr, flags)
            self.assertNotEqual(done.returncode, 0, flags)


class Standby(JobTest):
    def pair(self, count=1, flags=(), **options):
        self.east = self.cluster(count, [*flags, "--backup-to", str(self.folder / "east")], **options)
        urls = ",".join(node.url() for node in self.east.nodes)
        self.west = self.cluster(count, [*flags, "--backup-to", str(self.folder / "west"), "--standby-of", urls])

    def catch_up(self, primary, standby):
        mark = os.urandom(8).hex()
        wait_until(lambda: primary.leader().client().set("mark", mark), "a write")
        wait_until(lambda: standby.leader().client().get("mark") == mark, "the standby to have the newest write")

    def standby(self, verb, primary, standby, *flags, code=0):
        source = ("--from", primary.leader().url()) if primary else ()
        return self.coterie("standby", verb, *source, "--url", standby.leader().url(), *flags, code=code)

    def test_one_setting_lasts_through_both_switches(self):
        self.pair()
        east, west = self.east, self.west
        self.catch_up(east, west)
        wait_until(lambda: "the standby was up to date" in self.coterie("status", "--url", east[1].url()), "the primary to know its standby")
        self.assertEqual([get(node, "/writablez")[0] for node in (east[1], west[1])], [200, 503])
        self.assertEqual((west[1].client().info("replication")["role"], west[1].client().sentinel_masters()), ("slave", {}))
        self.assertIn("the other one follows it", self.standby("switch", east, west))
        self.catch_up(west, east)
        self.standby("switch", west, east)
        east[1].client().mset({"kept": 1, "deleted": 1, "both": 1})
        self.catch_up(east, west)

        west[1].kill()
        east[1].client().pipeline().set("late", 1).delete("deleted").set("both", 2).execute()
        east[1].kill()
        west[1].start().wait_ready()
        self.standby("promote", None, west, "--accept-loss")
        west[1].client().mset({"both": 3, "newer": 1})
        wait_until(lambda: job_of(west, "standby")["problem"], "the job to miss the old primary")
        east[1].start()
        wait_until(lambda: east[1].status().get("standby", {}).get("fenced"), "the old primary to be stopped")
        self.assertRaises(redis.ReadOnlyError, east[1].client().set, "late", 2)
        lost = json.loads(self.standby("lost", east, west, "--json"))["keys"]
        self.assertCountEqual([(one["key"], one["change"], one["conflict"]) for one in lost],
                              [("late", "written", False), ("deleted", "deleted", False), ("both", "written", True)])
        self.assertEqual(east[1].client().get("late"), "1")
        self.assertIn("names a standby", self.standby("create", east, west, "--replace", code=1))
        self.assertIn("coterie standby lost", self.standby("create", west, east, code=1))
        self.standby("create", west, east, "--replace")
        self.catch_up(west, east)
        for place in "east", "west":
            self.wait_for_backup(self.folder / place)
            self.assertEqual(self.restored(self.folder / place).mget("kept", "both", "newer", "late"), ["1", "3", "1", None])

    def test_the_backup_of_a_standby_tells_who_wrote_at_the_primary(self):
        self.pair()
        self.east[1].client().execute_command("ACL SETUSER cleanup on >secret ~* +@all")
        self.east[1].client().mset({"t:1": 1, "t:2": 2})
        wait_for_job(self.west, "backup")
        self.catch_up(self.east, self.west)
        cleanup = self.east[1].client(username="cleanup", password="secret")
        for mistake in ("EVAL", "redis.call('del', 't:1')", 0), ("FLUSHALL",):
            cleanup.execute_command(*mistake)
            self.catch_up(self.east, self.west)
        self.wait_for_backup(self.folder / "west")
        history = self.coterie("backup", "history", "--from", self.folder / "west", "--prefix", "t:")
        self.assertRegex(history, "DEL in a script by cleanup, copied from the primary, deleted 't:1'\n.*\n.*FLUSHALL by cleanup, copied .* 't:2'")

    def test_a_cluster_with_data_is_left_alone_and_a_drill_spares_the_primary(self):
        east, west = self.cluster(1), self.cluster(1)
        west[1].client().set("precious", 1)
        west[1].restart("--standby-of", east[1].url()).wait_ready()
        wait_until(lambda: "coterie standby create" in (job_of(west, "standby") or {}).get("problem", ""), "the job to ask")
        self.assertIn("discards its 1 keys", self.standby("create", east, west, code=1))
        self.standby("create", east, west, "--replace")
        self.catch_up(east, west)
        self.standby("promote", None, west, "--accept-loss", "--keep-primary")
        wait_until(lambda: "neither cluster" in job_of(west, "standby")["problem"], "the job to notice")
        self.assertTrue(east[1].client().set("still", "open"))
        self.coterie("standby", "forget", "--url", east[1].url())
        self.assertNotIn("copied_until_ms", east[1].status())

    def test_the_password_of_the_primary_is_not_in_the_list_of_processes(self):
        east, west = (self.cluster(1, ["--requirepass", "s3cret"], start=False) for _ in range(2))
        west.flags += ["--standby-of", f"redis://:s3cret@127.0.0.1:{east[1].resp_port}"]
        east.client_options = west.client_options = {"password": "s3cret"}
        self.catch_up(east.start(), west.start())
        [pid] = job_processes(west[1], "keep")
        self.assertNotIn("s3cret", pathlib.Path(f"/proc/{pid}/cmdline").read_text() + west[1].log_text())

    def haproxy(self):
        port, = free_ports(1)
        example = re.search(r"```\n(listen redis\n.*?)```", (ROOT / "docs/operate/standby.md").read_text(), re.DOTALL)[1]
        example = example.replace("bind :6379", f"bind 127.0.0.1:{port}").replace("check port 7479", "check")
        for region, cluster in enumerate((self.east, self.west)):
            for node in cluster.nodes:
                example = example.replace(f"10.{region}.0.{node.number}:7379", f"127.0.0.1:{node.resp_port} port {node.http_port}")
        (self.folder / "haproxy.cfg").write_text(example)
        self.spawn(shutil.which("haproxy") or "/usr/sbin/haproxy", "-f", self.folder / "haproxy.cfg", log=self.folder / "haproxy.log")
        return redis.Redis(port=port, socket_timeout=5)

    @long_test
    def test_applications_follow_a_switch_and_the_job_survives_its_node(self):
        self.pair(3, shards=2)
        self.catch_up(self.east, self.west)
        holder = wait_for_job(self.west, "standby")
        holder.kill()
        self.catch_up(self.east, self.west)
        holder.start().wait_ready()
        sentinels = redis.Sentinel([("127.0.0.1", node.resp_port) for node in self.east.nodes + self.west.nodes], socket_timeout=5)
        clients = {"sentinel": sentinels.master_for("mymaster"), "haproxy": self.haproxy()}
        times = {name: [] for name in clients}

        def writer(name):
            def write(stop):
                while not stop.wait(0.01):
                    wait_until(lambda: clients[name].sadd(name, len(times[name])) >= 0, f"a write through {name}")
                    times[name].append(time.monotonic())
            return Background(write)

        with writer("sentinel"), writer("haproxy"):
            for primary, standby in (self.east, self.west), (self.west, self.east), (None, None):
                for name in clients:
                    wait_for_growth(times[name], 20, f"writes through {name}")
                if primary:
                    self.standby("switch", primary, standby)
        for name, own in times.items():
            self.assertEqual(self.east[1].client().scard(name), len(own))
            print(f"through {name}, the longest pause was {max(later - earlier for earlier, later in zip(own, own[1:])):.2f} s")
