"""Commands that take seconds cost no election and no error; a leader that is stuck is replaced; a follower catches up under load."""

import contextlib
import threading
import time

import redis

from harness import LONGER_THAN_SILENCE_S, MIB, Background, ClusterTest, usual_elections, wait_until

LOOP = "local n = 0 for i = 1, 2000000 do n = n + 1 end return n"
SLOW_READ = ("LCS", "text", "text", "LEN")  # not a script: even those that only read go through the log, and keep every node busy


def patient(node):
    return node.client(retry=None, socket_timeout=300)


def runs_for(node, seconds, command):
    """How many runs of the command take about so long on this machine."""
    client, times = patient(node), []
    for _ in range(5):
        began = time.monotonic()
        client.execute_command(*command)
        times.append(time.monotonic() - began)
    return int(seconds / min(times)) + 1


def loops_for(node, seconds):
    return runs_for(node, seconds, ("EVAL_RO", LOOP, 0))


def slow_reads(node, seconds):
    """Commands that keep this node alone busy for about so long."""
    patient(node).set("text", "abc" * 1000)
    return [SLOW_READ] * runs_for(node, seconds, SLOW_READ)


def run_loops(node, command, count):
    """As one transaction, which one turn executes."""
    connection = patient(node).connection_pool.get_connection("MULTI")
    connection.send_packed_command(connection.pack_commands([("MULTI",), *[(command, LOOP, 0)] * count, ("EXEC",)]))
    return [connection.read_response() for _ in range(count + 2)][-1]


def asking(node, value):
    """Work for a Background: any error fails the test."""

    def work(stop):
        client = patient(node)
        while not stop.wait(0.05):
            client.set(f"key{node.number}", value)
            assert client.get(f"key{node.number}") == value

    return work


class LongWork(ClusterTest):
    def assert_undisturbed(self, cluster, work, value="small"):
        def disturbances():
            return [(n.status()["term"], n.log_text().count("lost the connection")) for n in cluster.nodes]

        before = disturbances()
        with contextlib.ExitStack() as others:
            for node in cluster.nodes:
                others.enter_context(Background(asking(node, value)))
            work()
        self.assertEqual(disturbances(), before)
        cluster.wait_same_state()

    def test_a_long_write_causes_no_election_and_no_error(self):
        cluster = self.cluster(flags=["--request-timeout", "2s"])
        count = loops_for(cluster.leader(), LONGER_THAN_SILENCE_S)
        self.assert_undisturbed(cluster, lambda: self.assertEqual(len(run_loops(cluster.followers()[0], "EVAL", count)), count))

    def test_a_long_read_at_the_leader_breaks_no_link(self):
        """The followers' large writes fill the sockets, and the leader reads none for longer than a link may be silent."""
        cluster = self.cluster(flags=["--request-timeout", "2s"])
        leader = cluster.leader()
        reads = patient(leader).pipeline(transaction=False)
        for command in slow_reads(leader, 9):
            reads.execute_command(*command)
        self.assert_undisturbed(cluster, reads.execute, value="x" * (8 * MIB))

    def test_a_single_node_times_no_request_out_behind_a_long_one(self):
        cluster = self.cluster(1, flags=["--request-timeout", "500ms"])
        writes = patient(cluster[1]).pipeline(transaction=False)
        for _ in range(loops_for(cluster[1], 2)):
            writes.eval(LOOP, 0)
        for _ in range(5000):  # more than are given to the log at once
            writes.incr("count")
        self.assertEqual(writes.execute()[-1], 5000)

    def wait_for_another_leader(self, cluster, leader):
        follower = next(n for n in cluster.nodes if n is not leader)
        wait_until(lambda: follower.status()["leader"] not in (None, 0, leader.number), "another leader")

    @usual_elections
    def test_a_leader_that_is_blocked_is_replaced(self):
        cluster = self.cluster(flags=["--enable-debug-command", "yes"])
        leader = cluster.leader()
        self.begin_request(leader, "DEBUG", "SLEEP", "60")
        self.wait_for_another_leader(cluster, leader)

    @usual_elections
    def test_a_leader_that_is_stopped_amid_long_work_is_replaced(self):
        cluster = self.cluster()
        leader = cluster.leader()
        connection = patient(leader).connection_pool.get_connection("LCS")
        connection.send_packed_command(connection.pack_commands(slow_reads(leader, 30)))

        def answers_nobody():
            try:
                return not leader.client(retry=None, socket_timeout=1).ping()
            except redis.TimeoutError:
                return True

        wait_until(answers_nobody, "the leader to be busy")
        leader.pause()
        self.wait_for_another_leader(cluster, leader)

    @usual_elections
    def test_a_longer_election_timeout_outlasts_a_pause(self):
        cluster = self.cluster(flags=["--election-timeout", "4s", "--enable-debug-command", "yes"])
        leader = cluster.leader()
        term = leader.status()["term"]
        patient(leader).execute_command("DEBUG", "SLEEP", "1.5")
        patient(leader).set("key", "value")
        self.assertEqual([n.status()["term"] for n in cluster.nodes], [term] * 3)


class CatchingUp(ClusterTest):
    def test_a_slow_follower_catches_up_while_clients_write(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        follower.kill()
        written = threading.Semaphore(0)  # once for each MiB

        def write(stop):
            client, number = patient(leader), 0
            while not stop.is_set():
                batch = client.pipeline(transaction=False)
                for number in range(number + 1, number + 65):
                    batch.set(f"key{number % 6000}", b"x" * 16384)
                batch.execute()
                written.release()

        def slow_down(stop):
            """The follower runs a quarter of the time. It must load much faster than 20 MB/s, at which the leader stops waiting for it."""
            while not stop.wait(0.07):
                follower.pause()
                stop.wait(0.2)
                follower.resume()

        log_bytes = []

        def is_fed_by_log():
            status = leader.status()
            log_bytes.append(status["log_bytes"])
            return status["members"][follower.number - 1]["match"] > returned_at

        with Background(write), Background(write):
            for _ in range(200):
                self.assertTrue(written.acquire(timeout=60))
            patient(leader).save()  # during a burst of writes, the leader would keep its whole log
            returned_at = leader.status()["commit"]
            follower.start()
            with Background(slow_down):
                wait_until(is_fed_by_log, "the follower to be fed by the log", patience_s=240, step_s=0.2)
        self.assertLess(max(log_bytes), 40 * MIB)
        self.assertIn("is installed", follower.log_text())  # Returning.AFollowerCatchesUpWhateverTheLoad counts the snapshots
        cluster.wait_same_state()
