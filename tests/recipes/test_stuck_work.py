"""The work of all recipes, and which of it is stuck: in the console's data, the lists of the subcommands, the metrics and the doctor's findings."""

import json
import subprocess

from base import RecipeTest, harness
from harness import basic, coterie, metrics
from operations.test_monitoring import request
from work_scene import HOUR_MS, KINDS, STUCK, Scene, names, work, work_when

FAST = ["--fsync", "never"]
GAUGES = "schedules_overdue", "queues_unattended", "queues_with_dead_letters", "services_down"
CHECKS = "schedules", "queues", "dead-letters", "services", "work"
HEALTHY = {"queues": ["thumbnails", "invoices"], "schedules": ["yearly"], "locks": ["deploy", "licenses"], "elections": ["indexer"],
           "services": ["web", "search"], "breakers": ["bank"]}


def run(url, *words):
    return coterie(*words[:2], "--url", url, *words[2:])


def listed(url, subcommand):
    done = run(url, subcommand, "list", "--json")
    assert done.returncode == 0, done
    return next(iter(json.loads(done.stdout).values()))


def findings(url):
    report = json.loads(run(url, "doctor", "--json", "--timeout=20s").stdout)
    return {one["check"]: one for one in report["findings"] if one["check"] in CHECKS}


def gauges(node):
    page = metrics(node)
    return [sum(value for series, value in page.items() if series.startswith(name + "{")) for name in GAUGES]


def stuck(view):
    return [view["totals"][name] for name in STUCK]


