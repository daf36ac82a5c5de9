"""The Python client in awkward surroundings: few permissions, misleading addresses, nodes that have just started, and fork()."""

import json
import os
import shutil
import socket
import socketserver
import threading
import unittest
import unittest.mock

from base import RecipeTest, coterie
from coterie import _cluster, _exchange, _resp
from harness import Authority, Background, wait_until

NEVER_SILENT = {"silence": 600, "hedge_after": None, "timeout": 6000}


def status(node=1, leader=1, cluster="ours", addresses=()):
    """The reply to COTERIE STATUS."""
    members = [{"id": number, "resp": address, "peer": ""} for number, address in enumerate(addresses, 1)]
    return json.dumps({"id": node, "leader": leader, "cluster": cluster, "members": members}).encode()


class ScriptedNode(socketserver.ThreadingTCPServer):
    """Answers COTERIE STATUS with `status`, and other commands with `answer(words)`. After None it closes the connection."""

    daemon_threads = True

    def __init__(self, test, answer):
        super().__init__(("127.0.0.1", 0), None)
        self.answer, self.status, self.address = answer, status(), f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)

    def finish_request(self, connection, _):
        parser = _resp.Parser()
        while data := connection.recv(65536):
            parser.feed(data, commands := [])
            for words in commands:
                reply = b"$%d\r\n%b" % (len(self.status), self.status) if words[0] == b"COTERIE" else self.answer(words)
                if reply is None:
                    return
                connection.sendall(reply + b"\r\n")

    def handle_error(self, *_):
        """The client has hung up."""


class Surroundings(RecipeTest):
    def connect(self, urls, **options):
        client = coterie.Client(urls, **{**NEVER_SILENT, **options})
        self.addCleanup(client.close)
        return client


class Permissions(Surroundings):
    def user(self, *rules):
        """Its name is also its password and its key."""
        name = self.name()
        self.allow(name, "on", f">{name}", "~*", "+@all", *rules)
        return name

    def allow(self, name, *rules):
        with self.node.client() as admin:
            admin.execute_command("ACL", "SETUSER", name, *rules)

    def test_a_user_without_transactions_is_refused_one_and_can_still_pipeline(self):
        for missing in "multi", "exec", "onerror":
            name = self.user(f"-{missing}")
            client = self.client(username=name, password=name)
            self.assertRaisesRegex(coterie.ReplyError, f"^EXECABORT.*NOPERM.*'{missing}'", client.transaction, [("INCR", name)] * 2)
            self.assertEqual(client.pipeline([("INCR", name)] * 2), [1, 2])

    def test_transactions_are_refused_once_the_client_has_seen_multi_taken_away(self):
        name = self.user()
        client = self.client(username=name, password=name)
        client.transaction([("INCR", name)])
        self.allow(name, "-multi")
        self.assertRaisesRegex(coterie.OutcomeUnknown, "one by one", client.transaction, [("INCR", name)])
        self.assertRaisesRegex(coterie.ReplyError, "NOPERM", client.transaction, [("INCR", name)])
        self.assertEqual(client.get(name), b"2")

    def test_a_refused_write_is_not_executed_by_a_late_copy(self):
        key, tap = self.name(), self.new_tap()
        self.addCleanup(self.allow, "default", "+@all")
        client = self.connect(tap.url(), discover=False)
        self.allow("default", "-incr")
        tap.keep(key.encode(), then="closed")
        self.assertRaisesRegex(coterie.ReplyError, "^NOPERM", client.write, "INCR", key)
        self.allow("default", "+@all")
        tap.deliver()
        self.assertIsNone(client.get(key))

    def test_a_refusal_under_the_callers_own_name_is_not_final_while_a_copy_is_unanswered(self):
        answers = iter([None, b"-OOM command not allowed", b":1"])
        node = ScriptedNode(self, lambda _: next(answers))
        self.assertEqual(self.connect(node.address).write("ONCE", "payment", 1, "INCR", "paid"), 1)


class JustStarted(Surroundings):
    def test_a_transaction_leaves_a_node_that_has_not_caught_up(self):
        answers = {b"MULTI": b"+OK", b"ONERROR": b"-TRYAGAIN 'onerror' can be used when all nodes run this version, and this one has caught up",
                   b"ONCE": b"+QUEUED", b"EXEC": b"-EXECABORT Transaction discarded because of previous errors."}
        seen = []

        def answer(words):
            seen.append(words[0])
            return b"*0" if seen[-2:] == [b"MULTI", b"EXEC"] else answers[words[0]]

        node = ScriptedNode(self, answer)
        node.status = self.client().read("COTERIE", "STATUS")
        with unittest.mock.patch.object(_cluster.Cluster, "_rank"):
            self.assertEqual(self.connect([node.address, self.node.url()]).transaction([("INCR", self.name())]), [1])
        self.assertIn(b"ONERROR", seen)

    def test_a_login_waits_while_those_of_its_address_are_limited(self):
        answers = iter([b"-TRYAGAIN too many logins from this address have failed", b"+OK", b":1"])
        node = ScriptedNode(self, lambda _: next(answers))
        self.assertEqual(self.connect(node.address, password="secret").incr("a"), 1)


