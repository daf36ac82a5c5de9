"""Wrong: the counter begins again after a crash."""
import itertools

from coterie_node import Message, Node

node = Node()
counter = itertools.count()


@node.on("generate")
def generate(request: Message) -> None:
    node.reply(request, id=f"{node.id}-{next(counter)}")


node.run()
