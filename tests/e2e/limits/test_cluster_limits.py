"""The limits of users, members, shards and the programs around a cluster in docs/reference/limits.md."""

import json
import socket

from harness import PATIENCE_S, ClusterTest, free_ports, long_test, wait_until
from logins import public_key, publish
from refusals import KIB, MIB, RefusalTest


class Users(RefusalTest):
    def test_matching_patterns(self):
        self.ask(f"ACL SETUSER slow on nopass +@all ~*{'a' * 500}b", "AUTH slow any")
        self.refused(("GET", "a" * 200_000), "could take too long")

    @long_test
    def test_users_with_limits(self):
        self.has_room_for(4096, "COTERIE SETLIMITS user{} RATE 1".format, "4096")

    def test_an_allow_list(self):
        networks = ",".join(["127.0.0.1", *(f"10.0.0.{i}" for i in range(100, 200))])
        self.refused(f"COTERIE SETLIMITS user1 FROM {networks}", "1024")
        self.refused(f"CONFIG SET allow-clients {networks}", "1024")
        self.refused("CONFIG SET allow-clients localhost", "not an IP address")

    def test_quotas(self):
        self.at_most(256, lambda size: f"COTERIE SETQUOTA long 1mb PREFIX {'p' * size}", "256")
        self.at_most(64, lambda size: f"COTERIE SETQUOTA {'n' * size} 1mb DB 1", "64")
        self.has_room_for(1022, "COTERIE SETQUOTA q{0} 1mb PREFIX {0}:".format, "1024")

    def test_certificates(self):
        self.program("certs", "create", code=0)
        self.assertIn("3650", self.program("certs", "client", "ann", "--days", 3651, code=64))
        self.assertIn("64", self.program("certs", "client", "n" * 65, code=64))
        self.program("certs", "client", "n" * 64, "--days", 3650, code=0)

    def test_a_key_set(self):
        path = self.cluster.directory / "jwks.json"
        check = "serve", "--check-config", *publish(path, *(public_key("P-256", kid=str(i)) for i in range(100)))
        self.program(*check, code=0)
        keys = json.loads(path.read_text())["keys"]
        for text, error in (json.dumps({"keys": keys + keys[:1]}), "the limit is 100"), (path.read_text().ljust(MIB + 1), "larger than 1048576"):
            path.write_text(text)
            self.assertIn(error, self.program(*check, code=64))


class Settings(RefusalTest):
    def test_the_nodes_of_a_new_cluster(self):
        def check(count, code):
            nodes = ",".join(f"{i + 1}=127.0.0.1:{10_000 + i}" for i in range(count))
            return self.program("serve", "--check-config", "--node", 1, "--cluster", nodes, code=code)

        check(256, 0)
        self.assertIn("256", check(257, 64))
        self.refused("COTERIE MEMBER ADD 65536 127.0.0.1:1 DRYRUN", "65535")

    def test_local_nodes_and_addresses(self):
        self.assertIn("1 to 9", self.program("up", "--nodes", 10, "--port", free_ports(1)[0], code=64))
        addresses = [f"127.0.0.1:{port}" for port in free_ports(9)]
        self.program("serve", "--check-config", "--listen", ",".join(addresses[:8]), code=0)
        self.assertRegex(self.program("serve", "--check-config", "--listen", ",".join(addresses), code=64), r"\b8\b")

    def test_the_election_timeout(self):
        for allowed, beyond in ("100ms", "99ms"), ("10s", "10001ms"):
            self.program("serve", "--check-config", "--election-timeout", allowed, code=0)
            self.assertIn("--election-timeout", self.program("serve", "--check-config", "--election-timeout", beyond, code=64))

    def test_zones_and_drains(self):
        self.at_most(63, lambda size: f"CONFIG SET prefer-zone {'z' * size}", "63")
        self.refused("COTERIE DRAIN 1 GRACE 3601", "3600")

    def test_bounds_of_stale_reads(self):
        self.at_most(86_400_000, "COTERIE READONLY MAXSTALE {}".format, "86400000")
        self.at_most(60_000, "COTERIE READONLY TIMEOUT {}".format, "60000")

    def test_a_witness_beside_one_node(self):
        self.refused(f"COTERIE MEMBER ADD 2 127.0.0.1:{free_ports(1)[0]} WITNESS DRYRUN", "two voters with data")

    def test_followers(self):
        answers = []
        for _ in range(5):
            follower = self.enterContext(socket.create_connection(("127.0.0.1", self.node.resp_port), PATIENCE_S))
            follower.sendall(b"REPLCONF listening-port 1\r\nREPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n")
            answers.append(next(line for line in self.enterContext(follower.makefile("rb")) if line.strip() not in (b"+OK", b"")))
        self.assertEqual([answer[:11] for answer in answers[:4]], [b"+FULLRESYNC"] * 4)
        self.assertIn(b"has 4 followers already", answers[4])

    def test_sharding_during_an_import(self):
        self.ask("COTERIE IMPORT BEGIN owner source RESTART")
        self.refused("COTERIE SHARD ADD 1", "import is under way")
        self.ask("COTERIE IMPORT END")


