"""A real Prometheus scrapes a real cluster, by TLS and with a login. Each alert's fault is caused, and the alert must fire then and not before.
Every query of the dashboard must give data.

The rules are the shipped ones, shortened by shortened(). rules_test.yml has their real durations.
"""

import contextlib
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import unittest
import urllib.parse
import urllib.request

import redis

from harness import SHIM, Authority, ClusterTest, basic, coterie, free_ports, metrics_text, run_program, wait_until
from work_scene import Scene

HERE = pathlib.Path(__file__).resolve().parent
DIST = HERE.parents[1] / "dist"
RULES = (DIST / "prometheus/alerts.yml").read_text()
ALERTS = set(re.findall(r"alert: Coterie(\w+)", RULES))


def shortened(rules):
    """No `for`, ranges of ten seconds, and hours of 50 ms."""
    return re.sub(r"\[\d+m\]", "[10s]", re.sub(r"for: \w+", "for: 0s", rules)).replace("* 3600", "* 0.05")


class Prometheus:
    def __init__(self, test, cluster, authority):
        """Configured by the shipped example, with its lines for TLS and the login switched on."""
        folder = cluster.directory / "prometheus"
        folder.mkdir()
        config = (DIST / "prometheus/prometheus.yml").read_text().replace("15s", "250ms")
        config = re.sub(r"targets: .*", "targets: " + json.dumps([f"127.0.0.1:{node.http_port}" for node in cluster.nodes]), config)
        (folder / "prometheus.yml").write_text(re.sub(r"^    #(?! For)", "    ", config, flags=re.M))
        (folder / "alerts.yml").write_text(shortened(RULES))
        (folder / "password").write_text("scrape\n")
        shutil.copy(authority.certificate, folder / "ca.crt")
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        test.spawn("prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
                   f"--web.listen-address={self.address}", "--log.level=error", stdin=subprocess.DEVNULL)

    def ask(self, path, **parameters):
        with urllib.request.urlopen(f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters, doseq=True)}", timeout=15) as answer:
            return json.load(answer)["data"]

    def values(self, query):
        return [series["value"][1] for series in self.ask("query", query=query)["result"] if series["value"][1] != "NaN"]

    def firing(self, node=None):
        """The annotations by the alert's name. With `node`: without the alerts about other nodes."""
        def concerns(labels):
            if "member" in labels:
                return labels["member"] == str(node.number)
            return "instance" not in labels or labels["instance"] == f"127.0.0.1:{node.http_port}"

        return {alert["labels"]["alertname"].removeprefix("Coterie"): alert["annotations"] for alert in self.ask("alerts")["alerts"]
                if alert["state"] == "firing" and (node is None or concerns(alert["labels"]))}


class Files(unittest.TestCase):
    def test_promtool_accepts_them(self):
        for words in (["check", "config", DIST / "prometheus/prometheus.yml"], ["test", "rules", HERE / "rules_test.yml"]):
            run_program("promtool", *words, code=0)


