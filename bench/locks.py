"""How often a contended lock changes hands: three nodes of Coterie beside three of etcd.

Each contender is a thread of one C++ program, has its own client, and releases the lock as soon as it has it. It uses coterie::recipes::Lock, or
etcd's lock service through gRPC at etcd's leader. The servers take turns. Figures are medians of the rounds, and a ratio is the median of the
rounds' ratios.
"""

import json
import statistics
from contextlib import ExitStack

import servers
from loads import Figures, built, output_of
from record import append, command_line
from runner import medians, parser_for, ratios, take_turns, within
from tables import print_table, program

RATIO_MIN = 3


def summarize(contenders: int, rounds: dict[str, list[Figures]]) -> Figures:
    each = ratios(rounds["coterie"], rounds["etcd"])
    figures = {f"{name}_{figure}": value for name, runs in rounds.items() for figure, value in medians(runs).items()}
    figures |= {"ratio": statistics.median(each), "ratio_min": min(each), "ratio_max": max(each)}
    return {"contenders": contenders, **{name: round(value, 2) for name, value in figures.items()}}


def main() -> None:
    parser = parser_for("locks", __doc__, rounds=5, seconds=2, seconds_min=0.1)
    parser.add_argument("--contenders", type=within(int, 2, 1000), nargs="+", default=[2, 8, 32])
    parser.add_argument("--program", type=program, help="a locks_bench that is already built")
    arguments = parser.parse_args()
    contest = arguments.program or built("locks_bench")
    rows = []
    with ExitStack() as stack:
        columns = {"coterie": servers.coterie(stack), "etcd": servers.etcd(stack)}
        for contenders in arguments.contenders:
            def turn(name: str) -> Figures:
                return dict(json.loads(output_of(contest, name, columns[name].leader_port(), contenders, round(arguments.seconds * 1000))))

            rounds = take_turns(turn, columns, arguments.rounds)
            rows.append(summarize(contenders, rounds))
    print_table("Changes of hands a second, and the clients' microseconds of processor time for each", [
        ["contenders", "coterie", "etcd", "ratio (least, most)", f"goal: {RATIO_MIN}x", "clients: coterie / etcd"],
        *([str(row["contenders"]), f"{row['coterie_per_s']:,.0f}", f"{row['etcd_per_s']:,.0f}",
           f"{row['ratio']:.2f} ({row['ratio_min']:.2f}, {row['ratio_max']:.2f})", "met" if row["ratio"] >= RATIO_MIN else "missed",
           f"{row['coterie_client_us']:.0f} / {row['etcd_client_us']:.0f}"] for row in rows)])
    append("locks", command_line("locks"), rounds=arguments.rounds, seconds=arguments.seconds, rows=rows)
