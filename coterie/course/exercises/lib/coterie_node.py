"""A node for `coterie exercise`: messages, timers and durable state over standard input and output.

Handlers run one at a time, and no time passes while they do. Use node.now, node.after and the module
random, which is seeded; do not sleep or start threads. print() goes to standard error: see --log.
"""
import heapq
import itertools
import json
import random
import sys
from typing import Any, Callable

# Codes of errors. All but MAYBE promise that the request has had no effect, and will have none.
MAYBE, NOT_SUPPORTED, UNAVAILABLE, NO_SUCH_KEY, PRECONDITION_FAILED = 0, 10, 11, 20, 22


class Message(dict[str, Any]):
    """The fields of a body, and in `src` who has sent it."""

    def __init__(self, src: str, body: dict[str, Any]) -> None:
        super().__init__(body)
        self.src = src


Handler = Callable[[Message], None]
Action = Callable[[], None]


class Node:
    def __init__(self) -> None:
        self._out, sys.stdout = sys.stdout, sys.stderr
        first = json.loads(sys.stdin.buffer.readline())
        init = first["body"]
        self.id: str = init["node_id"]
        self.nodes: list[str] = init["node_ids"]
        self.peers = [other for other in self.nodes if other != self.id]
        self.stored: dict[str, Any] = init["stored"]  # what was durable when this process started
        self.now: int = first["now"]  # ms since this process started
        self.wall: int = first["wall"]  # ms since 1970; may jump either way
        random.seed(init["seed"])
        # Each start counts from another number, or a late reply could meet the wrong call.
        self._ids = itertools.count(init["seed"])
        self._handlers: dict[str, Handler] = {}
        self._calls: dict[int, Handler] = {}
        self._timers: list[tuple[float, int, Action]] = []

    def on(self, kind: str) -> Callable[[Handler], Handler]:
        """Decorates the handler of the messages of this type."""
        def register(handler: Handler) -> Handler:
            self._handlers[kind] = handler
            return handler
        return register

    def send(self, dest: str, kind: str, /, **fields: Any) -> None:
        self._print({"dest": dest, "body": {**fields, "type": kind}})

    def call(self, dest: str, kind: str, on_reply: Handler, /, **fields: Any) -> None:
        """Sends once. `on_reply` gets the first reply, which may be an error, or may never come."""
        fields["msg_id"] = next(self._ids)
        self._calls[fields["msg_id"]] = on_reply
        self.send(dest, kind, **fields)

    def reply(self, request: Message, /, **fields: Any) -> None:
        self.send(request.src, request["type"] + "_ok", in_reply_to=request["msg_id"], **fields)

    def fail(self, request: Message, code: int, text: str = "") -> None:
        self.send(request.src, "error", in_reply_to=request["msg_id"], code=code, text=text)

    def store(self, /, **values: Any) -> None:
        """Makes all of them durable at once. None removes one."""
        self._print({"store": values})

    def note(self, text: str) -> None:
        """Shows the text in the picture of the run."""
        self._print({"note": text})

    def after(self, ms: float, action: Action) -> None:
        heapq.heappush(self._timers, (self.now + max(ms, 1), next(self._ids), action))

    def every(self, ms: float, action: Action) -> None:
        self.after(ms, action)
        self.after(ms, lambda: self.every(ms, action))

    def run(self) -> None:
        self._done(1)
        for line in sys.stdin.buffer:
            step = json.loads(line)
            self.now, self.wall = step["now"], step["wall"]
            while self._timers and self._timers[0][0] <= self.now:
                heapq.heappop(self._timers)[2]()
            if "body" in step:
                self._receive(Message(step["src"], step["body"]))
            self._done(step["step"])

    def _receive(self, message: Message) -> None:
        if "in_reply_to" in message:
            if on_reply := self._calls.pop(message["in_reply_to"], None):
                on_reply(message)
        elif handler := self._handlers.get(message["type"]):
            handler(message)
        else:
            sys.exit(f"no handler for messages of type {message['type']}")

    def _done(self, step: int) -> None:
        self._print({"done": step, "wake": self._timers[0][0] if self._timers else None})
        self._out.flush()

    def _print(self, line: dict[str, Any]) -> None:
        self._out.write(json.dumps(line) + "\n")
