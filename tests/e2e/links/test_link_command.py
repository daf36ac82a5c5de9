"""`coterie link` on a cluster of `coterie up --relay`."""

import json
import os
import time

import redis

from harness import PATIENCE_S, UpTest, wait_until


class LinkCommand(UpTest):
    def client(self, node, **options):
        return redis.Redis("127.0.0.1", self.port + node - 1, socket_timeout=PATIENCE_S, decode_responses=True, **options)

    def leader_at(self, node, **options):
        return json.loads(self.client(node, **options).execute_command("COTERIE", "STATUS"))["leader"]

    def test_a_cut_holds_through_a_restart_and_a_recorded_list_of_members(self):
        self.up("--relay -- --request-timeout 2s")
        self.coterie(f"member update 1 localhost:{self.port + 200}")  # nodes prefer the addresses of that list to those of --cluster
        self.coterie("link cut 1")
        self.coterie("kill 1")
        wait_until(lambda: self.client(2).set("key", "new"), "the majority to go on")
        wait_until(lambda: "started again" in (self.folder / "coterie-data/logs/up.log").read_text() and self.client(1).ping(), "node 1 to restart")
        with self.assertRaisesRegex(redis.RedisError, "majority|leader"):
            self.client(1).get("key")
        self.assertEqual(self.coterie("link list"), "between 1 and 2: cut\nbetween 1 and 3: cut\n")
        self.coterie("link heal 1 3")
        self.coterie("link heal 2")
        self.assertEqual(wait_until(lambda: self.client(1).get("key"), "node 1 to catch up"), "new")

    def test_delays_and_rates_hold_writes_up_and_end_with_the_cluster(self):
        self.up("--relay")
        for rule, value in ("delay 200ms", "small"), ("narrow 8mbit", os.urandom(200_000)):
            self.coterie("link heal")
            self.coterie(f"link {rule}")
            began = time.monotonic()
            self.client(1).set("key", value)
            self.assertGreater(time.monotonic() - began, 0.2, rule)
        self.coterie("down")
        self.up("--relay")
        self.assertEqual(self.coterie("link list"), "no link has a fault\n")

    def test_a_leader_that_is_not_heard_is_replaced_with_tls(self):
        self.up("--relay --tls")
        trust = {"ssl": True, "ssl_ca_certs": self.folder / "coterie-data/certs/ca.crt"}
        said = self.coterie("link cut leader --one-way")
        self.assertRegex(said, r"^from (\d) to \d: cut\nfrom \1 to \d: cut\n$")
        leader = int(said.split()[1])
        wait_until(lambda: self.leader_at(leader % 3 + 1, **trust) not in (None, 0, leader), "another leader")

    def test_mistakes(self):
        self.assertIn("no cluster was started", self.coterie("link cut 1", 66))
        self.assertIn("single node", self.coterie(f"up --relay --nodes 1 --port {self.port}", 64))
        self.up("")
        self.assertIn("up --relay", self.coterie("link cut 1", 1))
        self.coterie("down")
        self.assertIn("not running", self.coterie("link list", 1))
        self.up("--relay")
        for line, advice in ("break 1", "expected cut"), ("cut 4", "from 1 to 3"), ("delay 3", "'3'"), ("narrow 1mb", "10mbit"), ("list 1", "no operands"):
            self.assertIn(advice, self.coterie(f"link {line}", 64))
        self.assertEqual(self.coterie("link list"), "no link has a fault\n")
