"""coterie torture: real faults are borne and leave no process behind; the checkers report a store that loses what it has
acknowledged, and none that does not."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

import redis

from harness import BINARY, PATIENCE_S, ClusterTest, EtcdCluster, coterie, wait_until

KINDS = {"kill", "kill-all", "pause", "wipe", "sync", "full", "cut", "one-way", "delay", "narrow", "reset"}


def processes_of(folder):
    """The processes whose command lines name this folder: the nodes of a run that lives there."""
    found = []
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if str(folder).encode() in file.read_bytes():
                found.append(int(file.parent.name))
    return found


class TortureTest(ClusterTest):
    def begin(self, *flags):
        """Its temporary files are in the test's folder."""
        return self.spawn(BINARY, "torture", *flags, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env={**os.environ, "TMPDIR": self.folder})

    def begin_cluster(self, *flags):
        process = self.begin(*flags)
        self.read_until(process, "the cluster is ready")
        return process

    def end(self, process, code, patience_s=180):
        output, _ = process.communicate(timeout=patience_s)
        self.assertEqual(process.returncode, code, output)
        return output

    def torture(self, *flags, code=0):
        return self.end(self.begin(*flags), code)

    def read_until(self, process, words):
        for line in process.stdout:
            if words in line:
                return
        self.fail(f"it ended without saying: {words}")

    def redis_server(self, *flags):
        server = self.start_redis(*flags)
        return server.process, self.enterContext(redis.Redis(port=server.port, decode_responses=True)), server.port


