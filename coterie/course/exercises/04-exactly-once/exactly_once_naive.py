"""Wrong: books every copy of a request."""
from coterie_node import Message, Node

node = Node()
balance = node.stored.get("balance", 0)


@node.on("deposit")
def deposit(request: Message) -> None:
    global balance
    balance += request["amount"]
    node.store(balance=balance)
    node.reply(request, balance=balance)


node.run()
