"""How the recipes' subcommands reach a cluster."""

import json
import os

from base import RecipeTest
from harness import BINARY, PATIENCE_S, coterie, free_ports, serve_tls, wait_until


class ClusterFlags(RecipeTest):
    def test_a_learnt_node_takes_over_with_the_same_login_and_tls(self):
        cluster = self.cluster(3, start=False)
        authority = serve_tls(cluster, "--requirepass", "se,cret")
        cluster.client_options["password"] = "se,cret"
        cluster.start()
        given, other = cluster.followers()
        trust = f"--cacert={authority.certificate}"
        url = f"rediss://:se,cret@127.0.0.1:{given.resp_port}"
        for flags, reason in ([trust, "--url", url.replace("se,", "")], "WRONGPASS"), (["--url", url], "is not trusted"):
            self.assertIn(reason, coterie("lock", "deploy", "--show", *flags).stderr)
        meet = ["barrier", "start", "--count", "2", "--ttl", "1h", trust]
        waiter = self.spawn(BINARY, *meet, env={**os.environ, "COTERIE_URL": url})
        wait_until(lambda: other.client().keys("coterie:barrier:*"), "the first to arrive")
        given.kill()
        self.assertEqual(coterie(*meet, "--url", f"{url},127.0.0.1:{other.resp_port}").returncode, 0)
        self.assertEqual(waiter.wait(PATIENCE_S), 0)

    def test_the_flag_wins_over_the_environment_and_mistakes_are_named(self):
        show = ["lock", self.name(), "--show"]
        dead = f"127.0.0.1:{free_ports(1)[0]}"
        self.assertEqual(coterie(*show, "--url", dead, "--url", self.node.url(), "--zone", "east", env={**os.environ, "COTERIE_URL": "http://db"}).stderr, "")
        for flags, reason in ([], "$COTERIE_URL: 'http://db'"), (["--url", dead, "--zone", "a b"], "--zone"):
            wrong = coterie(*show, *flags, env={**os.environ, "COTERIE_URL": "http://db"})
            self.assertEqual(wrong.returncode, 64)
            self.assertIn(reason, wrong.stderr)

    def test_all_subcommands_take_the_same_names_and_report_the_same_mistakes(self):
        url = self.node.url()
        for words in (["lock", "--show"], ["elect", "--show"], ["barrier", "--show"], ["limit", "--show"], ["cache", "--show"], ["queue", "show"],
                      ["breaker", "--show"], ["cron", "add"], ["service", "list"]):
            with self.subTest(words):
                more = ["@daily"] if "cron" in words else []
                dashed = coterie(*words, "--name=-x", *more, "--json", env={**os.environ, "COTERIE_URL": url})
                self.assertEqual(dashed.returncode, 0, dashed.stderr)
                if not more:
                    self.assertEqual(json.loads(dashed.stdout)["name"], "-x")
                for mistake, code, reason in ((["-x"], 64, "--name=-x"), (["a", "--url", "http://db"], 64, "--url"),
                                              (["a", "--password-file", "/no/such/file"], 66, "--password-file"),
                                              (["a", "--password-file", os.devnull], 64, "--password-file")):
                    wrong = coterie(*words, *mistake, *more, env={**os.environ, "COTERIE_URL": url})
                    self.assertEqual((wrong.returncode, reason in wrong.stderr), (code, True), wrong.stderr)
