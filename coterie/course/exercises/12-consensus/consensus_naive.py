"""Wrong: the first node that seems alive is the primary. In a partition each side has one."""
from coterie_node import NO_SUCH_KEY, PRECONDITION_FAILED, Message, Node

node = Node()
values: dict[str, int] = node.stored
heard = {peer: 0 for peer in node.peers}


def primary() -> str:
    return min([node.id] + [peer for peer in node.peers if node.now - heard[peer] < 500])


@node.on("read")
@node.on("write")
@node.on("cas")
def submit(request: Message) -> None:
    node.send(primary(), "execute", client=request.src, request=request)


@node.on("execute")
def execute(message: Message) -> None:
    request = Message(message["client"], message["request"])
    key = str(request["key"])
    if request["type"] != "write" and key not in values:
        node.fail(request, NO_SUCH_KEY)
    elif request["type"] == "read":
        node.reply(request, value=values[key])
    elif request["type"] == "cas" and values[key] != request["from"]:
        node.fail(request, PRECONDITION_FAILED)
    else:
        values[key] = request["to" if request["type"] == "cas" else "value"]
        node.store(**values)
        send_state()
        node.reply(request)


@node.on("state")
def state(message: Message) -> None:
    heard[message.src] = node.now
    if message.src == primary():
        values.update(message["values"])
        node.store(**values)


def send_state() -> None:
    for peer in node.peers:
        node.send(peer, "state", values=values)


node.every(200, send_state)
node.run()
