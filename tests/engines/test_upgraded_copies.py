"""The standby and the backup that version 0.5 has begun go on as jobs of this version (docs/operate/jobs.md).

COTERIE_RELEASED_0_5 names that version's program. Without it, the program is built from the git history into COTERIE_ENGINES, once.
"""

import json
import subprocess

from test_upgrade import RELEASE_LEVEL, released_program
from harness import BINARY, ClusterTest, wait_for_job, wait_until


class UpgradedCopies(ClusterTest):
    def start_old(self):
        cluster = self.cluster(1, start=False)
        cluster.binary = self.old
        cluster[1].start("--feature-level-max", str(RELEASE_LEVEL))
        cluster.wait_ready()
        return cluster

    def run_old(self, *words):
        subprocess.run([self.old, *map(str, words)], check=True, capture_output=True)

    def upgrade(self, cluster, *flags):
        cluster[1].terminate()
        cluster.binary = BINARY
        cluster[1].start(*flags)
        cluster.wait_ready()

    def chains(self):
        return json.loads(self.coterie("backup", "list", "--from", self.folder / "backup", "--json"))["chains"]

    def test_they_go_on_and_switch(self):
        self.old = released_program()
        east, west = self.start_old(), self.start_old()
        pair, place = ("--from", east[1].url(), "--url", west[1].url()), self.folder / "backup"
        east[1].client().mset({"kept": 1, "deleted": 1})
        self.run_old("standby", "create", *pair)
        follower = self.spawn(self.old, "standby", "follow", *pair, log=self.folder / "follow.log")
        wait_until(lambda: west[1].client().exists("kept", "deleted") == 2, "the old program's copy")
        self.run_old("backup", "--url", east[1].url(), "--to", place)
        [first] = self.chains()
        follower.terminate()
        follower.wait()
        east[1].client().delete("deleted")

        self.upgrade(west, "--standby-of", east[1].url())
        self.upgrade(east, "--backup-to", str(place))
        wait_for_job(west, "standby"), wait_for_job(east, "backup")
        east[1].client().set("new", 2)
        wait_until(lambda: west[1].client().mget("kept", "deleted", "new") == ["1", None, "2"], "the job's copy")
        wait_until(lambda: "2" in self.coterie("backup", "show", "--from", place, "--name", "new", code=None).split('"'), "the job's backup")
        self.assertIn(first["chain"], [chain["chain"] for chain in self.chains()])
        self.assertIn("DEL by default deleted 'deleted'", self.coterie("backup", "history", "--from", place, "--name", "deleted"))
        self.coterie("standby", "switch", *pair)
        west[1].client().set("newest", 3)
        wait_until(lambda: east[1].client().get("newest") == "3", "the copy in the other direction")
