"""coterie pipe into PostgreSQL beside psql's \\copy of the same rows: rows a second, and the pipe's peak memory."""

import argparse
import contextlib
import pathlib
import statistics
import subprocess
import sys
import time

from harness import BINARY, Cluster
from postgres import Postgres, skip_without_postgres
from record import append, command_line
from tables import print_table

CASES = ["backfill", "following", "csv", "csv, 1% bad"]
ORDERS = "(id bigint, name text, email text, price numeric CHECK (price >= 0), day date)"


class Bench:
    """One node and one PostgreSQL server. Both sync to the disk."""

    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        self.node, self.server, self.folder = cluster.leader(), server, cluster.directory

    def timed(self, *command: str) -> tuple[float, int]:
        """Seconds, and the peak memory in bytes. GNU time measures it, because a child of Python inherits Python's own peak."""
        self.server.sql("CHECKPOINT")
        report = self.folder / "memory"
        began = time.monotonic()
        done = subprocess.run(["/usr/bin/time", "-f", "%M", "-o", str(report), *command], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            sys.exit(done.stderr)
        return time.monotonic() - began, 1024 * int(report.read_text())

    def pipe(self, table: str, *flags: str) -> tuple[float, int]:
        return self.timed(BINARY, "pipe", "--to", self.server.url(), "--table", table, *flags)

    def expect(self, table: str, rows: int) -> None:
        if (found := self.server.sql(f"SELECT count(*) FROM {table}")[0][0]) != rows:
            sys.exit(f"{table} has {found} rows instead of {rows}")

    def copy(self, like: str, path: pathlib.Path, options: str, rows: int) -> float:
        self.server.sql(f"CREATE TABLE peer (LIKE {like} INCLUDING ALL)")
        seconds, _ = self.timed(*self.server.psql("-c", f"\\copy peer FROM '{path}' {options}"))
        self.expect("peer", rows)
        self.server.sql("DROP TABLE peer")
        return seconds

    def write_users(self, rows: int) -> None:
        script = ("for n = ARGV[1] + 0, ARGV[2] - 1 do "
                  "redis.call('HSET', 'user:' .. n, 'name', 'Name ' .. n, 'email', 'user' .. n .. '@example.org', 'age', 18 + n % 70) end")
        with self.node.client(socket_timeout=600) as client:
            for first in range(0, rows, 500):
                client.eval(script, 0, first, min(first + 500, rows))

    def mirrors(self, rows: int) -> dict[str, tuple[float, int, float]]:
        """`following` catches up with a feed that holds one write for each key. Returns seconds, memory, and the seconds of the peer."""
        flags = ["--from", "user:*", "--url", self.node.url(), "--once", "--feed-size", str(64 + rows // 1000)]
        self.node.client(socket_timeout=600).flushall()
        self.pipe("following", *flags)
        self.write_users(rows)
        measured = {case: self.pipe(case, *flags) for case in ("following", "backfill")}
        dump = self.folder / "users.copy"
        self.timed(*self.server.psql("-c", f"\\copy backfill TO '{dump}'"))
        peer = self.copy("backfill", dump, "", rows)
        for case in measured:
            self.expect(case, rows)
            self.pipe(case, "--remove", "--url", self.node.url())
            self.server.sql(f"DROP TABLE {case}")
        return {case: (*figures, peer) for case, figures in measured.items()}

    def files(self, rows: int) -> dict[str, tuple[float, int, float]]:
        """\\copy cannot skip a bad row, so it is given the good file both times."""
        results, peer, path = {}, 0.0, self.folder / "orders.csv"
        for case, bad in (("csv", range(0)), ("csv, 1% bad", range(50, rows, 100))):
            with open(path, "w") as file:
                file.write("id,name,email,price,day\n")
                file.writelines(f'{n},"Name, {n}",user{n}@example.org,{-1 if n in bad else n % 1000}.50,2024-01-{1 + n % 28:02}\n' for n in range(rows))
            self.server.sql(f"CREATE TABLE orders {ORDERS}")
            peer = peer or self.copy("orders", path, "CSV HEADER", rows)
            results[case] = (*self.pipe("orders", "--from", str(path), *(["--accept-loss"] if bad else [])), peer)
            self.expect("orders", rows - len(bad))
            self.pipe("orders", "--remove")
            self.server.sql("DROP TABLE orders")
        return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=100_000, help="the rates are measured with ten times as many")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    skip_without_postgres()
    rows = 10 * arguments.rows
    with contextlib.closing(Cluster(1)) as cluster, Postgres(fsync="on", shared_buffers="128MB", max_wal_size="1GB") as server:
        bench = Bench(cluster.start(), server)
        small = bench.mirrors(arguments.rows) | bench.files(arguments.rows)
        rounds = [bench.mirrors(rows) | bench.files(rows) for _ in range(arguments.rounds)]
    results = {case: {"rows_per_s": statistics.median(rows / one[case][0] for one in rounds),
                      "copy_rows_per_s": statistics.median(rows / one[case][2] for one in rounds),
                      "over_copy": statistics.median(one[case][2] / one[case][0] for one in rounds),
                      "small_memory_bytes": small[case][1], "memory_bytes": max(one[case][1] for one in rounds)} for case in CASES}
    heading = ["", "rows/s", "\\copy rows/s", "pipe / \\copy", f"MB for {arguments.rows:,}", f"MB for {rows:,}"]
    print_table("Medians over the rounds, and the most memory", [heading] + [
        [case, f"{one['rows_per_s']:,.0f}", f"{one['copy_rows_per_s']:,.0f}", f"{one['over_copy']:.2f}", f"{one['small_memory_bytes'] / 1e6:.0f}",
         f"{one['memory_bytes'] / 1e6:.0f}"] for case, one in results.items()])
    append("pipe", command_line("pipe"), cases=results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