class Stuck(RecipeTest):
    def test_each_kind_has_a_metric_and_a_finding_and_healthy_work_has_none(self):
        node = self.cluster(1, FAST)[1]
        self.assertEqual(findings(node.url()), {})
        scene = Scene(node.client())
        scene.healthy()
        self.assertEqual((gauges(node), names(work(node))), ([0] * 4, HEALTHY))
        self.assertEqual({check: one["severity"] for check, one in findings(node.url()).items()}, {"work": "ok"})
        page = metrics(node)
        self.assertEqual([page[name + '{group="1"}'] for name in ("schedules", "services", "locks", "lock_waiters", "breakers_open")], [1, 2, 2, 2, 1])
        self.assertAlmostEqual(page['oldest_job_seconds{group="1"}'], 700, delta=100)

        scene.stuck()
        harness.wait_until(lambda: gauges(node) == [1] * 4, "the schedule to be overdue", step_s=0.1)
        self.assertIn("OVERDUE", run(node.url(), "cron", "list").stdout)
        found = findings(node.url())
        for check, text, advice in (("schedules", "1 schedule is overdue: 'summary' of the queue 'reports' (", "coterie queue work"),
                                    ("queues", "1 queue has old jobs and no worker: 'mail' (10 minutes)", "coterie queue work"),
                                    ("dead-letters", "1 queue has 1 dead letter: 'webhooks'", "coterie queue retry"),
                                    ("services", "1 service has no healthy instance: 'payments'", "coterie service list")):
            self.assertEqual(found[check]["severity"], "warning")
            self.assertIn(text, found[check]["text"])
            self.assertIn(advice, found[check]["advice"])
        scene.mend()
        self.assertEqual((gauges(node), list(findings(node.url()))), ([0] * 4, ["work"]))

    def test_the_doctor_waits_for_a_walk_that_takes_longer_than_its_timeout(self):
        node = self.cluster(1, FAST)[1]
        Scene(client := node.client()).dead_letter("webhooks")
        for part in range(30):
            client.eval("for i = 1, 10000 do redis.call('SET', ARGV[1] .. ':' .. i, '') end", 0, part)
        self.assertEqual(work(node)["counting"], [1])
        self.assertIn("1 dead letter: 'webhooks'", run(node.url(), "doctor", "--timeout=2s").stdout)

    def test_holders_waiters_and_instances_are_those_that_the_functions_report(self):
        node = self.cluster(1, FAST)[1]
        Scene(node.client()).healthy()
        view = work(node)
        for subcommand, kind in ("lock", "locks"), ("elect", "elections"):
            lines = listed(node.url(), subcommand)
            self.assertEqual([[(one["owner"], one["value"], one["token"]) for one in line["holders"] + line["waiters"]] for line in lines],
                             [[(one["name"], one["detail"], one["token"]) for one in line["parties"]] for line in view[kind]])
        self.assertEqual([(one["holders"], one["waiters"], one["permits"]) for one in view["locks"]], [(1, 2, 1), (2, 0, 3)])
        holder = view["locks"][0]["parties"][0]
        self.assertAlmostEqual(holder["age_ms"] + holder["lease_left_ms"], HOUR_MS, delta=1)
        self.assertEqual([(one["name"], one["state"], one["detail"]) for one in view["services"][0]["parties"]],
                         [("10.0.0.9:8080", "failing", "north"), ("10.0.0.7:8080", "up", "north"), ("10.0.0.8:8080", "up", "north")])
        self.assertEqual((view["breakers"][0]["state"], view["schedules"][0]["expression"]), ("open", "0 3 1 1 * UTC"))

    def test_a_service_whose_watcher_has_removed_the_last_instance(self):
        node = self.cluster(1, FAST)[1]
        Scene(node.client()).call("registry", "register", "web", "owner", "10.0.0.7:80", 100, "up")
        watcher = self.spawn(harness.BINARY, "service", "watch", "web", "--url", node.url(), stdout=subprocess.DEVNULL)
        harness.wait_until(lambda: not node.client().exists("coterie:service:{web}"), "the instance to be removed")
        view = work_when(node, lambda view: view["services"], "the service to be known by its watcher")
        self.assertEqual((names(view)["services"], stuck(view)), (["web"], [0, 0, 0, 1]))
        watcher.kill()
        work_when(node, lambda view: view["totals"]["services"] == 0, "the service to be forgotten")

    def test_names_are_for_those_who_may_find_and_read_them(self):
        node = self.cluster(1, FAST)[1]
        scene = Scene(admin := node.client())
        scene.healthy()
        scene.dead_letter("webhooks")
        Scene(node.client(db=3)).call("lock", "acquire", "deploy", "elsewhere", HOUR_MS)
        totals = work(node)["totals"]
        nothing = dict.fromkeys(KINDS, [])
        self.assertEqual(names(json.loads(request(node, "GET", "/console/work.json", Host="elsewhere.example")[1])), nothing)
        for rules, shown in (("~* +@all -scan", {}), ("+@all", {}), ("%W~* +@all", {}), ("~* +scan +coterie|status", {}),
                             ("~coterie:*:{deploy}* ~coterie:*:{web} +@all -select", {"locks": ["deploy"], "services": ["web"]})):
            admin.execute_command("ACL SETUSER user reset on >secret", *rules.split())
            over_resp = json.loads(node.client(username="user", password="secret").execute_command("COTERIE STATUS WORK"))
            for view in work(node, basic("user", "secret")), over_resp:
                self.assertEqual((names(view), view["totals"]["locks"]), (nothing | shown, totals["locks"]), rules)
        url = node.url().replace("//", "//user:secret@")
        self.assertEqual([[one["name"] for one in listed(url, subcommand)] for subcommand in ("lock", "elect", "service", "cron", "breaker")],
                         [["deploy"], [], [], [], []], "the function that inspects a service needs its other keys too")
        admin.execute_command("ACL SETUSER user reset on >secret +coterie|status +info")
        self.assertEqual(findings(url)["dead-letters"]["text"], "1 queue has 1 dead letter")
        self.assertEqual(run(url, "lock", "list").returncode, 77)

    def test_cold_values_are_fetched_in_the_background(self):
        node = self.cluster(1, [*FAST, "--tiering", "yes", "--tiering-cache", "0"])[1]
        scene = Scene(client := node.client())
        harness.wait_until(lambda: client.info("tiering")["tiering_in_force"], "tiering to be in force")
        scene.old_job("large")
        for first in range(0, 8000, 1000):  # sets and hashes of more than 1 MiB are stored in blocks
            for delay in 0, HOUR_MS:
                jobs = [("ID", f"{delay}-{i:0200}", "DELAY", delay, "PAYLOAD", "") for i in range(first, first + 1000)]
                scene.call("queue", "put", "large", *(word for job in jobs for word in job))
        for i in range(150):
            scene.call("lock", "acquire", f"lock-{i}", "owner" * 50, HOUR_MS, "VALUE", "v" * 1000)
        client.save()  # so that every value is cold
        before = client.info("tiering")
        view = work_when(node, lambda view: view["locks"], "the census to end")
        self.assertEqual([view["totals"][name] for name in ("locks", "holders", "waiting", "delayed", "unattended_queues", "unread")],
                         [150, 150, 8001, 8000, 1, 0])
        self.assertEqual(metrics(node)['queue_jobs{db="0",queue="large",state="delayed"}'], 8000)
        after = client.info("tiering")
        self.assertGreater(after["tiering_reads"], before["tiering_reads"] + 150)
        self.assertEqual(after["tiering_blocking_reads"], before["tiering_blocking_reads"])


