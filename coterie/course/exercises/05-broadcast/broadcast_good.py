"""Sends each peer what it has not acknowledged, again and again. A set takes no harm from copies."""
from coterie_node import Message, Node

node = Node()
messages: set[int] = set()
unacknowledged: dict[str, set[int]] = {peer: set() for peer in node.peers}


@node.on("broadcast")
def broadcast(request: Message) -> None:
    messages.add(request["message"])
    for waiting in unacknowledged.values():
        waiting.add(request["message"])
    node.reply(request)


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, messages=sorted(messages))


@node.on("share")
def share(request: Message) -> None:
    messages.update(request["messages"])
    node.reply(request, messages=request["messages"])


def acknowledged(reply: Message) -> None:
    unacknowledged[reply.src] -= set(reply["messages"])


def resend() -> None:
    for peer, waiting in unacknowledged.items():
        if waiting:
            node.call(peer, "share", acknowledged, messages=sorted(waiting))


node.every(200, resend)
node.run()
