"""`coterie import` names the settings and users that differ, and copies some if it is asked to: docs/operate/migration.md."""

import hashlib

from importing import Importer, ImportTest, run


def copied(mismatches):
    return {one["name"]: one["copied"] for one in mismatches}


class SettingsAndUsers(ImportTest):
    def test_settings_are_named_and_only_safe_ones_are_copied(self):
        node = self.cluster(1, ["--maxmemory-samples", "7"])[1]
        source = self.redis("--notify-keyspace-events", "Ex", "--maxmemory-policy", "volatile-lru", "--maxmemory", "1gb", "--timeout", 900,
                            "--acl-pubsub-default", "allchannels", "--maxclients", 50)
        target = self.target(node)
        safe, others = ["notify-keyspace-events", "maxmemory-policy"], ["maxmemory", "maxmemory-samples", "timeout", "acl-pubsub-default"]

        def values(client, names):
            return run(client, *(f"CONFIG GET {name}" for name in names))

        before = values(target, safe + others)
        for flags in ([], ["--dry-run", "--copy-settings"]):
            code, report = Importer(self, source.url, node, *flags).result()
            self.assertEqual((code, copied(report["settings"])), (0, dict.fromkeys(safe + others, False)))
        importer = Importer(self, source.url, node, "--follow", "--copy-settings").wait_following()
        self.assertIn("maxmemory-policy: 'volatile-lru' in the source, 'noeviction' in the target", importer.said())
        self.assertEqual(values(target, safe + others), before)
        self.assertEqual(copied(self.imported(importer.switch())["settings"]), {name: name in safe for name in safe + others})
        self.assertEqual(values(target, safe + others), values(source.client, safe) + before[2:])

    def test_only_missing_users_with_a_password_are_created(self):
        node, source = self.cluster(1, ["--acl-pubsub-default", "allchannels"])[1], self.redis()
        target = self.target(node)
        run(source.client, "ACL SETUSER shop on >secret ~shop:* +get +publish (~log +set +publish)", "ACL SETUSER open on nopass ~* +@all",
            "ACL SETUSER admin on >secret ~* +@all", "ACL SETUSER default >secret")
        run(target, "ACL SETUSER admin on >other +ping")
        url, before = source.url.replace("//", "//:secret@"), run(target, "ACL LIST")[0]
        self.assertIn("the source needs a password, and the target does not", Importer(self, url, node).result()[1]["refusals"][0])
        for flags in ([], ["--copy-users", "--dry-run"], ["--copy-users"]):
            self.assertEqual(run(target, "ACL LIST")[0], before)
            importer = Importer(self, url, node, "--accept-loss", *flags)
            code, report = importer.result()
            self.assertEqual((code, copied(report["users"])), (0, {"admin": False, "default": False, "open": False, "shop": flags == ["--copy-users"]}))
            self.assertNotRegex(f"{report} {importer.said()}", "secret|" + hashlib.sha256(b"secret").hexdigest()[:16])
        self.assertEqual([line for line in run(target, "ACL LIST")[0] if not line.startswith(b"user shop ")], before)
        for command, allowed in (("GET shop:1", True), ("SET log 1", True), ("SET shop:1 1", False), ("PUBLISH news 1", False)):
            self.assertEqual(run(target, "ACL DRYRUN shop " + command) == [b"OK"], allowed, command)
        self.assertEqual(run(target, "AUTH shop secret"), [b"OK"])

    def test_acting_on_the_advice_does_not_stop_a_following_import(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, "SET a 1")
        importer = Importer(self, source.url, node, "--follow").wait_following()
        run(self.target(node), "CONFIG SET maxmemory 1gb", "ACL SETUSER shop on >secret")
        run(source.client, "DEL a")
        self.imported(importer.switch())

    def test_a_side_that_does_not_show_them_is_named(self):
        node, source = self.cluster(1)[1], self.redis("--rename-command", "CONFIG", "")
        run(self.target(node), "ACL SETUSER default -acl")
        for flag in "--copy-settings", "--copy-users":
            code, report = Importer(self, source.url, node, flag).result()
            self.assertEqual((code, report["result"]), (1, "unfinished"))
        report = self.imported(Importer(self, source.url, node, "--copy-settings", "--copy-users", "--accept-loss").result())
        self.assertIn("CONFIG GET fails at the source", report["settings"][0]["what"])
        self.assertIn("ACL LIST fails at the target", report["users"][0]["what"])
