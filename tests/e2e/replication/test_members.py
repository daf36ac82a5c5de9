"""Members change while the cluster serves (docs/operate/members.md): --join, COTERIE MEMBER and `coterie member`."""

import json
import shutil
import signal
import socket
import ssl
import subprocess

import redis

import harness
from harness import BINARY, EXIT_REMOVED, PATIENCE_S, ClusterTest, Counting, coterie, free_ports, long_test, use_tls, wait_until


def listed(cluster, at=None):
    done = cluster.member("list", "--json", at=at)
    return {member["node"]: member for member in json.loads(done.stdout).get("members", [])}


def voters(cluster, at=None):
    return sorted(number for number, member in listed(cluster, at).items() if member["votes"])


def answers_without_a_majority(node):
    """To a READONLY read and a write of EVENTUAL; none if the node does not answer."""
    try:
        with socket.create_connection(("127.0.0.1", node.resp_port), harness.PATIENCE_S) as link, link.makefile("rb") as replies:
            link.sendall(b"READONLY\r\nEXISTS k\r\nEVENTUAL INCR n\r\n")
            return [reply for reply in [replies.readline() for _ in range(3)][1:] if reply]
    except OSError:
        return []


class Members(ClusterTest):
    def assert_done(self, done, text):
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(text, done.stdout)

    def assert_refused(self, done, text, code=1):
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertIn(text, done.stderr)

    @long_test
    def test_from_one_to_five_and_back_without_an_error(self):
        cluster = self.cluster(1, joinable=True)
        cluster[1].client().set("before", "kept")
        with Counting(cluster[1].client()) as growing:
            for node in [cluster.new_node().start() for _ in range(4)]:
                cluster.wait_joined(node)
        wait_until(lambda: voters(cluster) == [1, 2, 3, 4, 5], "node 1 to list five voters")
        self.assertEqual(len({n.client().client_id() for n in cluster.nodes for _ in range(3)}), 15)
        survivor = cluster.followers()[-1]
        with Counting(survivor.client(), growing.count):
            while len(cluster.members()) > 1:
                leader = cluster.leader()
                leaves = leader if leader is not survivor else cluster.followers()[0]
                cluster.remove(leaves, at=leaves if len(cluster.members()) % 2 else survivor)
        wait_until(lambda: voters(cluster) == [survivor.number], "the survivor to list itself alone")
        # With its original flags, although all that they name is gone.
        cluster.wait_ready([survivor.restart()])
        self.assertEqual(survivor.client().get("before"), "kept")

    @long_test
    def test_a_node_that_cannot_join_a_single_node_with_tls_names_the_missing_flag(self):
        cluster = self.cluster(1, start=False)
        second = cluster.new_node()
        authority = use_tls(cluster) / "ca.crt"
        second.joins, second.flags = cluster[1].url(), ["--join-ca-cert-file", str(authority)]
        cluster.wait_ready([cluster[1].start()])
        second.start()
        wait_until(lambda: all(text in second.log_text() for text in ("restart it with --peer-listen", "cannot reach node 1")), "the advice")
        self.assertIn("cannot reach node 1, which has no peer address", second.log_text())

    def test_a_node_that_was_started_alone_opens_its_peer_port_on_demand(self):
        cluster = self.cluster(1, start=False)
        port = harness.free_ports_for_up()
        cluster[1].resp_port = port
        cluster.start()
        self.assert_refused(cluster.member("add", 2, "node2.invalid:7579", "--dry-run"), "restart it with --peer-listen")
        flags = ["--node", "2", "--join", cluster[1].url(), "--listen", f"127.0.0.1:{port + 1}", "--http", "off"]
        self.spawn(BINARY, "serve", *flags, "--data", cluster.directory / "2", stderr=subprocess.DEVNULL)
        wait_until(lambda: voters(cluster) == [1, 2], "two voters")
        self.assertEqual([m["peer"] for m in listed(cluster).values()], [f"127.0.0.1:{port + 200}", f"127.0.0.1:{port + 201}"])
        cluster.wait_ready([cluster[1].restart()])

    def test_a_node_with_data_of_its_own_cannot_join(self):
        cluster, other = self.cluster(1, joinable=True), self.cluster(1, joinable=True)
        other[1].client().set("own", "data")
        other[1].kill()
        self.assert_exits(other[1].start("--join", cluster[1].url()), 65, "A node joins with an empty --data")
        self.assertEqual(other.start()[1].client().get("own"), "data")

    @long_test
    def test_removed_nodes_never_form_a_second_cluster(self):
        cluster = self.cluster(3)
        cluster[1].client().set("lock", "held")
        cluster[3].kill()
        old_data = cluster.directory / "old"
        shutil.copytree(cluster[3].data, old_data)
        cluster.remove(cluster[3])
        cluster.remove(cluster[2])
        cluster[1].kill()
        # Node 2 has recorded its removal. Node 3 was down, and hears of it from the first member that it meets.
        self.assert_exits(cluster[2].start(), EXIT_REMOVED, "node 2 was removed from its cluster")
        cluster[3].start()
        wait_until(lambda: cluster[3].status()["replica"], "node 3 to answer")
        self.assertFalse(cluster[3].ready())
        cluster.wait_ready([cluster[1].start()])
        self.assertEqual(cluster[3].wait_exit(), EXIT_REMOVED)
        cluster[1].kill()
        self.assertEqual(cluster[3].start().wait_exit(), EXIT_REMOVED)
        cluster.wait_ready([cluster[1].start()])

        # The id comes back with an empty directory. The old data stay barred, whether the new node runs or not.
        cluster[3].wipe()
        cluster[3].removed = False
        cluster.wait_joined(cluster[3].start("--join", cluster[1].url()))
        self.assertEqual(cluster[3].client().get("lock"), "held")
        ghost = harness.Node(cluster, 3)
        ghost.log = cluster.directory / "ghost.log"
        self.addCleanup(lambda: ghost.process and ghost.kill())
        for new_node_runs in (True, False):
            if not new_node_runs:
                cluster[3].kill()
            shutil.rmtree(cluster.directory / "ghost", ignore_errors=True)
            ghost.data = shutil.copytree(old_data, cluster.directory / "ghost")
            self.assertEqual(ghost.start("--announce-peer", ghost.peer_address()).wait_exit(), EXIT_REMOVED)
        cluster.wait_ready([cluster[3].start()])
        self.assertEqual(voters(cluster), [1, 3])

    @long_test
    def test_a_removed_node_serves_no_stale_read_before_it_hears_of_its_removal(self):
        cluster = self.cluster(3)
        cluster[3].client().set("k", "old")
        cluster[3].kill()
        cluster.remove(cluster[3])
        for node in cluster.members():
            node.kill()

        def stale_read():
            return b"".join(answers_without_a_majority(cluster[3])[:1])

        # Its patience grows with the election timeout.
        cluster[3].start("--election-timeout", "10s")
        wait_until(lambda: b"whether it is still a member" in stale_read(), "a stale read to be refused")
        cluster[3].kill()
        # As far as it can tell, it is merely cut off.
        cluster[3].start()
        wait_until(lambda: stale_read().startswith(b":"), "a stale read to be served")

    def removed_behind_its_back(self):
        """Node 2 has known only node 1. It was removed while it was down, and so was node 1. Node 3 is the cluster."""
        cluster = self.cluster(1, joinable=True)
        ghost = cluster.join(read_replica=True)
        ghost.client().set("k", "old")
        wait_until((ghost.data / "members").exists, "node 2 to store the member list")
        ghost.kill()
        cluster.remove(ghost)
        cluster.remove(cluster[1], at=cluster.join())
        return cluster

    def assert_exits_without_serving(self, node):
        def has_exited():
            self.assertEqual([reply for reply in answers_without_a_majority(node) if not reply.startswith(b"-")], [])
            return not node.alive()

        wait_until(has_exited, "the removed node to exit")
        self.assertEqual(node.wait_exit(), EXIT_REMOVED)

    def test_a_removed_node_hears_of_it_through_join(self):
        cluster = self.removed_behind_its_back()
        cluster[2].joins = cluster[3].url()
        self.assert_exits_without_serving(cluster[2].start())

    @long_test
    def test_a_removed_node_hears_of_it_from_a_stranger_at_the_address_of_its_peer(self):
        cluster = self.removed_behind_its_back()
        cluster[3].kill()
        cluster[3].peer_port = cluster[1].peer_port
        cluster.wait_ready([cluster[3].start()])
        self.assert_exits_without_serving(cluster[2].start())

    def test_a_node_survives_a_wrong_address_in_the_member_list(self):
        cluster = self.cluster(1, start=False)
        port = cluster[1].resp_port = harness.free_ports_for_up()
        cluster.start()
        second = cluster.join()
        self.assert_refused(cluster.member("update", 1, second.peer_address()), "is the peer address of node 2")
        self.assert_done(cluster.member("update", 1, f"127.0.0.1:{second.http_port}"), "recorded")
        self.assertEqual(cluster[1].terminate(), 0)
        cluster.wait_ready([cluster[1].start(), second])
        self.assertIn(f"coterie member update 1 127.0.0.1:{port + 200}", cluster[1].log_text())

    def test_a_node_with_the_id_of_a_running_member_does_not_disturb_it(self):
        cluster = self.cluster(1)
        twin = harness.Node(cluster, 1)
        twin.data, twin.log, twin.joins = cluster.directory / "twin", cluster.directory / "twin.log", cluster[1].url()
        self.addCleanup(twin.start().kill)
        twin.wait_logged("give this node an unused id")
        self.assert_refused(cluster.member("update", 1, twin.peer_address()), "cannot listen for peers")
        self.assertEqual(json.loads(cluster.member("list", "--json").stdout)["version"], 0)
        self.assertTrue(cluster[1].client().set("k", "v"))

    @long_test
    def test_set_is_refused_before_it_removes_a_node(self):
        cluster = self.cluster(3)
        self.assert_refused(cluster.member("set", f"4=127.0.0.1:{free_ports(1)[0]}"), "none of the present voters")
        leader = cluster.leader()
        dead = cluster.followers()[0]
        dead.kill()
        wait_until(lambda: listed(cluster, leader)[dead.number]["state"] == "down", "the leader to miss a node")
        self.assert_refused(cluster.member("set", f"{dead.number}={dead.peer_address()}", at=leader), "voters that stay")
        self.assertEqual(sorted(listed(cluster)), [1, 2, 3])

    def test_set_removes_nobody_from_another_cluster(self):
        cluster, other = self.cluster(3), self.cluster(2, start=False)
        self.assert_refused(cluster.member("set", other.addresses()), "another cluster")
        self.assertEqual(voters(cluster), [1, 2, 3])

    @long_test
    def test_set_waits_for_an_election_but_not_for_a_lost_majority(self):
        cluster = self.cluster(3)
        cluster[3].kill()
        cluster[2].pause()
        wait_until(lambda: not cluster[1].status()["leader"], "node 1 to know no leader")
        self.assert_refused(cluster.member("set", cluster.addresses()), "there is no majority", 75)
        client = cluster[1].client()
        client.config_resetstat()
        run = self.spawn(BINARY, "member", "set", cluster.addresses(), "--url", cluster[1].url(), log=self.folder / "log")
        wait_until(lambda: any("coterie" in name for name in client.info("commandstats")), "the first request")
        run.send_signal(signal.SIGSTOP)  # so that the election may take any time
        cluster[2].resume()
        wait_until(cluster[1].ready, "the election")
        run.send_signal(signal.SIGCONT)
        self.assertEqual((run.wait(PATIENCE_S), run.said()), (0, "the members are already these\n"))

    @long_test
    def test_set_before_a_restart_allows_only_the_highest_nodes_to_be_down(self):
        cluster = self.cluster(3)
        for number, code in (2, 1), (3, 0):
            cluster[number].kill()
            cluster.leader()
            wait_until(lambda: [one["node"] for one in listed(cluster).values() if one["state"] != "up"] == [number], "the node to be missed")
            done = cluster.member("set", cluster.addresses(), "--before-restart")
            self.assertEqual((done.returncode, "node 2 is down" in done.stderr), (code, bool(code)), done.stderr)
            cluster[number].start()
            cluster.wait_ready()

    @long_test
    def test_a_removed_node_sets_its_data_aside_and_returns_only_when_it_is_added(self):
        cluster = self.cluster(3, ["--set-aside-when-removed"])
        node, everybody = cluster[3], cluster.addresses()
        for was_down in False, True:
            cluster[1].client().set("round", str(was_down))
            if was_down:
                node.kill()
                cluster.leader()
            cluster.member("set", everybody.rpartition(",")[0], code=0)
            if was_down:
                self.assertEqual(cluster.member("set", everybody).returncode, 0)
                node.start()
            self.assertEqual(node.wait_exit(), EXIT_REMOVED)
            [aside] = cluster.directory.glob("3.removed-*")
            self.assertEqual((node.data.exists(), (aside / "identity").exists()), (False, True))
            shutil.rmtree(aside)
            node.start()
            if not was_down:
                wait_until(lambda: "waiting to be added" in node.status()["not_ready_reason"], "the node to wait")
                self.assertEqual(sorted(listed(cluster)), [1, 2])
                self.assertEqual(cluster.member("set", everybody).returncode, 0)
            self.assertEqual(cluster.wait_joined(node).client().get("round"), str(was_down))
        self.assert_refused(coterie("serve", "--check-config", "--set-aside-when-removed", "--join", node.url()), "exclude each other", 64)

    @long_test
    def test_what_cannot_work_is_refused_with_the_reason(self):
        cluster = self.cluster(3)
        leader = cluster.leader()
        alive, dead = cluster.followers()
        dead.kill()
        wait_until(lambda: listed(cluster, leader)[dead.number]["state"] == "down", "the leader to miss a node")
        for more in ([], ["--dry-run"]):
            self.assert_refused(cluster.member("remove", alive.number, *more, at=alive), f"node {dead.number} is not reachable")
        self.assert_done(cluster.member("remove", dead.number, "--dry-run"), "would be removed")
        self.assertEqual(voters(cluster), [1, 2, 3])
        self.assert_refused(cluster.member("remove", 9), "node 9 is not a member")
        self.assert_refused(cluster.member("add", 4, leader.peer_address()), f"is the peer address of node {leader.number}")
        self.assert_refused(cluster.member("add", alive.number, "127.0.0.1:1"), "already a member")
        self.assert_refused(cluster.member("add", 4, "0.0.0.0:7579"), "nobody can connect", 64)
        self.assert_refused(cluster.member("add", 4), "coterie member add NODE HOST:PORT", 64)
        for words in (["ADD", "0", "a:1"], ["ADD", "4", "a\r\nb:1"], ["ADD", "4", "a:65536"], ["REMOVE"], ["LIST", "x"], ["REMOVE", "1", "x"]):
            with self.assertRaises(redis.ResponseError):
                leader.client().execute_command("COTERIE", "MEMBER", *words)
        # A place that nobody has taken does not count, so two of three go on.
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.assert_done(cluster.member("add", 4, address), "node 4 was added")
        self.assert_done(cluster.member("add", 4, address), "node 4 was already added")
        self.assert_refused(cluster.member("promote", 4), "has not started yet")
        self.assertIn("Voters: 3. Needed for a majority: 2. Up: 2.", cluster.member("list", at=leader).stdout)
        self.assertTrue(alive.client().set("k", "v"))

    def test_up_does_not_restart_a_removed_node(self):
        folder, port = self.cluster(1, start=False).directory, harness.free_ports_for_up()
        up = subprocess.Popen([BINARY, "up", "--nodes", "2", "--port", str(port), "--data", folder], stdout=subprocess.PIPE, text=True)
        self.addCleanup(up.communicate)
        self.addCleanup(up.terminate)
        self.assertIn("ready\n", up.stdout)
        subprocess.run([BINARY, "member", "remove", "2", "--url", f"redis://127.0.0.1:{port}"], check=True, stdout=subprocess.DEVNULL)
        self.assertIn("is not started again", next(line for line in up.stdout if line.startswith("node 2 (pid")))

    def test_replace_a_dead_node_and_a_live_one(self):
        cluster = self.cluster(3)
        cluster[3].kill()
        with Counting(cluster[1].client()):
            for old in (cluster[3], cluster[2]):
                new = cluster.new_node()
                words = ("replace", old.number, new.number, new.peer_address())
                self.assert_refused(cluster.member(*words, "--timeout", "1ms"), "Run the same command again", 75)
                self.assertIn(old.number, voters(cluster))
                new.start()
                wait_until(lambda node=new: listed(cluster)[node.number]["state"] != "awaited", "the new node to be taken in")
                new.restart()
                self.assert_done(cluster.member(*words), f"node {old.number} was removed")
                cluster.wait_removed(old)
                self.assertFalse(json.loads(cluster.member(*words, "--json").stdout)["changed"])
        self.assertEqual(voters(cluster), [1, 4, 5])
        cluster.wait_same_state()

    def test_a_read_replica_serves_and_votes_only_when_it_is_promoted(self):
        cluster = self.cluster(1, joinable=True)
        replica = cluster.join(read_replica=True)
        replica.client().set("k", "v")
        replica.kill()
        self.assertTrue(cluster[1].client().set("k", "alone"))
        cluster.wait_ready([replica.start()])
        self.assertEqual(replica.client().get("k"), "alone")
        self.assertEqual(listed(cluster)[2]["role"], "read-replica")
        self.assert_refused(cluster.member("remove", 1), "the last voter")
        self.assertNotIn("--read-replica has no effect", replica.log_text())
        self.assert_done(cluster.member("promote", 2), "node 2 was promoted")
        replica.wait_logged("--read-replica has no effect")
        self.assertEqual(voters(cluster), [1, 2])

    @long_test
    def test_addresses_change(self):
        cluster = self.cluster(3)
        self.assert_done(cluster.member("update", 1, cluster[1].peer_address()), "recorded")
        outdated = ["--cluster", cluster.addresses()]

        def wait_recorded():
            cluster.wait_ready()
            wanted = {n.number: n.peer_address() for n in cluster.nodes}
            wait_until(lambda: {k: m["peer"] for k, m in listed(cluster).items()} == wanted, "the new addresses to be recorded")

        # Two nodes swap theirs, and node 1 is not told.
        for node in cluster.nodes[1:]:
            node.kill()
        cluster[2].peer_port, cluster[3].peer_port = cluster[3].peer_port, cluster[2].peer_port
        for node in cluster.nodes[1:]:
            node.joins = cluster[1].url()
            node.start()
        wait_recorded()
        cluster.wait_ready([cluster[1].restart(*outdated)])
        # All at once.
        for node in cluster.nodes:
            node.kill()
            node.joins = None
            node.peer_port = free_ports(1)[0]
        cluster.start()
        wait_recorded()

    def test_a_longer_cluster_flag_and_a_wiped_disk_still_work(self):
        cluster = self.cluster(2)
        self.assert_done(cluster.member("update", 1, cluster[1].peer_address()), "recorded")
        cluster.nodes.append(harness.Node(cluster, 3))
        for node in cluster.nodes[:2]:
            node.kill()
        cluster.start()
        wait_until(lambda: voters(cluster) == [1, 2, 3], "the third node to vote")
        cluster[1].client().set("k", "v")
        cluster[2].kill()
        cluster[2].wipe()
        self.assertEqual(cluster.wait_joined(cluster[2].start()).client().get("k"), "v")

    def test_join_with_tls_and_a_user_before_the_cluster_is_there(self):
        cluster = self.cluster(1, start=False)
        first, second = cluster[1], cluster.new_node()
        certs, password = cluster.directory / "certs", cluster.directory / "password"
        password.write_text("s3cret\r\n")
        self.coterie("certs", "create", "--dir", certs, "--cluster", f"1={first.peer_address()},2={second.peer_address()}")
        cluster.client_options = {"ssl": True, "ssl_ca_certs": str(certs / "ca.crt")}
        cluster.https = ssl.create_default_context(cafile=certs / "ca.crt")
        cluster.login_flags = ["--cacert", str(certs / "ca.crt"), "--user", "joiner", "--password-file", str(password)]
        first.flags = ["--tls-dir", str(certs / "node-1"), "--peer-listen", first.peer_address()]
        second.flags = ["--tls-dir", str(certs / "node-2"), "--join-password-file", str(password)]
        second.joins = f"rediss://joiner:@127.0.0.1:{free_ports(1)[0]},rediss://joiner@127.0.0.1:{first.resp_port}"
        second.start()
        second.wait_logged("trying again")
        cluster.wait_ready([first.start()])
        first.client().execute_command("ACL", "SETUSER", "joiner", "on", ">s3cret", "+coterie|member")
        cluster.wait_joined(second)
        self.assertEqual(second.client().info("tls")["tls_peer_links_encrypted"], "yes")
        second.restart()
        cluster.wait_ready()
        cluster.remove(second)
