"""Zones with real processes: the preferred zone, `coterie drain`, read tokens, and compressed frames."""

import json
import os
import re

import redis

from harness import ROOT, ClusterTest, Counting, coterie, long_test, metrics, use_tls, wait_until


def frame_bytes(sender, receiver):
    member = next(one for one in sender.status()["members"] if one["id"] == receiver.number)
    return member.get("frame_bytes", 0), member.get("frame_bytes_sent", 0)


class Zones(ClusterTest):
    @long_test
    def test_a_zone_is_drained_under_load_and_gets_the_leader_back(self):
        cluster = self.cluster(3, ["--prefer-zone", "east"], start=False, zones=["east", "west", "north"])
        authority = use_tls(cluster) / "ca.crt"
        east, west, north = cluster.start().nodes
        west.client().execute_command("ACL", "SETUSER", "ops", "on", ">secret", "+coterie")
        login = ["--url", f"rediss://ops:secret@127.0.0.1:{east.resp_port}", "--cacert", authority]
        cluster.make_leader(east)
        idle = east.client()
        idle.get("counter")
        idle_id = str(idle.client_id())
        with Counting(west.client(retry=None)):
            drained = coterie("drain", "east", "--grace", "1s", *login, code=0)
            self.assertIn("2 of 3 voters are healthy: that is a majority. You can stop them", drained.stdout)
            self.assertFalse(east.ready())
            self.assertIsNot(cluster.leader(), east)
            self.assertNotIn(idle_id, [client["id"] for client in west.client().client_list()])
            self.assertRegex(coterie("status", *login).stdout, r"node zone .*\n1    east   follower .* draining\n2    west ")
            east.restart()
            wait_until(lambda: east.status().get("draining"), "the node to learn that it is drained")
            self.assertFalse(east.ready())
            self.assertEqual(json.loads(coterie("drain", "--json", *login).stdout)["drained"], ["east"])
            self.assertEqual(coterie("drain", "east", "--undo", *login).stdout, "zone east is in service again\n")
            wait_until(lambda: east.ready() and cluster.leader() is east, "the preferred zone to lead")
        self.assertEqual(north.client().info("coterie")["preferred_zone"], "east")

        north.kill()
        self.assertIn("Do NOT stop them", coterie("drain", 2, "--grace", "0s", *login, code=1).stdout)

    def test_frames_are_compressed_only_between_zones_that_agree(self):
        cluster = self.cluster(4, start=False, zones=["a", "a", "b", "c"])
        cluster[4].flags += ["--peer-compression", "no"]
        sender, neighbour, far, unwilling = cluster.start().nodes
        cluster.make_leader(sender)
        wait_until(lambda: frame_bytes(sender, far)[0], "node 1 to compress")
        value = json.dumps([{"id": i, "state": "delivered", "country": "Portugal"} for i in range(10_000)])
        sender.client().set("orders", value)
        cluster.wait_same_state()
        before, after = frame_bytes(sender, far)
        self.assertGreater(before, len(value))
        self.assertLess(after, before / 5)
        self.assertEqual([frame_bytes(sender, neighbour), frame_bytes(sender, unwilling)], [(0, 0)] * 2)
        sender.client().set("noise", os.urandom(200_000))
        cluster.wait_same_state()
        total_before, total_after = frame_bytes(sender, far)
        self.assertLessEqual(total_after - after, total_before - before)
        huge = "x" * (5 << 20)
        sender.client().set("huge", huge)
        cluster.wait_same_state()
        self.assertGreater(frame_bytes(sender, far)[1] - total_after, len(huge))

    def test_frames_under_tls_are_compressed_only_on_request(self):
        cluster = self.cluster(3, start=False, zones=["a", "b", "c"])
        use_tls(cluster)
        for node in cluster.nodes[:2]:
            node.flags += ["--peer-compression", "yes"]
        sender, willing, usual = cluster.start().nodes
        cluster.make_leader(sender)
        sender.client().set("orders", "delivered " * 10_000)
        cluster.wait_same_state()
        self.assertGreater(frame_bytes(sender, willing)[0], 0)
        self.assertEqual(frame_bytes(sender, usual), (0, 0))

    def test_a_drain_ends_when_its_node_is_removed(self):
        cluster = self.cluster(3)
        url = cluster[1].url()
        self.assertEqual(coterie("drain", 3, "--url", url).returncode, 0)
        self.assertEqual(cluster.member("remove", 3).returncode, 0)
        wait_until(lambda: coterie("drain", "--url", url).stdout == "nothing is drained\n", "the drain to end with its node")

    def test_a_read_replica_runs_the_manuals_example_and_refuses_when_it_is_alone(self):
        cluster = self.cluster(2, zones=["a", "b"])
        replica = cluster.join(read_replica=True, flags=["--zone", "far"])
        example = (ROOT / "docs/develop/read-replicas.md").read_text().split("```python\n")[1].split("```")[0]
        ports = iter([cluster[1].resp_port, replica.resp_port])
        example = re.sub(r'"[\d.]+", port=\d+', lambda _: f'"127.0.0.1", port={next(ports)}', example)
        self.assertEqual(re.findall(r'host="(.*?)"', example), ["127.0.0.1"] * 2)
        printed = []
        exec(example, {"print": printed.append})
        self.assertEqual(printed, ["Ada"])
        cluster[1].kill()
        cluster[2].kill()
        reader = replica.client(single_connection_client=True)
        reader.execute_command("COTERIE", "READONLY", "MAXSTALE", 600_000, "TIMEOUT", 0)
        self.assertEqual(reader.get("profile:7"), "Ada")
        reader.execute_command("COTERIE", "READONLY", "MAXSTALE", 0)
        with self.assertRaisesRegex(redis.ResponseError, "STALE .* cannot prove"):
            reader.get("profile:7")
        self.assertEqual(metrics(replica)['errors_total{code="STALE"}'], 1)

    def test_a_recovered_cluster_forgets_drains_and_refuses_old_tokens(self):
        cluster = self.cluster(2, zones=["a", "b"])
        node = cluster[1]
        _, token = node.client().pipeline(transaction=False).set("key", "value").execute_command("COTERIE", "READTOKEN").execute()
        reads = cluster[2].client().pipeline(transaction=False).execute_command("COTERIE", "READONLY", "MAXSTALE", 500, "AFTER", token)
        self.assertEqual(reads.get("key").execute()[1], "value")
        _, later = node.client().pipeline(transaction=True).set("key", "later").execute_command("COTERIE", "READTOKEN").execute()
        self.assertGreater(later, token, "a token in a transaction covers the transaction's writes")
        node.client().execute_command("COTERIE", "DRAIN", "a")
        cluster.nodes.pop().kill()
        node.kill()
        self.assertEqual(coterie("recover", "--data", node.data, "--accept-loss").returncode, 0)
        cluster.start()
        with self.assertRaisesRegex(redis.ResponseError, "BADTOKEN .* from before a restore"):
            node.client().execute_command("COTERIE", "READONLY", "AFTER", token)
        url = f"redis://127.0.0.1:{node.resp_port}"
        self.assertEqual(coterie("drain", "--url", url).stdout, "nothing is drained\n")
        refused = coterie("drain", 1, "--json", "--url", url)
        self.assertEqual((refused.returncode, json.loads(refused.stdout)["error"]), (1, "draining 1 would leave no voter to lead the cluster"))

    def test_wrong_flags_are_named(self):
        for words, message in [(["serve", "--zone", "7"], "--zone: '7'"), (["serve", "--prefer-zone", "a b"], "--prefer-zone: 'a b'"),
                               (["serve", "--peer-compression", "maybe"], "yes|no"), (["drain", "--undo"], "needs the node or the zone"),
                               (["drain", "a", "--grace", "2h"], "--grace"), (["drain", "a/b"], "the name of a zone")]:
            with self.subTest(words):
                self.assertIn(message, coterie(*words, code=64).stderr)
