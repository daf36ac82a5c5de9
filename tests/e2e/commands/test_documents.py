"""JSON documents on real nodes: the examples of the docs, failures, access control, and the ways out and back in."""

import json

import redis

from beside_redis import TypedWire
from harness import ROOT, in_threads, run_program
from importing import ImportTest, Importer

PAGES = [ROOT / "docs" / name
         for name in ("develop/json.md", "reference/json-paths.md", "develop/search.md", "develop/vector-sets.md", "develop/bloom-filters.md")]
LARGE = {"rows": [{"id": i, "half": i / 2, "name": f"näme {i}"} for i in range(6000)], "text": "é\n" * 150_000, "none": None}


def examples():
    """(command, what redis-cli prints) of the pages."""
    for block in "\n".join(page.read_text() for page in PAGES).split("\n    > ")[1:]:
        command, *lines = block.split("\n\n")[0].splitlines()
        yield command, [line[4:] for line in lines]


class Documents(ImportTest):
    def test_the_examples_of_the_page(self):
        node = self.cluster(1)[1]
        self.assertGreater(len(list(examples())), 10)
        for command, expected in examples():
            said = run_program("redis-cli", "--no-raw", "-p", node.resp_port, input=command)
            self.assertEqual(said.stdout.splitlines(), expected, command)

    def test_concurrent_changes_survive_a_snapshot_and_the_loss_of_the_leader(self):
        cluster = self.cluster()
        cluster[1].client().json().set("doc", "$", {**LARGE, "counts": [0, 0, 0]})
        in_threads(3, lambda i: [cluster[i + 1].client().json().numincrby("doc", f"$.counts[{i}]", 1) for _ in range(20)])
        leader = cluster.leader()
        leader.client().save()
        leader.restart()
        cluster.wait_ready()
        cluster.wait_same_state()
        self.assertEqual(leader.client().json().get("doc"), {**LARGE, "counts": [20, 20, 20]})

    def test_protocols_users_and_modules(self):
        node = self.cluster(1)[1]
        client = node.client()
        client.json().set("doc", "$", [1])
        wire = self.enterContext(TypedWire(node.resp_port))
        wire.ask("MULTI")
        for command in ("JSON.NUMINCRBY doc $[0] 1", "HELLO 3", "JSON.NUMINCRBY doc $[0] 0.5", "JSON.TYPE doc"):
            wire.ask(command)
        self.assertRegex(wire.ask("EXEC"), r'^\*\["\[2\]", %.*, \*\[,2\.5\], \*\["array"\]\]$')
        client.execute_command("ACL", "SETUSER", "ann", "on", ">the-password-of-ann", "~doc", "+@json", "-@write")
        ann = node.client(username="ann", password="the-password-of-ann")
        self.assertEqual(ann.json().get("doc"), [2.5])
        for words in (["JSON.SET", "doc", "$", 1], ["JSON.MGET", "doc", "other", "$"], ["JSON.DEBUG", "MEMORY", "other"], ["TYPE", "doc"]):
            self.assertRaises(redis.exceptions.NoPermissionError, ann.execute_command, *words)
        self.assertEqual([module["name"] for module in client.info("modules")["modules"]], ["ReJSON", "search", "bf", "vectorset"])
        self.assertIn("ReJSON", str(client.module_list()))

    def test_an_rdb_file_takes_them_to_another_cluster(self):
        source, target = self.cluster(1)[1], self.cluster(1)[1]
        documents = {"large": LARGE, "small": {"b": 1.0, "a": [2**64 - 1]}, "number": 7}
        for key, document in documents.items():
            source.client().json().set(key, "$", document)
        self.assertEqual(self.export(source).returncode, 0)
        self.imported(Importer(self, self.folder / "export.rdb", target).result())
        for key, document in documents.items():
            self.assertEqual(json.dumps(target.client().json().get(key)), json.dumps(document))
