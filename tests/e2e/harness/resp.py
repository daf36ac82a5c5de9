"""RESP without a client library, and replies that redis-py does not convert."""

import socket

from .settings import PATIENCE_S


def bulk(word):
    return b"$%d\r\n%s\r\n" % (len(word), word)


def encode(*words):
    """One request."""
    return b"*%d\r\n" % len(words) + b"".join(bulk(word if isinstance(word, bytes) else str(word).encode()) for word in words)


def as_dict(words):
    """Of a reply in which names and values take turns."""
    return dict(zip(words[::2], words[1::2]))


def fencing_token(client, *options):
    """Takes the key `lock`. Afterwards, the client reads every reply to SET as a number."""
    client.set_response_callback("SET", int)
    return client.execute_command("SET", "lock", "holder", *options, "TOKEN")


class Wire:
    """One connection that shows replies as they were sent, and never connects again. `input` gives their bytes."""

    def __init__(self, port, timeout_s=PATIENCE_S):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def write(self, data):
        self.socket.sendall(data)

    def send(self, *requests):
        self.write(b"".join(encode(*words) for words in requests))

    def line(self):
        """The next line without its end. Empty if the server has closed the connection."""
        try:
            return self.input.readline().decode(errors="replace").rstrip("\r\n")
        except ConnectionResetError:
            return ""

    def read(self):
        """The next reply: a line, a bulk string's text, or a list."""
        line = self.line()
        if line[:1] in ("*", "%", ">"):
            return [self.read() for _ in range(int(line[1:]) * (2 if line[0] == "%" else 1))]
        if line.startswith("$") and line != "$-1":
            return self.input.read(int(line[1:]) + 2)[:-2].decode(errors="replace")
        return line

    def ask(self, *words):
        self.send(words)
        return self.read()

    def ask_all(self, *requests):
        """As one pipeline."""
        self.send(*requests)
        return [self.read() for _ in requests]

    def close(self):
        self.input.close()
        self.socket.close()
