"""`coterie backup` and `coterie restore` with real nodes: points in time, keys, users, and what can go wrong on the way."""

import datetime
import json
import os
import re
import secrets
import shutil
import signal
import subprocess

import redis

from harness import BINARY, PATIENCE_S, Background, ClusterTest, coterie, fencing_token, files_below, long_test, serve_mutual_tls, wait_until


def url(node, login=""):
    return f"redis://{login}127.0.0.1:{node.resp_port}"


def contents(node):
    client = node.client(decode_responses=False)
    return {key: client.dump(key) for key in client.keys()}


class Backups(ClusterTest):
    def begin(self, count=1, flags=()):
        self.old = self.cluster(count, flags)
        self.node, self.folder, self.place = self.old[1], self.old.directory, self.old.directory / "backup"
        self.client = self.node.client()
        self.client.mset({f"key{i}": i for i in range(20)})

    def coterie(self, *words, code=0, says="", **how):
        done = coterie(*words, text=False, code=code, **how)
        self.assertIn(says, (done.stdout + done.stderr).decode(errors="replace"))
        return json.loads(done.stdout) if "--json" in words else done.stdout

    def back_up(self, *words, **expected):
        return self.coterie("backup", "--url", url(self.node), "--to", self.place, "--json", *words, **expected)

    def verify(self, *words, **expected):
        return self.coterie("backup", "verify", "--from", self.place, "--json", *words, **expected)

    def restored(self, *words, count=1, flags=(), source=None, **how):
        new = self.cluster(count, flags, start=False)
        self.coterie("restore", "--from", source or self.place, "--data", new[count].data, "--node", count, *words, **how)
        return new.start()

    def in_background(self, *words, **how):
        return self.spawn(BINARY, *words, **{"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **how})

    def continuous(self, *words):
        """Returns the process when it has recorded its first round."""
        backup = self.spawn(BINARY, "backup", "--url", url(self.node), "--to", self.place, "--continuous", "--interval", "50ms", *words,
                            log=self.folder / "backup.log")
        wait_until(lambda: all("backup_last_time" in node.client().info("persistence") for node in self.old.nodes), "the first round")
        return backup

    def chains(self):
        listed = coterie("backup", "list", "--from", self.place, "--json")
        return [chain for chain in json.loads(listed.stdout).get("chains", []) if "cluster" in chain]

    def last_index(self):
        return max((chain["last_index"] for chain in self.chains()), default=0)

    def restore(self, *words, **expected):
        return self.coterie("restore", "--from", self.place, "--data", self.folder / secrets.token_hex(4), *words, **expected)

    def key_file(self, name):
        (self.folder / name).write_text(secrets.token_hex(32) + "\r\n")
        return self.folder / name

    def test_a_flushall_is_undone_in_a_cluster_of_another_size(self):
        self.begin()
        self.assertEqual(self.back_up()["snapshots"], 1)
        self.client.hset("hash", mapping={"a": 1})
        self.client.xadd("stream", {"a": 1})
        self.begin_request(self.node, "BLPOP", "queue", 0)
        wait_until(lambda: self.client.info("clients")["blocked_clients"] == 1, "a blocked client")
        before = contents(self.node)
        self.client.pipeline().set("last", 1).flushall().execute()
        second = self.back_up("--verify")
        self.assertEqual((second["snapshots"], second["recorded"]), (0, True))
        info = self.client.info("persistence")
        self.assertAlmostEqual(info["backup_last_verified_time"], second["until_ms"] / 1000, delta=2)
        self.assertGreaterEqual(info["backup_last_time"], info["backup_last_verified_time"])
        token = fencing_token(self.node.client())

        [found] = self.coterie("backup", "list", "--from", self.place, "--find", "flushall", "--json")["found"]
        new = self.restored("--at", found["before"], count=3)
        self.assertEqual(contents(new[1]), before)
        self.assertNotEqual(new[1].status()["cluster"], self.node.status()["cluster"])
        new[2].client().rpush("queue", "job")
        self.assertEqual(new[2].client().lpop("queue"), "job")
        self.assertNotIn("backup_last_time", new[1].client().info("persistence"))
        later = fencing_token(new[1].client())
        again = self.restored()[1]
        self.assertEqual(contents(again), {})
        self.assertLess(token, later)
        self.assertLess(later, fencing_token(again.client()))

        self.verify("--url", url(new[1]), code=65, says="no whole chain is a backup of cluster")
        self.node = new[1]
        self.assertEqual(self.back_up(says="there was no backup of this cluster")["snapshots"], 1)

    def test_a_continuous_backup_outlives_its_node_and_ships_the_rest_on_sigterm(self):
        self.begin(3)
        backup = self.in_background("backup", "--url", url(self.node), "--to", self.place, "--continuous", "--interval", "50ms")
        wait_until(self.last_index, "the first snapshot")
        self.node.kill()
        client = self.old[2].client()
        wait_until(lambda: client.set("moment", "before"), "a write without node 1")
        seconds, microseconds = client.pipeline().set("moment", "before").time().execute()[1]
        at = datetime.datetime.fromtimestamp(seconds, datetime.timezone(datetime.timedelta(hours=-5))).replace(microsecond=microseconds)
        wait_until(lambda: client.pipeline().set("tick", 1).time().execute()[1] > (seconds, microseconds + 1000), "a later log time")
        client.set("moment", "after")
        applied = self.old[2].status()["applied"]
        wait_until(lambda: self.last_index() >= applied, "the log from another node")
        client.set("moment", "last")
        self.assert_terminates(backup)
        self.assertEqual(len(self.verify()["chains"]), 1)
        self.assertEqual(self.restored("--at", at.isoformat())[1].client().get("moment"), "before")
        self.assertEqual(self.restored()[1].client().get("moment"), "last")

    @long_test
    def test_a_restored_node_is_joined_and_its_backup_outlives_its_removal(self):
        self.begin()
        self.back_up()
        new = self.cluster(1, start=False, joinable=True)
        self.coterie("restore", "--from", self.place, "--data", new[1].data)
        new.start()
        self.place = self.folder / "second"
        backup = self.in_background("backup", "--url", url(new[1]), "--to", self.place, "--continuous", "--interval", "50ms")
        wait_until(self.last_index, "the first snapshot")
        joined = new.join()
        applied = joined.status()["applied"]
        wait_until(lambda: self.last_index() >= applied, "the backup to have seen the new member")
        new.remove(new[1], at=joined)
        joined.client().set("after", "the removal")
        self.assert_terminates(backup)
        self.assertEqual(self.verify()["chains"][-1]["keys"], 21)

    @long_test
    def test_a_backup_over_tls_reads_a_drained_node_and_then_another(self):
        self.old = self.cluster(3, start=False)
        self.node, self.place = self.old[1], self.old.directory / "backup"
        authority, caller = serve_mutual_tls(self.old, "--tls-auth-clients", "yes")
        client = self.old.start()[2].client()
        client.mset({f"large{i}": os.urandom(100_000) for i in range(30)})
        login = ["--url", self.node.url(), "--cacert", authority.certificate, "--cert", caller.certificate, "--key", caller.key]
        backup = self.in_background("backup", *login, "--to", self.place, "--continuous", "--interval", "50ms")
        wait_until(self.last_index, "the first snapshot")
        wait_until(lambda: self.node.status()["feature_level"] >= 7, "the feature level of drains")
        self.coterie("drain", 1, "--grace", "0s", *login)
        client.set("during", "the drain")
        other = self.old.directory / "other"
        self.assertTrue(self.coterie("backup", *login, "--to", other, "--verify", "--json")["recorded"])
        self.assertEqual(self.coterie("backup", "verify", "--from", other, *login, "--json")["chains"][0]["keys"], 31)
        self.assertTrue(self.node.status()["draining"])
        self.assertEqual(self.node.terminate(), 0)
        client.set("after", "the stop")
        self.assert_terminates(backup)
        self.assertEqual(contents(self.restored(flags=["--drop-safeguards", "client_tls,client_certificates"])[1]), contents(self.old[2]))

    def test_a_missing_client_certificate_is_not_worth_another_try(self):
        cluster = self.cluster(1, start=False)
        authority, _ = serve_mutual_tls(cluster, "--tls-auth-clients", "yes")
        address = cluster.start()[1].url()
        for command in (["backup", "--to", cluster.directory / "backup"], ["import", "--from", address, "--patience", 1]):
            for login in ("", "user:password@"):
                self.coterie(*command, "--url", address.replace("://", "://" + login), "--cacert", authority.certificate, code=1, says="certificate")

    @long_test
    def test_a_continuous_backup_stays_with_its_cluster(self):
        self.begin(3)
        backup = self.continuous("--patience", "1ms")
        rehearsal = self.cluster(1, start=False)
        rehearsal[1].resp_port = self.node.resp_port
        self.old.kill_all()
        stranger = rehearsal.start()[1].status()["cluster"]
        wait_until(lambda: stranger in backup.said(), "the backup to meet the other cluster")
        self.old.wait_ready([self.old[2].start(), self.old[3].start()])
        self.old[2].client().set("after", "the outage")
        self.assert_terminates(backup)
        self.assertEqual(self.restore("--json")["keys"], 21)
        again = self.back_up("--url", url(self.old[2]), "--verify", says="is passed over")
        self.assertEqual(again["cluster"], self.old[2].status()["cluster"])
        self.assertNotIn("backup_last_verified_time", rehearsal[1].client().info("persistence"))

    def test_the_first_node_that_answers_is_used(self):
        self.begin()
        down = url(self.cluster(1, start=False)[1])
        urls = f"{down},{url(self.node)}"
        self.coterie("backup", "--url", urls, "--to", self.place, "--verify")
        self.coterie("backup", "verify", "--from", "-", "--url", urls, input=self.coterie("backup", "--url", urls, "--to", "-"))
        self.assertFalse(self.verify("--url", down, code=75)["recorded"])

    def test_two_clusters_in_one_place(self):
        self.begin()
        first = self.node
        older, newer = self.back_up()["chain"], self.back_up("--full")["chain"]
        self.node = self.cluster(1)[1]
        self.back_up(code=1, says=f"has the backup of cluster {first.status()['cluster']}")
        self.assertEqual(self.restore("--json")["keys"], 20)
        self.back_up("--accept-loss")
        empty = self.back_up("--retain", "1ms")["chain"]
        self.assertEqual([chain["chain"] for chain in self.chains()[:2]], [older, newer])
        self.assertRegex(self.restore("--json", code=65)["error"], f"--chain {empty} .* or --chain {newer} ")
        self.assertEqual(self.restore("--chain", newer, "--json")["keys"], 20)

    def test_a_recovered_cluster_keeps_its_place(self):
        self.begin()
        before = self.back_up()["cluster"]
        self.node.kill()
        self.coterie("recover", "--data", self.node.data, "--accept-loss")
        self.old.start()
        self.assertNotEqual(self.back_up()["cluster"], before)

    def test_a_removal_that_fails_is_no_success(self):
        self.begin()
        old = self.place / self.back_up()["chain"]
        self.back_up("--full")
        if subprocess.run(["mount", "--bind", "-o", "ro", old, old], capture_output=True).returncode != 0:
            self.skipTest("this machine allows no mounts")
        self.addCleanup(subprocess.run, ["umount", "-l", old], check=False)
        self.client.set("last", "write")
        self.assertEqual(self.back_up("--retain", "1ms", code=1, says="old chains were not removed")["fault"], "refused")
        self.assertEqual(self.restore("--json")["keys"], 21)

    @long_test
    def test_a_continuous_backup_reads_its_key_and_its_password_again(self):
        self.begin()
        key, password = self.key_file("key"), self.folder / "password"

        def change_password(new, in_file):
            password.write_text(in_file)
            self.client.execute_command("ACL", "SETUSER", "backup", "on", "resetpass", f">{new}", "%R~*", "&*", "+coterie|backup", "+coterie|status")
            self.client.client_kill_filter(user="backup")

        change_password("first", in_file="first")
        backup = self.continuous("--key-file", key, "--user", "backup", "--password-file", password, "--patience", "500ms")
        old_key = key.read_text()
        self.key_file("key")
        backup.send_signal(signal.SIGHUP)
        wait_until(lambda: "keeps the key that it has" in backup.said(), "a key without the previous one to be refused")
        key.write_text(key.read_text() + old_key)
        backup.send_signal(signal.SIGHUP)
        wait_until(lambda: len({chain["key"] for chain in self.chains()}) == 2, "a chain under the new key")
        change_password("second", in_file="second")
        self.client.set("after", "the change")
        applied = self.node.status()["applied"]
        wait_until(lambda: self.last_index() >= applied, "the log under the new password")
        change_password("third", in_file="second")
        self.assertEqual(backup.wait(PATIENCE_S), 1)
        self.assertIn("WRONGPASS", backup.said())
        self.assertEqual(self.verify("--key-file", key)["chains"][-1]["keys"], 21)

    def test_a_chain_that_is_being_removed_does_not_fail_a_search(self):
        self.begin()
        for key in "key1", "key2":
            self.back_up("--full")
            self.client.delete(key)
            self.back_up()
        oldest = min(self.place.glob("*/manifest"))
        oldest.write_text("damaged")
        self.coterie("backup", "list", "--from", self.place, "--find", "DEL key2", code=65)
        oldest.unlink()
        self.coterie("backup", "list", "--from", self.place, "--find", "DEL key2")

    def test_a_mistake_is_found_and_the_later_changes_of_users_are_named(self):
        self.begin()
        for name in "leaked", "app", "same":
            self.client.execute_command("ACL", "SETUSER", name, "on", ">old", "~*", "+@all")
        self.back_up()
        self.client.execute_command("EVENTUAL", "DEL", "key1")
        self.client.execute_command("WAITEVENTUAL", 10_000)
        self.client.execute_command("ACL", "DELUSER", "leaked")
        self.client.execute_command("ACL", "SETUSER", "app", "resetpass", ">new")
        self.back_up()

        def find(command):
            return self.coterie("backup", "list", "--from", self.place, "--find", command).decode()

        self.assertIn("ACL DELUSER leaked", find("acl deluser"))
        self.assertIn("ACL SETUSER app at ", find("ACL SETUSER app"))
        moment, time = re.match(r"(index:\d+) .* at (\S+Z): ", find("DEL key1")).groups()
        self.restore("--at", time, says="includes the writes of that very millisecond")
        undone = [{"user": "app", "change": "got other passwords", "restored": "off"}, {"user": "leaked", "change": "was deleted", "restored": "absent"}]
        self.restore("--at", moment, says="user leaked was deleted")
        restored = self.restore("--at", moment, "--json")
        self.assertEqual((restored["keys"], restored["undone_users"]), (20, undone))
        self.assertEqual(self.restore("--json")["warnings"], [])

        self.client.execute_command("ACL", "SETUSER", "same", "off")  # only the next snapshot shows it
        self.back_up("--key-file", self.key_file("key"))
        self.restore("--at", moment, code=1, says="not all later changes of users can be read")
        self.assertEqual(self.restore("--at", moment, "--accept-loss", "--json")["undone_users"], undone)
        undone.append({"user": "same", "change": "was switched off", "restored": "off"})
        self.assertEqual(self.restore("--at", moment, "--key-file", self.folder / "key", "--json")["undone_users"], undone)

    def test_a_restore_refuses_an_incomplete_chain_and_names_the_flags_that_protect_a_node(self):
        self.begin()
        self.back_up()
        newer = self.back_up("--full")["chain"]
        for part in [self.place / newer / "manifest", *self.place.glob(f"{newer}/log-*")]:
            part.unlink()
        self.restore(code=1, says=f"{newer} is incomplete")
        said = self.restore("--accept-loss", "--encryption-key-file", self.key_file("key"), says=f"{newer} is incomplete").decode()
        self.assertIn(f" --encryption-key-file {self.folder / 'key'}`", said)
        self.assertIn("without --requirepass-file", said)

    def test_keys_users_and_pipes(self):
        self.begin()
        key, other = self.key_file("key"), self.key_file("other")
        self.client.set("secret", "a very secret value")
        self.client.execute_command("ACL", "SETUSER", "some", "on", ">pw", "~key*", "&*", "+@all")
        self.client.execute_command("ACL", "SETUSER", "backup", "on", ">pw", "%R~*", "&*", "+coterie|backup", "+coterie|status")
        self.coterie("backup", "--url", url(self.node, "some:pw@"), "--to", self.place, code=1, says="allowed to read all keys")
        report = self.coterie("backup", "--url", url(self.node, "backup:pw@"), "--to", self.place, "--key-file", key, "--json")
        self.assertTrue(report["encrypted"] and report["recorded"])
        self.verify(code=65, says="no key was given")
        self.verify("--key-command", f"cat {key}")
        self.coterie("restore", "--from", self.place, "--data", self.folder / "new", "--key-file", other, code=65, says="wrong key")
        self.assertFalse((self.folder / "new").exists())
        self.back_up("--key-file", "", code=65, says="not an empty one")

        piped = self.coterie("backup", "--url", url(self.node), "--to", "-", "--key-file", key)
        self.coterie("backup", "verify", "--from", "-", "--key-file", key, input=piped[:-1], code=65, says="cut short")
        flags = ["--encryption-key-file", str(other)]
        new = self.restored("--key-file", key, *flags, flags=flags, source="-", input=piped)
        self.assertEqual(contents(new[1]), contents(self.node))
        self.assertIn("backup", new[1].client().acl_users())
        for stored in [piped, *files_below(self.place).values(), *files_below(new[1].data).values()]:
            self.assertNotIn(b"very secret", stored)
        with open("/dev/full", "wb") as full:
            coterie("backup", "--url", url(self.node), "--to", "-", stdout=full, code=73)

    def test_flags_that_would_do_something_else_than_was_meant_are_refused(self):
        self.begin()
        for place in ("~/backup", "s3:/bucket/prefix", "S3:bucket"):
            self.coterie("backup", "--url", url(self.node), "--to", place, code=64, says="would be a folder named", cwd=self.folder)
        self.back_up("--interval", "1h", code=64, says="--continuous")
        self.coterie("backup", "--url", f"127.0.0.1:{self.node.http_port}", "--to", self.place, code=1, says="does not speak the protocol of Redis")
        self.back_up("--key-file", self.key_file("key"))
        self.back_up("--retain", "1ms", code=65, says="no key was given")
        self.back_up("--key-file", self.key_file("other"), code=65, says="wrong key")
        self.assertEqual(len(self.chains()), 1)
        self.back_up("--change-key", says="the last chain is encrypted, and this backup is NOT")
        restore = ["restore", "--data", self.folder / "new", "--from"]
        self.coterie(*restore, self.place, "--chain", "", code=64, says="--chain is empty")
        (self.folder / "dump.rdb").write_bytes(b"REDIS0010\xff")
        self.coterie(*restore, self.folder / "dump.rdb", code=65, says="coterie import")
        self.coterie("backup", "verify", "--from", self.folder / "dump.rdb", "--chain", "any", code=64, says="one snapshot")
        self.coterie("import", "--from", "-", "--url", url(self.node), code=64, says="pipe")
        self.coterie("import", "--from", self.folder / "dump.rdb", "--url", url(self.node) + "/3", "--replace", code=64, says="leave out the number")

    def test_damage_and_mistakes_are_named(self):
        self.begin()
        indexes = [self.client.set("round", i) and self.back_up()["index"] for i in range(3)]
        restore = ["restore", "--from", self.place, "--data", self.folder / "new"]
        self.coterie(*restore, "--at", "2080-01-01T00:00:00Z", code=65, says="beyond the end of the backup")
        self.coterie(*restore, "--at", "2020-01-01T00:00:00Z", code=65, says="before the beginning of the backup")
        self.coterie(*restore, "--at", "2026-12-26 12:00:00", code=64, says="names no time zone")
        self.coterie("restore", "--from", self.folder / "nothing", "--data", self.folder / "new", code=66, says="there is no backup")
        self.coterie("restore", "--from", self.place, "--data", self.node.data, code=1, says="is not empty")
        for words in (["NEXT"], ["LOG", "-1"], ["LOG"], ["RECORD", "TAKEN", "x"], ["RECORD", "NEVER", "1"]):
            self.assertRaises(redis.ResponseError, self.client.execute_command, "COTERIE", "BACKUP", *words)

        segment = max(self.place.glob("*/log-*"))
        damaged = bytearray(segment.read_bytes())
        damaged[-30] ^= 1
        segment.write_bytes(damaged)
        [chain] = self.verify(code=65, says=f"{segment.name} is damaged")["chains"]
        self.assertEqual(chain["restorable"]["index"], indexes[1])
        self.coterie(*restore, code=65, says=f"--at index:{indexes[1]}")
        self.assertEqual(self.restored("--at", f"index:{indexes[1]}", "--accept-loss")[1].client().get("round"), "1")
        self.coterie("backup", "list", "--from", self.place, says="has found damage")
        (segment.parent / "damaged").unlink()
        self.back_up("--verify", code=65, says="The next backup begins a new chain")
        replacement = self.back_up("--verify", says="has found damage")
        self.assertEqual(self.coterie(*restore, "--json")["chain"], replacement["chain"])
        wait_until(lambda: self.back_up("--retain", "1ms")["removed_chains"], "the damaged chain to be removed")
        self.verify()

    @long_test
    def test_full_disks_lose_nothing(self):
        self.begin()
        grow = self.mount_tmpfs(self.place, "256k")
        self.back_up()
        self.client.set("large", os.urandom(500_000))
        self.back_up(code=73, says="No space left")
        self.verify()
        grow("8m")
        self.back_up()
        new = self.cluster(1, start=False)
        grow = self.mount_tmpfs(new[1].data, "16m")
        self.coterie("restore", "--from", self.place, "--data", new[1].data, code=73, says="run the restore again")
        grow("128m")
        self.coterie("restore", "--from", self.place, "--data", new[1].data)
        self.assertEqual(contents(new.start()[1]), contents(self.node))

    @long_test
    def test_a_killed_backup_and_two_at_once_do_no_harm(self):
        self.begin()
        self.client.mset({f"large{i}": os.urandom(100_000) for i in range(30)})
        self.back_up()

        def write(stop):
            while not stop.wait(0.005):
                self.client.incr("counter")

        with Background(write):
            # While it writes any file, after a snapshot, and after a segment.
            for pattern in ("*/.unfinished-*", "*/snapshot", "*/log-*"):
                known = set(self.place.glob(pattern))
                backup = self.in_background("backup", "--url", url(self.node), "--to", self.place, "--full", "--continuous", "--interval", "10ms")
                wait_until(lambda: set(self.place.glob(pattern)) - known, pattern, step_s=0.001)
                backup.kill()
                backup.wait()
            both = [self.in_background("backup", "--url", url(self.node), "--to", self.place) for _ in range(2)]
            self.assertEqual([backup.wait(PATIENCE_S) for backup in both], [0, 0])
        self.back_up()
        self.verify()
        self.assertEqual(contents(self.restored()[1]), contents(self.node))

    @long_test
    def test_no_node_starts_in_a_killed_restore_and_it_can_be_run_again(self):
        self.begin()
        piped = self.coterie("backup", "--url", url(self.node), "--to", "-")
        new = self.cluster(1, start=False)
        data, restore = new[1].data, ["restore", "--from", "-", "--data", new[1].data]
        slow_disk = {**os.environ, "LD_PRELOAD": os.environ["COTERIE_DISK_SHIM"], "COTERIE_SHIM_SYNC_DELAY_MS": "50"}
        # While it reads, and after the identity and the snapshot have been written.
        for given, pattern in ((piped[:100], "restore-unfinished"), (piped, "identity"), (piped, "*.snap")):
            shutil.rmtree(data, ignore_errors=True)
            process = self.in_background(*restore, stdin=subprocess.PIPE, env=slow_disk)
            process.stdin.write(given)
            if given is piped:
                process.stdin.close()
                process.stdin = None
            wait_until(lambda: list(data.glob(pattern)), pattern, step_s=0.001)
            process.kill()
            process.wait()
            if (data / "restore-unfinished").exists():  # or else this test was too slow to stop it
                self.assertNotEqual(new[1].start().wait_exit(), 0)
                self.coterie(*restore, input=piped)
        self.assertIn("a restore into this data directory has not finished", new[1].log_text())
        self.assertEqual(contents(new.start()[1]), contents(self.node))
