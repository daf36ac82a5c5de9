"""CLIENT PAUSE holds for the whole cluster. Writes are counted: a held one has not changed the counter."""

from harness import Background, ClusterTest, wait_until


class ClientPause(ClusterTest):
    def held_write(self, node, *request):
        """The node has seen the write once it answers a later connection."""
        wire = self.wire(node)
        wire.send(request or ("INCR", "{a}n"))
        self.assertEqual(self.wire(node).ask("PING"), "+PONG")
        return wire

    def check_pause(self, cluster):
        leader, (first, second) = cluster.leader(), cluster.followers()
        self.assertEqual(self.wire(first).ask("CLIENT", "PAUSE", 10**13, "WRITE"), "+OK")
        held = [self.held_write(node) for node in (first, second)]
        across_groups = self.held_write(second, "MSET", "{a}m", 1, "{b}m", 1)
        leader.kill()
        wait_until(lambda: second.client().mget("{a}n", "{a}m", "{b}m") == [None] * 3, "a new leader")

        # A node that does not know of the pause yet passes a write on, and the log refuses it.
        for node in (first, second):
            node.pause()
        leader.start()
        early = wait_until(lambda: self.wire(leader), "the node to listen")
        early.send(("INCR", "early"))
        for node in (first, second):
            node.resume()
        cluster.wait_ready()
        wait_until(lambda: leader.client().info()["paused_actions"] == "write", "the node to learn of the pause")
        self.assertEqual(wait_until(lambda: leader.client().mget("{a}n", "{a}m", "early"), "a read"), [None] * 3)

        self.assertEqual(wait_until(lambda: leader.client().execute_command("CLIENT", "UNPAUSE"), "the end of the pause"), "OK")
        self.assertEqual(sorted(wire.read() for wire in held), [":1", ":2"])
        self.assertEqual(across_groups.read(), "+OK")
        self.assertRegex(early.read(), "^:1|not executed")

    def test_it_holds_on_all_nodes_and_across_a_failover(self):
        self.check_pause(self.cluster())

    def test_with_shards(self):
        self.check_pause(self.cluster(shards=2))

    def test_busy_writers_see_no_error_and_nothing_changes_after_the_ok(self):
        cluster = self.cluster(shards=2)
        admin, writers = cluster[1].client(), [node.client() for node in cluster.nodes]

        def write(stop):
            while not stop.is_set():
                for number, client in enumerate(writers):
                    client.incr(f"counter {number}")

        def counters():
            return admin.mget(f"counter {number}" for number in range(3))

        with Background(write):
            for _ in range(5):
                before = counters()
                wait_until(lambda: counters() != before, "writes")
                admin.client_pause(600_000, all=False)
                paused = counters()
                self.assertEqual([counters() for _ in range(20)], [paused] * 20)
                admin.client_unpause()

    def test_a_pause_of_all_commands_ends_by_itself_or_by_unpause(self):
        cluster = self.cluster()
        cluster[1].client().client_pause(50)
        self.assertEqual(cluster[2].client().incr("n"), 1)
        cluster[1].client().client_pause(600_000)
        wire = self.wire(cluster[2])
        wire.send(("GET", "n"))
        self.assertEqual(self.wire(cluster[3]).ask("CLIENT", "UNPAUSE"), "+OK")
        self.assertEqual(wire.read(), "1")

    def test_it_is_refused_where_it_would_hold_for_one_node(self):
        cluster = self.cluster(start=False)
        cluster[1].start()
        self.assertRegex(wait_until(lambda: self.wire(cluster[1]), "the node to listen").ask("CLIENT", "PAUSE", 1000), "^-(TRYAGAIN|LOADING)")
