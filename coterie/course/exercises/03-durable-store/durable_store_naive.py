"""Wrong: replies first, so that the client need not wait for the disk."""
from coterie_node import NO_SUCH_KEY, Message, Node

node = Node()
values = node.stored


@node.on("write")
def write(request: Message) -> None:
    change = {str(request["key"]): request["value"]}
    values.update(change)
    node.reply(request)
    node.store(**change)


@node.on("read")
def read(request: Message) -> None:
    if str(request["key"]) in values:
        node.reply(request, value=values[str(request["key"])])
    else:
        node.fail(request, NO_SUCH_KEY)


node.run()
