"""The requests of the console's key browser: who may see what, how much work each does, and what it shows of a cluster with dead nodes."""

import json
import os
import socket
import urllib.parse

from redis.crc import key_slot

from key_browsing import LOCAL, MARKUP, WITH_LOGIN, answer, ask, listing, pages, request, rows, set_all, steps, wait_for_users, write_every_type
from logins import public_key, publish, token
from harness import PATIENCE_S, Authority, ClusterTest, basic, get, wait_until

SECRET = "hunter2"
ALL_REQUESTS = [("session", {}), ("scan", {}), ("value", {"key": "a:1"})]


def browser_clients(client):
    return [one for one in client.client_list() if one["name"] == "key-browser"]


class BrowserTest(ClusterTest):
    def start(self, flags=LOCAL, **options):
        self.node = self.cluster(1, ["--fsync", "never", *flags])[1]
        self.admin = self.node.client(**options)
        self.admin.mset({"a:1": SECRET, "b:1": SECRET})
        return wait_for_users(self.node)

    def user(self, name, rules):
        self.admin.execute_command("ACL", "SETUSER", name, "reset", "on", ">password", *rules.split())
        return basic(name, "password")

    def statuses(self, **options):
        """Of each kind of request. No refusal may have a name or a value."""
        answers = [ask(self.node, what, **parameters, **options) for what, parameters in ALL_REQUESTS]
        self.assertEqual([body for status, body in answers if status != 200 and (SECRET in body or "a:" in body)], [])
        return [status for status, _ in answers]


