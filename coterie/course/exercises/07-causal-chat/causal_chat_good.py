"""Causal broadcast with vector clocks (Birman, Schiper & Stephenson, 1991): a post waits for its past."""
from coterie_node import Message, Node

node = Node()
shown: list[int] = []
clock = {name: 0 for name in node.nodes}  # how many posts of each node are shown
waiting: list[Message] = []


def deliver(peer: str, message: int, past: dict[str, int]) -> None:
    replies: list[Message] = []
    node.call(peer, "share", replies.append, message=message, past=past)
    node.after(300, lambda: None if replies else deliver(peer, message, past))


@node.on("post")
def post(request: Message) -> None:
    for peer in node.peers:
        deliver(peer, request["message"], dict(clock))
    shown.append(request["message"])
    clock[node.id] += 1
    node.reply(request)


def is_ready(shared: Message) -> bool:
    return all(count <= clock[name] for name, count in shared["past"].items())


@node.on("share")
def share(request: Message) -> None:
    node.reply(request)
    waiting.append(request)
    while ready := next(filter(is_ready, waiting), None):
        waiting.remove(ready)
        if ready["past"][ready.src] == clock[ready.src]:  # otherwise it is a copy
            shown.append(ready["message"])
            clock[ready.src] += 1


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, messages=shown)


node.run()
