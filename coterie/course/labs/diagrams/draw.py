"""Draws the diagrams of coterie/course/labs/diagrams.md: boxes and labelled arrows, narrow enough for a phone, with no meaning in colours.

    python3 coterie/course/labs/diagrams/draw.py [--check]      --check writes nothing, and fails if a file is not what would be written
"""

import dataclasses
import html
import itertools
import math
import sys
from pathlib import Path

WIDTH, LINE_HEIGHT = 360, 15
# The colours of the page around it, where there is one.
INK, GROUND, PANEL = "var(--ink,#1a1d21)", "var(--bg,#fff)", "var(--panel,#f5f7f9)"


@dataclasses.dataclass
class Box:
    x: float  # of its middle
    y: float
    width: float
    height: float

    def edge_towards(self, other: "Box") -> tuple[float, float]:
        dx, dy = other.x - self.x, other.y - self.y
        share = 1 / max(abs(dx) / (self.width / 2 + 3), abs(dy) / (self.height / 2 + 3))
        return self.x + dx * share, self.y + dy * share


class Diagram:
    def __init__(self, description: str, height: int) -> None:
        self.parts = [f'<svg xmlns="http://www.w3.org/2000/svg" class="diagram" width="{WIDTH}" viewBox="0 0 {WIDTH} {height}" role="img" '
                      f'aria-label="{html.escape(description)}" font-family="system-ui,sans-serif" font-size="12" text-anchor="middle" style="fill:{INK}">',
                      f'<rect width="{WIDTH}" height="{height}" style="fill:{GROUND}"/>']

    def text(self, x: float, y: float, text: str, title: bool = False) -> None:
        lines = text.split("\n")
        for i, line in enumerate(lines):
            weight = ' font-weight="700"' if title and i == 0 else ""
            self.parts.append(f'<text x="{x:.0f}" y="{y + 4 + (i - (len(lines) - 1) / 2) * LINE_HEIGHT:.0f}"{weight}>{html.escape(line)}</text>')

    def box(self, x: float, y: float, text: str, width: float = 84, single: bool = False) -> Box:
        """`single`: a single point of failure."""
        height = 30 + LINE_HEIGHT * text.count("\n")
        self.parts.append(f'<rect x="{x - width / 2:.0f}" y="{y - height / 2:.0f}" width="{width}" height="{height}" rx="6" '
                          f'style="fill:{PANEL};stroke:{INK}" stroke-width="{3 if single else 1}"/>')
        self.text(x, y, text, title=True)
        return Box(x, y, width, height)

    def row(self, y: float, texts: list[str], width: float = 84) -> list[Box]:
        return [self.box(WIDTH * (i + 0.5) / len(texts), y, text, width) for i, text in enumerate(texts)]

    def arrow(self, start: Box, end: Box, label: str = "", both: bool = False, control: bool = False) -> None:
        (x1, y1), (x2, y2) = start.edge_towards(end), end.edge_towards(start)
        dashes = ' stroke-dasharray="4 3"' if control else ""
        self.parts.append(f'<path d="M{x1:.0f} {y1:.0f}L{x2:.0f} {y2:.0f}" style="stroke:{INK}"{dashes}/>')
        angle = math.degrees(math.atan2(y2 - y1, x2 - x1))
        for x, y, turn in [(x2, y2, angle), (x1, y1, angle + 180)][:2 if both else 1]:
            self.parts.append(f'<path d="M1 0l-9 -4v8z" transform="translate({x:.0f} {y:.0f}) rotate({turn:.0f})"/>')
        if label:
            x, y, lines = (x1 + x2) / 2, (y1 + y2) / 2, label.split("\n")
            width, height = 7 * max(map(len, lines)) + 4, LINE_HEIGHT * len(lines) + 2
            self.parts.append(f'<rect x="{x - width / 2:.0f}" y="{y - height / 2:.0f}" width="{width}" height="{height}" style="fill:{GROUND}"/>')
            self.text(x, y, label)


def client_server() -> Diagram:
    d = Diagram("Three clients send requests to one server", 150)
    server = d.box(180, 122, "server\nall data", 110, single=True)
    for client in d.row(20, ["client"] * 3):
        d.arrow(client, server, "request")
    return d


