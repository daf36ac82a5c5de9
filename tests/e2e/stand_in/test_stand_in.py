"""Coterie under the name redis-server: docs/operate/stand-in.md."""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import unittest

import redis

from harness import PATIENCE_S, Authority, coterie, files_below, free_ports, wait_until
from importing import contents, fill, raw
from standing_in import StandInTest

DEBIAN_CONF = "/etc/redis/redis.conf"


def listening_ports(pid):
    own = {os.path.realpath(path).rpartition("/")[2] for path in pathlib.Path(f"/proc/{pid}/fd").iterdir()}
    rows = [line.split() for table in pathlib.Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()]
    return {int(row[1][-4:], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in own}


class Configuration(StandInTest):
    def test_files_and_flags(self):
        (self.dir / "sub [1]").mkdir()
        (self.dir / "redis.conf").write_text('dir "sub [1]"\nmaxmemory 1k\ninclude *.inc\ninclude none*\ntimeout 1\n')
        (self.dir / "sub [1]/a.inc").write_text("maxmemory 2MB\n")
        (self.dir / "sub [1]/b.inc").write_bytes(b'\xef\xbb\xbfmaxmemory 1Gb\r\nrequirepass "a b"\r\nhz 20')
        server = self.start("redis.conf", "--timeout", 700)
        client = self.client(password="a b")
        self.assertEqual(client.config_get("maxmemory", "timeout", "dir"), {"maxmemory": str(1 << 30), "timeout": "700", "dir": str(self.dir / "sub [1]")})
        self.assertEqual(listening_ports(server.pid), {self.port})
        wait_until(lambda: "have no effect: hz\n" in self.log.read_text(), "the report")
        (self.dir / "loop.conf").write_text("include loop.conf\n")
        self.assert_refused(78, "include itself", "loop.conf")
        self.assert_refused(66, "absent.conf", "--include", "absent.conf")
        self.assert_refused(69, "Address already in use", "--daemonize", "yes")

    def test_every_directive_of_the_installed_redis_with_its_default(self):
        values = redis.Redis(port=self.redis().port).config_get("*")
        (self.dir / "all.conf").write_text("".join(f'{name} "{value}"\n' for name, value in values.items() if name not in ("replicaof", "slaveof")))
        self.start("all.conf")

    @unittest.skipUnless(os.access(DEBIAN_CONF, os.R_OK), "this user cannot read Debian's redis.conf")
    def test_debians_file_starts_a_daemon(self):
        first = self.launch(DEBIAN_CONF, "--dir", self.dir, "--pidfile", "pid", "--logfile", "redis.log")
        self.assertEqual(first.wait(PATIENCE_S), 0, self.log.read_text())
        pid = int((self.dir / "pid").read_text())
        try:
            self.assertEqual((self.client().info()["process_id"], os.getsid(pid)), (pid, pid))
            (self.dir / "redis.log").rename(self.dir / "redis.log.1")
            wait_until((self.dir / "redis.log").exists, "a new log file")
        finally:
            os.kill(pid, signal.SIGTERM)
        wait_until(lambda: not (self.dir / "pid").exists(), "the end")
        self.assertIn("stopping", (self.dir / "redis.log").read_text())

    def test_systemd_is_told_and_keeps_its_process(self):
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(self.folder / "notify"))
        systemd.settimeout(PATIENCE_S)
        self.environment["NOTIFY_SOCKET"] = systemd.getsockname()
        server = self.launch("--supervised", "auto", "--daemonize", "yes")
        self.assertEqual((systemd.recv(100).split()[-1], self.client().info()["process_id"]), (b"READY=1", server.pid))

    def test_a_port_with_tls_beside_one_without(self):
        authority = Authority(self.folder)
        identity = authority.issue("node")
        self.start("--tls-port", self.other_port, *identity.flags(), "--tls-ca-cert-file", authority.certificate)
        self.assertEqual(self.client().incr("n"), 1)
        self.assertEqual(self.client(self.other_port, **authority.redis_options(identity)).incr("n"), 2)
        for options in ({}, authority.redis_options()):
            self.assertRaises(redis.RedisError, self.client(self.other_port, **options).ping)

    def test_the_configured_users_hold_from_the_first_request_of_each_start(self):
        def logs_in(password):
            with contextlib.suppress(redis.ResponseError, redis.AuthenticationError):
                return self.client(username="ann", password=password).ping()
            return False

        for password in ("the first", "second", None):
            server = self.launch(*(["--user", "ann", "on", f">{password}", "+@all"] if password else []))
            accepted = wait_until(lambda: {one: logs_in(one) for one in ("the first", "second")}, "an answer", step_s=0.001)
            self.assertEqual(accepted, {one: one == password for one in accepted})
            wait_until(lambda: "Ready to accept" in self.log.read_text(), "the start")
            self.kill(server)

    def test_a_protected_default_user_does_not_keep_changed_users_out(self):
        for password in ("first", "second"):
            server = self.start("--user", "default", "off", "--user", "ann", "on", f">{password}", "~*", "+@all")
            self.assertTrue(self.client(username="ann", password=password).set("key", 1))
            self.kill(server)

    def test_a_new_requirepass_replaces_what_acl_has_set(self):
        server = self.start("--requirepass", "first")
        self.client(password="first").execute_command("ACL SETUSER default >own")
        for configured, valid, void in (("second", "second", "own"), ("second", "later", "second")):
            self.kill(server)
            server = self.start("--requirepass", configured)
            self.assertRaises(redis.RedisError, self.client(password=void).ping)
            self.client(password=valid).execute_command("ACL SETUSER default resetpass >later")

    def test_directives_hold_at_each_start(self):
        for _ in range(2):
            server = self.start("--maxmemory-policy", "noeviction")
            self.assertEqual(self.client().config_get("maxmemory-policy"), {"maxmemory-policy": "noeviction"})
            self.client().config_set("maxmemory-policy", "allkeys-lru")
            self.kill(server)


