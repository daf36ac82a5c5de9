"""Backups, restores and exports bring back no revoked login, and store no encrypted data in plaintext unless they are told to."""

import json
import subprocess

import redis

from harness import BINARY, ClusterTest, coterie, new_key_file, wait_until


class RestoredSecrets(ClusterTest):
    def coterie(self, *words, code=0, says="", **how):
        done = coterie(*words, text=False, code=code, **how)
        self.assertIn(says.encode(), done.stdout + done.stderr)
        return done.stdout

    def back_up(self, node, place, *flags):
        return json.loads(self.coterie("backup", "--url", node.url(), "--to", place, "--json", *flags))

    def restored(self, place, *flags):
        new = self.cluster(1, start=False)
        self.coterie("restore", "--from", place, "--data", new[1].data, *flags)
        return new.start()[1]

    def reads(self, node, user, password):
        try:
            return node.client(username=user, password=password).get("orders") == "secret"
        except (redis.AuthenticationError, redis.ResponseError):
            return False

    def check_revocations(self, shards, *flags):
        node = self.cluster(1, shards=shards)[1]
        client, place = node.client(), node.cluster.directory / "backup"
        later = {"same": "on", "rotated": "resetpass >new", "off": "off", "narrowed": "resetkeys ~other", "second": ">new"}
        users = [*later, "deleted", "moved"]
        for name in users:
            client.execute_command("ACL", "SETUSER", name, "on", ">old", "~*", "+@all")
        client.set("orders", "secret")
        moment = ["--at", f"index:{self.back_up(node, place)['index']}", *flags]
        for name, rules in {**later, "intruder": "on >new ~* +@all"}.items():
            client.execute_command("ACL", "SETUSER", name, *rules.split())
        client.execute_command("ACL", "DELUSER", "deleted")
        client.execute_command("COTERIE", "SETLIMITS", "moved", "FROM", "192.0.2.0/24")
        client.flushall()
        self.back_up(node, place)

        def logins(new):
            return {f"{name}:{word}" for name in [*users, "intruder"] for word in ("old", "new") if self.reads(new, name, word)}

        new = self.restored(place, *moment)
        self.assertEqual(logins(new), {"same:old", "second:old"})
        for name in "rotated", "narrowed", "moved":
            new.client().execute_command("ACL", "SETUSER", name, "on")
        self.assertEqual(logins(new), {"same:old", "second:old"})
        self.assertEqual(logins(self.restored(place, *moment, "--users", "latest")), {"same:old", "second:old", "second:new", "rotated:new", "intruder:new"})
        self.assertEqual(logins(self.restored(place, *moment, "--users", "restored")), {f"{name}:old" for name in users})

    def test_what_was_revoked_later_stays_revoked(self):
        self.check_revocations(0)

    def test_what_was_revoked_later_stays_revoked_in_all_groups(self):
        self.check_revocations(2, "--nodes", 1)

    def test_a_restored_cluster_revokes_too_and_nobody_is_locked_out_unasked(self):
        node = self.cluster(1)[1]
        place = node.cluster.directory / "backup"
        node.client().set("orders", "secret")
        first = ["--chain", self.back_up(node, place)["chain"]]
        new = self.restored(place)
        new.client().execute_command("ACL", "SETUSER", "default", ">new")
        self.coterie("backup", "--url", new.url().replace("://", "://:new@"), "--to", place)
        self.coterie("restore", "--from", place, "--data", place.parent / "refused", *first, code=1, says="--users latest")
        report = json.loads(self.coterie("restore", "--from", place, "--data", place.parent / "refused", *first, "--users", "latest", "--json"))
        self.assertFalse(report["needs_requirepass"])

    def test_the_backup_of_a_standby_has_the_revocations_of_its_primary(self):
        for shards in 0, 2:
            primary, standby = self.cluster(1)[1], self.cluster(1, shards=shards)[1]
            place = standby.cluster.directory / "backup"
            primary.client().execute_command("ACL", "SETUSER", "app", "on", ">old", "~*", "+@all")
            primary.client().set("orders", "secret")
            self.coterie("standby", "create", "--from", primary.url(), "--url", standby.url())
            self.spawn(BINARY, "standby", "follow", "--from", primary.url(), "--url", standby.url(), "--interval", "20ms",
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_until(lambda: self.reads(standby, "app", "old"), "the first copy")
            moment = f"index:{self.back_up(standby, place)['index']}"
            primary.client().execute_command("ACL", "DELUSER", "app")
            wait_until(lambda: standby.client().acl_users() == ["default"], "the revocation to arrive")
            self.assertEqual(self.back_up(standby, place)["snapshots"], 0)
            self.assertEqual(self.restored(place, "--at", moment).client().acl_users(), ["default"])

    def test_a_restored_node_needs_the_safeguards_of_the_old_one(self):
        old = self.cluster(1)
        node, place, flags = old[1], old.directory / "backup", ["--requirepass", "secret", "--allow-clients", "127.0.0.1"]
        self.back_up(node, place)
        node.terminate()
        old.flags, old.client_options = flags, {"password": "secret"}
        old.start()[1].client().set("orders", "secret")
        backup = ["backup", "--url", f"redis://:secret@127.0.0.1:{node.resp_port}", "--to"]
        self.coterie(*backup, place)
        for source in place, "-":
            new = self.cluster(1, start=False)
            self.coterie("restore", "--from", source, "--data", new[1].data, input=self.coterie(*backup, "-"), says="does not start")
            for fewer, lacked in ([], "login,client_allow_list"), (flags[:2], "client_allow_list"):
                self.assertEqual(new[1].start(*fewer).wait_exit(), 78)
                self.assertTrue(new[1].log_text().endswith(f"--drop-safeguards {lacked}\n"))
            new.flags, new.client_options = flags, old.client_options
            self.assertEqual(new.start()[1].client().get("orders"), "secret")

    def test_encrypted_data_leave_in_plaintext_only_with_a_flag(self):
        key, place, file = new_key_file(self.folder / "key"), self.folder / "backup", self.folder / "dump.rdb"
        node = self.cluster(1, ["--encryption-key-file", str(key)])[1]
        node.client().execute_command("ACL", "SETUSER", "least", "on", ">pw", "%R~*", "&*", "+coterie|backup", "+dump", "+sync", "+replconf")
        url = ["--url", node.url().replace("://", "://least:pw@")]
        piped = self.coterie("backup", *url, "--to", "-", "--key-file", key)
        self.back_up(node, place, "--key-file", key)
        for words, code in ((["backup", *url, "--to", place.parent / "plain"], 1), (["backup", *url, "--to", "-"], 1),
                            (["export", *url, "--to", file, "--for", "redis-7.0"], 77),
                            (["restore", "--from", place, "--key-file", key, "--data", place.parent / "one"], 1),
                            (["restore", "--from", "-", "--key-file", key, "--data", place.parent / "two"], 1)):
            self.assertEqual(self.coterie(*words, code=code, says="--plaintext", input=piped), b"")
            self.coterie(*words, "--plaintext", input=piped)
