"""The groups of a node share their syncs through a journal (docs/formats/journal.md)."""

from harness import ClusterTest, Node, coterie, files_below, wait_until


class Journal(ClusterTest):
    def fill_journal(self, node: Node) -> dict[str, str]:
        """Returns the keys once the last value of one is in the journal, and in no segment."""
        keys: dict[str, str] = {}

        def write() -> bool:
            new = {f"key:{i}": f"<value {i}>" for i in range(len(keys), len(keys) + 20)}
            pipeline = node.client().pipeline(transaction=False)
            for key, value in new.items():
                pipeline.set(key, value)
            pipeline.execute()
            keys.update(new)
            segments = b"".join(path.read_bytes() for path in node.data.glob("g*.log"))
            return any(value.encode() not in segments for value in new.values())

        node.client().execute_command("COTERIE SETLIMITS default ORDER GROUP")
        wait_until(write, "a write that is only in the journal")
        return keys

    def test_a_start_and_a_recovery_find_its_entries_and_a_stop_removes_it(self) -> None:
        for recovers in False, True:
            cluster = self.cluster(1, shards=3)
            node = cluster[1]
            keys = self.fill_journal(node)
            node.kill()
            for flags in ([], ["--group", "all", "--accept-loss"]) if recovers else ():
                self.assertTrue((node.data / "shared.journal").exists())
                coterie("recover", "--data", node.data, *flags, code=0)
            cluster.start()
            self.assertEqual(node.client().mget(keys), list(keys.values()))
            self.fill_journal(node)
            self.assertEqual(node.terminate(), 0)
            self.assertEqual(list(node.data.glob("shared.*")), [])

    def test_no_plaintext_stays_in_it_once_the_node_has_a_key(self) -> None:
        cluster = self.cluster(1, shards=3)
        node = cluster[1]
        self.fill_journal(node)
        node.kill()
        node.flags = self.encryption_flags()
        cluster.start()
        self.fill_journal(node)
        wait_until(lambda: node.client().info("persistence")["encryption_up_to_date"], "all files to be encrypted")
        self.assertEqual([path for path, content in files_below(node.data).items() if b"<value " in content], [])
