"""A grow-only counter: a total for each node, merged by the maximum (Shapiro et al., 2011)."""
from coterie_node import Message, Node

node = Node()
totals = {name: 0 for name in node.nodes}


@node.on("add")
def add(request: Message) -> None:
    totals[node.id] += request["delta"]
    node.reply(request)


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, value=sum(totals.values()))


@node.on("merge")
def merge(message: Message) -> None:
    for name, total in message["totals"].items():
        totals[name] = max(totals[name], total)


def gossip() -> None:
    for peer in node.peers:
        node.send(peer, "merge", totals=totals)


node.every(200, gossip)
node.run()
