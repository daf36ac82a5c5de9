"""What docs/operate/followers.md promises about a following Redis, beside a real primary where that can say what is right.
tests/engines/test_following.py does the same with Redis 8 and Valkey."""

import re
import signal

import redis

from followers.test_replicaof import FollowerTest
from harness import as_dict, wait_until
from importing import contents, run


def info(client, section):
    return dict(line.split(":", 1) for line in run(client, f"INFO {section}")[0].decode().splitlines() if ":" in line)


class Promises:
    def pair_of_redis(self):
        primary = self.redis("--repl-ping-replica-period", 3600)
        replica = self.redis("--replicaof", "127.0.0.1", primary.port)
        wait_until(lambda: run(primary.client, "SET mark 1", "WAIT 1 100")[1] == 1, "the replica of Redis")
        return primary, replica

    def full_copies(self):
        return (self.folder / "redis.log").read_text().count("Full resync from")

    def test_it_shows_as_a_replica_of_redis_does(self):
        node = self.cluster(1)[1]
        ours, follower = self.target(node), self.follower(node)
        self.catch_up(node)
        primary, replica = self.pair_of_redis()
        for client, port in (primary.client, replica.port), (ours, follower.port):
            self.assertEqual(run(client, "SET k v", "WAIT 1 0", "WAIT 2 300"), [b"OK", 1, 1])
            shown = info(client, "replication")
            self.assertEqual(shown["connected_slaves"], "1")
            offset = re.match(rf"ip=127\.0\.0\.1,port={port},state=online,offset=(\d+),lag=[01]($|,)", shown["slave0"])[1]
            self.assertLessEqual(int(offset), int(shown["master_repl_offset"]))
            role, _, [(host, listed_port, _)] = run(client, "ROLE")[0]
            self.assertEqual((role, host, listed_port), (b"master", b"127.0.0.1", str(port).encode()))
            self.assertEqual([re.findall(rb"flags=(S)", one) for one in run(client, *(f"CLIENT LIST TYPE {kind}" for kind in ("replica", "slave", "normal")))],
                             [[b"S"], [b"S"], []])
            self.assertEqual(run(client, "CLIENT KILL TYPE replica"), [1])
        self.catch_up(node)

        def lag():
            shown = info(ours, "replication")
            return int(shown["master_repl_offset"]) - int(re.search(r"offset=(\d+)", shown["slave0"])[1])

        self.assertEqual(lag(), 0)
        follower.process.send_signal(signal.SIGSTOP)
        self.assertEqual(run(ours, "SET k w", "WAIT 1 200"), [b"OK", 0])
        self.assertGreater(lag(), 0)
        follower.process.send_signal(signal.SIGCONT)

    def test_it_is_refused_and_keeps_its_data_until_the_loss_is_accepted(self):
        node = self.cluster(1)[1]
        ours, follower = self.target(node), self.redis("--logfile", self.folder / "redis.log")
        run(ours, "BF.ADD seen x", "SET k 1")
        run(follower.client, "SET own v", f"REPLICAOF 127.0.0.1 {node.resp_port}")

        def expect_refused(keys):
            wait_until(lambda: (one := self.listed(node))["state"] == "refused" and "'seen'" in one["losses"][0], "the refusal")
            wait_until(lambda: info(follower.client, "replication")["master_link_status"] == "down", "the link to be down")
            with self.assertRaisesRegex(redis.ResponseError, "is refused, because .* cannot hold all data"):
                run(ours, "COTERIE FOLLOWERS WAIT 9000")
            self.assertEqual(run(follower.client, "KEYS *"), [keys])

        def expect_following():
            wait_until(lambda: self.listed(node)["state"] == "following", "the follower")

        expect_refused([b"own"])
        self.wait_logged("accept-loss")
        run(ours, "DEL seen")
        expect_following()
        run(ours, "MULTI", "SET later 1", "BF.ADD seen x", "EXEC")
        expect_refused([b"k"])
        run(follower.client, "CONFIG SET replica-announce-ip 10.1.2.3+accept-loss")
        expect_following()
        self.assertEqual((run(follower.client, "GET later"), self.full_copies()), ([b"1"], 1))
        self.assertIn("ip=10.1.2.3,", info(ours, "replication")["slave0"])

    def test_a_count_on_the_follower_does_not_stay_cached(self):
        node = self.cluster(1)[1]
        ours, follower = self.target(node), self.follower(node)
        run(ours, ("PFADD", "visitors", *range(20_000)))
        for turn in range(10):
            run(ours, ("PFADD", "visitors", *(f"{turn}-{i}" for i in range(8))))
            self.catch_up(node)
            run(ours, "COPY visitors counted REPLACE")
            self.assertEqual(run(follower.client, "PFCOUNT visitors"), run(ours, "PFCOUNT counted"))

    def test_a_hardened_server_needs_no_full_copy(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        follower = self.follower(node, *(word for name in ("FLUSHDB", "FLUSHALL", "SWAPDB") for word in ("--rename-command", name, "")))
        keys = [f"lock{i}" for i in range(500)]
        for command in [("MSET", *(word for key in keys for word in (key, 1))), ("DEL", *keys), ("RPUSH", "list", *keys)]:
            run(ours, command)
            self.expect_same(node, follower)
        for command in "SWAPDB 0 1", "FLUSHALL":
            run(ours, command)
            self.catch_up(node)
            self.assertEqual(contents(follower.client), contents(ours))
        self.assertIn("has refused a command", node.log_text())
        self.assertEqual(self.full_copies(), 1)

    def test_a_worker_costs_at_most_ten_times_the_bytes(self):
        node = self.cluster(1)[1]
        follower = self.follower(node)
        primary, replica = self.pair_of_redis()
        received = []
        for client, other in (primary.client, replica.client), (self.target(node), follower.client):
            run(client, "XGROUP CREATE jobs g 0 MKSTREAM",
                ("EVAL", "for i = 1, 5000 do redis.call('XADD', KEYS[1], i, 'job', string.rep('x', 200)) end", 1, "jobs"), "WAIT 1 0")
            before = run(other, "ROLE")[0][4]
            for job in range(1, 31):
                run(client, "XREADGROUP GROUP g w COUNT 1 STREAMS jobs >", f"XDEL jobs {job}", f"COPY jobs copy{job % 2} REPLACE", "WAIT 1 0")
            received.append(run(other, "ROLE")[0][4] - before)
        self.assertLess(received[1], 10 * received[0])
        self.expect_same(node, follower)
        self.assertEqual(as_dict(*run(follower.client, "XINFO STREAM copy0"))[b"length"], 4970)


class Redis7(Promises, FollowerTest):
    def test_wait_counts_the_other_nodes_and_the_followers(self):
        cluster = self.cluster()
        node = cluster.followers()[0]
        self.follower(node)
        self.catch_up(node)
        self.assertEqual(run(self.target(node), "SET k v", "WAIT 3 0", "WAIT 4 300"), [b"OK", 3, 3])
