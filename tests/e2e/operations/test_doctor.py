"""`coterie doctor` finds real faults, of a machine and of a cluster."""

import json
import os
import struct

from harness import CLOCK_SHIM, Authority, ClusterTest, coterie, free_ports, long_test, wait_until


def doctor(*flags, **options):
    return coterie("doctor", *flags, **options)


def findings(*flags, started_by=()):
    """By (severity, check, node)."""
    done = doctor("--json", "--timeout=20s", *flags, started_by=started_by)
    report = json.loads(done.stdout)
    assert done.returncode == (1 if report["problems"] else 0), done
    return {(one["severity"], one["check"], one["node"]): one for one in report["findings"]}


def url(node, scheme="redis"):
    return f"--url={scheme}://127.0.0.1:{node.resp_port}"


class Machine(ClusterTest):
    def test_low_limits_are_found_and_nothing_is_created(self):
        limits = ["prlimit", "--nofile=256"]
        found = findings("--data", self.folder / "not/yet", started_by=limits)
        self.assertIn("256 files", found["warning", "descriptors", None]["text"])
        self.assertEqual(list(self.folder.iterdir()), [])
        self.assertEqual(doctor("--data", self.folder, "--strict", started_by=limits).returncode, 1)

    def test_a_small_disk_in_memory_that_fills_up(self):
        self.mount_tmpfs(self.folder, "1m")
        self.assertLessEqual({("problem", "file-system", None), ("problem", "space", None)}, set(findings("--data", self.folder)))
        (self.folder / "filler").write_bytes(bytes(1_000_000))
        self.assertIn("No space left", findings("--data", self.folder)["problem", "sync", None]["text"])

    def test_bad_input(self):
        (self.folder / "file").touch()
        for flags, code, text in ((["--data", self.folder / "file/below"], 64, "is not a directory"), (["--data", ""], 64, "name a directory"),
                                  (["--timeout=soon"], 64, "--timeout"), (["--url=http://db"], 64, "--url"),
                                  ([f"--url=redis://127.0.0.1:{free_ports(1)[0]}"], 69, "--data checks this machine")):
            self.assertIn(text, json.loads(doctor("--json", *flags, code=code).stdout)["error"])


