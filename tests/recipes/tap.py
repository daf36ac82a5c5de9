"""A link to a node that can lose the reply to a chosen request, or keep the request and deliver it later."""

import socket
import threading

from harness import Forwarder


class Tap(Forwarder):
    def __init__(self, node):
        super().__init__(node.resp_port)
        self.sprung = threading.Event()
        self._trap = None
        self._kept = b""

    def url(self):
        return f"redis://127.0.0.1:{self.port}"

    def lose_reply(self, marker, after=b""):
        """The next request that contains `marker` is passed on. Its connection ends when a reply that contains `after` arrives."""
        self._set(marker, "lose", after)

    def keep(self, marker, then):
        """The next request that contains `marker` is kept. Then its connection is "closed", or stays "silent"."""
        self._set(marker, then, b"")

    def deliver(self):
        """Sends the kept request, and returns the replies."""
        with socket.create_connection(("127.0.0.1", self._target_port), timeout=30) as late:
            late.sendall(self._kept + b"ECHO delivered\r\n")
            replies = b""
            while not replies.endswith(b"delivered\r\n"):
                replies += late.recv(65536)
        return replies

    def _set(self, *trap):
        self.sprung.clear()
        self._trap = trap

    def _watchers(self):
        fatal_replies = []

        def on_request(data):
            if not (self._trap and self._trap[0] in data):
                return None
            (_, action, after), self._trap, self._kept = self._trap, None, data
            if action == "lose":
                fatal_replies.append(after)
            self.sprung.set()
            if action == "closed":
                raise ConnectionAbortedError
            return b"" if action == "silent" else None

        def on_reply(data):
            if any(after in data for after in fatal_replies):
                raise ConnectionAbortedError

        return on_request, on_reply