class Lists(RecipeTest):
    def test_they_are_complete_in_a_sharded_cluster(self):
        node = self.cluster(1, FAST, shards=2)[1]
        self.assertEqual([run(node.url(), subcommand, "list").stdout for subcommand in ("lock", "elect", "service", "breaker")],
                         ["no locks\n", "no elections\n", "no services\n", "no breakers\n"])
        scene = Scene(node.client())
        scene.healthy()
        many = [f"lock-{i:03}" for i in range(250)]
        for name in [*many, "odd%7B\x1b"]:
            scene.call("lock", "acquire", name, "owner", HOUR_MS)
        self.assertEqual([one["name"] for one in listed(node.url(), "lock")], ["deploy", "licenses", *many, r"odd{\x1b"])
        view = work_when(node, lambda view: view["totals"]["locks"] == 253, "all locks to be counted")
        self.assertEqual(names(view)["locks"], ["deploy", "licenses", *many[:98]])
        self.assertEqual([(one["name"], len(one["instances"])) for one in listed(node.url(), "service")], [("search", 1), ("web", 3)])
        self.assertEqual([(one["name"], one["state"]) for one in listed(node.url(), "breaker")], [("bank", "open")])
        self.assertRegex(run(node.url(), "elect", "list").stdout, r"^indexer\n  leader  app-1:12:aa01  token \d+ .*\n  waiter  app-2:31:b7e2 .*\n$")
        self.assertNotIn("\x1b", run(node.url(), "lock", "list").stdout)

    def test_list_is_still_a_name(self):
        url = self.cluster(1, FAST)[1].url()
        for subcommand in "lock", "elect", "breaker":
            self.assertEqual(run(url, subcommand, "list", "--", "printenv", "COTERIE_NAME").stdout, "list\n")
            self.assertEqual(json.loads(run(url, subcommand, "list", "--show", "--json").stdout)["name"], "list")
            self.assertEqual([run(url, subcommand, *words).returncode for words in (["list", "--"], ["other"])], [64, 64])
        self.assertEqual(run(url, "service", "list", "").returncode, 64)

    def test_keys_that_only_look_like_a_recipes_are_passed_over(self):
        node = self.cluster(1, FAST)[1]
        Scene(client := node.client()).healthy()
        for kind in "lock", "election", "service", "breaker", "queue":
            client.set(f"coterie:{kind}:{{text}}", "open sesame")
            client.rpush(f"coterie:{kind}:{{list}}", "x")
        for kind in "lock", "election", "service", "breaker":
            for name, junk in ("junk", b"\xc1\xff"), ("short", b"\x01"):
                client.hset(f"coterie:{kind}:{{{name}}}", "state", junk)
                for ending in ":order", ":leases":
                    client.zadd(f"coterie:{kind}:{{{name}}}{ending}", {"owner": float("inf")})
        client.set("coterie:queue:{text}:schedules", "x")
        self.assertEqual(names(work(node)), HEALTHY)
        for subcommand, kind in zip(("queue", "cron", "lock", "elect", "service", "breaker"), KINDS):
            self.assertEqual([one["name"] for one in listed(node.url(), subcommand)], sorted(HEALTHY[kind]))


