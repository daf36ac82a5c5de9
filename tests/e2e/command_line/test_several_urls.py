"""The subcommands that work on a whole cluster go on at the next node when one does not answer."""

import json
import os

from harness import ClusterTest, coterie, free_ports


class SeveralUrls(ClusterTest):
    def test_the_first_node_that_answers_is_asked(self):
        dead, live = f"redis://127.0.0.1:{free_ports(1)[0]}", self.cluster(1)[1].url()
        for words, field in (["member", "list"], "members"), (["drain"], "drained"), (["doctor"], "findings"):
            for urls in ["--url", f"{dead},{live}"], ["--url", dead, "--url", live]:
                with self.subTest(words=words, urls=urls):
                    self.assertIn(field, json.loads(coterie(words[0], *urls, *words[1:], "--json").stdout))
            with self.subTest(words=words):
                failed = coterie(*words, "--url", dead, "--json", env={**os.environ, "COTERIE_URL": live})
                self.assertEqual((failed.returncode, json.loads(failed.stdout)["fault"]), (69, "input/output"))
                self.assertIn("Connection refused", failed.stderr)
                for wrong in f"{live},", "", "{}":
                    self.assertEqual(coterie(*words, "--url", wrong).returncode, 64)
