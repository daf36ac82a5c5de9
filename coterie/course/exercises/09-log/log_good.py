"""Each log is one value in lin-kv. An append is a compare-and-set, tried again if another came first."""
from typing import Any, Callable

from coterie_node import Message, Node

node = Node()


@node.on("send")
def send(request: Message) -> None:
    def append(logs: dict[str, Any]) -> None:
        log = logs.get(request["key"], [])

        def appended(reply: Message) -> None:
            if reply["type"] == "error":
                return send(request)
            node.reply(request, offset=len(log))

        change = {"from": log, "to": log + [request["msg"]]}
        node.call("lin-kv", "cas", appended, key=["log", request["key"]], create_if_not_exists=True, **change)

    read_all("log", [request["key"]], append)


@node.on("poll")
def poll(request: Message) -> None:
    starts = request["offsets"]
    read_all("log", list(starts), lambda logs: node.reply(request, msgs={key: list(enumerate(log))[starts[key]:] for key, log in logs.items()}))


@node.on("commit_offsets")
def commit_offsets(request: Message) -> None:
    if not request["offsets"]:
        return node.reply(request)
    key, offset = request["offsets"].popitem()
    node.call("lin-kv", "write", lambda _: commit_offsets(request), key=["committed", key], value=offset)


@node.on("list_committed_offsets")
def list_committed_offsets(request: Message) -> None:
    read_all("committed", request["keys"], lambda offsets: node.reply(request, offsets=offsets))


def read_all(table: str, keys: list[str], then: Callable[[dict[str, Any]], None]) -> None:
    """Gives `then` the values of those keys that have one."""
    def got(reply: Message) -> None:
        first = {keys[0]: reply["value"]} if "value" in reply else {}
        read_all(table, keys[1:], lambda others: then(first | others))

    if not keys:
        return then({})
    node.call("lin-kv", "read", got, key=[table, keys[0]])


node.run()