class Faults(ClusterTest):
    def setUp(self):
        self.nodes = cluster = self.cluster(start=False)
        self.authority = Authority(cluster.directory)
        self.identity = self.authority.issue("node")
        cluster.flags += [*self.identity.flags(), "--maxclients", "40", "--request-timeout", "2s", "--feature-level-max", "18"]
        cluster.connect_with_tls(self.authority)
        self.prometheus = Prometheus(self, cluster, self.authority)
        self.victim = cluster[3]
        self.mounted = self.mount_tmpfs(self.victim.data, "256m", required=False)
        for node in cluster.nodes:
            node.flags = ["--http-auth", "yes", "--zone", f"zone-{node.number}"]
        cluster.start()
        self.client = cluster[1].client()
        wait_until(lambda: self.client.execute_command("ACL SETUSER prometheus on >scrape +coterie|status"), "the user to be made")
        self.fired = set()

    def fires(self, *names, node=None, meanwhile=lambda: None):
        def look():
            with contextlib.suppress(redis.RedisError):
                meanwhile()
            for name, annotations in self.prometheus.firing(node).items():
                if name in names:
                    self.assertNotRegex(annotations["summary"], r"error expanding|<no value>|  |^ | $", name)
                    seen.add(name)
            return seen == set(names)

        seen = set()
        wait_until(look, f"{names} to fire", patience_s=60, step_s=0.05)
        self.fired |= seen

    def silent(self, *names, node=None):
        wait_until(lambda: not self.prometheus.firing(node).keys() & set(names), f"{names} to be silent", patience_s=60, step_s=0.05)

    def coterie(self, *words):
        coterie(*words, "--url", f"rediss://127.0.0.1:{self.nodes[1].resp_port}", "--cacert", self.authority.certificate, code=0)

    def write(self):
        self.client.incr("counter")
        self.client.get("counter")

    def test_each_alert_fires_at_its_fault(self):
        wait_until(lambda: self.prometheus.values("count(coterie_ready == 1)") == ["3"], "all nodes to be scraped")
        self.fires("NoBackup", "UpgradeUnfinished")
        self.silent(*ALERTS - {"NoBackup", "UpgradeUnfinished"} - (set() if self.mounted else {"DiskNearlyFull"}), node=self.victim)
        for step in (self.upgrade_and_back_up, self.fill_memory, self.use_up_clients, self.spoil_certificates, self.drain, self.stand_by,
                     self.fill_a_disk, self.elect_again_and_again, self.lose_the_majority, self.slow_down_a_disk, self.shard, self.query_the_dashboard,
                     self.lint, self.let_work_get_stuck, self.lose_copies, self.lose_all_nodes):
            step()
        made_up = {"ClusterMissing", "Divergence", "FilesDamaged", "GroupOldLocks", "GroupMismatches", "ShardMoveStuck", "ValuesDamaged"}
        self.assertEqual(ALERTS - self.fired, made_up | (set() if self.mounted else {"DiskNearlyFull", "DiskFull", "ReplicaLagging"}))

    def upgrade_and_back_up(self):
        for node in self.nodes.nodes:
            node.client().config_set("feature-level-max", 0)
        self.nodes.flags = self.nodes.flags[:-2]
        self.silent("UpgradeUnfinished")
        backups = self.nodes.directory / "backups"
        self.coterie("backup", "--to", backups)
        self.silent("NoBackup")
        self.fires("BackupStale", "BackupNotVerified")

        def verified():
            self.coterie("backup", "--to", backups)
            self.coterie("backup", "verify", "--from", backups)
            return "BackupNotVerified" not in self.prometheus.firing()

        wait_until(verified, "a verified backup to end the alert", step_s=0.3)

    def fill_memory(self):
        self.client.set("large", "x" * 2_000_000)
        used = int(float(wait_until(lambda: self.prometheus.values("max(coterie_memory_data_bytes) > 2e6"), "the value to be counted")[0]))
        self.silent("MemoryNearlyFull", "MemoryFull", "RequestsFailing")
        self.client.config_set("maxmemory", used * 10 // 9)
        self.fires("MemoryNearlyFull")
        self.silent("MemoryFull")
        self.client.config_set("maxmemory", used * 9 // 10)
        self.fires("MemoryFull", "RequestsFailing", meanwhile=self.write)
        self.client.config_set("maxmemory", 0)
        self.silent("MemoryNearlyFull", "MemoryFull")

    def use_up_clients(self):
        self.silent("TooManyClients")
        with contextlib.ExitStack() as clients:
            for _ in range(33):
                connection = socket.create_connection(("127.0.0.1", self.victim.resp_port), timeout=15)
                clients.enter_context(self.nodes.https.wrap_socket(connection, server_hostname="localhost"))
            self.fires("TooManyClients", node=self.victim)
        self.silent("TooManyClients")

    def spoil_certificates(self):
        def install(identity):
            shutil.copy(identity.certificate, self.identity.certificate)
            shutil.copy(identity.key, self.identity.key)
            self.victim.send(signal.SIGHUP)

        self.silent("CertificateExpiring", "CertificateReloadFailed")
        install(self.authority.issue("node", days=(-80, 10)))
        self.fires("CertificateExpiring", node=self.victim)
        self.identity.key.write_text("no key\n")
        self.victim.send(signal.SIGHUP)
        self.fires("CertificateReloadFailed", node=self.victim)
        install(self.authority.issue("node"))
        self.silent("CertificateExpiring", "CertificateReloadFailed", node=self.victim)

    def stand_by(self):
        client = self.victim.client()
        client.execute_command("COTERIE IMPORT BEGIN owner primary STANDBY")
        client.execute_command("COTERIE", "IMPORT", "STEP", "owner", 1, "1 0 1 ")
        self.fires("StandbyBehind")
        client.execute_command("COTERIE IMPORT END owner")
        self.silent("StandbyBehind")
        client.execute_command("COTERIE BACKUP RECORD STANDBY 1")
        self.fires("StandbyMissing")
        self.coterie("standby", "forget")
        self.silent("StandbyMissing")
        self.victim.restart("--backup-to", "/dev/null/backup")
        self.fires("JobFailing")
        self.victim.restart().wait_ready()
        self.silent("JobFailing")

    def drain(self):
        self.silent("NodeLeftDrained")
        self.coterie("drain", self.victim.number)
        self.fires("NodeLeftDrained", node=self.victim)
        self.coterie("drain", self.victim.number, "--undo")
        self.silent("NodeLeftDrained")

    def fill_a_disk(self):
        """The node stays reachable, and falls behind."""
        if not self.mounted:
            return
        self.silent("DiskNearlyFull", "DiskFull", "ReplicaLagging", node=self.victim)
        ballast = self.victim.data / "ballast"

        def fill_and_write(size):
            """The node frees space by compacting its log, so the ballast must go on growing."""
            with contextlib.suppress(OSError), open(ballast, "ab") as file:
                os.posix_fallocate(file.fileno(), file.tell(), shutil.disk_usage(self.victim.data).free)
            self.client.set("large", os.urandom(size))

        self.fires("DiskNearlyFull", "DiskFull", node=self.victim, meanwhile=lambda: fill_and_write(2_000_000))
        self.fires("ReplicaLagging", node=self.victim,
                   meanwhile=lambda: fill_and_write(1 if self.prometheus.values("coterie_member_lag_seconds > 1") else 2_000_000))
        ballast.unlink()
        self.silent("DiskNearlyFull", "ReplicaLagging", node=self.victim)

    def elect_again_and_again(self):
        self.silent("FrequentElections")
        clients = itertools.cycle([node.client() for node in self.nodes.nodes])
        self.fires("FrequentElections", meanwhile=lambda: next(clients).execute_command("COTERIE TRANSFER"))

    def query_the_dashboard(self):
        def has_data(query):
            self.write()
            with contextlib.suppress(redis.ResponseError):
                self.client.llen("counter")
            return self.prometheus.values(query.replace("$job", "coterie").replace("$instance", ".*").replace("$__rate_interval", "10s"))

        dashboard = json.loads((DIST / "grafana/coterie.json").read_text())
        queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
        self.assertGreater(len(queries), 30)
        for query in queries:
            wait_until(lambda query=query: has_data(query), "data for " + query)
        for variable in dashboard["templating"]["list"][1:]:
            series, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
            self.assertTrue(self.prometheus.ask(f"label/{label}/values", **{"match[]": series.replace("$job", "coterie")}), variable["name"])

    def lose_the_majority(self):
        first = self.nodes[1]
        self.client.set("counter", 0)  # a string, so that the LPUSH below fails
        self.silent("NodeDown", "MajorityAtRisk", "MemberUnreachable", "NoLeader", "NodeNotReady", "EventualBacklog", "EventualWritesFailed")
        self.victim.kill()
        self.fires("NodeDown", "MemberUnreachable", node=self.victim)
        self.fires("MajorityAtRisk")
        self.silent("NoLeader", "NodeNotReady")
        self.nodes[2].kill()
        self.fires("NoLeader", "NodeNotReady", node=first)
        self.client.execute_command("EVENTUAL LPUSH counter element")
        self.fires("EventualBacklog", node=first)
        self.silent("EventualWritesFailed")
        self.nodes[2].start()
        self.fires("EventualWritesFailed", node=first)
        self.silent("NoLeader", "NodeNotReady", "EventualBacklog")

    def slow_down_a_disk(self):
        self.silent("SlowSyncs", node=self.victim)
        self.victim.environment = {"LD_PRELOAD": SHIM, "COTERIE_SHIM_SYNC_DELAY_MS": "120"}
        self.victim.start()
        self.fires("SlowSyncs", node=self.victim, meanwhile=self.write)
        self.silent("NodeDown", "MajorityAtRisk", "MemberUnreachable")

    def shard(self):
        self.coterie("shard", "add", 2)

    def let_work_get_stuck(self):
        alerts = "ScheduleOverdue", "QueueUnattended", "DeadLetters", "ServiceDown"
        scene = Scene(self.client)
        scene.healthy()
        wait_until(lambda: self.prometheus.values("count(coterie_breakers_open == 1)") == ["3"], "the healthy work to be counted")
        self.silent(*alerts)  # an earlier count may have seen the old jobs before their worker
        scene.stuck()
        self.fires(*alerts)
        scene.mend()
        self.silent(*alerts)

    def lose_copies(self):
        self.silent("GroupNoLeader", "GroupShortOfCopies")
        self.victim.kill()
        self.fires("GroupShortOfCopies")
        self.nodes[2].kill()
        self.fires("GroupNoLeader")

    def lose_all_nodes(self):
        self.silent("ClusterDown", "ClusterMissing")
        self.nodes[1].kill()
        self.fires("ClusterDown")

    def lint(self):
        for node in self.nodes.nodes:
            done = run_program("promtool", "check", "metrics", input=metrics_text(node, basic("prometheus", "scrape")))
            self.assertEqual((done.returncode, done.stdout + done.stderr), (0, ""))


if __name__ == "__main__":
    if not shutil.which("prometheus"):
        print("Debian's package prometheus is not installed")
        sys.exit(77)
