"""coterie pipe into PostgreSQL beside psql's \\copy of the same rows: rows a second, and the pipe's peak memory."""

import pathlib
import sys

import servers
from harness import BINARY, Cluster
from loads import timed_program
from postgres import Postgres, skip_without_postgres
from record import append, command_line
from runner import medians, parser_for
from tables import print_figures

CASES = ["backfill", "following", "csv", "csv, 1% bad"]
ORDERS = "(id bigint, name text, email text, price numeric CHECK (price >= 0), day date)"


class Bench:
    """One node and one PostgreSQL server. Both sync to the disk."""

    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        self.node, self.server, self.folder = cluster.leader(), server, cluster.directory

    def timed(self, *command: str) -> tuple[float, int]:
        self.server.sql("CHECKPOINT")
        return timed_program(*command)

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


def main() -> None:
    parser = parser_for("pipe", __doc__, rounds=3)
    parser.add_argument("--rows", type=int, default=100_000, help="the rates are measured with ten times as many")
    arguments = parser.parse_args()
    skip_without_postgres()
    rows = 10 * arguments.rows
    with servers.started(1) as cluster, Postgres(fsync="on", shared_buffers="128MB", max_wal_size="1GB") as server:
        bench = Bench(cluster, server)
        small = bench.mirrors(arguments.rows) | bench.files(arguments.rows)
        rounds = [bench.mirrors(rows) | bench.files(rows) for _ in range(arguments.rounds)]
    results = {}
    for case in CASES:
        runs = [one[case] for one in rounds]
        rates = medians([{"rows_per_s": rows / own_s, "copy_rows_per_s": rows / copy_s, "over_copy": copy_s / own_s} for own_s, _, copy_s in runs])
        results[case] = rates | {"small_memory_bytes": small[case][1], "memory_bytes": max(memory for _, memory, _ in runs)}
    print_figures(f"Medians over the rounds, and the most memory for {arguments.rows:,} and for {rows:,} rows", results)
    append("pipe", command_line("pipe"), cases=results)
