"""A member that comes back empty and alone does not serve beside its cluster, and no claim takes the data of a cluster that was meant."""

import redis

from harness import BINARY, ClusterTest, coterie, free_ports_for_up, wait_until

CLAIMED = "expects its node 1"


class Claims(ClusterTest):
    def setUp(self):
        """Node 1 runs without --peer-listen, and grows to three."""
        self.nodes = self.cluster(1, start=False)
        self.first = self.nodes[1]
        self.first.resp_port = free_ports_for_up()
        self.first.peer_port = self.first.resp_port + 200

    def grow(self, *flags):
        self.nodes.flags = list(flags)
        self.nodes.start()
        self.others = [self.nodes.join(), self.nodes.join()]
        self.first.client().set("lock", "held")
        self.nodes.wait_same_state()

    def start_empty_and_alone(self):
        self.nodes.kill_all()
        self.first.wipe()
        self.nodes.wait_ready([self.first.start()])
        self.first.client().set("written alone", "yes")

    def test_beside_running_members_it_never_serves_alone(self):
        self.grow()
        self.first.kill()
        self.first.wipe()
        for node in self.others:
            wait_until(lambda: not node.status()["members"][0]["connected"], "the members to miss it")
        self.first.start()
        granted = wait_until(lambda: [self.first.client().set("lock", "second", nx=True)], "an answer")
        self.assertEqual(granted, [None])
        self.assertEqual(self.first.log_text().count("bootstrapping"), 1)

    def test_one_member_stops_its_service_and_a_majority_takes_it_back(self):
        self.nodes.client_options = {"password": "secret"}
        self.grow("--requirepass", "secret")
        self.start_empty_and_alone()
        self.others[0].start()
        wait_until(lambda: not self.first.ready(), "node 1 to stop serving")
        self.assertRaisesRegex(redis.ResponseError, CLAIMED, self.first.client().get, "lock")

        self.others[0].kill()
        self.first.terminate()
        self.nodes.wait_ready([self.first.start()])
        self.assertEqual(self.first.client().get("written alone"), "yes")

        for node in self.others:
            node.start()
        wait_until(lambda: self.first.client().get("lock") == "held", "node 1 to rejoin")
        self.assertIsNone(self.first.client().get("written alone"))
        self.nodes.wait_joined(self.first)

        rescue = self.cluster(1, start=False)
        rescue[1].data, = self.first.data.glob("set-aside-*")
        rescue.flags, rescue.client_options = self.nodes.flags, self.nodes.client_options
        self.assertEqual(rescue.start()[1].client().get("written alone"), "yes")

    def test_a_node_that_is_set_up_for_other_machines_founds_a_cluster_only_when_it_is_told_to(self):
        outer = f"192.0.2.1:{self.first.peer_port}"  # the others have a route, so nobody dials this
        self.first.flags = ["--peer-listen", self.first.peer_address(), "--announce-peer", outer]
        self.nodes.flags = ["--insecure-network", "--peer-routes", f"1={self.first.peer_address()}"]
        self.nodes.wait_ready([self.first.start("--cluster", f"1={outer}")])
        self.others = [self.nodes.join(), self.nodes.join()]
        self.first.client().set("lock", "held")
        self.nodes.wait_same_state()
        self.nodes.kill_all()
        self.first.wipe()
        self.first.start()
        wait_until(lambda: "A new cluster needs --cluster" in self.first.status()["not_ready_reason"], "node 1 to wait")
        self.assertIn(f"start it once with --cluster 1={outer}", self.first.log_text())
        for node in self.others:
            node.start()
        wait_until(lambda: self.first.client().get("lock") == "held", "node 1 to rejoin")
        self.assertEqual(self.first.log_text().count("bootstrapping"), 1)

    def test_a_recovered_node_keeps_serving_when_the_old_members_return(self):
        self.grow()
        self.nodes.kill_all()
        coterie("recover", "--data", self.first.data, "--accept-loss", code=0)
        self.nodes.wait_ready([self.first.start("--peer-listen", self.first.peer_address())])
        for node in self.others:
            node.start()
        wait_until(lambda: all(self.first.log_text().count(f"it says it is node {node.number}") > 3 for node in self.others), "both to have claimed it")
        self.assertIn(CLAIMED, self.first.log_text())
        self.assertEqual(self.first.client().get("lock"), "held")
        self.assertNotEqual(self.first.status()["cluster"], self.others[0].status()["cluster"])

    def test_a_founder_that_has_lost_its_list_of_nodes_founds_nothing(self):
        self.nodes.nodes += [type(self.first)(self.nodes, number) for number in (2, 3)]
        self.nodes.start()
        self.first.kill()
        self.first.wipe()
        wait_until(lambda: not self.nodes[2].status()["members"][0]["connected"], "the members to miss it")
        self.first.process = self.first.launch([BINARY, "serve", "--listen", f"127.0.0.1:{self.first.resp_port}", "--http", "off", "--data", self.first.data])
        wait_until(lambda: CLAIMED in self.first.status()["not_ready_reason"], "the claim")
        self.assertEqual(self.first.status()["cluster"], "")
