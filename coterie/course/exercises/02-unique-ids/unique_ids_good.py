"""An identifier is the node's name, the number of its start, and a counter: one store for each start."""
import itertools

from coterie_node import Message, Node

node = Node()
start = node.stored.get("start", 0) + 1
node.store(start=start)
counter = itertools.count()


@node.on("generate")
def generate(request: Message) -> None:
    node.reply(request, id=f"{node.id}-{start}-{next(counter)}")


node.run()
