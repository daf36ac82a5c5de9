"""A user is told where the console is, which node leads, and which build runs."""

import http.client
import json
import os
import re
import ssl
import sys

import redis

from harness import PATIENCE_S, ROOT, UpTest, run_program


class WhatRuns(UpTest):
    def up(self, flags=""):
        return super().up(f"--nodes 1 {flags}")

    def bench(self, url, flags=""):
        return self.coterie(f"bench --url {url} --clients 1 --requests 2 --timeout 30s {flags}")

    def get(self, connection, path):
        connection.request("GET", path)
        reply = connection.getresponse()
        reply.read()
        connection.close()
        return reply.status, reply.getheader("Location")

    def test_up_names_the_console_and_the_quick_build(self):
        said = self.up()
        address, path = re.search(r"^The console is at http://([^/]+)(.*)", said, re.M).groups()
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
        self.assertEqual([self.get(connection, one) for one in (path, "/", "/other")], [(200, None), (303, "console"), (404, None)])
        with redis.Redis("127.0.0.1", self.port) as client:
            self.assertEqual("./dev up --full" in said, client.info("server")["coterie_build"] == "quick")

    def test_with_tls_and_a_password(self):
        (self.folder / "password").write_text("secret\n")
        self.assertIn(f"https://127.0.0.1:{self.port + 100}/console\n", self.up("--tls -- --requirepass-file password --http-auth yes"))
        trust = ssl.create_default_context(cafile=self.folder / "coterie-data/certs/ca.crt")
        connection = http.client.HTTPSConnection("127.0.0.1", self.port + 100, context=trust, timeout=PATIENCE_S)
        self.assertEqual([self.get(connection, one) for one in ("/", "/console")], [(303, "console"), (401, None)])
        url = f"rediss://127.0.0.1:{self.port}"
        self.assertEqual(self.coterie(f"status --leader --url {url} --password-file password"), url + "\n")
        self.assertIn("NOAUTH", self.coterie(f"status --leader --url {url}", 69))
        self.assertIn("server_build", self.bench(url, "--json --password-file password"))

    def test_a_leader_that_does_not_answer_is_not_named(self):
        cluster = self.cluster(3, ["--election-timeout", "2s"])  # for so long, the others still name it
        old = cluster.leader()
        others = [node.url() for node in cluster.nodes if node is not old]
        old.pause()
        self.assertIn(self.coterie(f"status --leader --url {others[0]}").strip(), others)
        self.assertIn("leave out --json", self.coterie(f"status --leader --json --url {others[0]}", 64))

    def test_bench_names_the_build_if_the_server_tells_it(self):
        node = self.cluster(1)[1]
        build = node.client().info("server")["coterie_build"]
        self.assertIn(build, ("quick", "full", "profile-guided", "debug"))
        self.assertIn(f"The server is the {build} build", self.bench(node.url()))
        self.assertEqual(json.loads(self.bench(node.url(), "--json"))["server_build"], build)
        node.client().execute_command("ACL", "SETUSER", "writer", "on", ">word", "~*", "+set")
        other = self.start_redis()
        for url in node.url().replace("//", "//writer:word@"), f"127.0.0.1:{other.port}":
            self.assertNotIn("build", self.bench(url))
            self.assertNotIn("server_build", json.loads(self.bench(url, "--json")))

    def test_the_benchmarks_print_and_record_the_build(self):
        build = self.cluster(1)[1].client().info("server")["coterie_build"]
        results = self.folder / "results.jsonl"
        environment = {**os.environ, "PYTHONPATH": f"{ROOT}/bench:{ROOT}/tests/e2e", "COTERIE_BENCH_RESULTS": str(results)}
        done = run_program(sys.executable, "-B", "-c", "import record; record.append('a', 'b')", env=environment)
        self.assertIn(f"is the {build} build", done.stderr)
        self.assertEqual(json.loads(results.read_text())["build"], build)
