"""Wrong: resends each addition until it is acknowledged, and adds every copy that arrives."""
from coterie_node import Message, Node

node = Node()
total = 0


def deliver(peer: str, delta: int) -> None:
    replies: list[Message] = []
    node.call(peer, "add", replies.append, delta=delta)
    node.after(200, lambda: None if replies else deliver(peer, delta))


@node.on("add")
def add(request: Message) -> None:
    global total
    total += request["delta"]
    node.reply(request)
    if request.src not in node.peers:
        for peer in node.peers:
            deliver(peer, request["delta"])


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, value=total)


node.run()
