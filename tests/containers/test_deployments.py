"""The image runs with the arguments, environment, files, probes, hooks and jobs of the Compose file and of the rendered chart."""

import base64
import json
import os
import pathlib
import secrets
import signal
import subprocess
import sys
import types
import unittest

import redis

from runtime import SOURCE, Host, ImageTest, enter_own_namespaces, run
from chart import DOMAIN, RELEASE, TOOLS, WITNESS, Release, hooks, only, require_tools, tool_environment
from harness import BINARY, Authority, Background, wait_until

sys.path.insert(0, str(SOURCE / "tests/engines"))
import s3_servers  # noqa: E402

NAME = f"{RELEASE}-coterie"
SERVICE = f"{NAME}.{DOMAIN}"
# The nodes share two cores with each other and with other tests.
PATIENT = {"settings": {"election-timeout": "1s", "memory-limit": "1gb"}}


def pod_name(ordinal):
    return f"{NAME}-{ordinal}.{NAME}-{'witness' if ordinal == WITNESS else 'nodes'}.{DOMAIN}"


def node_id(ordinal):
    return 1000 if ordinal == WITNESS else ordinal + 1


class Compose(ImageTest):
    def test_three_nodes_keep_their_data_and_are_backed_up(self):
        environment = {**tool_environment(self.folder), "COTERIE_PASSWORD": secrets.token_hex(8)}
        project = json.loads(run(TOOLS / "docker-compose", "-f", SOURCE / "dist/compose.yaml", "--profile=tools", "config", "--format=json", env=environment))
        services = project["services"]
        password = environment[project["secrets"]["password"]["environment"]]
        (self.folder / "password").write_text(password)

        def start(name, host, **command):
            service = services[name]
            self.assertEqual(service["image"], self.image.name)
            mounts = [(self.site.image_volume(one["source"], one["target"]), one["target"], True) for one in service["volumes"]]
            mounts += [(self.folder / one["source"], one["target"], False) for one in service["secrets"]]
            return self.site.start(host, mounts=mounts, **(command or {"arguments": service["command"]}))

        def healthy(name):
            return start(name, hosts[name], entrypoint=services[name]["healthcheck"]["test"][1:], arguments=[]).wait() == 0

        def client(name):
            [port] = services[name]["ports"]
            self.assertEqual(port["host_ip"], "127.0.0.1")
            return redis.Redis(hosts[name].address, port["target"], password=password)

        names = [name for name, service in services.items() if "profiles" not in service]
        for first in (True, False):
            hosts = {name: Host(services[name]["hostname"]) for name in names}
            self.site.publish({name: host.address for name, host in hosts.items()})
            nodes = [start(names[0], hosts[names[0]])]
            wait_until(lambda: client(names[0]).execute_command("COTERIE", "STATUS"), "the first node to answer")
            self.assertFalse(healthy(names[0]))
            nodes += [start(name, hosts[name]) for name in names[1:]]
            for name in names:
                wait_until(lambda: healthy(name), f"{name} to be healthy", step_s=0.2)
            if first:
                client("node1").set("greeting", "hello")
                self.assertEqual([node.stop() for node in nodes], [0, 0, 0])
        self.assertEqual(client("node3").get("greeting"), b"hello")
        self.assert_succeeds(start("backup", Host("backup")))
        wait_until(lambda: client("node1").info().get("backup_last_verified_time"), "the verified backup to be recorded")


