"""Wrong: loses nothing, but shows each post as soon as it arrives."""
from coterie_node import Message, Node

node = Node()
shown: set[int] = set()


def deliver(peer: str, message: int) -> None:
    replies: list[Message] = []
    node.call(peer, "post", replies.append, message=message)
    node.after(300, lambda: None if replies else deliver(peer, message))


@node.on("post")
def post(request: Message) -> None:
    shown.add(request["message"])
    node.reply(request)
    if request.src not in node.peers:
        for peer in node.peers:
            deliver(peer, request["message"])


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, messages=sorted(shown))


node.run()
