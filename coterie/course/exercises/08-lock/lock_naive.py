"""Wrong: a crash frees the lock, and the tokens begin again."""
from coterie_node import PRECONDITION_FAILED, Message, Node

node = Node()
token, owner, until = 0, "", 0


@node.on("acquire")
def acquire(request: Message) -> None:
    global token, owner, until
    if node.now < until:
        return node.fail(request, PRECONDITION_FAILED)
    token, owner, until = token + 1, request["owner"], node.now + request["lease_ms"]
    node.reply(request, token=token)


@node.on("release")
def release(request: Message) -> None:
    global until
    if node.now >= until or owner != request["owner"]:
        return node.fail(request, PRECONDITION_FAILED)
    until = 0
    node.reply(request)


node.run()