class WholeCluster(RecipeTest):
    def test_every_node_shows_the_same_and_names_the_groups_that_it_cannot_reach(self):
        cluster = self.cluster(5, FAST, shards=2)
        scene = Scene(cluster[1].client())
        scene.healthy()
        scene.stuck()
        views = [work_when(node, lambda view: stuck(view) == [1] * 4, "all that is stuck to be seen") for node in cluster.nodes]
        for view in views:
            self.assertEqual((names(view), view["unreachable"]), (names(views[0]), []))
            self.assertEqual([view["totals"][name] for name in ("queues", "waiting", "locks", "waiters", "services")], [5, 4, 2, 2, 3])
        lost, kept = [group for group in cluster.wait_settled()["groups"] if group["id"] != 1]
        victims = [cluster[number] for number in lost["nodes"] if number not in kept["nodes"]][:2]
        survivor = cluster[next(number for number in lost["nodes"] if number in kept["nodes"])]
        outsider = cluster[next(number for number in kept["nodes"] if number not in lost["nodes"])]
        self.assertEqual(len(findings(outsider.url())), 4)
        victims[0].kill()
        work_when(outsider, lambda view: names(view) == names(views[0]), "the other copies to be used")
        victims[1].pause()
        left = {kind: [one["name"] for one in views[0][kind] if one["group"] == kept["id"]] for kind in KINDS}
        self.assertNotIn(left, (names(views[0]), dict.fromkeys(KINDS, [])))
        for node in outsider, survivor:
            work_when(node, lambda view: view["unreachable"] == [lost["id"]] and names(view) == left, "the group to be missed")
        page = metrics(survivor)
        self.assertEqual([f'{name}{{group="{lost["id"]}"}}' in page for name in ("queues", *GAUGES)], [True, False, False, False, False])
        victims[1].resume()
        work_when(outsider, lambda view: names(view) == names(views[0]), "the group to be back")

    def test_nothing_is_counted_twice_while_slots_move(self):
        cluster = self.cluster(3, FAST)
        scene = Scene(cluster[1].client())
        for i in range(400):
            scene.call("lock", "acquire", f"lock-{i}", "owner", HOUR_MS)
        cluster[1].client().execute_command("COTERIE SHARD ADD", 3)

        def is_settled():
            for view in map(work, cluster.nodes):
                self.assertLessEqual(view["totals"]["locks"], 400)
                self.assertEqual(len(set(names(view)["locks"])), len(view["locks"]))
            return cluster[1].shard_list()["settled"]

        harness.wait_until(is_settled, "the slots to have moved", patience_s=harness.PATIENCE_S * 4)
        work_when(cluster[2], lambda view: view["totals"]["locks"] == 400, "all locks to be counted")

    def test_a_witness_shows_the_totals_and_gets_no_names(self):
        cluster = self.cluster(3, FAST, witness=3)
        Scene(cluster[1].client()).healthy()
        view = work_when(cluster[3], lambda view: view["totals"]["open_breakers"] == 1, "the witness to have the totals")
        self.assertEqual((view["totals"]["locks"], names(view)), (2, dict.fromkeys(KINDS, [])))
