"""The tarball and the container image, each where nothing else is installed."""

import filecmp
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import unittest

import redis

from runtime import BUILD, SOURCE, Host, ImageTest, enter_own_namespaces, run
from harness import wait_until


class TheImage(ImageTest):
    def test_its_own_command_serves_as_an_ordinary_user_and_keeps_its_data_in_the_volume(self):
        self.assertNotEqual(self.image.user, 0)
        [target] = self.image.config["Volumes"]
        mounts, host = [(self.site.image_volume("data", target), target, True)], Host("alone")

        def from_inside(*words):
            return run("nsenter", f"--net={host.network}", "redis-cli", "-p", 7379, *words).strip()

        for words, reply in ((["SET", "greeting", "hello"], "OK"), (["GET", "greeting"], "hello")):
            node = self.site.start(host, mounts=mounts)
            wait_until(lambda: self.site.start(host, ["status", "--ready"]).wait() == 0, "the node to be ready", step_s=0.1)
            self.assertEqual(from_inside(*words), reply)
            with socket.create_connection((host.address, 7379), timeout=30) as outside:
                self.assertIn(b"-DENIED", outside.recv(4096))  # it has no password
            self.assertEqual(node.stop(), 0)
        self.assertEqual({file.stat().st_uid for file in mounts[0][0].iterdir()}, {self.image.user})
        self.assertIn("--from", self.assert_succeeds(self.site.start(host, ["restore", "--help"])))

    def test_schedules_have_time_zones(self):
        [target] = self.image.config["Volumes"]
        host = Host("alone")
        self.site.start(host, mounts=[(self.site.image_volume("data", target), target, True)])
        wait_until(lambda: self.site.start(host, ["status", "--ready"]).wait() == 0, "the node to be ready", step_s=0.1)
        self.assertIn("T09:00:00+05:30", self.assert_succeeds(self.site.start(host, ["cron", "preview", "0 9 * * *", "--time-zone", "Asia/Kolkata"])))

    def test_it_has_the_modules_of_iconv(self):
        self.assertTrue(list(self.image.root.glob("usr/lib/*/gconv/UTF-16.so")))

    def test_both_archive_formats_describe_the_same_image(self):
        seen = [json.loads(run("skopeo", "inspect", "--config", f"{kind}:{self.image.archive}")) for kind in ("oci-archive", "docker-archive")]
        self.assertEqual(seen[0], seen[1])
        # A copy reads every layer and compares it with its digest.
        run("skopeo", "--insecure-policy", "copy", f"docker-archive:{self.image.archive}:{self.image.name}", f"dir:{self.folder}/copy")

    def test_it_has_the_public_authorities_and_the_licences(self):
        self.assertGreater((self.image.root / "etc/ssl/certs/ca-certificates.crt").read_text().count("\n-----BEGIN CERTIFICATE"), 100)
        licences = self.image.root / "usr/share/doc/coterie/licences"
        self.assertLessEqual({"libc6", "libjemalloc2", "liblua5.1-0-dev", "ca-certificates", "SOURCES"}, set(os.listdir(licences)))
        self.assertIn("libc6 glibc=", (licences / "SOURCES").read_text())

    def test_another_server_can_take_the_place_of_the_built_one(self):
        archive = run(SOURCE / "dist/image", BUILD, f"{self.folder}/other", "/bin/echo").strip()
        layer = json.loads(run("tar", "-xOf", archive, "manifest.json"))[0]["Layers"][1]
        run("tar", "-xf", archive, "-C", f"{self.folder}/other", layer)
        run("tar", "-xf", f"{self.folder}/other/{layer}", "-C", f"{self.folder}/other")
        self.assertEqual(run(f"{self.folder}/other/usr/bin/coterie", "hello"), "hello\n")

    def test_the_same_programs_give_the_same_archive(self):
        again = run(SOURCE / "dist/image", BUILD, self.folder, umask=0o077, env={**os.environ, "TZ": "Asia/Tokyo"}).strip()
        self.assertTrue(filecmp.cmp(again, self.image.archive, shallow=False))