class Addresses(Surroundings):
    def known(self, *reports, given=("first",)):
        """The hosts that a client knows after these reports of its first node. Nothing is sent."""
        cluster = coterie.Client(given).calls._state.cluster
        first = cluster.ranked[0]
        for report in reports:
            cluster._learn(first, _cluster._STATUS, report)
        return sorted(node.address.host for node in cluster.ranked)

    def test_the_loopback_address_of_another_machine_is_not_used(self):
        report = status(addresses=["127.0.0.1:1", "localhost:2", "[::1]:3", "fourth:4"])
        self.assertEqual(self.known(report), ["first", "fourth"])
        self.assertEqual(self.known(report, given=["127.0.0.1:1"]), ["127.0.0.1", "::1", "fourth", "localhost"])

    def test_a_node_that_knows_less_does_not_make_the_client_forget_members(self):
        whole = status(addresses=["first:7379", "second:7379", "third:7379"])
        for report in status(addresses=["first:7379", "", ""]), status(leader=0, addresses=["first:7379"]):
            self.assertEqual(self.known(whole, report), ["first", "second", "third"])
        self.assertEqual(self.known(whole, status(addresses=["first:7379", "second:7379"])), ["first", "second"])

    def test_another_cluster_at_a_given_address_is_accepted_only_when_the_known_one_is_gone(self):
        cluster = coterie.Client(["ours", "other"]).calls._state.cluster
        ours, other = cluster.ranked
        cluster._learn(ours, _cluster._STATUS, status())
        self.assertRaises(ConnectionError, cluster._learn, other, _cluster._STATUS, status(cluster="other"))
        cluster.strike(ours)
        cluster._learn(other, _cluster._STATUS, status(cluster="other"))

    def test_strangers_at_announced_addresses_do_not_end_a_call(self):
        answers = iter([b":1", b"-CLUSTERDOWN not executed: no majority", b":2"])
        proxy = ScriptedNode(self, lambda words: b"+OK" if words[0] == b"AUTH" else next(answers))
        strangers = [ScriptedNode(self, lambda _: b"-WRONGPASS invalid username-password pair") for _ in range(2)]
        proxy.status = status(addresses=[proxy.address, *(one.address for one in strangers)])
        client = self.connect(proxy.address, password="secret")
        self.assertEqual((client.read("DBSIZE"), client.read("DBSIZE")), (1, 2))

    def test_a_blocking_command_goes_to_the_node_that_has_answered(self):
        key = self.name().encode()
        self.client().rpush(key, "job")
        with socket.create_server(("127.0.0.1", 0)) as unreachable, unittest.mock.patch.object(_cluster.Cluster, "_rank"), \
                unittest.mock.patch.object(_exchange.RetryBudget, "spend"):
            client = self.connect([f"127.0.0.1:{unreachable.getsockname()[1]}", self.node.url()], hedge_after=0.01)
            self.assertEqual(client.run(client.calls.block(("BLPOP", key, 1), 1, coterie.now() + 30)), [key, b"job"])

    def test_only_a_node_that_sends_its_clients_away_ends_a_blocking_command_silently(self):
        node = ScriptedNode(self, lambda words: b":0" if words[0] == b"DBSIZE" else b"-UNBLOCKED client unblocked via CLIENT UNBLOCK")
        self.assertRaisesRegex(coterie.ReplyError, "^UNBLOCKED", self.connect(node.address).block, "BLPOP", "jobs", 0, blocks_for=600)

    def test_a_renewed_certificate_takes_effect(self):
        cluster = self.cluster(1, start=False)
        authority, stranger = Authority(cluster.directory), Authority(cluster.directory, "stranger")
        accepted, used = authority.issue("shop"), stranger.issue("old")
        cluster.flags += [*authority.issue("node").flags(), "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients", "yes"]
        cluster.connect_with_tls(authority, accepted)
        client = self.client(cluster.start().nodes, ca_file=authority.certificate, cert_file=used.certificate, key_file=used.key)
        shutil.copy(accepted.certificate, used.certificate)
        self.assertIsNotNone(client.calls._settings.tls.context())  # the key does not fit yet
        shutil.copy(accepted.key, used.key)
        self.assertTrue(client.ping())


class Fork(Surroundings):
    def test_a_blocked_command_ends_although_a_child_has_its_socket(self):
        client, stop, key = self.connect(self.node.url()), coterie.Event(), self.name()
        blocked = lambda: self.node.client().info("clients")["blocked_clients"]  # noqa: E731
        with Background(lambda _: self.assertRaises(coterie.Cancelled, client.block, "BLPOP", key, 0, blocks_for=600, stop=stop)):
            wait_until(blocked, "the call to block")
            ends, end = os.pipe()
            if (child := os.fork()) == 0:
                os.close(end)
                os.read(ends, 1)
                os._exit(0)
            self.addCleanup(os.waitpid, child, 0)
            self.addCleanup(os.close, end)
            os.close(ends)
            stop.set()
        wait_until(lambda: not blocked(), "the command to end at the node")

    def test_a_child_neither_holds_nor_releases_the_lock_of_its_parent(self):
        lock = coterie.Lock(self.client(), self.name(), ttl=600)
        held = lock.acquire()
        if (child := os.fork()) == 0:
            was_valid = True
            try:
                with held:
                    was_valid = held.valid()
            finally:
                os._exit(was_valid)
        self.assertEqual((os.waitpid(child, 0)[1], held.release()), (0, True))
        self.assertLessEqual(held.valid_until, coterie.now())
