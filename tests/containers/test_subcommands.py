"""Every subcommand does real work inside the image, with only those folders writable that the image itself opens to its user."""

import os
import re
import shlex
import subprocess
import unittest

from runtime import Host, ImageTest, enter_own_namespaces, run
from harness import wait_until

NOT_IN_THE_IMAGE = "sim", "torture", "check", "lab", "exercise", "algorithm"
CHILD = "-- coterie quote done"


class Subcommands(ImageTest):
    def setUp(self):
        super().setUp()
        self.host, self.used = Host("alone"), set()
        open_to_all = [f"/{path}" for path in ("tmp", "var/tmp") if (self.image.root / path).exists()]
        self.mounts = [(self.site.image_volume(place, path), path, True) for place, path in enumerate([*self.image.config["Volumes"], *open_to_all])]
        self.volume = self.mounts[0][0]

    def start(self, line, mounts=()):
        self.used.add(line.split()[0])
        return self.site.start(self.host, shlex.split(line), mounts=[*self.mounts, *mounts])

    def expect(self, line, text="", codes=(0,), inside=None, mounts=()):
        if inside:
            self.used.add(line.split()[0])
            code, output = inside.execute("/usr/bin/coterie", *shlex.split(line))
        else:
            container = self.start(line, mounts)
            code, output = container.wait(), container.output()
        self.assertTrue(code in codes and text in output, f"`coterie {line}` has ended with {code}:\n{output}")
        return output

    def redis_cli(self, port, *words):
        return run("nsenter", f"--net={self.host.network}", "redis-cli", "-p", port, *words).strip()

    def import_from_redis(self):
        """More than a backup's verification keeps in memory."""
        log = self.folder / "redis.log"
        source = self.enterContext(subprocess.Popen(["nsenter", f"--net={self.host.network}", "redis-server", "--bind", "127.0.0.1", "--save", "",
                                                     "--dir", self.folder, "--logfile", log, "--repl-diskless-sync-delay", "0"]))
        self.addCleanup(source.kill)
        wait_until(lambda: "Ready to accept" in log.read_text(), "Redis")
        self.redis_cli(6379, "EVAL", "for i = 1, 200 do redis.call('SET', i, (i .. ' '):rep(30000)) end", 0)
        self.expect("import --from redis://127.0.0.1:6379")
        self.assertEqual(self.redis_cli(7379, "DBSIZE"), "200")

    def use_the_recipes(self):
        for line in "lock a", "elect a", "barrier a --count 1", "limit a --rate 5/s", "cache a --ttl 1m", "breaker a":
            self.expect(f"{line} {CHILD}", "done")
        self.expect("quote SET a 'b c'", '"b c"')
        self.expect("recipes load")
        job = self.expect("queue put jobs x").strip()
        self.expect(f"queue work jobs --until-empty {CHILD}")
        self.expect(f"queue result jobs {job}", "done")
        self.expect("cron add nightly '0 3 * * *' --time-zone Europe/Oslo")
        service = self.start("service run db --address 127.0.0.1:7400 --rise 1 --linger 1ms -- coterie serve --listen 127.0.0.1:7400 --http off --data offered")
        wait_until(lambda: self.start("service pick db").wait() == 0, "the instance to be offered", step_s=0.2)
        self.assertEqual(service.stop(), 0)

    def process_data(self):
        (self.volume / "people.csv").write_text("id,name\n1,Ann\n")
        self.expect("pipe --from people.csv --key-field id --to-prefix person: --once")
        self.assertEqual(self.redis_cli(7379, "HGET", "person:1", "name"), "Ann")
        self.expect("pipe --from 'person:*' --to exported --snapshot")
        job = "mapreduce --input people.csv --mapper 'mapfile; echo word' --reducer 'read line; echo $line' --output"
        self.expect(f"{job} none", "sh", codes=[1])
        # Its programs are shell commands, so it needs an image that adds a shell.
        shell = [(os.path.realpath(path), path, False) for path in ["/bin/bash", *re.findall(r"=> (\S+)", run("ldd", "/bin/bash"))]]
        self.expect(f"{job} words", mounts=shell)
        self.assertEqual((self.volume / "words/part-00000").read_text().strip(), "word")

    def keep_a_standby(self):
        url = "--url redis://127.0.0.1:7401"
        standby = self.start("serve --listen 127.0.0.1:7401 --http off --data standby")
        wait_until(lambda: self.start(f"status --ready {url}").wait() == 0, "the standby to be ready", step_s=0.2)
        self.expect(f"standby create --from redis://127.0.0.1:7379 {url}", "is a standby")
        follower = self.start(f"standby follow --from redis://127.0.0.1:7379 {url}")
        wait_until(lambda: "up to date" in follower.output(), "the first copy")
        self.assertEqual(self.redis_cli(7401, "DBSIZE"), "200")
        self.assertEqual((follower.stop(), standby.stop()), (0, 0))

    def operate_a_node(self):
        node = self.start("serve --data node --tiering yes --audit-log audit.log")
        wait_until(lambda: self.start("status --ready").wait() == 0, "the node to be ready", step_s=0.2)
        self.import_from_redis()
        self.expect("export --for redis-7.0 --to dump.rdb", "200 keys")
        self.expect("backup --to backup --verify")
        self.expect("backup list --from backup")
        self.expect("backup verify --from backup")
        self.expect("restore --from backup --data restored", "restored 200 keys")
        self.keep_a_standby()
        self.use_the_recipes()
        self.process_data()
        self.expect("bench --clients 1 --duration 200ms")
        self.assertEqual(node.stop(), 0)
        self.expect("audit verify audit.log")
        self.expect("recover --data node --accept-loss")
        self.expect("stand-in --port 7000 --check-config", "is good")
        self.expect("certs create")

    def operate_a_local_cluster(self):
        up = self.start("up --relay")
        wait_until(lambda: "\nready\n" in up.output(), "the cluster to be ready")
        self.expect("doctor --data other --url 127.0.0.1", "majority", codes=[0, 1])  # 1: it dislikes this machine
        for line in "member list", "drain 3", "drain 3 --undo", "shard list", "logs 1", "link delay 1ms", "kill leader":
            self.expect(line, inside=up)
        self.expect("down", codes=[0, -9], inside=up)  # the container ends with its first process
        self.assertEqual(up.wait(), 0)
        self.expect("demo")

    def test_all(self):
        self.operate_a_node()
        self.operate_a_local_cluster()
        for name in NOT_IN_THE_IMAGE:
            self.expect(name, "needs the program coterie-tools", codes=[69])
        listed = re.findall(r"(?m)^  ([a-z-]+)  ", self.expect("--help"))
        self.assertEqual(set(listed), self.used - {"--help"})


if __name__ == "__main__":
    enter_own_namespaces()
    unittest.main()
