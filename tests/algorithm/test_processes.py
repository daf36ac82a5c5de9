"""Each algorithm does its work between real processes, and meets SIGKILL."""

import os
import random
import re
import signal

from algorithm_case import AlgorithmCase


class Processes(AlgorithmCase):
    def replace_leader_and_restart_it(self, group):
        leader = int(group.see(r"node (\d)  leads")[1])
        group.type("propose apple")
        group.see_at([1, 2, 3], "committed 1: apple")
        group.kill(leader)
        group.see("leads")
        group.type("propose pear")
        group.see("committed 2: pear")
        group.type(f"start {leader}")
        group.see_at([leader], "committed 1: apple")
        group.see_at([leader], "committed 2: pear")

    def test_paxos_survives_its_leader_and_then_all_nodes(self):
        group = self.run_group("paxos", 3)
        self.replace_leader_and_restart_it(group)
        group.type("kill 1", "kill 2", "kill 3", "quit")
        self.assertEqual(group.wait(), 0)
        self.start(*self.arguments).see_at([1, 2, 3], "committed 2: pear")

    def test_paxos_goes_on_without_a_leader_that_is_cut_off(self):
        group = self.run_group("paxos", 3)
        leader = int(group.see(r"node (\d)  leads")[1])
        group.type("delay soon", "delay 20ms", f"cut {leader}")
        group.see("'soon'")
        group.see(": cut, 20 ms for a round trip")
        successor = group.see(rf"node ([^{leader}])  leads")[1]
        group.type(f"{successor} propose apple")
        group.see_at({1, 2, 3} - {leader}, "committed 1: apple")
        self.assertNotIn(f"node {leader}  committed", group.text)
        group.type("heal")
        group.see_at([leader], "committed 1: apple")

    def test_paxos_keeps_a_promise_across_a_kill_and_an_unfinished_write(self):
        folder = self.prepare("paxos", 3)[1]
        promised = 0
        for _ in range(3):
            node = self.start("node", folder)
            node.type("elect", "elect", "done")
            node.see("cannot do 'done'")
            node.close()
            rounds = [int(number) for number in re.findall(r"promised ballot (\d+)", node.text)]
            self.assertGreaterEqual(rounds[0], promised)
            promised = rounds[-1]
            journal = (folder / "journal").read_bytes()
            (folder / "journal").write_bytes(journal + journal[:20])

    def test_viewstamped_recovers_from_the_others(self):
        group = self.run_group("viewstamped", 3)
        self.replace_leader_and_restart_it(group)
        group.see("recovers its log")

    def test_pbft_replaces_its_primary_and_transfers_state(self):
        group = self.run_group("pbft", 5)
        group.type("2 forge 1000")
        group.see("the signature of node 5 is wrong")
        for count in range(1, 13):  # beyond a checkpoint
            group.type("5 add 1")
            group.see(f"accepted the result {count}$")
        group.kill(1)
        group.type("kill 5", "start 5", "5 add 8")
        group.see("accepted the result 20$")
        group.type("start 1")
        group.see(r"node 1  executed \d+: the counter is 20$")

    def test_the_bully_returns_with_a_new_epoch(self):
        group = self.run_group("bully", 3, "--trace")
        group.see_at([1, 2], "follows node 3 in epoch 1")
        group.kill(3)
        group.see("node 1  <- node 2: COORDINATOR")
        group.type("start 3")
        group.see_at([1, 2], "follows node 3 in epoch 2")
        group.type("pause 3")
        group.see("node 2  leads")
        group.type("resume 3")
        group.see("node 2  follows node 3")

    def test_the_swarm_resumes_a_copy_without_its_seed(self):
        content = random.Random(1).randbytes(20_000)
        (self.dir / "file").write_bytes(content)
        group = self.run_group("swarm", 4, "--file", self.dir / "file")
        group.see("node 4  has 3 of 20")
        group.kill(4)
        group.see("node 3  wrote its copy")
        group.type("kill 2", "start 4")
        self.assertGreaterEqual(int(group.see(r"node 4  has (\d+)")[1]), 3)
        group.see("node 4  wrote its copy")
        self.assertEqual((self.dir / "swarm/node4/copy").read_bytes(), content)

    def test_one_node_at_a_time_holds_the_lock_and_none_returns(self):
        for name in ("lamport", "ricart-agrawala", "maekawa", "token-ring"):
            with self.subTest(name):
                group = self.run_group(name, 3)
                group.type("acquire")
                for entries in (1, 2, 3):
                    holder = group.see(r"node (\d)  holds the lock")[1]
                    self.assertEqual(group.text.count("holds the lock"), entries)
                    group.type(f"{holder} release")
                group.type("kill 1", "start 1")
                group.see("has no recovery")

    def test_a_request_for_the_lock_waits_for_a_node_that_starts_late(self):
        folders = self.prepare("ricart-agrawala", 2)
        (self.dir / "commands").write_text("acquire")
        first = self.start("node", folders[1], stdin=self.enterContext(open(self.dir / "commands")))
        first.see("waits for the lock")
        self.start("node", folders[2])
        first.see("holds the lock")

    def test_gossip_reaches_a_node_that_was_down(self):
        group = self.run_group("gossip", 3)
        group.type("kill 3", "1 spread good news")
        group.see("node 2  heard good news")
        group.type("kill 1", "start 3")
        group.see("node 3  heard good news")

    def test_swim_notices_a_death_and_a_restart_from_another_terminal(self):
        group = self.run_group("swim", 3)
        group.kill(3)
        group.see_at([1, 2], r"\w+ that node 3 is dead")
        group.type()
        self.start("node", self.dir / "swim/node3")
        group.see_at([1, 2], r"\w+ that node 3 is alive")

    def test_an_interrupt_leaves_nothing_behind(self):
        group = self.start("run", "bully", self.peers(2), env={**os.environ, "TMPDIR": str(self.dir)})
        pids = [int(group.see(rf"node {node}  pid (\d+)")[1]) for node in (1, 2)]
        group.process.send_signal(signal.SIGINT)
        self.assertEqual(group.wait(), 0)
        self.assertEqual(list(self.dir.iterdir()), [])
        for pid in pids:
            self.assertRaises(ProcessLookupError, os.kill, pid, 0)