class Access(BrowserTest):
    def test_it_is_off_unless_it_is_turned_on(self):
        node = self.start([])
        self.assertEqual(self.statuses(), [404] * 3)
        self.assertEqual(self.statuses(login=self.user("root", "~* +@all")), [404] * 3)
        self.assertIn("coterie up -- --key-browser local", get(node, "/console/keys")[1])

    def test_local_is_for_this_machine_and_this_page(self):
        self.start()
        self.assertEqual(self.statuses(), [200] * 3)
        self.assertEqual(self.statuses(headers={"Host": f"localhost:{self.node.http_port}"}), [200] * 3)
        root = self.user("root", "~* +@all")
        for headers in ({"Host": "rebound.example"}, {"Host": "localhost.example:80"}, {"X-Requested-With": None}, {"X-Forwarded-For": "192.0.2.1"},
                        {"Forwarded": "for=192.0.2.1"}):
            self.assertEqual(self.statuses(headers=headers) + self.statuses(headers=headers, login=root), [403] * 6, headers)
        for method in ("POST", "OPTIONS", "DELETE"):
            self.assertEqual(self.statuses(method=method), [405] * 3)
        self.admin.execute_command("ACL SETUSER default -scan")
        self.assertEqual(self.statuses() + self.statuses(login=root), [401] * 3 + [200] * 3)

    def test_local_asks_for_the_password_that_the_client_port_asks_for(self):
        cluster = self.cluster(1, [*LOCAL, "--requirepass", "password"])
        self.node = wait_for_users(cluster[1], login=basic("default", "password"))
        self.node.client(password="password").set("a:1", SECRET)
        self.assertEqual(self.statuses() + self.statuses(login=basic("default", "wrong")), [401] * 6)
        self.assertEqual(self.statuses(login=basic("default", "password")), [200] * 3)

    def test_yes_needs_a_secret(self):
        self.start([*WITH_LOGIN, *publish(self.folder / "jwks.json", public_key("P-256"))])
        self.admin.execute_command("ACL SETUSER open on nopass ~* +@all")
        alice = self.user("alice", "~* +@all")
        for login in (None, basic("default", "any"), basic("open", "any"), basic("alice", "wrong"), "Bearer " + token("alice", lasts_s=-60)):
            self.assertEqual(self.statuses(login=login), [401] * 3, login)
        for login in (alice, "Bearer " + token("alice")):
            self.assertEqual(self.statuses(login=login, headers={"Host": "node.example"}), [200] * 3)
        self.admin.execute_command("ACL SETUSER alice off")
        self.assertEqual(self.statuses(login=alice) + self.statuses(login="Bearer " + token("alice")), [401] * 6)

    def test_a_user_sees_only_what_it_may_read(self):
        node = self.start(WITH_LOGIN)
        self.admin.mset({"w:1": SECRET, "x" * 5000: "long"})
        self.assertEqual(self.statuses(login=self.user("watcher", "~* +coterie|status")), [200, 403, 403])
        self.assertEqual(self.statuses(login=self.user("program", "~* +@read")), [403] * 3)
        self.admin.acl_log_reset()
        reader = self.user("reader", "%R~a:* %W~w:* +@read +select|3 +coterie|status")
        self.assertEqual(list(listing(node, login=reader)), ["a:"])
        self.assertEqual(list(listing(node, login=reader, pattern="*")), ["a:1"])
        self.assertEqual(listing(node, login=reader, prefix="b:"), {})
        self.assertEqual([(step["longNames"], step["otherKeys"]["keys"]) for step in steps(node, login=reader)], [(0, 0)])
        self.assertEqual(answer(node, "session", login=reader)["sizes"], [])
        self.assertEqual(answer(node, "value", login=reader, key="a:1")["text"], SECRET)
        self.assertEqual({ask(node, "value", reader, key=key) for key in ("b:1", "w:1", "b:none")}, {(403, "this user may not read this key\n")})
        self.assertEqual(self.admin.execute_command("ACL", "LOG"), [])
        self.assertEqual([ask(node, "scan", reader, db=db)[0] for db in (3, 4)], [200, 403])
        self.admin.execute_command("ACL SETUSER reader -getrange -memory")
        self.assertRegex(ask(node, "value", reader, key="a:1")[1], "^NOPERM .*getrange")
        self.assertEqual([(step["lacksSizes"], step["prefixes"][0]["bytes"]) for step in steps(node, login=reader)], [(True, 0)])
        self.assertEqual(sum(step["longNames"] for step in steps(node, login=self.user("root", "~* +@all"))), 1)

    def test_the_limits_of_the_client_port_apply(self):
        node = self.start(WITH_LOGIN)
        reader = self.user("reader", "~* +@read +coterie|status +ping")
        self.admin.execute_command("COTERIE SETLIMITS reader CONNECTIONS 1")
        holder = node.client(username="reader", password="password")
        holder.ping()
        self.assertEqual(self.statuses(login=reader), [200, 503, 503])
        self.admin.execute_command("COTERIE SETLIMITS reader CONNECTIONS 0 FROM 192.0.2.0/24")
        self.assertEqual(self.statuses(login=reader), [401] * 3)

    def test_allow_clients_applies(self):
        cluster = self.cluster(1, [*LOCAL, "--allow-clients", "192.0.2.0/24"])
        self.node = wait_for_users(cluster[1])
        self.assertEqual(self.statuses()[1:], [403, 403])
        self.assertIn("allow-clients", ask(self.node, "scan")[1])

    def test_tls_and_certificates(self):
        cluster = self.cluster(1, WITH_LOGIN, start=False)
        authority = Authority(cluster.directory)
        cluster.flags += [*authority.issue("node").flags(), "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients", "yes",
                          "--tls-auth-clients-user", "CN", "--tls-mode", "optional"]
        self.node = cluster.start()[1]
        self.admin = self.node.client()
        self.admin.set("a:1", SECRET)
        reader = self.user("reader", "~* +@read +coterie|status")
        certified = authority.client_context(authority.issue("reader"))
        wait_for_users(self.node, context=certified)
        self.assertEqual(self.statuses(login=reader) + self.statuses(login=reader, context=authority.client_context()), [403] * 6)
        self.assertEqual(self.statuses(context=authority.client_context(authority.issue("nobody"))), [401] * 3)
        self.assertEqual(self.statuses(context=certified), [200] * 3)

    def test_the_audit_log_has_logins_and_denials(self):
        log = self.folder / "audit.log"
        node = self.start([*WITH_LOGIN, "--audit-log", str(log)])
        reader = self.user("reader", "~a:* +@read -scan +coterie|status")
        self.assertEqual([ask(node, "value", reader, key="b:1")[0], ask(node, "scan", reader)[0]], [403, 403])
        expected = {("login", None, None), ("denial", "TYPE", "b:1"), ("denial", "SCAN", None)}
        wait_until(lambda: expected == {(record["event"], record.get("command"), record.get("object"))
                                        for record in map(json.loads, log.read_text().split("\n")[:-1]) if record.get("user") == "reader"}, "three records")

    def test_bad_input(self):
        node = self.start()
        self.admin.xadd("stream", {"a": 1})
        self.admin.execute_command("JSON.SET", "json", "$", "{}")
        for what, query in [("scan", "db=16"), ("scan", "db=-1"), ("scan", "db="), ("scan", "cursor=x"), ("scan", "cursor=" + "9" * 20), ("scan", "count=1001"),
                            ("scan", "prefix=%"), ("scan", "prefix=%zz"), ("scan", "db=1&db=2"), ("scan", "prefix=a&pattern=b"),
                            ("scan", "pattern=" + "*" * 1025), ("value", "db=0"), ("value", "key=" + "%00" * 4097), ("value", "key=a:1&at=-1"),
                            ("value", f"key=a:1&at={2**63}"), ("value", "key=stream&at=%0D%0AFLUSHALL"), ("value", "key=json&path=$..*"),
                            ("value", "key=json&path=[%22none%22]")]:
            self.assertEqual(ask(node, what, query=query)[0], 400, query[:50])
        self.assertEqual(ask(node, "value", key="none")[0], 404)
        self.assertEqual(answer(node, "value", key="a:1", at=2**53)["text"], "")
        self.assertIn(ask(node, "scan", cursor=2**64 - 1)[0], (200, 400))
        self.assertEqual(self.admin.dbsize(), 4)


