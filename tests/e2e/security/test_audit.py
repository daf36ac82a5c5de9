"""The audit log of real nodes: what it records, what it leaves out, and how its file behaves."""

import hashlib
import json
import os
import signal

from logins import public_key, publish, token
from harness import Authority, ClusterTest, basic, coterie, get, long_test, wait_until

SECRET = "hunter2"


def records(path):
    """The whole lines, which must be valid UTF-8 and JSON."""
    return [json.loads(line.decode()) for line in path.read_bytes().split(b"\n")[:-1]]


def matching(path, **fields):
    return [record for record in records(path) if all(record.get(name) == value for name, value in fields.items())]


class Audit(ClusterTest):
    def start(self, *flags, count=1):
        cluster = self.cluster(count, start=False)
        cluster.flags += [*publish(cluster.directory / "jwks.json", public_key("P-256")), *flags]
        for node in cluster.nodes:
            node.audit = cluster.directory / f"audit{node.number}.log"
            node.start("--audit-log", str(node.audit))
        return cluster.wait_ready()[1]

    def expect(self, node, /, **fields):
        return wait_until(lambda: matching(node.audit, **fields), f"a record with {fields}")[-1]

    def test_logins_and_denials(self):
        node = self.start("--http-auth", "yes")
        wait_until(lambda: get(node, "/status.json")[0] != 503, "the node to catch up")
        admin, wire = self.wire(node), self.wire(node)
        admin.ask("ACL", "SETUSER", "alice", "on", f">{SECRET}", "~a:*", "+get", "+eval")
        admin.ask("ACL", "SETUSER", "robot", "on")
        admin.ask("ACL", "SETUSER", "default", "off")
        stranger = self.wire(node)
        stranger.ask("GET", SECRET)
        for words in (["alice", SECRET + "x"], [SECRET, "alice"], ["robot", token("robot", lasts_s=-9)], ["alice", SECRET]):
            wire.ask("AUTH", *words)
        wire.ask("SET", "a:1", SECRET)
        wire.ask("GET", b'b"\n\xff\xe2\x80\xa8' + b"k" * 5_000)
        wire.ask("EVAL", "return redis.call('get', 'b:2')", 0)
        get(node, "/status.json", basic("alice", SECRET))
        get(node, "/status.json", basic(SECRET, "alice"))
        admin.ask("COTERIE", "SETLIMITS", "alice", "FROM", "10.0.0.0/8")
        self.wire(node).ask("AUTH", "alice", SECRET)
        wait_until(lambda: stranger.ask("AUTH", "robot", token("robot", lasts_s=0.3)) == "+OK", "a token to arrive before it expires")

        self.expect(node, event="logout", user="robot", reason="its token has expired")
        address = "127.0.0.1:%d" % wire.socket.getsockname()[1]
        self.assertEqual([(r["outcome"], r.get("user"), r["method"]) for r in matching(node.audit, event="login", address=address)],
                         [("failed", "alice", "password"), ("failed", None, "password"), ("failed", "robot", "token"), ("ok", "alice", "password")])
        self.assertIn("expired", self.expect(node, event="login", outcome="failed", user="robot")["reason"])
        denials = matching(node.audit, event="denial", user="alice", address=address)
        self.assertEqual([(r["reason"], r.get("object", "")[:20]) for r in denials], [("command", ""), ("key", 'b"\\n\\xff\\u{2028}kkkk'), ("key", "b:2")])
        self.assertEqual(denials[0]["command"], "SET")
        self.assertLess(len(denials[1]["object"]), 400)
        self.expect(node, event="denial", user=None, command="GET", reason="not logged in")
        self.expect(node, command="COTERIE SETLIMITS", arguments=["alice", "FROM", "10.0.0.0/8"])
        self.expect(node, event="connection", user="alice", reason="FROM")
        self.expect(node, event="login", outcome="ok", user="robot", method="token")
        self.expect(node, event="login", outcome="ok", user="alice", via="http")
        self.expect(node, event="login", outcome="failed", user=None, via="http")
        self.expect(node, event="denial", user="alice", via="http", command="COTERIE STATUS")
        self.assertNotRegex(node.audit.read_text(), f"{SECRET}|eyJ")
        self.assertEqual(node.audit.stat().st_mode & 0o777, 0o600)

    def test_a_script_is_recorded_under_the_user_who_has_sent_it(self):
        node = self.start()
        wire = self.wire(node)
        wire.ask("ACL", "SETUSER", "alice", "on", f">{SECRET}", "~*", "+@all")
        wire.ask("AUTH", "alice", SECRET)
        wire.ask("EVENTUAL", "EVAL", "return redis.call('flushall')", "0")
        self.assertEqual(self.expect(node, command="FLUSHALL", within="script").get("user"), "alice")

    def test_certificates_and_keys(self):
        node = self.cluster(1, start=False)[1]
        folder = node.cluster.directory
        node.audit, authority = folder / "audit.log", Authority(folder)
        own = authority.issue("node")
        node.cluster.connect_with_tls(authority, authority.issue("default"))
        node.start("--audit-log", str(node.audit), *own.flags(), "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients-user", "CN",
                   *self.encryption_flags(), "--reset-default-user", "monday").cluster.wait_ready()
        self.assertTrue(node.client().ping())
        own.key.write_text("no key")
        node.send(signal.SIGHUP)
        self.expect(node, event="start", reset_default_user="monday")
        self.expect(node, event="login", outcome="ok", method="certificate", user="default")
        self.expect(node, event="reload", what="tls-cert-file", outcome="failed")
        self.expect(node, event="reload", what="encryption-key", outcome="ok")

    def test_changes(self):
        node = self.start()
        wire = self.wire(node)
        digest = hashlib.sha256(SECRET.encode()).hexdigest()
        wire.send(["ACL", "SETUSER", "bob", "on", f">{SECRET}", f"#{digest}", "(~b:* +get)"], ["ACL", "SETUSER", "bob", SECRET], ["ACL", "LIST"],
                  ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"], ["CONFIG", "SET", "requirepas", SECRET], ["CONFIG", "GET", "port"],
                  ["SET", "k", SECRET], ["SELECT", 3], ["ONCE", "c", 1, "FLUSHDB"], ["EVAL", "redis.call('swapdb', 1, 2)", 0],
                  ["FUNCTION", "LOAD", f"#!lua name=lib\nredis.register_function('f', function() return '{SECRET}' end)"],
                  ["MULTI"], ["FLUSHALL"], ["DISCARD"], ["MULTI"], ["EXEC"],
                  ["MULTI"], ["HELLO", 3], ["MGET", "k", "l"], ["SWAPDB", 1, 99], ["ACL", "DELUSER", "bob"], ["EXEC"],
                  ["WATCH", "k"], ["SET", "k", 1], ["MULTI"], ["FLUSHALL"], ["EXEC"], ["SHUTDOWN"])
        self.assertEqual(node.wait_exit(), 0)
        commands = matching(node.audit, event="command", user="default", node=1)
        self.assertCountEqual([(r["command"], r["outcome"], r.get("arguments"), r.get("within")) for r in commands], [
            ("ACL SETUSER", "ok", ["bob", "on", ">(redacted)", ">(redacted)", "(~b:* +get)"], None),
            ("ACL SETUSER", "failed", None, None),
            ("CONFIG SET", "ok", ["maxmemory-policy", "allkeys-lru"], None),
            ("CONFIG SET", "failed", None, None),
            ("FLUSHDB", "ok", None, None),
            ("SWAPDB", "ok", ["1", "2"], "script"),
            ("FUNCTION LOAD", "ok", None, None),
            ("SWAPDB", "failed", None, "transaction"),
            ("ACL DELUSER", "ok", ["bob"], "transaction"),
            ("FLUSHALL", "failed", None, "transaction"),
            ("SHUTDOWN", "ok", None, None)])
        self.expect(node, command="FLUSHDB", db=3)
        self.expect(node, library="lib")
        self.assertNotRegex(node.audit.read_text(), f"{SECRET}|{digest}")
        self.assertEqual([records(node.audit)[i]["event"] for i in (0, -1)], ["start", "stop"])

    def test_members(self):
        cluster = self.start(count=3).cluster
        leader, follower = cluster.leader(), cluster.followers()[0]
        before = self.expect(leader, event="members")["members"]
        follower.kill()
        follower.wipe()
        follower.start("--audit-log", str(follower.audit))
        cluster.wait_ready()
        now = [f"{node.number} voter {node.status()['replica']}" for node in cluster.nodes]
        self.assertNotEqual(now, before)
        self.assertIn("before", self.expect(leader, event="members", members=now))

    @long_test
    def test_changes_that_may_have_happened(self):
        # The leader must still lead when it gets the commands that follow the loss of its majority.
        cluster = self.start("--request-timeout", "1500ms", "--election-timeout", "1s", count=3).cluster
        leader, (follower, other) = cluster.leader(), cluster.followers()
        patient, gone = self.wire(leader), self.wire(leader)
        self.assertEqual(patient.ask("SET", "k", "v"), "+OK")
        number = gone.ask("CLIENT", "ID")[1:]
        replies = gone.ask_all(["MULTI"], ["ACL", "SETUSER", "eve", "+@all"], ["CONFIG", "SET", "requirepas", SECRET], ["ACL", "SETUSER", f"app on >{SECRET}"])
        self.assertEqual(replies, ["+OK", "+QUEUED", "+QUEUED", "+QUEUED"])
        follower.kill()
        other.kill()
        gone.send(["EXEC"])
        self.assertRegex(patient.ask("FLUSHALL"), "^-UNKNOWN")
        self.expect(leader, command="FLUSHALL", outcome="unknown")
        self.expect(leader, command="ACL SETUSER", outcome="unknown", arguments=["eve", "+@all"], client=int(number))
        self.expect(leader, command="CONFIG SET", outcome="unknown", arguments=None)
        self.expect(leader, command="ACL SETUSER", outcome="unknown", arguments=None)
        self.assertNotIn(SECRET, leader.audit.read_text())

        leader.kill()
        self.assertEqual(coterie("recover", "--data", leader.data, "--accept-loss", "--audit-log", leader.audit).returncode, 0)
        self.expect(leader, event="recover", outcome="ok", node=leader.number, user=f"uid {os.getuid()}")
        self.assertEqual(coterie("audit", "verify", leader.audit).returncode, 0)

    def test_a_command_whose_client_has_left_may_have_happened(self):
        node = self.cluster(3, start=False)[1]
        node.audit = node.cluster.directory / "audit.log"
        node.start("--audit-log", str(node.audit))
        admin, gone = wait_until(lambda: self.wire(node), "the node"), self.wire(node)
        number = gone.ask("CLIENT", "ID")[1:]
        gone.send(["FLUSHALL"])
        wait_until(lambda: "cmd=flushall" in admin.ask("CLIENT", "LIST"), "the command to arrive")
        admin.ask("CLIENT", "KILL", "ID", number)
        self.expect(node, command="FLUSHALL", outcome="unknown", client=int(number))

    def test_a_flood_is_summarized_and_a_transaction_is_bounded(self):
        node = self.start()
        wire = self.wire(node)
        self.assertRegex(wire.ask_all(["MULTI"], *[["FLUSHDB"]] * 1_001, ["EXEC"])[-2], "at most 1000 commands")
        replies = wire.ask_all(["ACL", "SETUSER", "bob", "on", "nopass", "+flushall"], ["AUTH", "bob", "x"], *[["GET", i] for i in range(1_000)], ["FLUSHALL"])
        self.assertEqual(replies[-1], "+OK")
        self.assertEqual(node.terminate(), 0)
        self.assertEqual([r.get("count") for r in matching(node.audit, event="denial", user="bob")], [None] * 20 + [980])
        self.expect(node, command="FLUSHALL", user="bob", outcome="ok")

    def test_a_script_cannot_push_out_a_change_of_users(self):
        node = self.start()
        wire = self.wire(node)
        wire.send(["MULTI"], ["EVAL", "for i = 1, 500 do redis.call('flushdb') end", 0], ["ACL", "SETUSER", "eve", "on"], ["EXEC"])
        self.assertEqual([wire.read() for _ in range(4)][-1][-1], "+OK")
        self.assertEqual(node.terminate(), 0)
        self.assertEqual(len(matching(node.audit, command="FLUSHDB", within="script")), 20)
        self.expect(node, event="command", outcome="ok", count=480)
        self.expect(node, command="ACL SETUSER", arguments=["eve", "on"])

    def test_the_chain_goes_on_after_rotation_and_restart(self):
        node = self.start()
        self.expect(node, event="members")
        old = node.audit.rename(node.audit.with_suffix(".1"))
        node.send(signal.SIGHUP)
        self.expect(node, event="reload", what="jwt-keys-file", outcome="ok")
        second = coterie("serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", node.data.with_suffix(".b"), "--audit-log", node.audit)
        self.assertIn("give each node its own file", second.stderr)
        node.restart("--audit-log", str(node.audit)).cluster.wait_ready()
        self.assertEqual(node.terminate(), 0)
        lines = (old.read_bytes() + node.audit.read_bytes()).splitlines(keepends=True)
        old.write_bytes(b"".join(lines))
        self.assertIn(hashlib.sha256(lines[-1].rstrip()).hexdigest(), coterie("audit", "verify", old).stdout)
        old.write_bytes(b"".join(lines[:1] + lines[2:]))
        self.assertIn("line 2 does not follow line 1", coterie("audit", "verify", old, code=1).stderr)

    def test_what_cannot_be_recorded_is_not_executed(self):
        node = self.cluster(1, ["--audit-log", "/dev/full"])[1]
        node.wait_logged("cannot write the audit log")
        wire = self.wire(node)
        replies = wire.ask_all(["SET", "k", "v"], ["FLUSHALL"], ["MULTI"], ["FLUSHALL"], ["EXEC"], ["ACL", "DELUSER", "ann"], ["DBSIZE"])
        self.assertEqual([i for i, reply in enumerate(replies) if "--audit-accept-loss" in reply], [1, 3])
        self.assertEqual(replies[-2:], [":0", ":1"])
        self.assertEqual(node.terminate(), 74)

    def test_records_that_wait_for_the_disk_outlast_a_crash(self):
        node = self.cluster(1, start=False)[1]
        node.start("--audit-log", "/dev/full").cluster.wait_ready()
        node.wait_logged("cannot write the audit log")
        node.client().execute_command("ACL", "SETUSER", "ann")
        spare, log = node.data / "audit-waiting", node.cluster.directory / "audit.log"
        wait_until(lambda: spare.exists() and "ann" in spare.read_text(), "the record to reach a disk")
        node.restart("--audit-log", str(log)).cluster.wait_ready()
        wait_until(lambda: not spare.exists(), "the records to be written")
        self.assertEqual(len(matching(log, command="ACL SETUSER", outcome="ok")), 1)
        self.assertEqual(coterie("audit", "verify", log).returncode, 0)

    def test_users_do_not_change_while_no_disk_takes_the_record(self):
        node = self.cluster(1)[1]
        node.terminate()
        (node.data / "audit-waiting" / "in-the-way").mkdir(parents=True)
        node.start("--audit-log", "/dev/full").cluster.wait_ready()
        node.wait_logged("cannot write the audit log")
        wire = self.wire(node)
        self.assertIn("--audit-accept-loss", wire.ask("ACL", "SETUSER", "ann"))

    @long_test
    def test_a_log_that_cannot_be_written_holds_up_nothing_if_that_is_accepted(self):
        pipe = self.folder / "audit.pipe"
        os.mkfifo(pipe)
        self.addCleanup(os.close, os.open(pipe, os.O_RDWR))  # a reader that never reads
        node = self.cluster(1, ["--audit-log", str(pipe), "--audit-accept-loss"])[1]
        client, wire = node.client(), self.wire(node)
        self.assertEqual(set(wire.ask_all(*[["CLIENT", "KILL", *["ADDR", "\\" * 1_000] * 5]] * 450)), {":0"})  # 9 MB of records, once it is escaped
        self.assertTrue(client.set("k", "v"))
        stats = client.info("stats")
        self.assertLess(stats["audit_records_written"], 100)
        self.assertGreater(stats["audit_records_lost"], 0)
        node.wait_logged("cannot write the audit log")
        self.assertEqual(node.terminate(), 0)
        self.assertIn("audit records were not written", node.log_text())
        self.assertIn("1 audit record was not written", coterie("recover", "--data", node.data, "--accept-loss", "--audit-log", "/dev/full", code=0).stderr)
