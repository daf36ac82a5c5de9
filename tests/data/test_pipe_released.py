"""Pipes that earlier versions have begun continue from their checkpoints. Each tests/released/*/pipes.tar.xz has a node's data, folders and a
dump of PostgreSQL. `tests/run tests/data/test_pipe_released.py --make FOLDER` writes one with the program that COTERIE_BINARY names.
The pipes of 8722409 store the same as those of version 0.3."""
import contextlib
import json
import pathlib
import subprocess
import sys
import tarfile

from harness import Cluster, coterie, wait_until
from pipe_postgres import ENVIRONMENT, PipeTest, shared_server
from postgres import PROGRAMS, skip_without_postgres

RELEASED = pathlib.Path(__file__).resolve().parents[1] / "released"
SOURCES = {"users": "--from user:*", "events": "--from-stream events", "rows": "--from rows.csv", "lines": "--from lines.jsonl"}
PIPES = [f"{source} {sink}" for name, source in SOURCES.items()
         for sink in (f"--to {name}", f"--to DB --table {name}", f"--to-stream log:{name}",
                      f"--to-prefix copy:{name}:" + ("" if name == "users" else " --key-field n"))]
SHARING = ["--from user:* --to DB --table shared", "--from order:* --to DB --table shared --name orders"]


def add(cluster, number):
    with cluster[1].client() as client:
        client.hset(f"user:{number}", "n", number)
        client.xadd("events", {"n": number})
    with open(cluster.directory / "pipes/rows.csv", "a") as rows, open(cluster.directory / "pipes/lines.jsonl", "a") as lines:
        rows.write(f"{number},Zoë\n")
        lines.write(f'{{"n":{number}}}\n')


def run(cluster, database, words, code=0):
    done = coterie("pipe", "--url", cluster[1].url(), "--once", "--json", *words.replace("DB", database).split(), cwd=cluster.directory / "pipes",
                   env=ENVIRONMENT, timeout=300, code=code)
    return json.loads(done.stdout.splitlines()[-1]), done.stderr


def make(folder):
    database = shared_server().url()
    with contextlib.closing(Cluster(1).start()) as cluster:
        files = cluster.directory / "pipes"
        files.mkdir()
        (files / "rows.csv").write_text("n,name\n")
        for number in (1, 2):
            add(cluster, number)
            for words in PIPES:
                run(cluster, database, words)
        for words in SHARING:
            run(cluster, database, words + " --restart")
        add(cluster, 3)
        cluster[1].kill()
        dump = subprocess.check_output([PROGRAMS / "pg_dump", "--inserts", database], text=True)
        (files / "dump.sql").write_text("".join(line for line in dump.splitlines(True) if not line.startswith("\\")))
        folder.mkdir(exist_ok=True)
        with tarfile.open(folder / "pipes.tar.xz", "w:xz") as archive:
            archive.add(files, "pipes")
            archive.add(cluster[1].data, "pipes/data")


class ReleasedTest(PipeTest):
    def check(self, cluster):
        client = cluster[1].client()
        feeds = client.execute_command("FEED", "LIST")
        add(cluster, 4)
        wait_until(lambda: cluster[1].status()["feature_level"] >= 19, "the level to rise")
        for words in PIPES:
            report, _ = run(cluster, self.to, words)
            copies_again = words.startswith("--from user:* --to-prefix")  # for the groups and deadlines that it may lack
            self.assertEqual((report["run_records"], report["records"], report["rejected"]), (4, 6, 0) if copies_again else (2, 4, 0), words)
        for name in SOURCES:
            lines = (cluster.directory / "pipes" / name / "part-0000000001.jsonl").read_text().splitlines()
            self.assertEqual([len(set(lines)), self.count(name), client.xlen(f"log:{name}"), len(client.keys(f"copy:{name}:*"))], [4] * 4, name)
        self.assertEqual(client.execute_command("FEED", "LIST"), feeds)
        client.delete("user:1")
        run(cluster, self.to, "--from user:* --to-prefix copy:users:")
        self.assertFalse(client.exists("copy:users:user:1"))

        self.assertIn("rows may be missing", run(cluster, self.to, SHARING[0])[1])
        client.flushall()
        run(cluster, self.to, SHARING[1], code=65)
        self.assertEqual(self.sql("SELECT key FROM shared ORDER BY key"), [("user:3",), ("user:4",)])

    def test_every_source_continues_into_every_sink(self):
        archives = sorted(RELEASED.glob("*/pipes.tar.xz"))
        self.assertTrue(archives)
        for path in archives:
            with self.subTest(path.parent.name), tarfile.open(path) as archive:
                cluster = self.cluster(1, start=False)
                archive.extractall(cluster.directory)
                (cluster.directory / "pipes/data").rename(cluster[1].data)
                self.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public;" + (cluster.directory / "pipes/dump.sql").read_text())
                self.check(cluster.start())


if __name__ == "__main__":
    skip_without_postgres()
    if sys.argv[1:2] == ["--make"]:
        sys.exit(make(pathlib.Path(sys.argv[2])))
