"""The page of the work in Chromium, served by real nodes: healthy and stuck work, a sharded cluster that loses nodes, and who sees which names."""

from test_console import MARKUP, PageTest
from work_scene import HOUR_MS, Scene

FAST = ["--fsync", "never"]


class Work(PageTest):
    path = "/console/work"

    def rows(self, section):
        return self.page.run(f"[...document.querySelectorAll('#{section} tbody tr')].map(row => [...row.cells].map(cell => cell.textContent))")

    def tone(self):
        return self.page.run("document.getElementById('verdict').className")

    def test_healthy_work_gets_stuck_and_is_mended(self):
        node = self.cluster(1, FAST)[1]
        self.open(node)
        self.shows("#notice", "as soon as a client uses them")
        scene = Scene(node.client())
        scene.healthy()
        self.shows("#breakers", "bank")
        self.assertEqual((self.tone(), self.text("#headline")), ("good", "No work is stuck"))
        self.assertEqual(self.rows("queues")[0], ["thumbnails", "Working", *"20010", "10 min"])
        deploy, licenses = self.rows("locks")
        self.assertEqual((deploy[:2], licenses[:2]), (["deploy", "Held, 2 waiting"], ["licenses", "2 of 3 permits"]))
        self.assertRegex(deploy[2], r"^build-1:4711:9f2cdeploy.sh · token \d+ · for \d+ s · lease ends in 59 min$")
        self.assertRegex(deploy[3], "^build-2.*build-3")
        self.assertRegex(self.rows("elections")[0][2], "^app-1:12:aa01app-1.internal:9000 · token")
        self.assertEqual(self.rows("services")[0][:2], ["web", "2 of 3 healthy"])

        scene.stuck()
        self.shows("#findings", "1 schedule is overdue: “summary”")
        self.assertEqual((self.tone(), self.text("#headline")), ("warning", "Work is stuck"))
        for text in "1 service has no healthy instance: “payments”", "old jobs and no worker: “mail” (10 min)", "1 queue has 1 dead letter: “webhooks”":
            self.assertIn(text, self.text("#findings"))
        self.assertEqual([row[:2] for row in self.rows("queues")[:2]], [["mail", "No worker"], ["webhooks", "Dead letters"]])
        self.look("work")
        scene.mend()
        self.shows("#headline", "No work is stuck")
        self.assertEqual([one for one in self.page.complaints() if not one.startswith(f"loads http://127.0.0.1:{node.http_port}/")], [])

    def test_the_page_of_the_cluster_is_not_green_while_work_is_stuck(self):
        cluster = self.cluster(3, FAST)
        scene = Scene(cluster[1].client())
        scene.healthy()
        self.open(cluster.followers()[0], path="/console")
        self.shows("#headline", "All 3 nodes are reachable")
        scene.stuck()
        self.shows("#verdict", "1 schedule is overdue: “summary”")
        self.assertEqual((self.tone(), self.text("#headline")), ("warning", "1 service has no healthy instance: “payments”"))
        self.look("stuck")
        scene.mend()
        self.shows("#headline", "All 3 nodes are reachable")

    def test_a_sharded_cluster_that_loses_a_group(self):
        cluster = self.cluster(5, FAST, shards=1)
        Scene(cluster[1].client()).healthy()
        holders = cluster.wait_settled()["groups"][-1]["nodes"]
        outsider = next(node for node in cluster.nodes if node.number not in holders)
        self.open(outsider)
        self.shows("#breakers", "bank")
        self.assertEqual([row[0] for row in self.rows("queues")], ["thumbnails", "invoices"])
        cluster[holders[0]].kill()
        cluster[holders[1]].pause()
        self.shows("#headline", "cannot reach a current copy of group 2")
        self.assertEqual((self.tone(), self.rows("queues")), ("error", []))
        self.look("work-unreachable")
        cluster[holders[1]].resume()
        self.shows("#headline", "No work is stuck")
        self.shows("#queues", "thumbnails")

    def test_names_stay_text_and_are_for_those_who_may_read_them(self):
        node = self.cluster(1, FAST)[1]
        scene = Scene(admin := node.client())
        scene.dead_letter(MARKUP * 3)
        scene.call("schedule", "add", MARKUP, MARKUP + "\u202e", "@yearly")
        scene.call("registry", "register", MARKUP, "owner", "x" * 250 + ":80", HOUR_MS, "up", "ZONE", MARKUP)
        for i in range(8):
            scene.call("lock", "acquire", MARKUP, f"{i}{MARKUP * 5}", HOUR_MS, "VALUE", MARKUP * 50)
        for i in range(104):
            scene.call("election", "acquire", f"office-{i}", "owner", HOUR_MS)
        self.open(node)
        self.shows("#elections .note", "And 4 more. coterie elect list")
        self.assertEqual([self.rows(section)[0][0] for section in ("queues", "schedules", "services", "locks")],
                         [MARKUP * 3, MARKUP + "\\u{202e}", MARKUP, MARKUP])
        self.assertTrue(self.rows("locks")[0][3].endswith("and 2 more"))
        self.assertEqual(self.page.run("document.querySelectorAll('main img, #verdict img').length"), 0)
        self.look("work-long-names")
        admin.execute_command("ACL SETUSER reader on >secret ~coterie:election:{office-7}* +@read +scan +coterie|status")
        admin.execute_command("ACL SETUSER default -scan")
        self.shows("#notice", "only to users who may run SCAN and read the keys")
        self.assertEqual(self.text("#findings"), "1 queue has 1 dead letter")
        self.assertNotIn("onerror", self.text("body"))
        admin.execute_command("ACL SETUSER default off")
        self.open(node, "reader:secret@")
        self.shows("#elections .note", "And 103 more")
        self.assertEqual(([row[0] for row in self.rows("elections")], self.rows("locks")), (["office-7"], []))
