"""The first node has the data, the others forward. A put that is refused when it was sent twice may have been refused by its own first copy."""
from typing import Any

from coterie_node import MAYBE, PRECONDITION_FAILED, Message, Node

node = Node()
entries: dict[int, dict[str, Any]] = {}


@node.on("get")
@node.on("put")
def serve(request: Message) -> None:
    if node.id != node.nodes[0]:
        return forward(request)
    entry = entries.setdefault(request["key"], {"value": None, "version": 0})
    if request["type"] == "get":
        node.reply(request, **entry)
    elif request["version"] != entry["version"]:
        node.fail(request, PRECONDITION_FAILED)
    else:
        entry.update(value=request["value"], version=entry["version"] + 1)
        node.reply(request)


def forward(request: Message) -> None:
    sent, answered = 0, False

    def send() -> None:
        nonlocal sent
        if not answered:
            sent += 1
            node.call(node.nodes[0], request["type"], pass_on, **request)
            node.after(50, send)

    def pass_on(reply: Message) -> None:
        nonlocal answered
        if answered:
            return
        answered = True
        if reply["type"] == "error":
            node.fail(request, MAYBE if sent > 1 else PRECONDITION_FAILED)
        else:
            node.reply(request, **{name: reply[name] for name in ("value", "version") if name in reply})

    send()


node.run()
