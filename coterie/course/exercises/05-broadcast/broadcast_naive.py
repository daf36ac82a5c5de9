"""Wrong: sends each message once, and trusts the network."""
from coterie_node import Message, Node

node = Node()
messages: set[int] = set()


@node.on("broadcast")
def broadcast(request: Message) -> None:
    messages.add(request["message"])
    for peer in node.peers:
        node.send(peer, "share", message=request["message"])
    node.reply(request)


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, messages=sorted(messages))


@node.on("share")
def share(request: Message) -> None:
    messages.add(request["message"])


node.run()
