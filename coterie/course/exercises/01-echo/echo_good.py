"""Sends back the value as it came."""
from coterie_node import Message, Node

node = Node()


@node.on("echo")
def echo(request: Message) -> None:
    node.reply(request, echo=request["echo"])


node.run()