class Contents(BrowserTest):
    def test_prefixes_add_up_to_the_keys(self):
        node = self.start()
        keys = [f"user:{i}:{part}" for i in range(700) for part in ("name", "cart")] + ["user:", "user:plain", "u*[x]:1", "ux:1", ""]
        set_all(self.admin, keys)
        size = {key: self.admin.memory_usage(key) for key in keys}
        top = listing(node, count=300)
        self.assertEqual(sorted(top), ["", "a:", "b:", "u*[x]:", "user:", "ux:"])
        self.assertEqual(top["user:"], (1402, sum(size[key] for key in keys if key.startswith("user:"))))
        below = listing(node, prefix="user:")
        self.assertEqual((len(below), below["7:"], below[""]), (702, (2, size["user:7:name"] + size["user:7:cart"]), (1, size["user:"])))
        self.assertEqual(list(listing(node, prefix="u*[x]:")), ["1"])
        self.assertEqual(sorted(listing(node, pattern="user:69?:c*")), [f"user:69{i}:cart" for i in range(10)])
        self.node.client(db=5).set("other", 1)
        self.assertEqual((list(listing(node, db=5)), answer(node, "value", db=5, key="other")["text"]), (["other"], "1"))
        self.assertEqual(answer(node, "session")["sizes"][:6], [1407, 0, 0, 0, 0, 1])

    def test_every_type_in_pages_without_a_write_or_a_use(self):
        node = self.start([*LOCAL, "--maxmemory-policy", "allkeys-lfu"])
        names = write_every_type(self.admin)
        keys = self.admin.keys("type:*")

        def traces():
            return [self.admin.object("freq", key) for key in keys], self.admin.info()["rdb_changes_since_last_save"]

        self.admin.config_set("lfu-log-factor", 0, "lfu-decay-time", 0)
        before = traces()
        self.assertEqual({key["text"]: key["type"] for key in answer(node, "scan", prefix="type:")["keys"]}, {key[5:]: self.admin.type(key) for key in keys})
        string = answer(node, "value", key="type:string")
        self.assertEqual((string["text"], string["length"], string["bytes"]), ("one\\ntwo", 7, self.admin.memory_usage("type:string")))
        self.assertTrue(0 < string["ttlMs"] <= 7_200_000)
        self.assertEqual(rows(node, "type:list"), [[str(i), name] for i, name in enumerate(names)])
        self.assertEqual(sorted(rows(node, "type:hash")), [[name, name.upper() + "." * 70] for name in names])
        self.assertEqual(sorted(rows(node, "type:set")), [[name] for name in names])
        self.assertEqual(rows(node, "type:zset"), [[f"{i / 2:g}", name] for i, name in enumerate(names)])
        self.assertEqual(rows(node, "type:stream"), [[f"{i + 1}-0", "name", name] for i, name in enumerate(names)])
        self.assertEqual(rows(node, "type:vectors"), [[name, "1, 2, 3, 4, 5, 6, … (8 dimensions)", '{"year":1}'] for name in names])
        self.assertIn(["Number of items inserted", "3"], rows(node, "type:bloom"))
        self.assertEqual(answer(node, "value", key="type:json")["text"], '{\\n  "a": [\\n    1,\\n    "two\\\\n"\\n  ]\\n}')
        self.assertEqual([len(pages(node, f"type:{kind}")) for kind in ("list", "hash", "set", "zset", "stream", "vectors")], [3, 3, 3, 3, 5, 5])
        self.assertEqual(traces(), before)

    def test_any_bytes_can_be_told_apart_and_opened(self):
        node = self.start()
        shown = {b"\xff\x00": "\\xff\\x00", b"\\xff\\x00": "\\\\xff\\\\x00", "é\u202e".encode(): "é\\u{202e}", b"a+b &%\r\n": "a+b &%\\r\\n",
                 MARKUP.encode(): MARKUP}
        self.admin.mset({b"odd:" + name: name for name in shown})
        found = {key["text"]: answer(node, "value", query="key=odd:" + key["id"])["text"] for key in answer(node, "scan", prefix="odd:")["keys"]}
        self.assertEqual(found, {text: text for text in shown.values()})
        self.admin.set(b"\xfe" * 4096, "longest")
        self.assertEqual(answer(node, "value", key=b"\xfe" * 4096)["text"], "longest")
        self.admin.set("text", "a" + "€" * 12_000)
        self.assertEqual("".join(page["text"] for page in pages(node, "text")), "a" + "€" * 12_000)

    def test_large_values_show_a_bounded_part(self):
        node = self.start()
        self.admin.setrange("string", 30 << 20, "end")
        self.admin.rpush("list", *["x" * (3 << 20)] * 3)
        self.admin.xadd("stream", {f"f{i}": i for i in range(5000)})
        sent = self.admin.info()["total_net_output_bytes"]
        string = answer(node, "value", key="string")
        self.assertEqual((string["length"], string["shown"], string["next"]), ((30 << 20) + 3, 16384, "16384"))
        self.assertEqual(answer(node, "value", key="string", at=30 << 20)["text"], "end")
        self.assertEqual(answer(node, "value", key="list")["rows"], [[{"text": "0", "more": 0}, {"text": "x" * 4096, "more": (3 << 20) - 4096}]])
        self.assertLess(self.admin.info()["total_net_output_bytes"] - sent, 4 << 20)
        self.assertEqual(rows(node, "stream")[63:], [["", "f63", "63"], ["", "4936 more fields", ""]])

    def test_a_large_document_is_opened_member_by_member(self):
        node = self.start()
        odd = 'a"b\\<c>\n€'
        document = {odd: [{"n": i, "pad": "x" * 2000} for i in range(250)], **{f"m{i}": i for i in range(150)}}
        self.admin.execute_command("JSON.SET", "json", "$", json.dumps(document))
        (_, link), *others = rows(node, "json")
        self.assertEqual(others, [[f"m{i}", str(i)] for i in range(150)])
        elements = rows(node, "json", path=urllib.parse.unquote(link["path"]))
        self.assertEqual([index for index, _ in elements], list(map(str, range(250))))
        self.assertIn('"n": 249', answer(node, "value", key="json", path=urllib.parse.unquote(elements[-1][1]["path"]))["text"])

    def test_cold_values_stay_on_the_disk(self):
        node = self.start([*LOCAL, "--tiering", "yes", "--tiering-cache", "0"])
        wait_until(lambda: self.admin.info("tiering")["tiering_in_force"], "tiering to be in force")
        self.admin.mset({f"cold:{i}": os.urandom(8000).hex() for i in range(50)})
        wait_until(lambda: self.admin.info("tiering")["tiering_file_bytes"] > 50 * 8000, "the values to be on the disk")
        reads = self.admin.info("tiering")["tiering_reads"]
        self.assertEqual(listing(node)["cold:"][0], 50)
        self.assertEqual(len(listing(node, prefix="cold:")), 50)
        self.assertEqual(self.admin.info("tiering")["tiering_reads"], reads)
        self.assertEqual(answer(node, "value", key="cold:7")["shown"], 16000)
        self.assertGreater(self.admin.info("tiering")["tiering_reads"], reads)