class OurOwn(TortureTest):
    def test_every_kind_of_fault_is_borne(self):
        keep = self.folder / "nodes"
        history = self.folder / "history.jsonl"
        page = self.folder / "run.html"
        output = self.torture("--nodes", "3", "--seconds", "15", "--seed", "1", "--keep", str(keep),
                              "--history", str(history), "--html", str(page))
        self.assertIn("\nholds\n", output)
        told = next(line for line in output.splitlines() if line.startswith("faults: "))
        parts = told.removeprefix("faults: ").split(", ")
        struck = {part.split()[1] for part in parts}
        left_out = {line.split()[2].rstrip(":") for line in output.splitlines() if line.startswith("left out: ")}
        self.assertEqual(struck | left_out, KINDS, output)
        self.assertLessEqual(left_out, {"sync", "full"}, "these alone need something of the machine")
        self.assertEqual(processes_of(keep), [])
        self.assertTrue((keep / "3.log").stat().st_size > 0)
        self.assertGreater(len(history.read_text().splitlines()), 1_000)
        coterie("check", history, "--late-expiry", code=0)
        self.assertRegex(output, rf"drawn in {page}: (all of it|the last [\d.]+ s of [\d.]+ s)")
        drawn = page.read_text()
        self.assertLess(len(drawn), 1_000_000)
        self.assertIn("node 3", drawn)
        last = re.findall(r"^\+[\d.]+ s for [\d.]+ s: (.*)", output, re.MULTILINE)[-1]
        self.assertIn(last, drawn, "the last fault is a mark")

    def test_transactions_hold_while_slots_move(self):
        history = self.folder / "history.jsonl"
        output = self.torture("--workload", "list-append", "--nodes", "3", "--shards", "2", "--seconds", "5", "--clients", "4",
                              "--faults", "kill", "--seed", "1", "--history", str(history))
        self.assertRegex(output, r"\n[1-9]\d* transactions with appends committed\nmoves: .*; [1-9]\d* slots and .*\nholds\n")
        coterie("check", history, "--model", "list-append", code=0)

    def test_kills_pauses_and_cuts_aim_at_the_leader(self):
        keep = self.folder / "nodes"
        output = self.torture("--nodes", "3", "--seconds", "12", "--faults", "kill,pause,cut", "--seed", "5",
                              "--keep", str(keep))
        planned = output.count(", aimed at the leader")
        hit = re.findall(r"^\+.*: (?:kill|pause|cut) node (\d) \(leader\)", output, re.MULTILINE)
        self.assertGreaterEqual(planned, 2, output)
        self.assertGreaterEqual(len(hit), 1, output)
        # Nobody may have led when one of them struck.
        self.assertLessEqual(len(hit), planned)
        self.assertEqual(sum(map(int, re.findall(r"\((\d+) at the leader\)", output))), len(hit))
        # It was the leader: the nodes' logs know. Each run of a node is in the one log.
        log = (keep / "run.log").read_text()
        for time, node in re.findall(r"^(\S+) \+.*: (?:kill|pause|cut) node (\d) \(leader\)", log, re.MULTILINE):
            terms = [(line[:24], int(term), number) for number in "123"
                     for line in (keep / f"{number}.log").read_text(errors="replace").splitlines()
                     for term in re.findall(r" leads term (\d+) of ", line) if line[:24] <= time]
            self.assertEqual(max(terms, key=lambda one: one[1])[2], node, log)

    def test_what_is_violated_is_drawn(self):
        """A node's data are taken away while it is down: acknowledged writes are lost, which the checkers see and the picture shows."""
        page = self.folder / "run.html"
        process = self.begin_cluster("--nodes", "1", "--seconds", "24", "--faults", "kill", "--seed", "2", "--html", str(page))
        self.read_until(process, "kill node")
        data = next(self.folder.glob("coterie-torture-running-*/1/data"))
        shutil.rmtree(data)
        output = self.end(process, 1)
        self.assertIn("VIOLATED: ", output)
        self.assertRegex(output, rf"drawn in {page}: [\d.]+ s to [\d.]+ s of [\d.]+ s, around what is violated")
        drawn = page.read_text()
        self.assertIn("<title>violated: torture of 1 nodes, 24 s, seed 2</title>", drawn)
        self.assertIn("data-operation=", drawn)
        self.assertIn("kill node 1", drawn)

    def test_a_signal_ends_it_and_leaves_nothing(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(number.name):
                process = self.begin_cluster("--nodes", "3", "--seconds", "600", "--seed", "7")
                self.assertEqual(len(processes_of(self.folder)), 3)
                process.send_signal(number)
                self.assertIn("interrupted", self.end(process, 3, PATIENCE_S))
                self.assertEqual(processes_of(self.folder), [])
                self.assertEqual(list(self.folder.iterdir()), [])

    def test_its_own_sudden_end_takes_the_nodes_with_it(self):
        process = self.begin_cluster("--nodes", "3", "--seconds", "600", "--faults", "pause", "--seed", "7")
        self.read_until(process, "pause node")
        self.assertNotEqual(processes_of(self.folder), [])
        process.kill()
        process.wait()
        wait_until(lambda: not processes_of(self.folder), "the nodes to be gone, paused ones too")

    def test_what_a_killed_run_has_left_the_next_one_removes(self):
        living = self.begin_cluster("--nodes", "1", "--seconds", "600", "--faults", "none")
        its_own = set(self.folder.iterdir())
        killed = self.begin_cluster("--nodes", "2", "--seconds", "600", "--faults", "none")
        killed.kill()
        killed.wait()
        left, = set(self.folder.iterdir()) - its_own
        wait_until(lambda: not processes_of(left), "its nodes to be gone")
        self.torture("--nodes", "1", "--seconds", "1", "--faults", "none")
        self.assertEqual(set(self.folder.iterdir()), its_own, "but not those of a run that lives")
        self.assertEqual(len(processes_of(self.folder)), 1)
        living.send_signal(signal.SIGTERM)
        self.end(living, 3, PATIENCE_S)
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_a_node_that_ends_by_itself_is_told(self):
        process = self.begin_cluster("--nodes", "3", "--seconds", "600", "--faults", "none")
        os.kill(processes_of(self.folder)[0], signal.SIGABRT)
        output = self.end(process, 1)
        self.assertRegex(output, r"STALLED: node \d has ended by itself: killed by signal 6")
        self.assertRegex(output, r"node \d: (leader|follower), leader \d, term")
        self.assertIn("--seed", output)
        self.assertEqual(processes_of(self.folder), [])
        # What is to be seen is there, and stays: the next run does not take it for a dead one's.
        kept = pathlib.Path(re.search(r"history, is in (.*)", output)[1])
        self.torture("--nodes", "1", "--seconds", "1", "--faults", "none")
        self.assertEqual(list(self.folder.iterdir()), [kept])
        self.assertGreater((kept / "1.log").stat().st_size, 0)

    def test_what_cannot_be_is_refused(self):
        for flags, words in [
            (["--nodes", "10"], "1 to 9"),
            (["--faults", "kill,rain"], "no fault 'rain'"),
            (["--target", "redis://10.0.0.1:6379"], "loopback"),
            (["--target", "http://127.0.0.1:1"], "does not begin with redis://"),
            (["--target", "redis://127.0.0.1:1", "--nodes", "3"], "exclude each other"),
            (["--flush"], "--target"),
            (["--shards", "17"], "0 to 16"),
            (["--rate", "11"], "number of clients"),
            (["--target", "redis://127.0.0.1:1", "--shards", "2"], "exclude each other"),
            (["--target", "etcd://127.0.0.1:1", "--workload", "list-append"], "no lists"),
        ]:
            self.assertIn(words, self.torture(*flags, code=64))


class Others(TortureTest):
    def test_redis_alone_holds(self):
        _, client, port = self.redis_server()
        history = self.folder / "history.jsonl"
        output = self.torture("--target", f"redis://127.0.0.1:{port}", "--seconds", "5", "--history", str(history))
        self.assertIn("\nholds\n", output)
        self.assertGreater(len(history.read_text().splitlines()), 300)
        # What is there now would be reported as a violation that is none.
        self.assertIn("--flush", self.torture("--target", f"redis://127.0.0.1:{port}", "--seconds", "1", code=69))
        self.assertGreater(client.dbsize(), 0)
        self.torture("--target", f"redis://127.0.0.1:{port}", "--seconds", "2", "--flush")

    def test_only_the_database_of_the_url_is_flushed_and_used(self):
        _, client, port = self.redis_server()
        client.set("kept", 1)
        output = self.torture("--target", f"redis://127.0.0.1:{port}/1", "--seconds", "2", "--flush")
        self.assertEqual((client.exists("kept"), client.dbsize()), (1, 1), output)

    def test_transactions_on_a_redis_hold_until_a_list_is_lost(self):
        _, _, port = self.redis_server()
        flags = ["--target", f"redis://127.0.0.1:{port}", "--workload", "list-append", "--clients", "2", "--rate", "1000"]
        history = self.folder / "history.jsonl"
        self.torture(*flags, "--seconds", "2", "--history", str(history))
        operations = [json.loads(line) for line in history.read_text().splitlines()]
        last = next(one for one in reversed(operations) if one["op"] == "lrange" and one.get("result"))
        last["result"] = []
        check = coterie("check", "-", "--model", "list-append", "--json", input="\n".join(map(json.dumps, operations)), code=1)
        verdict = json.loads(check.stdout)
        self.assertEqual((verdict["operations"], verdict["key"]), (len(operations), last["key"]))
        self.assertEqual(verdict["anomalies"][0]["name"], "lost-append")
        self.assertEqual(verdict["anomalies"][0]["transactions"][1], last)

    def test_etcd_holds(self):
        etcd = self.enterContext(contextlib.closing(EtcdCluster(1)))
        self.assertIn("\nholds\n", self.torture("--target", f"etcd://127.0.0.1:{etcd.leader_port()}", "--seconds", "5"))

    def test_redis_that_loses_acknowledged_writes_is_convicted(self):
        """Redis replicates after it has answered: what the replica has not yet received is lost with the primary. How much
        that is depends on luck, so the link to the replica is made to lag for certain: a forwarder holds back what
        passes it, as a slow network would, before the primary is killed and the replica is promoted. Clients reach the
        servers through a virtual address, which is moved to the replica as a failover does."""
        primary, primary_client, primary_port = self.redis_server()
        link = self.forwarder(primary_port)
        _, replica_client, replica_port = self.redis_server("--replicaof", f"127.0.0.1 {link.port}")
        wait_until(lambda: replica_client.info("replication")["master_link_status"] == "up", "replication")
        address = self.forwarder(primary_port)
        history = self.folder / "history.jsonl"
        process = self.begin("--target", f"redis://127.0.0.1:{address.port}", "--seconds", "10", "--history", str(history))

        def wait_for_writes(count):
            offset = primary_client.info("replication")["master_repl_offset"]
            wait_until(lambda: primary_client.info("replication")["master_repl_offset"] > offset + count,
                       "writes to be acknowledged")

        wait_for_writes(10_000)
        link.hold()
        wait_for_writes(20_000)
        primary.kill()
        primary.wait()
        replica_client.execute_command("REPLICAOF", "NO", "ONE")
        address.move(replica_port)
        output = self.end(process, 1)
        self.assertIn("VIOLATED: ", output)
        self.assertRegex(output, r"\n +client \d+  \w+ .* -> ", "the operations that show it")
        self.assertEqual(subprocess.run([BINARY, "check", str(history)], capture_output=True).returncode, 1)

    def test_a_server_that_does_not_come_back_is_a_stall(self):
        server, client, port = self.redis_server()
        process = self.begin("--target", f"redis://127.0.0.1:{port}", "--seconds", "3")
        wait_until(lambda: client.dbsize() > 0, "the clients to be at work")
        server.kill()
        server.wait()
        output = self.end(process, 1)
        self.assertIn("STALLED: ", output)
