"""RESP2, and as much of RESP3 as invalidations need, without I/O.

redis-py's parsers read from the socket themselves, and so cannot wait for several nodes at once.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Union

from .errors import reply_error

Argument = Union[str, bytes, memoryview, int, float]
Command = Sequence[Argument]

_INTEGER, _STATUS, _ERROR, _NULL, _STRING, _MAP, _PUSH = b":+-_$%>"


def pack(command: Command, encode: Callable[[Any], Any]) -> bytes:
    words = [word if type(word) is bytes else bytes(encode(word)) for word in command]
    return b"*%d\r\n%b" % (len(words), b"".join([b"$%d\r\n%b\r\n" % (len(word), word) for word in words]))


class Parser:
    """Strings become bytes, and errors become ReplyError objects."""

    def __init__(self) -> None:
        self.pushes: list[Any] = []
        self._is_push = False
        self._buffer = bytearray()
        self._open_arrays: list[tuple[list[Any], int]] = []

    def feed(self, data: bytes, replies: list[Any]) -> None:
        """Appends the replies that `data` completes. Raises ValueError if it is not RESP."""
        buffer, at = self._buffer, 0
        buffer += data
        while (end := buffer.find(b"\r\n", at)) >= 0:
            kind, line, after = buffer[at], buffer[at + 1:end], end + 2
            value: Any
            if kind == _INTEGER:
                value = int(line)
            elif kind == _STATUS:
                value = bytes(line)
            elif kind == _ERROR:
                value = reply_error(line.decode(errors="backslashreplace"))
            elif kind not in b"$*%>":
                if kind != _NULL:
                    raise ValueError(f"unexpected reply {bytes(buffer[at:at + 40])!r}")
                value = None
            elif (size := int(line)) < 0:
                value = None
            elif kind == _STRING:
                if len(buffer) < after + size + 2:
                    break
                value, after = bytes(buffer[after:after + size]), after + size + 2
            elif size == 0:
                value = []
            else:
                self._open_arrays.append(([], 2 * size if kind == _MAP else size))
                self._is_push |= kind == _PUSH
                at = after
                continue
            at = after
            self._place(value, replies)
        del buffer[:at]

    def _place(self, value: Any, replies: list[Any]) -> None:
        while self._open_arrays:
            array, size = self._open_arrays[-1]
            array.append(value)
            if len(array) < size:
                return
            value = self._open_arrays.pop()[0]
        (self.pushes if self._is_push else replies).append(value)
        self._is_push = False