class Cluster(ClusterTest):
    @long_test
    def test_a_wrong_clock_a_zone_with_the_majority_full_memory_and_lost_nodes(self):
        cluster = self.cluster(start=False, zones=("east", "east", "west"))
        cluster[2].started_by = ["prlimit", "--nofile=256"]
        if CLOCK_SHIM:
            (cluster.directory / "clocks").write_bytes(struct.pack("=qq", 0, 3_600 * 10**9))
            cluster[3].environment = {"LD_PRELOAD": CLOCK_SHIM, "COTERIE_SHIM_CLOCKS_FILE": str(cluster.directory / "clocks")}
        cluster.start()

        def until(key, *flags):
            return wait_until(lambda: (found := findings(url(cluster[1]), *flags)).get(key) and found, str(key))

        found = until(("ok", "nodes", None), "--digests")
        self.assertIn("losing zone east", found["warning", "zones", None]["text"])
        self.assertLessEqual({("ok", "digests", None), ("ok", "versions", None), ("warning", "descriptors", 2), ("warning", "backup", None)}, set(found))
        if CLOCK_SHIM:
            self.assertIn("60 minutes ahead", found["warning", "clock", 3]["text"])

        cluster[1].client().execute_command("COTERIE", "DRAIN", "west")
        self.assertIn("coterie drain west --undo", until(("warning", "nodes", 3))["warning", "nodes", 3]["advice"])
        cluster[1].client().execute_command("COTERIE", "UNDRAIN", "west")

        cluster[1].client().set("large", "x" * 3_000_000)
        cluster[1].client().config_set("maxmemory", "2mb")
        self.assertIn("writes are refused", until(("problem", "memory", None))["problem", "memory", None]["text"])

        cluster[3].kill()
        wait_until(lambda: "one more failure stops the cluster" in doctor(url(cluster[1])).stdout, "the majority to be at risk")
        cluster[2].kill()
        found = until(("problem", "nodes", 1))
        self.assertIn("coterie member remove 3", found["problem", "nodes", 3]["advice"])
        self.assertIn("Start the missing nodes", found["problem", "majority", None]["advice"])

    @long_test
    def test_nodes_that_have_just_started_get_time_to_elect(self):
        cluster = self.cluster(flags=["--election-timeout", "700ms"])
        cluster.kill_all()
        for node in cluster.nodes:
            node.start()
        wait_until(cluster[1].status, "node 1 to answer")
        majority = next(one for one in findings(url(cluster[1])).values() if one["check"] == "majority")
        self.assertTrue(majority["severity"] == "ok" or "just started" in majority["advice"], majority)

    def start_with_one_node_unprotected(self, shards=0):
        """Returns the cluster, and the flag for its password."""
        cluster = self.cluster(flags=["--fsync", "never"], start=False)
        for name, text in (("password", "secret"), ("key", os.urandom(32).hex())):
            (cluster.directory / name).touch(0o600)
            (cluster.directory / name).write_text(text)
        for node in cluster.nodes[:2]:
            node.flags = [f"--requirepass-file={cluster.directory}/password", f"--encryption-key-file={cluster.directory}/key", "--http-auth=yes",
                          f"--audit-log={cluster.directory}/audit{node.number}", *(f"--allow-{who}=127.0.0.0/8" for who in ("clients", "peers", "http"))]
            node.start()
        cluster[3].start("--drop-safeguards", "all")
        cluster.wait_ready()
        if shards:
            wait_until(lambda: cluster[3].client().execute_command("COTERIE", "SHARD", "ADD", shards), "the cluster to be sharded")
        return cluster, f"--password-file={cluster.directory}/password"

    @long_test
    def test_a_node_that_is_less_protected_than_the_others(self):
        cluster, login = self.start_with_one_node_unprotected(shards=1)
        lacks = ("lacks a password, encryption at rest, an audit log, a login for HTTP, an allow-list of clients, an allow-list of peers "
                 "and an allow-list for HTTP")
        for node in cluster.nodes:
            wait_until(lambda: f"node 3 is less protected than other nodes: it {lacks}" in node.log_text(), f"the warning of node {node.number}")
        for flags in ([url(cluster[1]), login], [url(cluster[3]), login], [url(cluster[3])]):
            found = findings(*flags)
            self.assertIn(lacks, found["problem", "protection", 3]["text"])
            self.assertNotIn(("problem", "nodes", 3), found)
            self.assertNotIn("member remove", str(found))

        # The users protect all nodes.
        cluster[3].client().execute_command("ACL", "SETUSER", "default", ">secret")
        found = wait_until(lambda: findings(url(cluster[1]), login).get(("warning", "protection", 3)), "the password to count")
        self.assertNotIn("password", found["text"])
        cluster[3].restart(*(flag.replace("audit1", "audit3") for flag in cluster[1].flags))
        wait_until(lambda: ("ok", "protection", None) in findings(url(cluster[1]), login), "all nodes to be alike")

    def test_a_node_without_tls_is_named_by_the_others(self):
        cluster = self.cluster(start=False)
        authority = Authority(cluster.directory)
        for node in cluster.nodes[:2]:
            node.flags = authority.issue(f"node{node.number}").flags()
        for node in cluster.nodes:
            node.start("--drop-safeguards", "client_tls")
        cluster[1].wait_logged("node 3 is less protected")
        found = findings(url(cluster[1], "rediss"), f"--cacert={authority.certificate}")
        self.assertIn("lacks required TLS for clients", found["warning", "protection", 3]["text"])
        self.assertIn("It is running", found["problem", "nodes", 3]["advice"])

    def test_each_node_is_asked_for_its_digest_once(self):
        cluster = self.cluster()
        for asked in (cluster.leader(), cluster.followers()[0]):
            for node in cluster.nodes:
                node.client().config_set("slowlog-log-slower-than", 0)
                node.client().slowlog_reset()
            findings(url(asked), "--digests")
            for node in cluster.nodes:
                commands = [entry["command"] for entry in node.client(decode_responses=False).slowlog_get(100)]
                self.assertEqual(commands.count(b"COTERIE STATUS DIGEST"), 1, commands)

    def test_with_tls_a_user_a_certificate_that_expires_and_a_verified_backup(self):
        cluster = self.cluster(1, start=False)
        authority = Authority(cluster.directory)
        cluster.flags = [*authority.issue("node", days=(-1, 3)).flags(), "--requirepass", "secret"]
        cluster.connect_with_tls(authority)
        cluster.client_options["password"] = "secret"
        cluster.start()
        (cluster.directory / "password").write_text("secret\n")
        reach = [url(cluster[1], "rediss"), f"--cacert={authority.certificate}"]
        login = f"--password-file={cluster.directory}/password"
        self.assertIn("--password-file", doctor(*reach, code=69).stderr)
        for words in (["backup", f"--to={cluster.directory}/backup"], ["backup", "verify", f"--from={cluster.directory}/backup"]):
            coterie(*words, *reach, login, code=0)
        cluster[1].client().execute_command("ACL", "SETUSER", "doctor", "on", ">secret", "+coterie|status", "+info")
        found = findings(*reach, login, "--user=doctor")
        self.assertIn("for clients that expires in 3 days", found["problem", "certificates", 1]["text"])
        self.assertIn(("ok", "backup", None), found)