class Shards(RefusalTest):
    shards = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster_port, = free_ports(1)
        cls.flags = "--cluster-port", str(cls.cluster_port)
        super().setUpClass()

    def test_the_last_group(self):
        self.refused("COTERIE SHARD REMOVE 2", "the last one that takes slots")
        self.refused("COTERIE SHARD MOVE 0-16383 1", "takes no slots")

    def test_the_rules_of_a_group(self):
        self.at_most(255, "COTERIE SHARD ADD {} DRYRUN".format, "256 groups at most")
        self.refused("COTERIE SHARD SET 2 COPIES 10", "1 to 9")
        self.refused("COTERIE SHARD SET 2 ZONES " + ",".join(f"z{i}" for i in range(17)), "16 zones at most")

    def test_tags_and_prefixes(self):
        self.at_most(128, lambda size: f"COTERIE SHARD PIN {'t' * size} 2 DRYRUN", "1 to 128 bytes")
        self.at_most(128, lambda size: f"COTERIE SHARD PREFIX ADD {'p' * size} DRYRUN", "1 to 128 bytes")
        self.refused("COTERIE SHARD PREFIX ADD mail:*", "not a pattern")

    def test_the_keyspace_in_a_script(self):
        self.refused(("EVAL", "return redis.call('INFO', 'keyspace')", 0), "not allowed from script")

    def test_the_cluster_port(self):
        self.connect(self.cluster_port)
        for command, error in (("SWAPDB 0 1", "not allowed in cluster mode"), ("SENTINEL MASTERS", "unknown command"), ("CLUSTER FAILOVER", "to a replica"),
                               ("CLUSTER SETSLOT 1 STABLE", "coterie shard|unknown subcommand")):
            with self.subTest(command):
                self.refused(command, error)


class Members(ClusterTest):
    @long_test
    def test_members(self):
        cluster = self.cluster(1, joinable=True)
        client = cluster[1].client()
        *addresses, last = (f"127.0.0.1:{port}" for port in free_ports(256))
        for number, address in enumerate(addresses, 2):
            wait_until(lambda: client.execute_command("COTERIE MEMBER ADD", number, address, "READREPLICA") in (0, 1), f"a place for node {number}")
        self.assertIn("256 members at most", cluster.member("add", 257, last).stderr)


class Pipes(RefusalTest):
    def pipe(self, *words):
        return self.program("pipe", "--url", self.node.url(), "--from", "in:*", "--snapshot", *words, code=65)

    def test_filters_and_vector_sets(self):
        self.ask("BF.ADD in:filter a", "VADD in:vectors VALUES 1 1 a", "SET in:string v")
        printed = self.pipe("--to-prefix", "types:", "--", "cat")
        self.assertRegex(printed, "set aside in:filter")
        self.assertRegex(printed, "set aside in:vectors")
        self.assertEqual(self.ask("KEYS types:*"), [b"types:in:string"])

    def test_a_value_for_coterie(self):
        self.ask(("SET", "in:large", b"x" * (16 * MIB + 1)), ("SET", "in:fits", b"x" * (16 * MIB - KIB)))
        self.assertRegex(self.pipe("--to-prefix", "sizes:"), "set aside in:large.*16 MiB")
        self.assertEqual(self.ask("KEYS sizes:*"), [b"sizes:in:fits"])

    def test_a_value(self):
        self.ask(f"SETRANGE in:large {64 * MIB} x", "SET in:small v")
        self.assertRegex(self.pipe("--to", "folder"), "set aside in:large.*64 MiB")

    def test_columns(self):
        (self.cluster.directory / "wide.csv").write_text("\n".join([",".join(f"c{i}" for i in range(16_385)), ",".join(["1"] * 16_385), ""]))
        self.assertRegex(self.program("pipe", "--from", "wide.csv", "--separator", ",", "--to", "rows", code=65), "16.?384")

    def test_reducers_and_workers(self):
        for flag, limit in ("--reducers", 10_000), ("--workers", 1000), ("--max-line", 1 << 30):
            job = "mapreduce", "--input", "in", "--output", "out", "--mapper", "cat", "--reducer", "cat"
            self.assertIn(flag, self.program(*job, flag, limit + 1, code=64))
