"""The image that replaces Redis' own, with what a Compose file gives that one."""

import os
import signal
import socket
import unittest

from runtime import Host, ImageTest, enter_own_namespaces, run
from harness import PATIENCE_S, RedisServer, wait_until
import redis


class StandInImage(ImageTest):
    image_flags = ("--stand-in",)

    def serve(self, host, volume, arguments=None):
        container = self.site.start(host, arguments, mounts=[(volume, "/data", True)])
        wait_until(lambda: "Ready to accept connections" in container.output() or not container.running(), "the start")
        return container

    def test_it_takes_over_the_volume_the_port_and_the_health_check(self):
        old, host, volume = RedisServer(), Host("redis"), self.folder / "data"
        self.addCleanup(old.close)
        wait_until(lambda: redis.Redis(port=old.port).set("visits", 1) and redis.Redis(port=old.port).save(), "Redis to save")
        run("install", "-D", "-m", "600", f"{old.directory}/dump.rdb", volume / "dump.rdb")
        (volume / "notes.txt").touch()
        for visits in (2, 3):
            container = self.serve(host, volume)
            self.assertEqual(redis.Redis(host.address, 6379).incr("visits"), visits)
            self.assertEqual(container.execute("/bin/sh", "-c", "redis-cli ping | grep PONG"), (0, "PONG\n"))
            container.stop(signal.SIGKILL)
        self.assertEqual([os.stat(volume / name).st_uid for name in ("dump.rdb.coterie", "notes.txt")], [999, 0])

    def test_the_forms_of_a_command(self):
        host = Host("redis")
        for number, command in enumerate((["--requirepass", "secret"], ["valkey-server", "--save", "", "--requirepass", "secret"],
                                          ["sh", "-c", "exec redis-server --appendonly yes --requirepass secret"])):
            container = self.serve(host, self.site.image_volume(number, "/data"), command)
            self.assertRaises(redis.AuthenticationError, redis.Redis(host.address, 6379).ping)
            self.assertTrue(redis.Redis(host.address, 6379, password="secret").ping())
            self.assertEqual(container.stop(), 0)

    def test_it_takes_over_the_volume_the_files_and_the_variables_of_bitnami(self):
        old, host, volume = RedisServer("--appendonly", "yes", "--appendfsync", "always"), Host("redis"), self.folder / "volume"
        self.addCleanup(old.close)
        wait_until(lambda: redis.Redis(port=old.port).set("visits", 1), "Redis to write")
        run("cp", "-r", old.directory, volume)
        (self.folder / "overrides.conf").write_text("timeout 700\n")
        # Mount points stay in the image's folder, where the other tests would find them.
        self.addCleanup(run, "rm", "-r", self.image.root / "bitnami", self.image.root / "opt/bitnami")
        container = self.site.start(host, ["/opt/bitnami/scripts/redis/run.sh", "--maxmemory", "100mb"],
                                    {"REDIS_PASSWORD": "secret", "REDIS_DISABLE_COMMANDS": "FLUSHDB,FLUSHALL"},
                                    [(volume, "/bitnami/redis/data", True),
                                     (self.folder / "overrides.conf", "/opt/bitnami/redis/mounted-etc/overrides.conf", False)])
        wait_until(lambda: "Ready to accept connections" in container.output() or not container.running(), "the start")
        self.assertRaises(redis.AuthenticationError, redis.Redis(host.address, 6379).ping)
        client = redis.Redis(host.address, 6379, password="secret")
        self.assertRaisesRegex(redis.ResponseError, "unknown command", client.flushall)
        self.assertEqual((client.incr("visits"), client.config_get("timeout", "maxmemory")), (2, {"timeout": "700", "maxmemory": str(100 << 20)}))
        self.assertEqual((os.stat(volume / "dump.rdb.coterie").st_uid, container.stop()), (1001, 0))

    def test_it_takes_the_file_and_the_flags_of_redis_stack(self):
        host, conf = Host("redis"), self.folder / "redis-stack.conf"
        conf.write_text("dir /elsewhere\ntimeout 700\n")
        self.addCleanup(run, "rm", self.image.root / "redis-stack.conf")
        container = self.site.start(host, None, {"REDIS_ARGS": "--requirepass secret"},
                                    [(self.site.image_volume("data", "/data"), "/data", True), (conf, "/redis-stack.conf", False)])
        wait_until(lambda: "Ready to accept connections" in container.output() or not container.running(), "the start")
        self.assertEqual(redis.Redis(host.address, 6379, password="secret").config_get("timeout", "dir"), {"timeout": "700", "dir": "/data"})
        self.assertEqual(container.stop(), 0)

    def test_protected_mode_can_be_asked_for(self):
        host = Host("redis")
        self.serve(host, self.site.image_volume("data", "/data"), ["--protected-mode", "yes"])
        with socket.create_connection((host.address, 6379), PATIENCE_S) as link:
            link.sendall(b"PING\r\n")
            self.assertIn(b"protected mode", link.recv(1000))


if __name__ == "__main__":
    enter_own_namespaces()
    unittest.main()
