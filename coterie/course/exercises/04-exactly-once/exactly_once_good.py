"""Keeps the last request of each client with its result, in the same store as the balance."""
from coterie_node import Message, Node

node = Node()
balance = node.stored.get("balance", 0)
sessions = node.stored.get("sessions", {})


@node.on("deposit")
def deposit(request: Message) -> None:
    global balance
    last_id, result = sessions.get(request.src, (0, None))
    if request["msg_id"] < last_id:
        return  # a late copy: the client has moved on
    if request["msg_id"] > last_id:
        balance = result = balance + request["amount"]
        sessions[request.src] = (request["msg_id"], result)
        node.store(balance=balance, sessions=sessions)
    node.reply(request, balance=result)


node.run()
