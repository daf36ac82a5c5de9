"""Wrong: takes every value for a string."""
from coterie_node import Message, Node

node = Node()


@node.on("echo")
def echo(request: Message) -> None:
    node.reply(request, echo=str(request["echo"]))


node.run()
