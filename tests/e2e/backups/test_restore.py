"""Backups that come back: with `coterie recover`, and copied into a member's directory."""

import shutil

import redis

from harness import ClusterTest, coterie, fencing_token, wait_until


def back_up(node):
    node.terminate()
    backup = node.data.with_name(f"backup-{node.number}")
    shutil.copytree(node.data, backup)
    node.start().wait_ready()
    return backup


def put_back(node, backup):
    shutil.rmtree(node.data)
    shutil.copytree(backup, node.data)


class Restore(ClusterTest):
    def test_tokens_rise_when_one_backup_is_recovered_twice(self):
        cluster = self.cluster(1)
        node = cluster[1]
        fencing_token(node.client())
        backup = back_up(node)
        for _ in range(2):
            old = max(fencing_token(node.client()) for _ in range(100))
            node.terminate()
            put_back(node, backup)
            coterie("recover", "--data", node.data, "--accept-loss", code=0)
            cluster.start()
            new = fencing_token(node.client())
            self.assertTrue(old < new < 2 ** 53, (old, new))
            node.client().execute_command("FENCE", "resource", new, "SET", "by", "new")
            with self.assertRaisesRegex(redis.ResponseError, "STALETOKEN"):
                node.client().execute_command("FENCE", "resource", old, "SET", "by", "old")

    def test_a_backup_in_a_members_directory_rejoins_as_a_new_replica(self):
        cluster = self.cluster()
        keeper, restored, witness = cluster.nodes
        backup = back_up(restored)
        old_replica = restored.status()["replica"]
        history = witness.data / "history"
        wait_until(lambda: knows_second_start(history.read_bytes(), old_replica), "the witness to note the start")
        witness.terminate()
        wait_until(keeper.ready, "a majority of two")
        for _ in range(50):
            keeper.client().incr("counter")
        keeper.kill()
        restored.kill()
        put_back(restored, backup)
        restored.start()
        witness.start()
        restored.wait_logged("its data are kept")
        self.assertIn("went back in time", restored.log_text())
        keeper.start()
        cluster.wait_ready()
        cluster.wait_same_state()
        self.assertNotEqual(restored.status()["replica"], old_replica)
        self.assertEqual(restored.client().get("counter"), "50")


def knows_second_start(history, replica):
    """Whether a history file has a mark of that replica's second start (docs/formats/history-file.md)."""
    numbers = (int(replica[:16], 16), int(replica[16:], 16), 2)
    return b"".join(number.to_bytes(8, "little") for number in numbers) in history