class Chart(ImageTest):
    def client(self, release, ordinal):
        tls = {"ssl": True, "ssl_ca_data": release.secrets["server"]["ca.crt"].decode()} if "server" in release.secrets else {}
        return redis.Redis(release.pods[ordinal].host.address, 7379, password=release.password, decode_responses=True, socket_timeout=30, **tls)

    def status(self, release, ordinal):
        return json.loads(self.client(release, ordinal).execute_command("COTERIE", "STATUS"))

    def wait_for_voters(self, release, count, witness=False):
        def members(ordinal):
            return [(member["id"], member["voter"]) for member in self.status(release, ordinal)["members"]]

        expected = [(node_id(ordinal), True) for ordinal in [*range(count), *[WITNESS] * witness]]
        wait_until(lambda: all(members(ordinal) == expected for ordinal in release.pods), f"{count} voters and no other", 60)

    def back_up(self, release, **options):
        release.run_job(only(release.objects, "CronJob")["spec"]["jobTemplate"]["spec"], **options)
        wait_until(lambda: self.client(release, 0).info().get("backup_last_verified_time"), "the verified backup to be recorded")

    def certificates_for_each_pod(self, pods):
        """As docs/operate/kubernetes.md makes them."""
        certs = self.folder / "certs"
        run(BINARY, "certs", "create", "--dir", certs, "--host", SERVICE, "--cluster", ",".join(f"{node_id(pod)}={pod_name(pod)}:7579" for pod in pods))
        return {kind: {"ca.crt": (certs / authority).read_bytes(),
                       **{f"{NAME}-{pod}.{end}": (certs / f"node-{node_id(pod)}/{kind}.{end}").read_bytes() for pod in pods for end in ("crt", "key")}}
                for kind, authority in (("server", "ca.crt"), ("peer", "peer-ca.crt"))}

    def shared_certificates(self):
        """As cert-manager would issue them."""
        made = {}
        for kind, names in (("server", [SERVICE, f"*.{NAME}-nodes.{DOMAIN}"]), ("peer", map(pod_name, range(3)))):
            authority = Authority(self.folder, kind)
            identity = authority.issue(kind, [f"DNS:{name}" for name in names])
            made[kind] = {"ca.crt": authority.certificate.read_bytes(), "tls.crt": identity.certificate.read_bytes(), "tls.key": identity.key.read_bytes()}
        return made

    def test_with_tls_from_three_to_five_to_three_and_up_again_while_a_client_writes(self):
        values = {**PATIENT, "tls": {"enabled": True, "serverSecret": "server", "peerSecret": "peer", "perPod": True}, "encryptionSecret": "key",
                  "backup": {"enabled": True, "keySecret": "key"}}
        release = Release(self.site, values, {**self.certificates_for_each_pod(range(5)), "key": {"key": os.urandom(32)}}, zones="abc").install()
        writer, counts = self.client(release, 1), []

        def write(stop):
            while not stop.wait(0.02):
                counts.append(writer.incr("count"))

        def last_pod_leads():  # a leader gives a transfer up after an election timeout
            leader = self.status(release, 0)["leader"]
            if leader not in (None, 5):
                self.client(release, leader - 1).execute_command("COTERIE", "TRANSFER", 5)
            return leader == 5

        with Background(write):
            release.upgrade(replicas=5)
            self.wait_for_voters(release, 5)
            wait_until(last_pod_leads, "the last pod to lead", step_s=0.2)
            release.upgrade(replicas=3)
            self.wait_for_voters(release, 3)
        self.assertEqual(counts, list(range(1, len(counts) + 1)))
        self.back_up(release)
        login = ["--password-file=/etc/coterie/password/password", "--cacert=/etc/coterie/server/ca.crt"]
        report = json.loads(self.assert_succeeds(release.execute(0, "coterie", "doctor", "--json", f"--url=rediss://{SERVICE}", *login)))
        self.assertLessEqual({"zones", "majority", "backup", "certificates"}, {one["check"] for one in report["findings"] if one["severity"] == "ok"})

        # Two of three are a majority only if the removed nodes do not count.
        self.assertEqual(release.delete_pod(2), 0)
        self.assertEqual(writer.incr("count"), len(counts) + 1)
        release.start_pod(2)
        release.wait_ready().upgrade(replicas=4)
        self.wait_for_voters(release, 4)
        self.assertEqual(self.client(release, 3).get("count"), str(len(counts) + 1))
        self.assertEqual(len(list(self.folder.glob(f"claim-data-{NAME}-3/data.removed-*"))), 1)

    def test_with_tiering_the_backup_job_and_the_nodes_have_temporary_room(self):
        release = Release(self.site, {**PATIENT, "replicas": 1, "storage": {"tiering": True}, "backup": {"enabled": True}}).install()
        for key in range(200):
            self.client(release, 0).set(key, os.urandom(100_000))
        self.back_up(release)
        self.assert_succeeds(release.execute(0, "coterie", "backup", "--to=copy", "--verify", "--password-file=/etc/coterie/password/password"))

    def test_wiped_pods_never_start_another_cluster(self):
        release = Release(self.site, {**PATIENT, "replicas": 1}).install()
        self.client(release, 0).set("greeting", "hello")
        cluster = self.status(release, 0)["cluster"]
        release.upgrade(replicas=3)
        self.wait_for_voters(release, 3)

        def assert_waits(ordinal, reason):
            wait_until(lambda: reason in self.status(release, ordinal)["not_ready_reason"], f"pod {ordinal} to say: {reason}")
            self.assertEqual([release.probe(ordinal, kind + "Probe") for kind in ("startup", "liveness", "readiness")], [200, 200, 503])
            self.assertEqual(self.status(release, ordinal)["cluster"], "")

        # Pod 0 once made the cluster alone. It comes back empty and first, and all addresses change.
        for ordinal in range(3):
            release.delete_pod(ordinal, with_volume=ordinal == 0)
        release.start_pod(0)
        assert_waits(0, "waiting to hear from node 2")
        release.start_pod(1)
        release.start_pod(2)
        self.wait_for_voters(release.wait_ready(), 3)
        self.assertEqual((self.client(release, 0).get("greeting"), self.status(release, 0)["cluster"]), ("hello", cluster))

        for ordinal in range(3):
            release.delete_pod(ordinal, with_volume=ordinal < 2)
        release.start_pod(0)
        release.start_pod(1)
        assert_waits(0, "waiting to hear from node 3")
        release.start_pod(2)
        assert_waits(0, "waiting to be taken in")
        self.assertEqual([release.probe(2, "livenessProbe"), release.probe(2, "readinessProbe"), self.status(release, 2)["cluster"]], [200, 503, cluster])

    def test_a_hook_that_would_lose_the_majority_stops_the_upgrade(self):
        release = Release(self.site, PATIENT).install()
        release.pods[1].stop(signal.SIGKILL)
        release.pods[2].stop(signal.SIGKILL)
        wait_until(lambda: self.status(release, 0)["leader"] is None, "the loss of the majority")
        with self.assertRaisesRegex(subprocess.SubprocessError, "majority"):
            release.upgrade(replicas=1)

    def test_the_hook_stops_a_rollback_that_would_have_two_pods_down(self):
        release = Release(self.site, PATIENT).install()
        release.delete_pod(1)
        wait_until(lambda: self.status(release, 0)["leader"] in (1, 3) and "down" in str(self.client(release, 0).execute_command("COTERIE MEMBER LIST")),
                   "the pod to be missed")
        with self.assertRaisesRegex(subprocess.SubprocessError, "node 2 is down"):
            release.run_job(only(hooks(release.objects, "pre-rollback"), "Job")["spec"])

    def restart_each_pod(self, release):
        """The others take writes meanwhile."""
        for ordinal in release.replicas():
            self.assertEqual(release.delete_pod(ordinal), 0)
            wait_until(lambda: self.client(release, int(ordinal == 0)).mset({"{a}": ordinal, "{b}": ordinal}), f"a write without pod {ordinal}")
            release.start_pod(ordinal)
            release.wait_ready()
            self.assertEqual(self.client(release, 0).mget("{a}", "{b}"), [str(ordinal)] * 2)

    def test_a_witness_with_shards_tls_and_backups(self):
        values = {**PATIENT, "replicas": 2, "witness": {"enabled": True}, "shards": 2, "encryptionSecret": "key", "backup": {"enabled": True},
                  "storage": {"tiering": True}, "tls": {"enabled": True, "serverSecret": "server", "peerSecret": "peer", "perPod": True}}
        release = Release(self.site, values, {**self.certificates_for_each_pod([0, 1, WITNESS]), "key": {"key": os.urandom(32)}}, zones="abc").install()
        release.run_job(only(hooks(release.objects, "post-install"), "Job")["spec"])

        def votes_in_both_groups():
            listed = json.loads(self.client(release, 0).execute_command("COTERIE", "SHARD", "LIST"))
            return listed["settled"] and [group.get("witness") for group in listed["groups"]] == [node_id(WITNESS)] * 2

        wait_until(votes_in_both_groups, "the witness to vote in both groups", 60, 0.2)
        self.restart_each_pod(release)
        self.back_up(release)
        release.upgrade(witness={"enabled": False})
        release.upgrade(witness={"enabled": True})
        wait_until(votes_in_both_groups, "the witness to vote again", 60, 0.2)

    def test_a_witness_takes_the_place_of_a_node_and_leaves_and_returns(self):
        release = Release(self.site, PATIENT).install()
        for replicas, witness in (2, True), (3, False), (2, True):
            release.upgrade(replicas=replicas, witness={"enabled": witness})
            self.wait_for_voters(release, replicas, witness)
        self.assertEqual(self.status(release, WITNESS)["role"], "witness")
        self.restart_each_pod(release)
        for ordinal in 0, 1:
            release.pods[ordinal].stop(signal.SIGKILL)
        wait_until(lambda: release.probe(WITNESS, "readinessProbe") == 503, "the witness to miss its leader", step_s=0.5)
        self.assertEqual([release.probe(WITNESS, kind) for kind in ("startupProbe", "livenessProbe")], [200, 200])

    def test_the_hook_refuses_a_witness_beside_one_node(self):
        release = Release(self.site, {**PATIENT, "replicas": 1}).install()
        with self.assertRaisesRegex(subprocess.SubprocessError, "needs two voters with data"):
            release.upgrade(replicas=2, witness={"enabled": True})

    def test_the_hook_stops_a_rollback_while_the_witness_is_down(self):
        release = Release(self.site, {**PATIENT, "replicas": 2, "witness": {"enabled": True}}).install()
        hook = only(hooks(release.objects, "pre-rollback"), "Job")["spec"]
        release.run_job(hook)
        release.delete_pod(WITNESS)
        wait_until(lambda: "down" in str(self.client(release, 0).execute_command("COTERIE MEMBER LIST")), "the witness to be missed")
        self.assertRaisesRegex(subprocess.SubprocessError, "node 1000 is down", release.run_job, hook)
        release.upgrade(witness={"enabled": False})
        self.wait_for_voters(release, 2)

    def test_shared_certificates_metrics_and_a_backup_to_s3(self):
        minio = pathlib.Path(os.environ.get("COTERIE_MINIO", "missing"))
        if not minio.exists():
            self.skipTest("COTERIE_MINIO does not name the program minio")
        values = {**PATIENT, "tls": {"enabled": True, "serverSecret": "server", "peerSecret": "peer"}, "metrics": {"enabled": True, "loginSecret": "watcher"},
                  "backup": {"enabled": True, "s3": {"url": f"s3://{s3_servers.BUCKET}/db", "secret": "s3"}}}
        release = Release(self.site, values, self.shared_certificates()).install()
        self.client(release, 0).execute_command("ACL", "SETUSER", "watcher", "on", ">secret", "+coterie|status")
        [endpoint] = only(release.objects, "PodMonitor")["spec"]["podMetricsEndpoints"]
        place = (0, endpoint["scheme"], release.port(endpoint["port"]), endpoint["path"])
        self.assertEqual(release.get(*place)[0], 401)
        self.assertIn("coterie_has_leader 1", release.get(*place, {"Authorization": "Basic " + base64.b64encode(b"watcher:secret").decode()})[1])
        with s3_servers.running(s3_servers.minio, minio) as port:
            release.secrets["s3"] = {name: value.encode() for name, value in s3_servers.credentials(port).items()}
            self.back_up(release, host=types.SimpleNamespace(name="job", network="/proc/self/ns/net"))  # it shares the server's loopback


if __name__ == "__main__":
    require_tools()
    enter_own_namespaces()
    unittest.main()