class Work(BrowserTest):
    def test_a_step_does_a_bounded_number_of_commands(self):
        node = self.start()
        set_all(self.admin, (f"{i}:x" if i % 2 else f"flat{i}" for i in range(50_000)))

        def calls(**parameters):
            self.admin.config_resetstat()
            step = answer(node, "scan", **parameters)
            self.assertTrue(0 < step["progress"] < 0.5)
            return {name[8:]: figures["calls"] for name, figures in self.admin.info("commandstats").items() if not name.startswith("cmdstat_config")}

        self.assertEqual(calls(), {"scan": 1, "memory|usage": 1000, "type": 200})
        self.assertEqual(calls(pattern="none*"), {"scan": 20})
        self.assertEqual(calls(pattern="none*", count=10), {"scan": 1})
        self.assertEqual(browser_clients(self.admin), [])

    def test_requests_are_limited_and_end_with_their_clients(self):
        node = self.start(WITH_LOGIN)
        set_all(self.admin, map(str, range(2000)))
        slow = self.user("slow", "~* +@all")
        self.admin.execute_command("COTERIE SETLIMITS slow RATE 1")
        waiting = [request(node, "scan", slow) for _ in range(8)]
        wait_until(lambda: len(browser_clients(self.admin)) == 8, "eight requests to wait for their rate limit")
        self.assertEqual(ask(node, "scan", slow), (503, "too many requests for keys are under way: try again\n"))
        self.assertEqual(get(node, "/healthz")[0], 200)
        for connection in waiting[1:]:
            connection.close()
        wait_until(lambda: len(browser_clients(self.admin)) == 1, "the work of closed connections to end")
        self.admin.execute_command("ACL DELUSER slow")
        self.assertEqual(waiting[0].getresponse().status, 503)
        waiting[0].close()

    def test_requests_behind_one_that_waits_are_answered_in_order(self):
        node = self.start()
        with socket.create_connection(("127.0.0.1", node.http_port), timeout=PATIENCE_S) as connection:
            line = "GET {} HTTP/1.1\r\nHost: localhost\r\nX-Requested-With: test\r\n{}\r\n"
            connection.sendall((line.format("/console/keys/value.json?key=a:1", "") * 400 + line.format("/healthz", "Connection: close\r\n")).encode())
            text = connection.makefile("rb").read().decode()
        self.assertEqual((text.count(SECRET), text[-3:]), (400, "ok\n"))


