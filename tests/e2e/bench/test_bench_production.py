"""`bench/run production`: its report, and that each load notices data that are wrong."""

import asyncio
import json
import os
import pathlib
import sys
import tempfile

from harness import BINARY, ROOT, ClusterTest, run_program

BENCH = ROOT / "bench"
sys.path.insert(0, str(BENCH))

from production import LOADS  # noqa: E402
from production_loads.driver import WrongResult, connected  # noqa: E402

DAMAGE = {"jobs": "LPUSH low stranger", "sessions": "PERSIST session:8000", "limiter": "INCR limit:site", "leaderboard": "ZINCRBY board -1 player:40000",
          "stream": "XGROUP SETID events mail 0", "search": "HINCRBY passage:7 views 1"}


class Production(ClusterTest):
    def test_each_load_notices_wrong_data(self):
        port = self.cluster(1, ["--fsync", "never"])[1].resp_port

        async def run(load, damage):
            async with connected([port], 1) as [client]:
                await client.call("FLUSHALL")
                await load.prepare(client)
                for _ in range(30):
                    await load.step(client)
                await load.check(client)
                await client.call(*damage.split())
                with self.assertRaises(WrongResult):
                    await load.check(client)

        for name, load in LOADS.items():
            with self.subTest(name):
                asyncio.run(run(load(), DAMAGE[name]))

    def test_the_report_begins_with_the_worst_ratio(self):
        results = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "results.jsonl"
        said = run_program(BENCH / "run", *"production --loads jobs --rounds 1 --seconds 0.2 --distances 2".split(),
                           env={**os.environ, "COTERIE_BINARY": BINARY, "COTERIE_BENCH_RESULTS": str(results)}, code=0)
        rows = sorted(json.loads(results.read_text())["rows"], key=lambda row: row["ratio"])
        printed = [line.split(", ")[1] for line in said.stdout.splitlines() if line.startswith("| jobs")]
        self.assertEqual(printed, [row["shape"] for row in rows])
        self.assertCountEqual(printed, ["plain", "sharded", "tiered"])