class TheTarball(unittest.TestCase):
    """In a root with nothing but the tarball, /proc, /dev/null and /etc/hosts; or in that of another distribution, named by COTERIE_OTHER_ROOT."""

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-tarball-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.root = folder / "root"
        cls.root.mkdir()
        cls.mount("-t", "tmpfs", "empty", cls.root)
        if other := os.environ.get("COTERIE_OTHER_ROOT"):
            for part in ("upper", "work"):
                (cls.root / part).mkdir()
            cls.mount("-t", "overlay", "other", "-o", f"lowerdir={other},upperdir={cls.root}/upper,workdir={cls.root}/work", cls.root)
        for part in ("proc", "dev", "etc", "tmp", "srv", "unpacked", "commands"):
            (cls.root / part).mkdir(exist_ok=True)
        (cls.root / "dev/null").touch()
        cls.mount("-t", "proc", "proc", cls.root / "proc")
        cls.mount("--bind", "/dev/null", cls.root / "dev/null")
        (cls.root / "etc/hosts").write_text("127.0.0.1 localhost db.test\n")
        run("tar", "-xf", run(SOURCE / "dist/tarball", BUILD, folder).strip(), "--strip-components=1", "-C", cls.root / "unpacked")
        (cls.root / "commands/coterie").symlink_to("/unpacked/bin/coterie")

    @classmethod
    def mount(cls, *words):
        run("mount", *words)
        cls.addClassCleanup(run, "umount", "--lazy", words[-1])

    def coterie(self, *words, program="coterie", code=0):
        done = subprocess.run([shutil.which("unshare"), f"--root={self.root}", "--wd=/srv", program, *words], env={"PATH": "/commands"},
                              capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_a_cluster_runs_with_the_bundled_libraries_alone(self):
        self.coterie("up", "--detach", "--data", "plain")
        self.addCleanup(self.coterie, "down", "--data", "plain")
        self.assertTrue(redis.Redis("127.0.0.1", 7379).set("greeting", "hello"))
        for node in json.loads(self.coterie("status", "--url", "redis://db.test:7379", "--json"))["nodes"]:
            process = pathlib.Path(f"/proc/{node['pid']}")
            self.assertEqual((process / "comm").read_text(), "coterie\n")
            libraries = [line for line in (process / "maps").read_text().splitlines() if ".so" in line]
            self.assertEqual([line for line in libraries if "/unpacked/lib/coterie/" not in line], [])
            self.assertTrue(libraries)
        self.coterie("backup", "--url", "redis://db.test:7379", "--to", "backup")
        self.coterie("backup", "verify", "--from", "backup")

    def test_it_trusts_the_authorities_of_a_system_that_keeps_them_elsewhere(self):
        self.coterie("up", "--detach", "--nodes", "1", "--tls", "--data", "secure")
        self.addCleanup(self.coterie, "down", "--data", "secure")
        (self.root / "etc/ssl/certs/ca-certificates.crt").unlink(missing_ok=True)
        self.assertIn("is not trusted", self.coterie("status", "--url", "rediss://localhost:7379", code=69))
        (self.root / "etc/pki/tls/certs").mkdir(parents=True, exist_ok=True)
        shutil.copy(self.root / "srv/secure/certs/ca.crt", self.root / "etc/pki/tls/certs/ca-bundle.crt")
        self.coterie("status", "--url", "rediss://localhost:7379")

    def test_the_tools_start_nodes_with_the_disk_shim(self):
        self.coterie("torture", "--nodes", "3", "--seconds", "2", "--clients", "2", "--faults", "kill,sync")

    def test_a_link_named_redis_server_starts_the_stand_in(self):
        (self.root / "commands/redis-server").symlink_to("/unpacked/bin/coterie")
        self.assertIn("0.0.0.0:7000", self.coterie("--port", "7000", "--check-config", program="redis-server"))

    def test_it_converts_text_with_its_own_modules(self):
        (self.root / "srv/wide.toml").write_text('node = 1\ndata = "wide"\n', encoding="utf-16")
        self.assertIn("data in wide", self.coterie("serve", "--check-config", "--config", "wide.toml"))

    def test_a_copy_of_the_launcher_alone_says_what_is_missing(self):
        shutil.copy(self.root / "unpacked/bin/coterie", self.root / "srv")
        self.assertIn("symbolic link", self.coterie("--version", program="/srv/coterie", code=69))

    def test_every_library_has_its_licence(self):
        licences = set(os.listdir(self.root / "unpacked/share/doc/coterie/licences"))
        self.assertLessEqual({"libc6", "libjemalloc2", "libstdc++6", "libzstd1", "liblua5.1-0-dev", "common-licenses", "SOURCES"}, licences)


if __name__ == "__main__":
    enter_own_namespaces()
    unittest.main()
