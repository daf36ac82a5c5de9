"""The console in Chromium, served by real nodes: what it shows of a healthy cluster and of failures, to whom, and on which screens.

Screenshots go to the folder that COTERIE_SCREENSHOTS_TO names.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import tempfile
import types

import redis

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "picture"))
from browser import Browser  # noqa: E402
from harness import BINARY, PATIENCE_S, Background, ClusterTest, free_ports_for_up, get, run_program, wait_until  # noqa: E402

WIDE, NARROW = (1280, 1000), (360, 780)
MARKUP = "<img src=x onerror=document.title='run'><b>"
# The first line of each cell.
ROWS = """[...document.querySelectorAll('#nodes tbody tr')].map(row => [...row.cells].map(cell => {
  const copy = cell.cloneNode(true);
  copy.querySelectorAll('small').forEach(detail => detail.remove());
  return copy.textContent.trim();
}))"""
# What the picture says of each node and each link.
NODES = "Object.fromEntries([...document.querySelectorAll('#picture .node')].map(node => [node.dataset.node, node.firstChild.textContent.split(': ')[1]]))"
LINKS = "Object.fromEntries([...document.querySelectorAll('#picture .link')].map(link => [link.dataset.link, link.classList[1]]))"
# Lets the page see another answer than the node gives: CHANGE is a function that alters it.
FORGE = """{
  const real = globalThis.realFetch ??= fetch;
  globalThis.fetch = async (...request) => {
    const answer = await (await real(...request)).json();
    (CHANGE)(answer);
    return new Response(JSON.stringify(answer));
  };
}"""
# What leaves the screen, and the labels that leave their chart or their node.
CLIPPED = """[...document.querySelectorAll('body *')].filter(one => {
  const box = one.getBoundingClientRect(), around = (one.tagName === 'text' ? one.ownerSVGElement : document.documentElement).getBoundingClientRect();
  const card = one.tagName === 'text' && one.closest('.node')?.querySelector('.body').getBoundingClientRect();
  if (card && (box.left < card.left || box.right > card.right)) return true;
  return box.width > 0 && (box.left < around.left - 1 || box.right > Math.min(around.right, screen.width) + 1);
}).map(one => one.outerHTML.slice(0, 100))"""
# The lowest contrast of any text against its background, as WCAG 2 defines it.
CONTRAST = """(() => {
  const light = colour => colour.match(/[\\d.]+/g).slice(0, 3).map(part => part / 255)
    .map(part => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4)
    .reduce((sum, part, i) => sum + part * [0.2126, 0.7152, 0.0722][i], 0.05);
  const behind = one => getComputedStyle(one).backgroundColor === 'rgba(0, 0, 0, 0)' ? behind(one.parentElement) : getComputedStyle(one).backgroundColor;
  return Math.min(...[...document.querySelectorAll('main *, header *, #verdict *')].filter(one => [...one.childNodes].some(child => child.nodeType === 3))
    .map(one => light(getComputedStyle(one).color) / light(behind(one))).map(ratio => Math.max(ratio, 1 / ratio)));
})()"""


class PageTest(ClusterTest):
    path, screenshot_prefix = "/console", ""

    @classmethod
    def setUpClass(cls):
        if not shutil.which("chromium"):
            print("chromium is not installed")
            sys.exit(77)
        cls.browser = cls.enterClassContext(Browser())

    def open(self, node, login="", path=None):
        self.page = self.browser.page(f"http://{login}127.0.0.1:{node.http_port}{path or self.path}", *WIDE)
        self.addCleanup(self.page.close)
        self.shows("#which", f"node {node.number}")

    def text(self, selector):
        return self.page.run(f"document.querySelector({json.dumps(selector)})?.textContent ?? ''")

    def shows(self, selector, text):
        try:
            wait_until(lambda: text in self.text(selector), f"{selector} to show {text!r}", step_s=0.1)
        except AssertionError as failure:
            self.fail(f"{failure}. It shows {self.text(selector)[:2000]!r}")

    def look(self, name):
        """On each screen and in each scheme, everything fits and can be read."""
        for size, screen in ((NARROW, "narrow"), (WIDE, "wide")):
            self.page.resize(*size)
            self.page.run("scrollTo(0, 0)")
            for dark in (True, False):
                self.page.colours(dark)
                self.page.frames()
                self.assertEqual(self.page.run(CLIPPED.replace("screen.width", str(size[0]))), [], screen)
                self.assertGreaterEqual(self.page.run(CONTRAST), 4.5)
                if folder := os.environ.get("COTERIE_SCREENSHOTS_TO"):
                    self.page.screenshot(f"{folder}/{self.screenshot_prefix}{name}-{screen}-{'dark' if dark else 'light'}.png", whole=True)


class Console(PageTest):
    def becomes(self, script, expected):
        try:
            wait_until(lambda: self.page.run(script) == expected, "the page", step_s=0.1)
        except AssertionError:
            self.assertEqual(self.page.run(script), expected)

    def progress(self, kind):
        """The percentages of the tasks of that kind."""
        return self.page.run(f"[...document.querySelectorAll('#tasks [data-kind={kind}] b')].map(one => parseInt(one.textContent))")

    def zoned(self, zones, flags=(), shards=0):
        return self.cluster(len(zones), ["--fsync", "never", *flags], shards=shards, zones=zones)

    def test_the_groups_of_a_sharded_cluster(self):
        cluster = self.cluster(3, ["--fsync", "never"])
        self.open(cluster[1])
        self.assertTrue(self.page.run("document.getElementById('sharding').hidden"))
        self.assertEqual(cluster.shard("add", 2).returncode, 0)
        self.shows("#settled", "nothing is moving")
        self.assertEqual([row[4] for row in self.page.run(ROWS.replace("#nodes", "#groups"))], ["0", "8,192", "8,192"])
        cluster[3].kill()
        self.shows("#verdict", "Groups 2 and 3 have 2 of their 3 copies")
        self.shows("#groups", "3 (down)")
        self.look("groups")

    def test_a_sharded_cluster_that_loses_a_group(self):
        cluster = self.zoned(["north", "north", "south", "south", "west", "west"], shards=4)
        members = cluster[1].shard_list()["groups"][0]["members"]
        first, second = [node for node in cluster.nodes if node.number not in members][:2]
        self.open(first)
        self.shows("#figures", "Groups available4 of 4")
        chips = "Object.fromEntries([...document.querySelectorAll('#picture .leads')].map(chip => [chip.textContent, +chip.parentNode.dataset.node]))"
        wait_until(lambda: self.page.run(chips) == {str(group["id"]): group["leader"] for group in first.shard_list()["groups"]}, "the leaders", step_s=0.1)
        self.look("sharded")
        follower = next(one for one in members if one != self.page.run(chips)["2"])
        cluster[follower].kill()
        self.shows("#groups tbody tr:nth-child(2)", f"{follower} (down)")
        leader = wait_until(lambda: (one := first.shard_list()["groups"][0]["leader"]) != follower and one, "a leader")
        cluster[leader].kill()
        for node in first, second:
            self.open(node)
            self.shows("#groups tbody tr:nth-child(2)", f"{leader} (down)")
            self.assertRegex(self.text("#verdict"), r"Groups? 2\b[^:]* no leader: \w+ keys are unavailable")
            self.assertRegex(self.text("#figures"), r"Groups available[0-3] of 4\d+% of slots down")
            self.shows("#events", "are unavailable: there is no leader")
            self.shows(f"#picture [data-node='{leader}']", "unreachable")
            self.assertEqual(self.page.run(ROWS)[leader - 1][4:8], ["–"] * 4, "a dead node has no figures")
        self.look("lost-group")

    def test_every_node_shows_the_same_cluster(self):
        cluster = self.cluster(3, ["--fsync", "never"], witness=3)
        replica = cluster.join(read_replica=True)
        writer = cluster.leader().client()
        for number in range(1234):
            writer.set(number, "v")
        roles = {str(node.number): "follower, up" for node in cluster.nodes}
        roles.update({str(cluster.leader().number): "leader, up", "3": "witness, up", "4": "read replica, up"})
        for node in replica, cluster[3], cluster[1]:
            wait_until(lambda: 1200 <= sum(row[2] for row in json.loads(get(node, "/console.json")[1])["samples"]) <= 1600, "all writes, once", step_s=0.2)
            self.open(node)
            self.becomes(NODES, roles)
            self.becomes(LINKS, dict.fromkeys(["1-2", "1-3", "1-4", "2-3", "2-4", "3-4"], "up"))
            self.shows("#figures", "Keys1,234")
            self.shows("#events", "Node 4 has started")
            wait_until(lambda: all(re.fullmatch(r"\d+% [\d.]+ MiB [\d.]+ .iB free", " ".join(row[5:8])) for row in self.page.run(ROWS)),
                       "the processor, memory and disk of each node", step_s=0.1)
        self.look("witness")

    def test_the_past_of_a_dead_node_is_shown_although_nobody_has_looked(self):
        cluster = self.cluster(3, ["--fsync", "never"])
        writer = cluster[3].client()
        began = writer.info()["uptime_in_seconds"]
        wait_until(lambda: writer.set("k", "v") and writer.info()["uptime_in_seconds"] > began + 9, "some seconds of writes")
        cluster[3].kill()
        self.assertGreaterEqual(sum(row[2] > 0 for row in json.loads(get(cluster[1], "/console.json")[1])["samples"]), 2)
        self.open(cluster[1])
        self.shows("#period", "shaded where the readings of a node are missing")

    def up_with_relay(self):
        """Three nodes. Returns a function that runs a subcommand, one that opens a node's page, and the port of node 1."""
        folder, port = self.enterContext(tempfile.TemporaryDirectory(prefix="coterie-e2e-")), free_ports_for_up()

        def coterie(line):
            run_program(BINARY, *line.split(), cwd=folder, env={**os.environ, "COTERIE_URL": ""}, code=0)

        self.addCleanup(coterie, "down")
        coterie(f"up --detach --relay --port {port} -- --fsync never")
        return coterie, lambda number: self.open(types.SimpleNamespace(number=number, http_port=port + 99 + number)), port

    def test_a_snapshot_over_a_thin_link(self):
        coterie, open_at, port = self.up_with_relay()
        open_at(2)
        coterie("kill 3 --signal STOP")
        self.shows("#verdict", "Node 3 cannot be reached")
        first, second = (redis.Redis("127.0.0.1", one, socket_timeout=PATIENCE_S) for one in (port, port + 1))
        for number in range(24):  # more than the log keeps behind a snapshot, and than the link holds
            wait_until(lambda: first.set(number % 10, os.urandom(1 << 20)), "a write")
        for client in first, second:
            client.get("absent")
            client.save()
        coterie("link narrow 4mbit 3")
        coterie("kill 3 --signal CONT")
        self.shows("#tasks", "Snapshot to node 3")
        wait_until(lambda: any(0 < done < 100 for done in self.progress("snapshot")), "a part of it to arrive", step_s=0.1)

    def test_cut_links_and_a_frozen_node(self):
        coterie, open_at, _ = self.up_with_relay()
        whole = {"1-2": "up", "1-3": "up", "2-3": "up"}
        open_at(2)
        self.becomes(LINKS, whole)
        wait_until(lambda: [row[8][-1] for row in self.page.run(ROWS)] == ["s", "–", "s"], "the round trips to the others", step_s=0.1)
        coterie("link cut 1 3 --one-way")
        self.becomes(LINKS, {"1-2": "up", "3-1": "one-way", "2-3": "up"})
        self.shows("#verdict", "The link from node 1 to node 3 is cut, but the other direction works")
        self.look("one-way")
        coterie("link cut 1 3")
        for number in 1, 2:
            open_at(number)
            self.becomes(LINKS, {**whole, "1-3": "cut"})
        coterie("link cut 1")
        self.becomes(LINKS, {"1-2": "down", "1-3": "down", "2-3": "up"})
        self.shows("#picture .node.leader:not(.gone)", "leader, up")
        self.assertTrue(self.page.run("document.getElementById('blind-spots').hidden"))
        open_at(1)
        self.becomes(LINKS, {"1-2": "down", "1-3": "down", "2-3": "unknown"})
        self.shows("#blind-spots", "Node 1 has no contact with nodes 2 and 3, so it cannot tell")
        self.look("cut-off")
        coterie("link heal")
        self.becomes(LINKS, whole)
        coterie("kill 3 --signal STOP")
        self.shows("#picture [data-node='3']", "silent")
        coterie("kill 3 --signal CONT")
        self.becomes(LINKS, whole)

    def test_long_work_with_its_progress(self):
        cluster = self.cluster(3, ["--fsync", "never"], shards=2)
        client = cluster[1].client()
        for first in range(0, 20000, 1000):
            pipeline = client.pipeline(transaction=False)
            for number in range(first, first + 1000):
                pipeline.hset(f"book:{number}", "text", " ".join(f"w{number * word % 5003}" for word in range(30)))
            pipeline.execute()
        self.open(cluster[3])
        self.assertTrue(self.page.run("document.getElementById('running').hidden"))

        def build_again_and_again(stop):
            def is_built():
                info = client.execute_command("FT.INFO", MARKUP)
                return not int(info[info.index("indexing") + 1])

            while not stop.is_set():
                client.execute_command("FT.CREATE", MARKUP, "SCHEMA", "text", "TEXT")
                wait_until(lambda: stop.is_set() or is_built(), "the index", step_s=0.05)
                client.execute_command("FT.DROPINDEX", MARKUP)

        with Background(build_again_and_again):
            wait_until(lambda: any(0 < done < 100 for done in self.progress("index")) and MARKUP in self.text("#tasks"), "a half-built index", step_s=0.1)
        self.assertEqual(self.page.run("document.querySelectorAll('#tasks img').length"), 0)

        reader = cluster[2].client(single_connection_client=True, decode_responses=False)
        reader.execute_command("COTERIE", "BACKUP", "SNAPSHOT")
        self.shows("#tasks", "Backup through node 20 of 20,000 keys")
        for _ in range(5):
            reader.execute_command("COTERIE", "BACKUP", "NEXT")
        wait_until(lambda: any(0 < done < 100 for done in self.progress("backup")), "the backup to be half done", step_s=0.1)
        for words in ["set", "--rate", "200kb"], ["move", "0-3999", "3", "--no-wait"]:
            self.assertEqual((done := cluster.shard(*words)).returncode, 0, done.stderr)
        self.shows("#tasks", "Moving slots from group 2 to group 3")
        wait_until(lambda: any(0 < done < 100 for done in self.progress("move")), "the move to be half done", step_s=0.1)
        self.look("tasks")
        reader.connection.disconnect()
        self.assertEqual(cluster.shard("set", "--rate", "0").returncode, 0)
        self.becomes("document.getElementById('running').hidden", True)

    # A node refuses such names for zones, so only a peer that is out of order could bring them.
    def test_twenty_nodes_whose_zones_hold_markup(self):
        self.open(self.cluster(1)[1])
        self.shows("#verdict", "The node is ready")
        self.look("alone")
        self.page.run(FORGE.replace("CHANGE", """answer => {
          const ids = Array.from({length: 20}, (_, i) => i + 1), [own] = answer.members;
          const zones = [%s, "south", "west", "z".repeat(64)];
          const links = id => ids.filter(peer => peer !== id).map(peer => [peer, +(peer !== 7 && id * peer !== 3 * 19), +(peer !== 7), 0, 500]);
          answer.members = ids.map(id => ({...own, id, role: id > 1 ? "follower" : "leader", zone: zones[Math.floor((id - 1) / 5)],
                                           state: id === 7 ? null : {...own.state, links: links(id)}}));
        }""" % json.dumps(MARKUP)))
        self.shows("#verdict", "The link between nodes 3 and 19 is cut")
        self.shows("#picture .zone", MARKUP)
        self.shows("#nodes", MARKUP)
        self.assertEqual(self.page.run("document.querySelectorAll('main img').length"), 0)
        self.assertEqual(list(self.page.run(LINKS).values()).count("down"), 19)
        self.look("twenty")

    def test_a_cluster_through_its_failures(self):
        cluster = self.cluster(zones=("north", "south", "west"))
        leader = cluster.leader()
        node, other = cluster.followers()
        client = node.client()

        def sampled_some_seconds():
            client.set("k", "v")
            client.get("k")
            return sum(row[2] > 0 for row in json.loads(get(node, "/console.json")[1])["samples"]) >= 3

        wait_until(sampled_some_seconds, "three samples with writes")
        client.config_set("slowlog-log-slower-than", 0)
        client.execute_command("CLIENT", "SETNAME", "<i>name")
        client.set(MARKUP, "long" * 100)
        client.config_set("slowlog-log-slower-than", 10_000_000)
        self.open(node)
        self.assertRegex(self.page.run("document.querySelectorAll('figure')[2].querySelector('.series').getAttribute('d')"), "[LM].*[LM].*[LM]",
                         "a page that has just been opened has the past")
        self.shows("#verdict", "All 3 nodes are reachable and up to date")
        rows = wait_until(lambda: (shown := self.page.run(ROWS)) and all(row[2:4] == ["up", "none"] for row in shown) and shown, "no node to lag", step_s=0.1)
        for one in cluster.nodes:
            self.assertRegex(self.text(f"#nodes tbody tr:nth-child({one.number})"), f"127.0.0.1:{one.resp_port}.*{one.flags[1]}")
        self.assertEqual(self.page.run("[...document.querySelectorAll('.zone text')].map(zone => zone.textContent)"), ["north", "south", "west"])
        self.shows("#picture .leader", f"Node {leader.number}")
        self.assertEqual(sorted(row[1] for row in rows), ["follower", "follower", "leader"])
        self.shows("#slow", MARKUP)
        self.shows("#slow", "<i>name")
        self.assertEqual(self.page.run("document.querySelectorAll('#slow img, #slow i').length"), 0)
        x, y = self.page.run("(box => [box.right - 10, box.top + 40])(document.querySelector('figure svg').getBoundingClientRect())")
        self.page.hover(x, y)
        self.assertEqual(self.page.run("document.querySelectorAll('.cursor').length"), 6)
        self.page.hover(0, 0)
        self.look("healthy")
        own = f"loads http://127.0.0.1:{node.http_port}/"
        self.assertEqual([said for said in self.page.complaints() if not said.startswith(own)], [])
        self.assertIn("TrustedHTML", self.page.run("try { document.body.innerHTML = '<b>'; 'allowed' } catch (error) { error.message }"))

        leader.kill()
        self.shows("#verdict", "One more failure would stop the cluster")
        self.shows("#events", "was elected leader")
        self.shows("#events", f"Node {leader.number} cannot be reached")
        self.shows("#picture .gone", f"Node {leader.number}")
        cluster.make_leader(node)
        self.shows("#picture .leader", f"Node {node.number}")
        wait_until(lambda: client.set("k", "w") and "entr" in self.page.run(ROWS)[leader.number - 1][3], "the lag of the dead node", step_s=0.2)
        other.kill()
        self.shows("#verdict", "No majority: this node reaches only 1 of 3 voters")
        self.look("no-majority")
        self.assertEqual(self.page.run(ROWS)[other.number - 1][1:3], ["voter", "unreachable"])

        node.pause()
        self.shows("#verdict", f"Node {node.number} does not answer")
        self.shows("#verdict", "may be wrong by now")
        self.assertEqual(self.page.run("getComputedStyle(document.querySelector('main')).filter"), "grayscale(1)")
        self.look("no-answer")
        node.resume()
        self.shows("#verdict", "No majority")
        self.assertEqual(self.page.run("getComputedStyle(document.querySelector('main')).filter"), "none")

    def test_the_banner_is_green_only_if_nothing_is_amiss(self):
        cluster = self.cluster()
        self.open(cluster[1])
        self.shows("#verdict", "No backup is recorded")
        self.becomes("document.getElementById('verdict').className", "warning")
        cluster[1].client().execute_command("COTERIE", "BACKUP", "RECORD", "VERIFIED", 2**62)
        wait_until(lambda: self.page.run("document.getElementById('verdict').className") == "good", "the banner to be green", step_s=0.1)

        for node in cluster.nodes[1:]:
            node.restart("--requirepass", "secret", f"--audit-log={cluster.directory}/audit{node.number}")
        self.shows("#headline", "Node 1 is less protected than other nodes: it lacks a password and an audit log")
        self.shows("#protection", "Protection of node 1: lacks password, audit log. Protection of nodes 2 and 3: password, audit log.")
        self.look("unprotected")

    def test_a_standby_cluster_shows_its_lag(self):
        node = self.cluster(1)[1]
        node.client().execute_command("COTERIE IMPORT BEGIN owner", MARKUP, "STANDBY")
        self.open(node)
        self.shows("#headline", "This standby cluster has not finished its first copy")
        node.client().execute_command("COTERIE IMPORT STEP owner 1", f"{node.client().time()[0] * 1_000 - 600_000} 0 1 ")
        self.shows("#headline", "behind its primary")
        self.shows("#figures", "behind " + MARKUP[:8])

    def test_users_see_what_they_may(self):
        node = self.cluster(1)[1]
        node.client().execute_command("ACL SETUSER admin on >secret ~* +@all")
        admin = node.client(username="admin", password="secret")
        admin.execute_command("ACL SETUSER default -slowlog")
        admin.config_set("slowlog-log-slower-than", 0)
        admin.set("private-key", "v")
        self.open(node)
        self.shows("#slow-note", "Arguments are shown only to users who may run SLOWLOG GET. Log in")
        self.assertNotIn("private-key", self.text("body"))
        self.open(node, "admin:secret@", "/console-login")
        self.shows("#slow", "SET private-key v")

        for rules in ("watcher on >w +coterie|status", "default resetpass >secret"):
            admin.execute_command("ACL SETUSER " + rules)
        self.browser = self.enterContext(Browser())  # the other remembers the login
        self.open(node, "watcher:w@")
        self.shows("#about", "logged in as watcher")
        self.shows("#slow", "SET")
        self.assertNotIn("private-key", self.text("body"))
        admin.execute_command("ACL SETUSER watcher -coterie|status")
        self.shows("#verdict", "status 403: this user has no permission for COTERIE STATUS")
