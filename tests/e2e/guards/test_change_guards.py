"""`coterie shard`, `member` and `drain` change one cluster, and exit with 0 only if it has become what they asked for."""

import subprocess

from harness import BINARY, PATIENCE_S, ClusterTest, free_ports, long_test, wait_until

QUICK = ["--fsync", "never"]
SLOT = 3300  # of the hash tag {b}, in group 2


class ChangeGuards(ClusterTest):
    def begin(self, url, *words):
        return self.spawn(BINARY, *words, "--url", url, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def ends(self, process, code=0):
        output = process.communicate(timeout=PATIENCE_S * 2)[0]
        self.assertEqual(process.returncode, code, output)
        return output

    def shard(self, node, *words, code=0):
        return self.ends(self.begin(node.url(), "shard", *words), code)

    def slow_node(self):
        """It has two groups. Moving SLOT, or any large range, takes minutes."""
        node = self.cluster(1, QUICK, shards=2)[1]
        node.client().mset({f"{tag}{i}": "x" * 2000 for tag in ("{b}", "k", "l", "m") for i in range(500)})
        self.shard(node, "set", "--rate", "1kb")
        return node

    @long_test
    def test_urls_of_two_clusters_change_neither(self):
        one, other = self.cluster(3, QUICK), self.cluster(3, QUICK)
        urls = f"{one[1].url()},{other[1].url()}"
        one[2].kill()
        one[3].kill()
        for words in ["member", "remove", 3], ["shard", "add"], ["drain", 2]:
            with self.subTest(words=words):
                self.assertIn("different clusters", self.ends(self.begin(urls, *words), 1))
        joiner = one.new_node()
        joiner.joins = urls
        joiner.start()
        wait_until(lambda: "different clusters" in joiner.log_text() or "has added" in joiner.log_text(), "the new node to ask")
        self.assertNotIn("has added", joiner.log_text())
        self.assertEqual(len(other[1].status()["members"]), 3)
        self.ends(self.begin(f"{one[2].url()},{other[1].url()},{other[2].url()}", "shard", "add"))

    def test_a_user_needs_no_permission_for_the_status(self):
        cluster = self.cluster(3, QUICK)
        wait_until(lambda: cluster[1].client().execute_command("ACL SETUSER ops on >secret +coterie|member +coterie|shard"), "the user to be made")
        urls = f"redis://ops:secret@127.0.0.1:{cluster[1].resp_port},{cluster[2].url()}"
        for words in ["member", "remove", 3], ["shard", "add"]:
            self.ends(self.begin(urls, *words))

    @long_test
    def test_a_waiting_move_does_not_take_another_cluster_for_its_own(self):
        node, other = self.slow_node(), self.cluster(1, QUICK, shards=2)[1]
        self.shard(other, "move", SLOT, 3)
        for i in range(node.shard_list()["version"] + 1):
            other.client().execute_command("COTERIE SHARD SET RATE", 2000 + i)
        address = self.forwarder(node.resp_port)
        move = self.begin(f"127.0.0.1:{address.port}", "shard", "move", SLOT, 3, "--timeout", "5s")
        move.stdout.readline()
        node.kill()
        address.move(other.resp_port)
        self.ends(move, 75)

    @long_test
    def test_a_waiting_replacement_removes_no_node_of_another_cluster(self):
        one, other = self.cluster(2, QUICK), self.cluster(3, QUICK)
        address = self.forwarder(one[1].resp_port)
        replace = self.begin(f"127.0.0.1:{address.port}", "member", "replace", 2, 3, f"127.0.0.1:{free_ports(1)[0]}", "--timeout", "5s")
        self.assertIn("node 3 was added", replace.stdout.readline())
        address.move(other[1].resp_port)
        self.ends(replace, 75)
        self.assertEqual(len(other[1].status()["members"]), 3)

    @long_test
    def test_a_change_that_is_undone_meanwhile_fails(self):
        for before, change, undo in (
            ([], ["move", SLOT, 3], ["move", SLOT, 2]),
            ([], ["pin", "b", 3], ["pin", "b", 2]),
            ([], ["add"], ["remove", 4]),
            ([], ["set", 2, "--pinned-only"], ["set", 2, "--all-keys"]),
            ([["move", "0-16383", 2]], ["rebalance"], ["move", "0-16383", 2]),
            ([["add", "--pinned-only"], ["pin", "b", 4]], ["unpin", "b"], ["pin", "b", 4]),
        ):
            with self.subTest(change=change):
                node = self.slow_node()
                for words in before:
                    self.shard(node, *words, "--rate", 0)
                waiting = self.begin(node.url(), "shard", *change, "--rate", "1kb")
                waiting.stdout.readline()
                self.shard(node, *undo, "--rate", 0)
                self.assertIn("a later change", self.ends(waiting, 1))

    @long_test
    def test_each_change_can_be_interrupted_and_repeated(self):
        node = self.slow_node()
        for words in ["add", 3, "--total"], ["move", "0-9000", 4], ["pin", "b", 3], ["rebalance"], ["set", 3, "--pinned-only"], ["unpin", "b"], ["remove", 2]:
            with self.subTest(words=words):
                self.shard(node, *words, "--rate", "1kb", "--timeout", "1ms", code=75)
                self.shard(node, *words, "--rate", 0)
                self.assertIn("already as asked", self.shard(node, *words))
        self.assertEqual(node.client().dbsize(), 2000)

    def test_tags_that_begin_alike_are_told_apart(self):
        node, stem = self.cluster(1, QUICK, shards=2)[1], "\\é" * 42
        for words in ["pin", stem + "a", 2], ["pin", stem + "b", 3], ["unpin", stem + "b"]:
            self.shard(node, *words)

    def test_a_larger_add_is_not_taken_for_a_repetition(self):
        node = self.slow_node()
        for count, groups in (1, 3), (1, 3), (2, 5), (2, 5):
            self.shard(node, "add", count, "--no-wait")
            self.assertEqual(len(node.shard_list()["groups"]), groups)

    @long_test
    def test_an_add_does_not_count_the_groups_at_a_node_that_is_cut_off(self):
        cluster = self.cluster(3, QUICK, shards=1, start=False)
        link = self.forwarder(cluster[3].peer_port)
        cluster[3].flags = ["--peer-listen", cluster[3].peer_address()]
        cluster[3].peer_port = link.port
        cluster.start()
        link.move(free_ports(1)[0])
        wait_until(lambda: "node 3 is down" in str(cluster[1].shard_list()["problems"]), "the cut to be noticed")
        wait_until(lambda: cluster.shard("add", 2, "--total", "--copies", 1).returncode == 0, "a second group")
        self.assertEqual(len(cluster[3].shard_list()["groups"]), 1)
        self.ends(self.begin(f"{cluster[3].url()},{cluster[1].url()}", "shard", "add", "--copies", 1, "--timeout", "30s"))
        self.assertEqual(len(cluster[1].shard_list()["groups"]), 3)

    def test_an_empty_count_does_not_shard_the_cluster(self):
        node = self.cluster(1, QUICK)[1]
        for words in ["add", ""], ["set", "--rate", 0, "--replace-after", ""]:
            self.assertIn("is empty", self.shard(node, *words, code=64))
