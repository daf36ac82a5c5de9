"""Wrong: writes to a majority, but reads the node's own copy."""
from typing import Any, Callable

from coterie_node import NO_SUCH_KEY, Message, Node

node = Node()
UNWRITTEN = ([0], None)
copies = node.stored  # stamp and value, by key


def ask_majority(kind: str, then: Callable[[list[Message]], None], **fields: Any) -> None:
    """Sends up to three times: by then the client is about to give up."""
    replies: dict[str, Message] = {}
    majority = len(node.nodes) // 2 + 1

    def got(reply: Message) -> None:
        if len(replies) < majority:
            replies[reply.src] = reply
            if len(replies) == majority:
                then(list(replies.values()))

    def send(times: int) -> None:
        if times > 0 and len(replies) < majority:
            for name in node.nodes:
                if name not in replies:
                    node.call(name, kind, got, **fields)
            node.after(100, lambda: send(times - 1))

    send(3)


def newest(replies: list[Message]) -> Any:
    return max((reply["copy"] for reply in replies), key=lambda copy: list(copy[0]))


def answer(request: Message, value: Any) -> None:
    if value is None:
        return node.fail(request, NO_SUCH_KEY)
    node.reply(request, value=value)


@node.on("query")
def query(request: Message) -> None:
    node.reply(request, copy=copies.get(request["key"], UNWRITTEN))


@node.on("update")
def update(request: Message) -> None:
    if request["stamp"] > copies.get(request["key"], UNWRITTEN)[0]:
        copies[request["key"]] = (request["stamp"], request["value"])
        node.store(**copies)
    node.reply(request)


@node.on("write")
def write(request: Message) -> None:
    def write_newer(replies: list[Message]) -> None:
        # The request breaks ties. The node's name would not: it serves several writes at once.
        stamp = [newest(replies)[0][0] + 1, request.src, request["msg_id"]]
        ask_majority("update", lambda _: node.reply(request), key=str(request["key"]), stamp=stamp, value=request["value"])

    ask_majority("query", write_newer, key=str(request["key"]))


@node.on("read")
def read(request: Message) -> None:
    answer(request, copies.get(str(request["key"]), UNWRITTEN)[1])


node.run()
