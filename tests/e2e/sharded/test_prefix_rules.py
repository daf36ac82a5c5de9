"""A queue without a hash tag gets a prefix rule, and loses it again, while it is in use (docs/operate/prefix-rules.md)."""

import json
import os
import pty
import shlex
import subprocess

import redis

from harness import BINARY, PATIENCE_S, Background, ClusterTest, coterie, open_cluster_ports, wait_until

ADD_JOB = "local id = redis.call('incr', KEYS[1]) redis.call('set', 'q:job:' .. id, id) redis.call('rpush', KEYS[2], id) return id"
OLD = {f"q:old:{i}": str(i) for i in range(200)}


class PrefixRules(ClusterTest):
    def shard(self, *words, code=0):
        done = self.nodes.shard(*words, code=code)
        return done.stdout + done.stderr

    def test_a_live_queue(self):
        self.nodes = nodes = self.cluster(3, start=False)
        ports = open_cluster_ports(nodes)
        client = nodes.start()[1].client()
        client.mset(OLD)
        added, worked = [], []

        def produce(stop):
            while not stop.wait(0.02):
                added.append(client.eval(ADD_JOB, 2, "q:id", "q:wait"))

        def work(stop):
            own = nodes[2].client()
            while not stop.is_set():
                if job := own.blpop("q:wait", 1):
                    worked.append(int(own.getdel(f"q:job:{job[1]}")))

        def gathered():
            return len(set(client.execute_command("CLUSTER", "GETKEYSINSLOT", redis.crc.key_slot(b"q:"), 10_000)) & set(OLD))

        with Background(work):
            with Background(produce):
                self.assertIn("when the cluster is sharded", self.shard("prefix", "add", "q:"))
                self.shard("add", 3)
                self.assertEqual(gathered(), len(OLD))
                opened = client.execute_command("VIEW", "OPEN")
                self.shard("prefix", "drop", "q:")
                self.assertEqual(gathered(), 0)
                for key in list(OLD)[:8]:
                    self.assertIn(key, str(client.execute_command("VIEW", "GET", opened[opened.index("id") + 1], key, 0)))
                self.shard("prefix", "add", "q:", "--no-wait")
                nodes[3].kill()
                self.shard("prefix", "add", "q:")
            wait_until(lambda: worked == added, "every job to be worked off once")
        for node in nodes[1], nodes[2]:
            node.kill()
        nodes.start()
        client = nodes[3].client()
        self.assertEqual(gathered(), len(OLD))
        self.assertEqual(set(client.scan_iter("q:old:*", 50)), set(OLD))
        self.assertEqual(client.execute_command("CLUSTER", "KEYSLOT", "q:x"), redis.crc.key_slot(b"q:"))
        for port in ports:  # every node forwards the key
            self.assertEqual(redis.Redis(port=port).get("q:old:7"), b"7")
        self.assertIn("The prefix 'q:' has slot", self.shard("list"))
        self.assertIn("keys in common", self.shard("prefix", "add", "q:old:", code=1))
        self.assertIn("not a pattern", self.shard("prefix", "add", "r:*", code=64))

    def use_queue(self, prefix):
        """No node alone sees enough of it."""
        for node in self.nodes.nodes:
            client = node.client()
            for number in range(10):
                client.eval(ADD_JOB, 2, f"{prefix}id", f"{prefix}wait")
                client.pipeline().hset(f"{prefix}job:{number}", "state", "done").lpop(f"{prefix}wait").execute()

    def rules(self):
        return {rule["prefix"]: rule["state"] for rule in self.nodes[1].shard_list()["prefixes"]}

    def diagnosed(self, *login):
        done = subprocess.run([BINARY, "doctor", "--url", self.nodes[2].url(), "--json", *login], capture_output=True, timeout=PATIENCE_S)
        return [finding for finding in json.loads(done.stdout)["findings"] if finding["check"] == "prefixes"]

    def typed(self, answer, *words):
        """Runs `coterie shard WORDS` as an interactive shell does."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, answer)
        command = ["setsid", "--ctty", BINARY, "shard", *words, "--url", self.nodes[1].url()]
        self.assertEqual(subprocess.run(command, stdin=theirs, stdout=theirs, timeout=PATIENCE_S * 2).returncode, 0)

    def test_rules_are_proposed_before_sharding_and_named_afterwards(self):
        self.nodes = self.cluster(3)
        self.use_queue("bull:mail:")
        self.assertRegex(self.shard("add", 2, "--dry-run"), r"(?s)bull:mail:\* in 100%.*prefix add 'bull:mail:'.*would add group")
        self.assertIn("would gather", self.shard("add", 2, "--dry-run", "--prefixes", "add"))
        self.assertNotIn("bull", self.shard("add", 2, "--dry-run", "--prefixes", "ignore"))
        self.shard("add", 2, "--copies", 9, "--prefixes", "add", code=1)
        self.assertIn("only for add", self.shard("rebalance", "--prefixes", "add", code=64))
        self.assertEqual(self.rules(), {})
        plan = json.loads(self.shard("add", 2, "--prefixes", "add", "--json"))
        self.assertEqual(plan["proposed_prefixes"], [{"prefix": "bull:mail:", "share": 1, "added": True}])
        self.assertEqual(self.rules(), {"bull:mail:": "active"})
        self.assertEqual([finding["severity"] for finding in self.diagnosed()], ["ok"])

        self.use_queue("-it's $HOME:")
        [finding] = self.diagnosed()
        self.assertEqual(finding["severity"], "warning")
        words = shlex.split(finding["advice"].split("`")[1])
        coterie("shard", "--url", self.nodes[1].url(), *words[2:], code=0)
        self.assertEqual(self.rules()["-it's $HOME:"], "active")

        self.use_queue("sms:")
        self.typed(b"\n", "add", "2", "--total")
        self.assertNotIn("sms:", self.rules())
        self.typed(b"y\n", "add", "2", "--total")
        self.assertEqual(self.rules()["sms:"], "active")

        admin = self.nodes[2].client()
        admin.execute_command("ACL", "SETUSER", "doctor", "on", "nopass", "+coterie|status", "+info")
        password = self.nodes.directory / "password"
        password.write_text("any")
        self.assertEqual(self.diagnosed("--user", "doctor", "--password-file", password), [])
        self.assertEqual(admin.acl_log(), [])