def peer_to_peer() -> Diagram:
    d = Diagram("Four peers, each with some pieces of a file, exchange them", 170)
    peers = [d.box(x, y, f"peer\nhas {pieces}") for x, y, pieces in ((60, 28, "1, 2"), (300, 28, "2, 3"), (60, 142, "1, 4"), (300, 142, "3, 4"))]
    for a, b in itertools.combinations(peers, 2):
        d.arrow(a, b, "pieces" if a.x == b.x or a.y == b.y else "", both=True)
    return d


def hybrid() -> Diagram:
    d = Diagram("Peers ask a tracker who has a file, and fetch it from each other", 155)
    tracker, left, right = d.box(180, 28, "tracker\nwho has what", 120, single=True), d.box(60, 135, "peer"), d.box(300, 135, "peer")
    d.arrow(left, tracker, "1. I have it", control=True)
    d.arrow(right, tracker, "2. who has it?", control=True)
    d.arrow(left, right, "3. the file")
    return d


def tiers() -> Diagram:
    d = Diagram("A load balancer, two application servers, a cache and a database", 235)
    balancer = d.box(180, 20, "load balancer", 120, single=True)
    cache, database = d.box(90, 215, "cache"), d.box(270, 215, "database", single=True)
    for server in d.row(115, ["application\nkeeps no state"] * 2, 120):
        d.arrow(balancer, server, "request")
        d.arrow(server, cache, "1. look up" if server.x == cache.x else "")
        d.arrow(server, database, "2. on a miss" if server.x == database.x else "")
    return d


def services() -> Diagram:
    d = Diagram("A shop as one program, and as three services behind a gateway", 230)
    d.box(180, 28, "one program\naccounts, catalogue, payment", 240, single=True)
    d.text(180, 72, "or")
    gateway = d.box(180, 108, "gateway", single=True)
    for service in d.row(202, [f"{name}\nits own data" for name in ("accounts", "catalogue", "payment")], 100):
        d.arrow(gateway, service, "call")
    return d


def raft_write() -> Diagram:
    d = Diagram("A client writes to the leader, which answers when a majority has stored the entry", 275)
    leader = d.box(180, 130, "leader\n4. two of three have it: commit", 220)
    d.arrow(d.box(180, 20, "client"), leader, "1. write\n5. OK", both=True)
    quick, slow = d.row(247, ["follower\nwrites its log", "follower\nslow, or down"], 110)
    d.arrow(leader, quick, "2. append\n3. stored", both=True)
    d.arrow(leader, slow, "2. append")
    return d


def shards() -> Diagram:
    d = Diagram("A client sends each key to one of three shards, each with its own followers", 225)
    client = d.box(180, 28, "client\nknows the ranges", 140)
    leaders = d.row(125, [f"leader\nkeys {keys}" for keys in ("a to h", "i to p", "q to z")], 100)
    for leader, followers, key in zip(leaders, d.row(205, ["2 followers"] * 3, 100), ("ann", "max", "zoe")):
        d.arrow(client, leader, key)
        d.arrow(leader, followers)
    return d


def mapreduce() -> Diagram:
    d = Diagram("Two map tasks send the count of each word to the reduce task for that word", 170)
    maps, reduces = d.row(28, ['map\n"to be or"', 'map\n"not to be"'], 120), d.row(142, ["reduce a to n\nbe 2, not 1", "reduce o to z\nor 1, to 2"], 120)
    for (source, target), label in zip(itertools.product(maps, reduces), ("be 1", "", "shuffle", "to 1")):
        d.arrow(source, target, label)
    return d


def layers() -> Diagram:
    d = Diagram("Application, middleware, communication and physical layer; each uses the one below", 275)
    texts = ("application\nweb services, databases, caches", "middleware\ndiscovery, load balancing, authentication",
             "communication\nTCP/IP, HTTP and gRPC, message queues", "physical\nservers, network, storage")
    for upper, lower in itertools.pairwise([d.box(180, 28 + 73 * i, text, 300) for i, text in enumerate(texts)]):
        d.arrow(upper, lower)
        d.text(205, (upper.y + lower.y) / 2, "uses")
    return d


def main() -> None:
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    for draw in (client_server, peer_to_peer, hybrid, tiers, services, raft_write, shards, mapreduce, layers):
        path, svg = Path(__file__).with_name(draw.__name__.replace("_", "-") + ".svg"), "\n".join(draw().parts) + "\n</svg>\n"
        if not sys.argv[1:]:
            path.write_text(svg)
        elif not path.exists() or path.read_text() != svg:
            sys.exit(f"{path} is out of date: run python3 coterie/course/labs/diagrams/draw.py")


if __name__ == "__main__":
    main()
