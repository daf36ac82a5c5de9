"""The feature that keeps the data in a second cluster."""

import subprocess

import redis

from feature import Feature
from harness import PATIENCE_S, wait_until


class Standby(Feature):
    def __init__(self, stage):
        super().__init__(stage)
        self.log = self.folder / "log"
        self.cluster = self.follower = None
        self.test.addCleanup(self._kill_follower)

    def set_up(self):
        """creates a standby of one node, and starts its follower"""
        stage, primary = self.stage, self.stage.cluster
        self._kill_follower()
        if self.cluster:
            self.cluster.close()
        self.cluster = self.test.cluster(1, start=False)
        self.cluster.flags = ["--peer-listen", self.cluster[1].peer_address()]  # or it would refuse certificates for peers
        login = primary.client_options.copy()
        user, password = login.pop("username", None), login.pop("password", None)
        self.cluster.client_options, self.cluster.https = login, primary.https
        self.cluster.wait_ready([stage.start(self.cluster[1])])
        if user:
            self.cluster[1].client().execute_command("ACL", "SETUSER", user, "on", f">{password}", "~*", "&*", "+@all")
            self.cluster[1].client().execute_command("ACL", "SETUSER", "default", "off")  # a standby needs the primary's safeguards
        self.cluster.client_options = primary.client_options
        wait_until(lambda: not user or self.cluster[1].status()["members"][0]["protection"].get("login"), "the standby to report its password")
        self.made_for = self._settings()
        stage.coterie("standby", "create", *self._direction(stage.nodes[0], self.cluster[1]))
        self._follow(stage.nodes[0], self.cluster[1])

    def exercise(self):
        """switches to the standby, writes there, and switches back"""
        self._renew_if_outdated()
        here, there = self.stage.nodes[0], self.cluster[1]
        self._switch(here, there)
        self.stage.check_acknowledged(self.stage.app(there))
        self.stage.order(self.stage.app(there), 10)
        self._switch(there, here)

    def check(self):
        """the standby has the same keys and values, shows them to the application's user, and refuses its writes"""
        self._renew_if_outdated()
        stage, node = self.stage, self.cluster[1]

        def has_caught_up():
            self.test.assertIsNone(self.follower.poll(), self.log.read_text())
            return stage.content(node.client()) == stage.content()

        wait_until(has_caught_up, "the standby to equal the primary", step_s=0.1)
        stage.check_acknowledged(stage.app(node))
        self.test.assertRaisesRegex(redis.ReadOnlyError, "is a standby", stage.app(node).set, "shop:x", 1)

    def _settings(self):
        return self.stage.cluster, list(self.stage.cluster.login_flags)

    def _renew_if_outdated(self):
        """A follower keeps up with members and shards by itself, but not with a restored cluster or a new login."""
        if self.made_for != self._settings():
            self.set_up()
        if self.stage.nodes[0].status()["feature_level"] > self.cluster[1].status()["feature_level"]:
            self.cluster[1].client().config_set("feature-level-max", 0)  # the primary's upgrade is finished

    def _direction(self, source, target):
        return "--from", source.url(), "--url", target.url(), *self.stage.cluster.login_flags

    def _follow(self, source, target):
        with open(self.log, "w") as log:
            # A feature that is set up later does not protect the standby.
            command = self.stage.command_line("standby", "follow", "--interval", "100ms", "--drop-safeguards", "all", *self._direction(source, target))
            self.follower = subprocess.Popen(command, stdout=log, stderr=log)
        wait_until(lambda: self.follower.poll() is not None or "is up to date" in self.log.read_text(), "the first round of the follower")

    def _switch(self, source, target):
        self.stage.coterie("standby", "switch", *self._direction(source, target))
        self.test.assertEqual(self.follower.wait(PATIENCE_S), 0, self.log.read_text())
        self._follow(target, source)

    def _kill_follower(self):
        if self.follower:
            self.follower.kill()
            self.follower.wait()
