"""The features that take the data out of a cluster, and into a new one: backup and restore."""

import json
import shlex
import subprocess

from feature import Feature, Refused
from harness import PATIENCE_S, wait_until


def restored_cluster(stage, count, *source):
    """A cluster that is not started yet, and is reached like the present one; and the report of `coterie restore`."""
    new, old = stage.test.cluster(count, start=False), stage.cluster
    new.client_options, new.login_flags, new.https = old.client_options, old.login_flags, old.https
    return new, json.loads(stage.coterie("restore", "--from", *source, "--data", new[1].data, "--json"))


class Backup(Feature):
    def __init__(self, stage):
        super().__init__(stage)
        self.place, self.log = self.folder / "place", self.folder / "log"
        self.process = None
        self.test.addCleanup(self._kill)

    def set_up(self):
        """starts a continuous backup"""
        self._start()

    def exercise(self):
        """kills the node that it reads from"""
        node = self.stage.nodes[0]
        node.kill()
        self.stage.cluster.leader()
        self.stage.start(node)
        self.stage.cluster.wait_ready()

    def check(self):
        """the backup passes `verify`, and a node that is restored from it has all acknowledged writes"""
        self._finish()
        self.stage.coterie("backup", "verify", "--from", self.place, *self.stage.access())
        newest = max(self.place.glob("*/manifest")).parent.name  # the place may also have the cluster from which this one was restored
        copy, _ = restored_cluster(self.stage, 1, self.place, "--chain", newest)
        copy.flags = ["--peer-listen", copy[1].peer_address()]  # or it would refuse certificates for peers
        copy.wait_ready([self.stage.start(copy[1])])
        self.stage.check_acknowledged(self.stage.app(copy[1]))
        copy.close()
        self.set_up()

    def _settings(self):
        return self.stage.cluster, self.stage.command_line("backup", *self.stage.cluster.login_flags)

    def _heads(self):
        return {path: path.read_bytes() for path in self.place.glob("*/head")}

    def _start(self):
        heads = self._heads()
        self.stage.write()
        self.started_with = self._settings()
        command = self.stage.command_line("backup", "--to", self.place, "--continuous", "--interval", "200ms", *self.stage.access())
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        wait_until(lambda: self.process.poll() is not None or self._heads() != heads, "the first round of the backup")
        if self.process.poll() is not None:
            raise Refused(self.log.read_text())

    def _finish(self):
        if self.started_with != self._settings():  # it follows members by itself, but not a new cluster, login or key
            self._kill()
            self._start()
        self.process.terminate()
        self.test.assertEqual(self.process.wait(PATIENCE_S), 0, self.log.read_text())

    def _kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class Restore(Feature):
    under_load = False

    def set_up(self):
        """takes a first backup"""
        self.token = 0
        self._back_up()

    def exercise(self):
        """makes a mistake, and replaces the cluster with one that is restored to the moment before"""
        stage = self.stage
        stage.app().delete("shop:mistake")
        moment = self._choose_moment()
        self.token = self._set_with_token("shop:mistake")
        self._back_up()
        new, report = restored_cluster(stage, 3, self.folder, *moment)
        stage.kill_all()
        stage.cluster = new
        stage.start_all()
        for node in stage.members:
            new.wait_joined(node)
        for command in report.get("shard_with", []):
            stage.coterie(*shlex.split(command)[1:], *stage.access())

    def check(self):
        """the mistake is gone, and fencing tokens keep rising"""
        self.test.assertFalse(self.stage.app().exists("shop:mistake"))
        earlier, self.token = self.token, self._set_with_token("shop:lock")
        self.test.assertGreater(self.token, earlier)

    def _back_up(self):
        return json.loads(self.stage.coterie("backup", "--to", self.folder, "--json", *self.stage.access()))

    def _choose_moment(self):
        """Returns the flags with which a restore comes back to the present."""
        self._back_up()
        self.stage.write()
        if self.stage.admin().info("sharding"):  # only the moments of its backups can be restored
            return "--at", f"index:{self._back_up()['index']}"
        moment = self._log_time_ms() + 1
        wait_until(lambda: self._log_time_ms() > moment, "the moment to pass")
        return "--at", moment

    def _log_time_ms(self):
        seconds, microseconds = map(int, self.stage.app().eval("redis.call('del', KEYS[1]) return redis.call('time')", 1, "shop:mistake"))
        return seconds * 1000 + microseconds // 1000

    def _set_with_token(self, key):
        client = self.stage.app()
        client.set_response_callback("SET", int)
        return client.execute_command("SET", key, self.stage.marker, "TOKEN")
