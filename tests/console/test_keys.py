"""The console's key browser in Chromium, served by real nodes.

Screenshots go to the folder that COTERIE_SCREENSHOTS_TO names.
"""

import json

from harness import wait_until
from key_browsing import LOCAL, MARKUP, WITH_LOGIN, set_all, wait_for_users, write_every_type
from test_console import WIDE, PageTest

TREE = "[...document.querySelectorAll('#root .row')].map(row => [...row.children].map(cell => cell.textContent))"


class Keys(PageTest):
    screenshot_prefix = "keys-"

    def start(self, flags=LOCAL):
        self.node = wait_for_users(self.cluster(1, ["--fsync", "never", *flags])[1])
        return self.node.client()

    def open(self, node, fragment="", path="/console/keys"):
        self.page = self.browser.page(f"http://127.0.0.1:{node.http_port}{path}", *WIDE, fragment=fragment)
        self.addCleanup(lambda page=self.page: page.target and page.close())

    def text(self, selector):
        return self.page.run(f"[...document.querySelectorAll({json.dumps(selector)})].filter(one => one.checkVisibility()).map(one => one.textContent).join()")

    def scanned(self, total):
        """Returns the name, the keys or type, and the memory of each row."""
        self.shows("#total", total)
        wait_until(lambda: not self.text("#pause"), "the scans to end", step_s=0.05)
        return self.page.run(TREE)

    def click(self, text, within="main"):
        place = f"""(one => one && (one.scrollIntoView({{block: 'center'}}), (box => [box.left + 20, box.top + 10])(one.getBoundingClientRect())))(
          [...document.querySelectorAll('{within} button')].find(one => (one.querySelector('code') ?? one).textContent === {json.dumps(text)}))"""
        self.page.click(*wait_until(lambda: self.page.run(place), f"the button {text!r}", step_s=0.05))

    def search(self, text):
        self.page.run("(field => { field.focus(); field.select(); })(document.getElementById('pattern'))")
        self.page.call("Input.insertText", text=text)
        self.page.key("Enter")

    def choose(self, name, value):
        self.page.run(f"(field => {{ field.value = '{value}'; field.dispatchEvent(new Event('change')); }})(document.getElementById('{name}'))")

    def answer_dialog(self, **response):
        """The browser's dialog for a login. Requests must be intercepted."""
        def request_of(event):
            return wait_until(lambda: self.page.run("1") and self.page.seen(event), event)[0]["requestId"]

        self.page.call("Fetch.continueRequest", requestId=request_of("Fetch.requestPaused"))
        self.page.call("Fetch.continueWithAuth", requestId=request_of("Fetch.authRequired"), authChallengeResponse=response)
        self.browser.events.clear()

    def test_it_says_how_to_turn_it_on(self):
        self.start([]).set("private", 1)
        self.open(self.node)
        self.shows("#off", "coterie up -- --key-browser local")
        self.assertNotIn("private", self.page.run("document.body.textContent"))
        self.look("off")

    def test_a_walk_through_the_tree_and_every_type(self):
        client = self.start()
        set_all(client, (f"session:{i:04x}" for i in range(2500)), "x" * 40)
        set_all(client, (f"cache:page:/items/{i}" for i in range(120)), "y" * 900)
        write_every_type(client)
        client.hset("user:1001", mapping={"name": "Zoë", "email": "zoe@example.org", "plan": "team", "avatar": b"\x89PNG\r\n\x1a\n\0\0", "note": ""})
        client.set("counter", 7)
        self.node.client(db=2).set("elsewhere", "two")
        self.open(self.node)
        self.assertEqual([row[:2] for row in self.scanned("2,631 keys")],
                         [["session:", "2,500"], ["cache:", "120"], ["type:", "9"], ["user:", "1"], ["counter", "string"]])
        self.click("type:")
        self.scanned("2,631 keys")
        for name, shown in [("string", "one\\n\ntwo"), ("list", "99e099"), ("set", "of 250 members"), ("zset", "0.5e001"), ("hash", "of 250 fields"),
                            ("vectors", "(8 dimensions)"), ("bloom", "Number of items inserted3"), ("json", '"two\\n"\n  ]'), ("stream", "2-0namee001")]:
            self.click(name, "#root")
            self.shows("#key", shown)
        self.click("Next")
        self.shows("#key", "51 to 100 of 250 entries")
        self.look("stream")
        self.click("Previous")
        self.shows("#key", "1 to 50 of 250 entries")
        self.click("user:")
        self.click("1001")
        self.shows("#key", "\\x89PNG\\r\\n\\x1a\\n\\x00\\x00")
        self.look("hash")
        self.click("session:")
        self.assertEqual(self.scanned("2,631 keys")[31][:2], ["Show more", "2,470"])
        self.click("Show more")
        self.assertEqual(self.page.run(TREE)[201][:2], ["Smaller ones: search to find them", "2,300"])
        self.choose("order", "name")
        self.assertEqual(self.page.run(TREE)[0][0], "cache:")
        self.choose("db", 2)
        self.assertEqual(self.scanned("1 key ·")[0][0], "elsewhere")
        own = f"loads http://127.0.0.1:{self.node.http_port}/"
        self.assertEqual([said for said in self.page.complaints() if not said.startswith(own)], [])
        self.open(self.node, fragment="#db=2&key=elsewhere")
        self.shows("#value", "two")

    def test_markup_and_binary_names_stay_text_and_can_be_searched(self):
        client = self.start()
        client.hset(MARKUP, MARKUP, MARKUP)
        client.mset({b"\xff\x00:\xfe*": b"\xe2\x80\xae" + MARKUP.encode(), "\\xff\\x00": "an imitation", "long" * 300: "x" * 40_000})
        self.open(self.node)
        self.scanned("4 keys")
        self.click(MARKUP)
        self.shows("#value", MARKUP * 2)
        self.click("\\xff\\x00:")
        self.click("\\xfe*")
        self.shows("#value", "\\u{202e}" + MARKUP)
        self.assertEqual(self.page.run("[document.querySelectorAll('main img, main b b').length, document.title]"), [0, "Node 1 · Coterie"])
        self.look("odd")
        for typed, found in [("\\xff", "\\xff\\x00:\\xfe*"), ("\\\\xff", "\\\\xff\\\\x00"), ("<img*", MARKUP), ("\\*", "\\xff\\x00:\\xfe*")]:
            self.search(typed)
            self.assertEqual([row[0] for row in self.scanned("1 match ·")], [found])
        self.search("nothing")
        self.shows("#root", "No key matches.")
        client.delete(b"\xff\x00:\xfe*")
        self.click("Refresh")
        self.shows("#key", "This key does not exist")

    def test_a_prefix_for_every_key_takes_bounded_memory(self):
        client = self.start()
        set_all(client, (f"{i}:x" for i in range(20_000)))
        set_all(client, (f"big:{i}" for i in range(500)))
        self.open(self.node)
        rows = self.scanned("20,500 keys")
        self.assertEqual((rows[0][:2], len(rows)), (["big:", "500"], 31))
        self.page.run("for (let more; (more = document.querySelector('.rest button'));) more.click()")
        rows = self.page.run(TREE)
        self.assertEqual((len(rows), rows[-1][1]), (2001, "18,001"))
        self.assertIn("≥ 1", [row[1] for row in rows])

    def test_a_user_sees_its_keys_and_a_closed_tab_ends_its_work(self):
        admin = self.start(WITH_LOGIN)
        set_all(admin, [*(f"mine:{i}" for i in range(2000)), "private:1"])
        admin.execute_command("ACL SETUSER reader on >password %R~mine:* +@read +coterie|status")
        self.open(self.node, path="/healthz")
        self.page.call("Fetch.enable", patterns=[{"urlPattern": "*session.json*"}], handleAuthRequests=True)
        self.page.visit(f"http://127.0.0.1:{self.node.http_port}/console/keys", *WIDE)
        self.answer_dialog(response="CancelAuth")
        self.shows("#verdict", "This page requires a login")
        self.click("Try again", "#again")
        self.answer_dialog(response="ProvideCredentials", username="reader", password="password")
        self.assertEqual([row[0] for row in self.scanned("2,000 keys")], ["mine:"])
        self.shows("#about", "logged in as reader")
        self.choose("db", 1)
        self.shows("#verdict", "NOPERM")
        admin.execute_command("COTERIE SETLIMITS reader RATE 1")
        self.choose("db", 0)

        def working():
            return [one for one in admin.client_list() if one["name"] == "key-browser"]

        wait_until(working, "a scan that the rate limit holds back")
        self.page.close()
        self.page.target = None
        wait_until(lambda: not working(), "the scan to end")

    def test_a_sharded_cluster_with_a_dead_node(self):
        cluster = self.cluster(3, ["--fsync", "never", *LOCAL])
        self.assertEqual(cluster.shard("add", 3, "--copies", 1).returncode, 0)
        cluster.wait_settled()
        set_all(cluster[1].client(), (f"{kind}:{i}" for kind in ("order", "user") for i in range(1500)))
        cluster.wait_reported()
        lost, = [group for group in cluster[1].shard_list()["groups"] if group["nodes"] == [3]]
        self.open(wait_for_users(cluster[2]))
        self.scanned("3,000 keys")
        cluster[3].kill()
        self.click("Refresh")
        self.shows("#verdict", f"Group {lost['id']} has no majority")
        self.scanned(f"{3000 - lost['keys']:,} keys")
        self.look("outage")
        cluster[2].kill()
        self.click("Refresh")
        self.shows("#verdict", "The node does not answer")
