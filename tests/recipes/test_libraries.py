"""`coterie recipes`, and the user of docs/recipes/functions.md, who may not load functions and connects with TLS."""

import json
import re

import base
import coterie
from coterie.objects import library
from harness import BINARY, PATIENCE_S, ROOT, in_threads, run_program, serve_tls


class Libraries(base.RecipeTest):
    def run_to(self, code, *words):
        return run_program(BINARY, *words, text=False, code=code)

    def states(self, *words):
        listed = json.loads(self.run_to(0, "recipes", *words, "--url", self.node.url(), "--json").stdout)
        return {one["recipe"]: one["state"] for one in listed["libraries"]}

    def test_libraries_are_listed_loaded_replaced_and_printed(self):
        self.assertEqual(set(self.states("list").values()), {"missing"})
        self.assertEqual(self.states("load", "barrier"), {"barrier": "loaded"})
        self.node.client().execute_command("FUNCTION", "LOAD", library("lock").source + b"-- changed\n")
        self.assertEqual(self.states("list", "lock"), {"lock": "different"})
        loaded = self.states("load")
        self.assertEqual((loaded["barrier"], loaded["lock"], loaded["queue"]), ("current", "replaced", "loaded"))
        self.assertEqual(set(self.states("list").values()), {"current"})
        for recipe in loaded:
            self.assertEqual(self.run_to(0, "recipes", "source", recipe).stdout, library(recipe).source)

    def test_mistakes(self):
        self.assertIn(b"lock", self.run_to(64, "recipes", "source", "lokc").stderr)
        self.run_to(64, "recipes", "source")
        self.run_to(64, "recipes", "unload")

    def test_the_documented_user_can_use_its_own_objects_over_tls(self):
        cluster = self.cluster(1, start=False)
        authority = serve_tls(cluster)
        node = cluster.start()[1]
        page = (ROOT / "docs/recipes/functions.md").read_text()
        node.client().execute_command(*re.search(r"ACL SETUSER shop (.+\n)+", page)[0].split())
        admin = ["--url", node.url(), "--cacert", authority.certificate]
        shop = ["--url", node.url().replace("//", "//shop:secret@"), *admin[2:]]

        self.assertIn(b"coterie recipes load", self.run_to(77, "lock", "shop-a", *shop, "--", "true").stderr)
        self.run_to(77, "recipes", "load", *shop)
        self.run_to(0, "recipes", "load", *admin)
        self.run_to(77, "lock", "bank-a", *shop, "--", "true")
        self.run_to(77, "lock", "shop-a", "--url", node.url().replace("//", "//shop:wrong@"), *admin[2:], "--", "true")
        node.client().execute_command("ACL", "LOG", "RESET")

        in_threads(2, lambda _: self.run_to(0, "barrier", "shop-a", "--count", 2, *shop, "--", "true"))
        for words in (
            ["lock", "shop-a", "--", "true"], ["lock", "shop-a", "--show"], ["elect", "shop-a", "--", "true"],
            ["queue", "put", "shop-a", "job"], ["cron", "add", "shop-a", "0 0 1 1 *"], ["cron", "list"],
            ["queue", "work", "shop-a", "--max-jobs", "1", "--", "cat"], ["queue", "show", "shop-a"],
            ["limit", "shop-a", "--rate", "1/s"], ["cache", "shop-a", "--ttl", "1m", "--", "echo"], ["breaker", "shop-a", "--", "true"],
            ["service", "run", "shop-a", "--address", f"127.0.0.1:{node.resp_port}", "--check", "none", "--", "true"], ["service", "list", "shop-a"],
        ):
            dashes = words.index("--") if "--" in words else len(words)
            self.run_to(0, *words[:dashes], *shop, *words[dashes:])
        with coterie.Client(node.url(), username="shop", password="secret", ca_file=authority.certificate) as client:
            in_threads(2, lambda _: coterie.Barrier(client, "shop-a", 2).wait(PATIENCE_S))
        self.assertEqual(node.client().execute_command("ACL", "LOG"), [])
