"""No subcommand changes a cluster that may not be the intended one, and no start drops a protection in silence."""

import os
import subprocess

import redis

from harness import UpTest, free_ports, run_program, wait_until

CHANGES = ["import --from dump.rdb --replace", "shard add", f"member add 2 127.0.0.1:{free_ports(1)[0]}",
           "member remove 1", "drain 1", "drain 1 --undo", "backup --to backup"]
# Should a guard fail, these would go to the default port. So they run without a network.
OFFLINE = ["unshare", "--map-root-user", "--net"]


class InAFolder(UpTest):
    def setUp(self):
        super().setUp()
        (self.folder / "password").write_text("secret\n")
        self.addCleanup(self.coterie, "down", code=None)

    def coterie(self, line, code=0, url="", started_by=(), within="."):
        return self.typed(line, url, within, code=code, started_by=started_by).stderr

    def up(self, flags="", **options):
        self.coterie("down", code=None)
        return self.coterie(f"up --detach --nodes 1 --port {self.port} --data {self.folder}/coterie-data {flags}", **options)

    def client(self, **options):
        return self.enterContext(redis.Redis("127.0.0.1", self.port, **options))


class Targets(InAFolder):
    def setUp(self):
        super().setUp()
        self.up()
        run_program("redis-cli", "-p", self.port, "--rdb", self.folder / "dump.rdb", code=0)
        self.client().set("order", 1)

    def test_a_variable_that_names_another_cluster_stops_changes(self):
        other = self.cluster(1)[1].url()
        for line in CHANGES:
            self.assertIn("$COTERIE_URL has another address", self.coterie(line, 64, other))
        for line in "member list", "shard list", "drain", "status", f"{CHANGES[0]} --dry-run", f"{CHANGES[0]} --url {other}":
            self.coterie(line, 0, other)
        self.assertEqual(self.client().dbsize(), 1)
        self.coterie(CHANGES[0], 0, f"redis://localhost:{self.port}")
        self.assertEqual(self.client().dbsize(), 0)

    def test_the_default_port_does_not_stand_in_for_another_cluster(self):
        if subprocess.run([*OFFLINE, "true"], capture_output=True).returncode != 0:
            self.skipTest("it must be allowed to create a network namespace")
        self.assertIn("$COTERIE_URL has another address", self.coterie("bench", 64, f"127.0.0.1:{self.port}", OFFLINE))
        self.coterie("down")
        recipes = ("queue purge jobs", "queue remove jobs 1", "queue put jobs x", "queue work jobs -- cat", "queue result jobs 1", "cron remove nightly",
                   "cron add nightly @daily", "lock a -- true", "elect a -- true", "barrier a --count 1", "limit a --rate 1/s", "breaker a --reset",
                   "cache a --invalidate", "service pick a", "service watch a --once", "recipes load")
        for line in *CHANGES, *recipes, "bench", "pipe --from a:* --to-prefix b: --restart":
            self.assertIn(f"coterie-data has 127.0.0.1:{self.port}", self.coterie(line, 64, started_by=OFFLINE))

    def test_urls_of_two_clusters_are_refused(self):
        both = f"--url 127.0.0.1:{self.port},{self.cluster(1)[1].url()}"
        self.assertIn("different clusters", self.coterie(f"{CHANGES[0]} {both}", 1))
        self.assertEqual(self.client().dbsize(), 1)


class KeptFlags(InAFolder):
    def assert_protected(self):
        tls = {"ssl": True, "ssl_ca_certs": self.folder / "coterie-data/certs/ca.crt"}
        audit = self.folder / "coterie-data/logs/1.audit"
        before = audit.stat().st_size
        self.assertRaises(redis.AuthenticationError, self.client(**tls).ping)
        self.assertRaises(redis.RedisError, self.client(password="wrong", **tls).ping)
        wait_until(lambda: audit.stat().st_size > before, "the failed login to be recorded")
        return self.client(password="secret", **tls)

    def test_they_hold_from_any_folder_until_they_are_replaced_or_forgotten(self):
        (self.folder / "key").write_text(os.urandom(32).hex())
        self.up("--tls --audit -- --requirepass-file password --encryption-key-file=key --allow-clients 127.0.0.0/8 --maxclients 50 --fsync never")
        self.assertIn("keeping from the last start: --tls --audit", self.up("-- --maxclients 60", within="coterie-data"))
        self.up("-- --maxclients many --no-such-flag", code=64)
        self.up()
        settings = self.assert_protected().config_get()
        self.assertEqual([settings[name] for name in ("allow-clients", "maxclients", "appendfsync")], ["127.0.0.0/8", "60", "always"])
        self.assertIn("starting without: --tls --requirepass-file", self.up("--forget tls --forget requirepass-file"))
        self.assertTrue(self.client().ping())
        self.assertIn("starting without: --audit", self.up("--fresh"))
        self.assertEqual(self.up(), "")

    def test_a_secret_is_not_stored_and_must_be_given_again(self):
        self.up("-- --requirepass hidden")
        self.assertIn("--forget requirepass", self.up(code=64))
        self.assertNotIn(b"hidden", (self.folder / "coterie-data/up.flags").read_bytes())
        self.up("-- --requirepass-file password")
        self.assertTrue(self.client(password="secret").ping())

    def test_values_that_others_could_have_written_are_not_used(self):
        self.up("-- --requirepass-file password")
        (self.folder / "coterie-data/up.flags").chmod(0o666)
        self.assertIn("give it again", self.up(code=64))

    def test_the_cluster_of_a_released_version_stays_protected(self):
        self.up("--tls --audit -- --requirepass-file password")
        (self.folder / "coterie-data/up.flags").unlink(missing_ok=True)
        self.assertIn("has not recorded all flags", self.up())
        self.assertTrue(self.assert_protected().ping())

    def test_the_cluster_ports_stay_open(self):
        self.up("--shards 1")
        self.assertIn("keeping from the last start: --shards 1", self.up())
        self.assertTrue(self.enterContext(redis.Redis("127.0.0.1", self.port + 50)).ping())