class Data(StandInTest):
    def files_of_redis(self):
        return {path: path.read_bytes() for path in self.dir.rglob("*") if path.is_file() and ".coterie" not in str(path)}

    def test_without_persistence_nothing_is_left(self):
        self.start("--save", "", port=self.other_port)
        for end in (signal.SIGKILL, signal.SIGTERM):
            server = self.start("--save", "", "--appendonly", "no")
            self.assertEqual(self.client().incr("n"), 1)
            for _ in range(3):  # over several segments
                self.client().set("large", b"a value" + os.urandom(1 << 20))
            self.assertRaisesRegex(redis.ResponseError, "data end with it", self.client().save)
            self.assertRaises(redis.ResponseError, self.client().config_set, "appendonly", "yes")
            server.send_signal(end)
            server.wait()
            self.assertEqual([path for path, content in files_below(self.temporary).items() if b"a value" in content], [])
        self.assertEqual((len(os.listdir(self.temporary)), os.listdir(self.dir)), (1, []))

    def test_servers_in_one_folder_keep_their_own_data(self):
        for times, ports in enumerate(((self.port, self.other_port), (self.other_port, self.port)), 1):
            servers = [self.start(port=port) for port in ports]
            for port, server in zip(ports, servers):
                self.assertEqual(self.client(port).incrby("n", port), times * port)
                self.kill(server)
        self.start("--save", "")
        self.assertEqual(int(self.client().get("n")), 2 * self.port)
        self.assert_refused(69, "already in use", "--dir", self.dir, port=free_ports(1)[0])

    def check_loaded_once(self, old, *words):
        shutil.copytree(old.directory, self.dir, dirs_exist_ok=True)
        files = self.files_of_redis()
        server = self.start(*words, "--requirepass", "secret")
        self.assertEqual(contents(raw(self.client(password="secret", single_connection_client=True))), contents(old.client))
        self.client(password="secret").flushall()
        self.kill(server)
        self.start(*words)
        self.assertEqual((self.client().dbsize(), self.files_of_redis()), (0, files))

    def test_a_dump_is_loaded_once_into_an_encrypted_node_with_tiering(self):
        old = self.redis()
        fill(old.client)
        self.saved(old)
        self.check_loaded_once(old, *self.encryption_flags(), "--tiering", "yes")

    def test_a_lost_folder_does_not_bring_the_old_dump_back(self):
        old = self.redis()
        old.client.set("balance", 100)
        self.saved(old)
        shutil.copytree(old.directory, self.dir, dirs_exist_ok=True)
        self.kill(self.start())
        shutil.rmtree(self.dir / "dump.rdb.coterie")
        self.assert_refused(65, "lacks the newest writes")
        (self.dir / "dump.rdb.coterie.loaded").unlink()
        self.start()
        self.assertEqual(self.client().get("balance"), b"100")

    def test_the_append_only_folder_wins_over_an_older_dump(self):
        old = self.redis("--appendonly", "yes", "--appendfsync", "always")
        self.saved(old)
        fill(old.client)
        self.check_loaded_once(old, "--appendonly", "yes")

    def test_a_damaged_or_killed_load_serves_nothing_and_the_node_then_grows_to_three(self):
        old = self.redis()
        old.client.execute_command("EVAL", "for i = 1, 20000 do redis.call('SET', i, i) end", 0)
        whole = self.saved(old).read_bytes()
        (self.dir / "dump.rdb").write_bytes(whole[:-100])
        self.assert_refused(65, "could not be loaded")
        (self.dir / "dump.rdb").write_bytes(whole)
        server = self.launch()

        def has_keys():
            return any(redis.Redis(unix_socket_path=str(path)).dbsize() for path in self.temporary.glob("*/socket"))

        wait_until(lambda: has_keys() or "Ready" in self.log.read_text(), "the load to be under way", step_s=0.001)
        self.kill(server)
        cluster = self.cluster(1, start=False)
        server = self.start("--peer-listen", cluster[1].peer_address(), port=cluster[1].resp_port)
        others = [cluster.join(), cluster.join()]
        self.kill(server)
        self.assertEqual(wait_until(others[1].client().dbsize, "a new leader"), 20000)

    def test_serve_and_up_refuse_the_files_of_redis_unless_the_node_has_run_beside_them(self):
        cluster = self.cluster(1, start=False)
        node, data = cluster[1], cluster[1].data
        files = {data / "journal/queue.manifest": b"file queue.1.incr.aof seq 1 type i\n", data / "saved": b"REDIS0011", data / "jobs": b"*2\r\n$6\r\nSELECT"}
        (data / "journal").mkdir(parents=True)
        for path, content in files.items():
            path.write_bytes(content)
        self.assertEqual(node.start().wait_exit(), 65)
        up, doctor = (coterie(word, "--data", data) for word in ("up", "doctor"))
        self.assertEqual(up.returncode, 65)
        for path in files:
            for said in node.log_text(), up.stderr, doctor.stdout:
                self.assertIn(str(path), said)
            path.unlink()
        cluster.start()
        (data / "dump.rdb").touch()
        wait_until(lambda: node.client().incr("later") and max(path.stat().st_mtime_ns for path in data.glob("*.log")) > (data / "dump.rdb").stat().st_mtime_ns,
                   "the node to write after that")
        node.kill()
        cluster.start()
        node.kill()
        (data / "dump.rdb").touch()
        self.assertEqual(node.start().wait_exit(), 65)