class Sharded(ClusterTest):
    def test_any_node_shows_all_groups_and_names_a_lost_one(self):
        cluster = self.cluster(3, ["--fsync", "never", *LOCAL])
        keys = [f"k:{i}" for i in range(3000)]
        set_all(cluster[1].client(), keys)
        self.assertEqual(cluster.shard("add", 6, "--copies", 1, "--prefixes", "ignore").returncode, 0)
        groups = cluster.wait_settled()["groups"]
        write_every_type(cluster[1].client(), 5)
        for node in cluster.nodes:
            self.assertEqual({name: keys for name, (keys, _) in listing(wait_for_users(node)).items()}, {"k:": 3000, "type:": 9})
            self.assertEqual([bool(answer(node, "value", key="type:" + name)["bytes"]) for name in listing(node, prefix="type:")], [True] * 9)
        for dead in cluster.nodes:
            lost = [group for group in groups if group["nodes"] == [dead.number]]
            node = cluster[dead.number % 3 + 1]
            ranges = [[*map(int, text.split("-"))] for group in lost for text in group["slots"].split(",")]
            left = {key for key in keys[:100] if not any(ends[0] <= key_slot(key.encode()) <= ends[-1] for ends in ranges)}
            dead.kill()
            named = [group["id"] for group in lost]
            wait_until(lambda: (step := ask(node, "scan"))[0] == 200 and step[1]["missingGroups"] == named, "the groups to be named")
            self.assertEqual({name for pattern in ("k:?", "k:??") for name in listing(node, pattern=pattern)}, left)
            self.assertEqual(answer(node, "value", key=min(left))["text"], "v")
            self.assertIn(ask(node, "value", key=min(set(keys[:100]) - left))[0], (503, 504))
            dead.start()
            cluster.wait_joined(dead)  # it has given its replica up, and the next kill needs its vote
            cluster.wait_ready().wait_settled()
            wait_for_users(dead)

    def test_a_node_without_a_majority_answers(self):
        cluster = self.cluster(3, LOCAL)
        node = wait_for_users(cluster[1])
        cluster[2].kill()
        cluster[3].kill()
        status, text = ask(node, "scan")
        self.assertIn(status, (503, 504))
        self.assertIn("majority", text)

    def test_a_scan_says_when_a_prefix_rule_makes_it_begin_again(self):
        cluster = self.cluster(1, ["--fsync", "never", *LOCAL], shards=2)
        node = wait_for_users(cluster[1])
        set_all(node.client(), (f"k:{i}" for i in range(500)))
        first = answer(node, "scan", count=100)
        self.assertEqual(cluster.shard("prefix", "add", "k:1").returncode, 0)
        cluster.wait_settled()
        second = answer(node, "scan", count=100, cursor=first["cursor"])
        self.assertEqual((first["beginsAgain"], second["beginsAgain"], second["prefixes"], second["progress"]), (False, True, [], 0))
        self.assertEqual([step["beginsAgain"] for step in steps(node, count=100)].count(True), 0)
        self.assertEqual(listing(node, count=100)["k:"][0], 500)
