"""/metrics, the data of the console, and /healthz while a node loads its data. tests/prometheus and tests/console use them as their readers do."""

import http.client
import json
import re

import redis

from harness import PATIENCE_S, ROOT, SHIM, ClusterTest, basic, every_metric, get, metrics, metrics_text, serve_mutual_tls, serve_tls, wait_until


def console(node, authorization=None):
    status, text, _ = get(node, "/console.json", authorization)
    assert status == 200, (status, text)
    return json.loads(text)


def request(node, method, path, source="127.0.0.1", **headers):
    """The status and the body. It follows no redirect."""
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=PATIENCE_S, source_address=(source, 0))
    try:
        connection.request(method, path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


class Metrics(ClusterTest):
    def test_a_write_is_timed_with_its_sync_and_no_label_holds_a_clients_text(self):
        node = self.cluster(1, environment={"LD_PRELOAD": SHIM, "COTERIE_SHIM_SYNC_DELAY_MS": "30"})[1]
        client = node.client()
        for _ in range(3):
            client.set("private-key", "v")
        client.get("private-key")
        client.execute_command("BLPOP", "empty", "0.01")
        for words in (["private-command"], ["LLEN", "private-key"], ["EVAL", "return redis.error_reply('private-code text')", 0]):
            self.assertRaises(redis.ResponseError, client.execute_command, *words)
        seen = metrics(node)
        for name, value in {'request_duration_seconds_count{command="set",kind="write"}': 3,
                            'request_duration_seconds_bucket{command="set",kind="write",le="0.025"}': 0,
                            'request_duration_seconds_count{command="get",kind="read"}': 1,
                            'request_duration_seconds_count{command="blpop",kind="blocking"}': 1,
                            'errors_total{code="ERR"}': 2, 'errors_total{code="WRONGTYPE"}': 1, 'errors_total{code="OOM"}': 0,
                            "keys": 1, "clients": 1, "is_leader": 1, "voters": 1, "elections_total": 0}.items():
            self.assertEqual(seen[name], value, name)
        self.assertGreaterEqual(seen["sync_duration_seconds_count"] - seen['sync_duration_seconds_bucket{le="0.025"}'], 3)
        self.assertNotIn("private", metrics_text(node))
        self.assertEqual(request(node, "POST", "/metrics")[0], 405)

    def test_the_manual_lists_every_metric_and_alert(self):
        cluster = self.cluster(1, start=False)
        authority, _ = serve_mutual_tls(cluster)
        node = cluster.start()[1]
        node.client().set("k", "v")
        for path in ("/metrics", "/console", "/console.json"):
            self.assertEqual(get(node, path, context=authority.client_context())[0], 403, "without a client certificate")
        self.assertNotRegex(metrics_text(node), "coterie_(group|shard)_")
        served = dict(re.findall(r"^# TYPE coterie_(\w+) (\w+)$", every_metric(node), re.M))
        page = (ROOT / "docs/reference/metrics.md").read_text()
        rows = re.findall(r"^\| (`.*?`) \| (gauge|counter|histogram) \|", page, re.M)
        self.assertEqual({name: kind for names, kind in rows for name in re.findall(r"`(\w+)", names)}, served)
        alerts = (ROOT / "dist/prometheus/alerts.yml").read_text()
        self.assertEqual(re.findall(r"^\| `(Coterie\w+)` \| .*? \| (\w+) \| (\w+) \|", page, re.M),
                         re.findall(r"alert: (\w+)\n.*?for: (\w+)\n.*?severity: (\w+)", alerts, re.S))
        used = re.findall(r"coterie_(\w+?)(?:_bucket|_count)?\b", alerts + (ROOT / "dist/grafana/coterie.json").read_text())
        self.assertEqual(set(used) - set(served), set())


class Logins(ClusterTest):
    def start(self, *flags):
        node = self.cluster(1, flags)[1]
        self.admin = node.client(password="secret" if flags else None)
        self.admin.config_set("slowlog-log-slower-than", 0)
        self.admin.client_setname("private-name")
        self.admin.set("private-key", b"\xff</script>")
        return node

    def shows_arguments(self, text):
        self.assertIn("set", [slow["words"][0].lower() for slow in json.loads(text)["slow"]])
        return "private" in text

    def test_the_pages_need_the_login_of_the_status_and_arguments_need_slowlog_get(self):
        node = self.start()
        self.assertIn(["SET", "private-key", "\\xff</script>"], [slow["words"] for slow in console(node)["slow"]])
        self.assertFalse(self.shows_arguments(request(node, "GET", "/console.json", Host="elsewhere.example:7479")[1]))
        self.assertFalse(self.shows_arguments(request(node, "GET", "/console.json", Host="elsewhere.example", Authorization=basic("default", "any"))[1]))
        for rules in ("watcher on >w +coterie|status", "expert on >e +coterie|status +slowlog|get", "other on >o +slowlog|get", "default >secret"):
            self.admin.execute_command("ACL SETUSER " + rules)
        for path in ("/metrics", "/console", "/console.json"):
            logins = (None, basic("watcher", "wrong"), basic("other", "o"), basic("watcher", "w"))
            self.assertEqual([get(node, path, login)[0] for login in logins], [401, 401, 403, 200], path)
        self.assertFalse(self.shows_arguments(get(node, "/console.json", basic("watcher", "w"))[1]))
        self.assertTrue(self.shows_arguments(get(node, "/console.json", basic("expert", "e"))[1]))

    def test_with_requirepass_the_console_needs_the_password(self):
        node = self.start("--requirepass", "secret")
        self.assertEqual(get(node, "/console.json")[0], 401)
        self.assertEqual(request(node, "GET", "/console-login")[0], 401)
        self.assertEqual(request(node, "GET", "/console-login", Authorization=basic("default", "secret"))[0], 303)
        self.assertEqual(get(node, "/console.json", basic("default", "wrong"))[0], 401)
        self.assertTrue(self.shows_arguments(get(node, "/console.json", basic("default", "secret"))[1]))


class LongLoad(ClusterTest):
    def restart_with_reads_held(self, cluster):
        """Returns the node, and the file whose removal lets it go on."""
        node = cluster.start()[1]
        node.client().set("k", "v")
        node.client().save()
        node.terminate()
        hold = cluster.directory / "hold"
        hold.touch()
        node.environment = {"LD_PRELOAD": SHIM, "COTERIE_SHIM_READ_WAITS_FILE": str(hold)}
        node.start()
        wait_until(lambda: get(node, "/healthz", context=cluster.https)[:2] == (200, "ok\n"), "/healthz to answer during the load")
        for path in ("/readyz", "/status.json", "/metrics"):
            self.assertEqual(get(node, path, context=cluster.https)[:2], (503, "not ready: this node is loading its data\n"))
        return node, hold

    def test_healthz_answers_throughout(self):
        node, hold = self.restart_with_reads_held(self.cluster(1, ["--allow-http", "127.0.0.1"], start=False))
        self.assertEqual(request(node, "GET", "/healthz", source="127.0.0.2")[0], 403)
        hold.unlink()
        answers = []

        def ready():
            answers.append("none")  # wait_until() would hide a refused connection
            answers[-1] = get(node, "/healthz")[0]
            return node.ready()

        wait_until(ready, "the node to be ready", step_s=0)
        self.assertEqual(set(answers), {200})
        self.assertEqual(node.client().get("k"), "v")

    def test_with_tls(self):
        cluster = self.cluster(1, start=False)
        serve_tls(cluster)
        node, hold = self.restart_with_reads_held(cluster)
        hold.unlink()
        cluster.wait_ready()
        self.assertEqual(node.terminate(), 0)
