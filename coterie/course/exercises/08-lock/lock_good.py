"""Holder and token are durable. After a crash the lease begins anew, since nobody knows how much of it is left."""
import functools

from coterie_node import PRECONDITION_FAILED, Message, Node

node = Node()
token = node.stored.get("token", 0)
owner = node.stored.get("owner")


def free(of_token: int) -> None:
    global owner
    if of_token == token and owner is not None:
        owner = None
        node.store(owner=None)


@node.on("acquire")
def acquire(request: Message) -> None:
    global owner, token
    if owner is not None:
        return node.fail(request, PRECONDITION_FAILED)
    owner, token = request["owner"], token + 1
    node.store(owner=owner, token=token, lease_ms=request["lease_ms"])
    node.after(request["lease_ms"], functools.partial(free, token))
    node.reply(request, token=token)


@node.on("release")
def release(request: Message) -> None:
    if owner != request["owner"]:
        return node.fail(request, PRECONDITION_FAILED)
    free(token)
    node.reply(request)


if owner is not None:
    node.after(node.stored["lease_ms"], functools.partial(free, token))
node.run()
