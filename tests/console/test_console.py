"""The console in Chromium, served by real nodes: what it shows of a healthy cluster and of failures, to whom, and on which screens.

Screenshots go to the folder that COTERIE_SCREENSHOTS_TO names.
"""

import json
import os
import pathlib
import shutil
import sys
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "e2e"), str(TESTS / "picture")]
from browser import Browser  # noqa: E402
from harness import ClusterTest, wait_until  # noqa: E402
from logins import get  # noqa: E402

WIDE, NARROW = (1280, 1000), (360, 780)
MARKUP = "<img src=x onerror=document.title='run'><b>"
ROWS = "[...document.querySelectorAll('#nodes tbody tr')].map(row => [...row.cells].map(cell => cell.textContent))"
# What leaves the screen, and the labels that leave their chart.
CLIPPED = """[...document.querySelectorAll('body *')].filter(one => {
  const box = one.getBoundingClientRect(), around = (one.tagName === 'text' ? one.ownerSVGElement : document.documentElement).getBoundingClientRect();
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


class Console(ClusterTest):
    browser = None

    def open(self, node, login="", path="/console"):
        self.page = self.browser.page(f"http://{login}127.0.0.1:{node.http_port}{path}", *WIDE)
        self.addCleanup(self.page.close)
        self.shows("#which", f"node {node.number}")

    def text(self, selector):
        return self.page.run(f"document.querySelector({json.dumps(selector)}).textContent")

    def shows(self, selector, text):
        try:
            wait_until(lambda: text in self.text(selector), f"{selector} to show {text!r}", step_s=0.1)
        except AssertionError as failure:
            self.fail(f"{failure}. It shows {self.text(selector)!r}")

    def look(self, name):
        """On each screen and in each scheme, everything fits and can be read."""
        for size, screen in ((NARROW, "narrow"), (WIDE, "wide")):
            self.page.resize(*size)
            for dark in (True, False):
                self.page.colours(dark)
                self.page.frames()
                self.assertEqual(self.page.run(CLIPPED.replace("screen.width", str(size[0]))), [], screen)
                self.assertGreaterEqual(self.page.run(CONTRAST), 4.5)
                if folder := os.environ.get("COTERIE_SCREENSHOTS_TO"):
                    self.page.screenshot(f"{folder}/{name}-{screen}-{'dark' if dark else 'light'}.png", whole=True)

    def test_the_groups_of_a_sharded_cluster(self):
        cluster = self.cluster(3, ["--fsync", "never"])
        self.open(cluster[1])
        self.assertTrue(self.page.run("document.getElementById('sharding').hidden"))
        self.assertEqual(cluster.shard("add", 2).returncode, 0)
        self.shows("#settled", "nothing is moving")
        self.assertEqual([row[4] for row in self.page.run(ROWS.replace("#nodes", "#groups"))], ["0", "8,192", "8,192"])
        cluster[3].kill()
        self.shows("#verdict", "Group 2 has 2 of its 3 copies")
        self.shows("#groups", "3 (down)")
        self.look("groups")

    def test_a_cluster_through_its_failures(self):
        cluster = self.cluster(start=False)
        for node, zone in zip(cluster.nodes, ("north", "south", "west")):
            node.flags = ["--zone", zone]
        leader = cluster.start().leader()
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
        rows = wait_until(lambda: (shown := self.page.run(ROWS)) and all(row[4] == "none" for row in shown) and shown, "no node to lag", step_s=0.1)
        self.assertEqual([row[2:6] for row in rows], [["up", one.flags[1], "none", f"127.0.0.1:{one.resp_port}"] for one in cluster.nodes])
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
        cluster.make_leader(node)
        wait_until(lambda: client.set("k", "w") and "entr" in self.page.run(ROWS)[leader.number - 1][4], "the lag of the dead node", step_s=0.2)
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
        self.assertEqual(self.page.run("document.getElementById('verdict').className"), "warning")
        cluster[1].client().execute_command("COTERIE", "BACKUP", "RECORD", "VERIFIED", 2**62)
        wait_until(lambda: self.page.run("document.getElementById('verdict').className") == "good", "the banner to be green", step_s=0.1)

        for node in cluster.nodes[1:]:
            node.kill()
            node.start("--requirepass", "secret", f"--audit-log={cluster.directory}/audit{node.number}")
        self.shows("#headline", "Node 1 is less protected than other nodes: it lacks a password and an audit log")
        expected = ["lacks password, audit log", "password, audit log", "password, audit log"]
        wait_until(lambda: [row[6] for row in self.page.run(ROWS)] == expected, "the protection of each node", step_s=0.1)
        self.look("unprotected")

    def test_users_see_what_they_may(self):
        node = self.cluster(1, ["--requirepass", "secret"])[1]
        admin = node.client(password="secret")
        admin.config_set("slowlog-log-slower-than", 0)
        admin.set("private-key", "v")
        self.open(node)
        self.shows("#slow-note", "Arguments are shown only to users who may run SLOWLOG GET. Log in")
        self.assertNotIn("private-key", self.text("body"))
        self.open(node, "default:secret@", "/console-login")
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


if __name__ == "__main__":
    if not shutil.which("chromium"):
        print("chromium is not installed")
        sys.exit(77)
    with Browser() as Console.browser:
        passed = unittest.main(verbosity=2, exit=False).result.wasSuccessful()
    sys.exit(0 if passed else 1)
