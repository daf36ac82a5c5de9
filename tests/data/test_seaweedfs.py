"""docs/data/large-files.md: SeaweedFS with its metadata in Coterie, run with the page's own configuration and commands. Only the ports differ."""

import base64
import hashlib
import http.client
import itertools
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import urllib.request

from harness import PATIENCE_S, ROOT, Background, ClusterTest, free_ports, wait_until

WEED = pathlib.Path(os.environ.get("COTERIE_ENGINES", "")) / "seaweedfs/bin/weed"
PATIENCE = 4 * PATIENCE_S
MASTER, FILER = "9333", "8888"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def md5(content):
    return base64.b64encode(hashlib.md5(content).digest()).decode()


class LargeFiles(ClusterTest):
    def setUp(self):
        self.coterie = self.cluster()
        self.folder = self.coterie.directory / "seaweedfs"
        self.folder.mkdir()
        self.environment = {"PATH": f"{WEED.parent}:{os.environ['PATH']}", "HOME": str(self.folder), "TMPDIR": str(self.folder)}
        page = (ROOT / "docs/data/large-files.md").read_text()
        self.ports = {port: free_ports(2) for port in re.findall(r" -port=(\d+)", page)}  # for HTTP and gRPC
        page = re.sub(r" -port=(\d+)", lambda found: " -port={} -port.grpc={}".format(*self.ports[found[1]]), page)
        page = page.replace(f"-master=127.0.0.1:{MASTER}", "-master=127.0.0.1:{}.{}".format(*self.ports[MASTER]))
        page = page.replace(f"127.0.0.1:{FILER}", f"127.0.0.1:{self.ports[FILER][0]}")
        page = re.sub(r'"127.0.0.1:(\d+)"', lambda found: f'"127.0.0.1:{self.coterie[int(found[1]) - 7378].resp_port}"', page)
        (self.folder / "filer.toml").write_text(re.search(r"```toml\n(.*?)```", page, re.DOTALL)[1])
        start, (self.put, self.list, self.get), (self.repair,) = (block.splitlines() for block in re.findall(r"```sh\n(.*?)```", page, re.DOTALL))
        self.racks, self.repairer = {}, None
        self.shell(start[0])
        for line in start[1:]:
            self.launch(shlex.split(line.removesuffix("&")))
        wait_until(lambda: len(self.volumes_by_rack()) == 4, "four racks", PATIENCE, 0.1)

    def launch(self, words):
        process = self.spawn("setpriv", "--pdeathsig=KILL", *words, cwd=self.folder, env=self.environment, log=self.folder / "log")
        if words[1] == "volume":
            self.racks[next(word[6:] for word in words if word.startswith("-rack="))] = process

    def tearDown(self):
        if self._failed():
            sys.stderr.write((self.folder / "log").read_text(errors="replace")[-8000:])

    def shell(self, line):
        """What it prints, in a list; or None if it fails."""
        done = subprocess.run(line, shell=True, cwd=self.folder, env=self.environment, capture_output=True, timeout=PATIENCE)
        return None if done.returncode else [done.stdout]

    def request(self, server, path, content=None):
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports[server][0]}/{path}", content, method="PUT" if content else "GET")
        try:
            with HTTP.open(request, timeout=PATIENCE) as reply:
                return reply.read()
        except http.client.HTTPException as error:
            raise OSError(error) from error

    def volumes_by_rack(self):
        centers = json.loads(self.request(MASTER, "vol/status"))["Volumes"]["DataCenters"] or {}
        return {rack: {volume["Id"] for volumes in servers.values() for volume in volumes or []}
                for racks in centers.values() for rack, servers in racks.items() if servers}

    def listing(self):
        printed = self.shell(self.list)
        return {entry["FullPath"]: entry for entry in (printed and json.loads(printed[0])["Entries"]) or []}

    def racks_of_chunks(self):
        by_rack = self.volumes_by_rack()
        return [{rack for rack in by_rack if chunk["fid"]["volume_id"] in by_rack[rack]} for chunk in self.listing()["/raw/events.csv"]["chunks"]]

    def check_read(self, content):
        wait_until(lambda: self.shell(self.get), "the file to be read", PATIENCE)
        self.assertEqual(md5((self.folder / "copy.csv").read_bytes()), md5(content))
        (self.folder / "copy.csv").unlink()

    def lose_rack(self, rack):
        self.racks[rack].kill()
        self.racks[rack].wait()
        wait_until(lambda: rack not in self.volumes_by_rack(), "the master to notice the lost rack", PATIENCE, 0.1)

    def put_list_and_get(self, content):
        (self.folder / "events.csv").write_bytes(content)
        wait_until(lambda: self.shell(self.put), "the first upload", PATIENCE, 0.2)
        entry = self.listing()["/raw/events.csv"]
        self.assertEqual((entry["FileSize"], entry["Md5"], len(entry["chunks"])), (len(content), md5(content), 3))
        self.check_read(content)
        self.assertLess(0, self.coterie[1].client().strlen("files:/raw/events.csv"))
        wait_until(lambda: all(len(racks) == 3 for racks in self.racks_of_chunks()), "three racks for each chunk", PATIENCE, 0.1)

    def lose_the_leader_during_uploads(self):
        acknowledged, numbers = {}, itertools.count()

        def upload(stop):
            while not stop.is_set() and len(acknowledged) < 900:  # one page of the listing
                path, content = f"raw/part-{next(numbers)}", os.urandom(20_000)
                try:
                    self.request(FILER, path, content)
                    acknowledged[path] = md5(content)
                    if len(acknowledged) >= 30 and next(kills) == 0:  # the other threads are in the middle of theirs
                        leader.kill()
                        count_at_kill.append(len(acknowledged))
                except OSError:
                    stop.wait(0.05)

        leader, kills, count_at_kill = self.coterie.leader(), itertools.count(), []
        with Background(upload), Background(upload), Background(upload):
            wait_until(lambda: count_at_kill and len(acknowledged) >= min(900, count_at_kill[0] + 30), "uploads after the leader's death", PATIENCE)
        wait_until(lambda: {f"/{path}" for path in acknowledged} <= self.listing().keys(), "every acknowledged file to be listed", PATIENCE, 0.2)
        listed = self.listing()
        for path, digest in acknowledged.items():
            self.assertEqual((listed[f"/{path}"]["Md5"], md5(self.request(FILER, path))), (digest, digest), path)

    def keep_repairing(self):
        """The command waits for 15 s before it copies, and again afterwards. So it runs beside the rest of the test."""
        if self.repairer is None or self.repairer.poll() is not None:
            with open(self.folder / "log", "ab") as log:
                self.repairer = subprocess.Popen(self.repair, shell=True, cwd=self.folder, env=self.environment, stdout=log, stderr=log, start_new_session=True)
            self.addCleanup(lambda one=self.repairer: one.poll() is None and (os.killpg(one.pid, signal.SIGKILL), one.wait()))
        return True

    def test_files_outlive_a_rack_and_coteries_leader(self):
        content = os.urandom(10 << 20)
        self.put_list_and_get(content)
        first, second, third = sorted(self.racks_of_chunks()[0])
        self.lose_rack(first)
        self.assertEqual(self.racks_of_chunks()[0], {second, third})
        self.check_read(content)
        wait_until(lambda: self.request(FILER, "raw/later", b"while a rack is lost"), "an upload to the remaining racks", PATIENCE, 0.2)
        self.keep_repairing()
        self.lose_the_leader_during_uploads()
        wait_until(lambda: self.keep_repairing() and all(len(racks) == 3 for racks in self.racks_of_chunks()), "three copies again", 2 * PATIENCE, 0.5)
        # The first chunk now has to come from its new copy.
        self.lose_rack(second)
        self.lose_rack(third)
        self.check_read(content)


if __name__ == "__main__":
    if not WEED.exists():
        print(f"skipped: {WEED} is missing; ./dev test --tier data installs it")
        sys.exit(77)
