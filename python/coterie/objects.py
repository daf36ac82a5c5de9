"""How the recipes call their server-side functions. The keys and the libraries are those of the C++ client, so both can share an object."""

from __future__ import annotations

import functools
import importlib.resources
import os
import re
import socket
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple, Union

from ._resp import Argument, Command
from ._waiting import Again
from .client import BaseClient
from .errors import OutcomeUnknown, ReplyError, Timeout, reply_error
from .steps import FOLLOW_UP, NEVER, Steps, ahead, now, urgency

Name = Union[str, bytes]

_LONGEST_BLOCK = 3600.0
_INCLUDE = re.compile(rb"\n--#include ([a-z_]+\.lua)\n")
_ABORTED = re.compile(r"^EXECABORT Transaction (rolled back because command \d+ failed|discarded because of): ")
_PLACE_IN_SCRIPT = re.compile(r" script: \w+, on @user_function:\d+\.$")


class Library(NamedTuple):
    name: str  # with its version: "coterie_lock_v1"
    source: bytes  # for FUNCTION LOAD


@functools.lru_cache(maxsize=None)
def library(recipe: str) -> Library:
    """The library in lua/RECIPE.lua, with the files that it includes."""
    folder = importlib.resources.files(__name__.rpartition(".")[0]) / "lua"
    source = (folder / f"{recipe}.lua").read_bytes()
    while include := _INCLUDE.search(source):
        source = source.replace(include[0], b"\n" + (folder / include[1].decode()).read_bytes())
    return Library(source.partition(b"\n")[0].removeprefix(b"#!lua name=").decode(), source)


def to_bytes(text: Name) -> bytes:
    """UTF-8. Text from sys.argv or os.environ gets back the bytes that it came from."""
    if not isinstance(text, (str, bytes)):
        raise TypeError(f"expected str or bytes, not {type(text).__name__}")
    return text.encode("utf-8", "surrogateescape") if isinstance(text, str) else text


def object_key(kind: str, name: Name) -> bytes:
    """coterie:KIND:{NAME}. Braces and percent signs in the name are percent-encoded, so that all of it decides the hash slot."""
    encoded = to_bytes(name).replace(b"%", b"%25").replace(b"{", b"%7B").replace(b"}", b"%7D")
    if not encoded:
        raise ValueError(f"the name of a {kind} must not be empty")
    return b"coterie:%b:{%b}" % (kind.encode(), encoded)


def new_owner() -> str:
    """A name that no other holder, waiter or worker has: host, process id and a random part."""
    return f"{socket.gethostname()}:{os.getpid()}:{os.urandom(8).hex()}"


class Object:
    """One object in the cluster, such as a lock, and the functions that work on it.

    Replies consist of bytes, int, None and lists, whatever the client's decode_responses says. A refusal is raised as a ReplyError with the function's code.
    Without a deadline, the client's timeout applies.
    """

    def __init__(self, client: BaseClient, library: Library, key: bytes) -> None:
        self.client = client
        self.key = key
        self._library = library

    def call(self, verb: str, *arguments: Argument, deadline: float | None = None) -> Steps[Any]:
        """Calls the function exactly once, and loads its library first if the cluster lacks it."""
        command = self._command("FCALL", verb, arguments)
        return self._with_library(lambda until: self.client.calls.write(command, until), deadline)

    def repeat(self, verb: str, *arguments: Argument, deadline: float | None = None, on_doubt: Callable[[], object] = lambda: None) -> Steps[Any]:
        """The same for a function that may run more than once, which is cheaper. See Calls.repeatable."""
        command = self._command("FCALL", verb, arguments)
        return self._with_library(lambda until: self.client.calls.repeatable(command, until, on_doubt), deadline)

    def look(self, verb: str, *arguments: Argument, deadline: float | None = None) -> Steps[Any]:
        """The same for a function with the flag no-writes."""
        command = self._command("FCALL_RO", verb, arguments)
        return self._with_library(lambda until: self.client.calls.read(command, until), deadline)

    def call_with(self, verb: str, *arguments: Argument, writes: Iterable[Command], deadline: float | None = None) -> Steps[Any]:
        """The same as call(), in one transaction with `writes`: if the function or one of them fails, none has any effect, and its error is raised."""
        commands = [self._command("FCALL", verb, arguments), *writes]
        return (yield from self._with_library(lambda until: self.client.calls.transaction(commands, until), deadline))[0]

    def again(self, verb: str, *arguments: Argument, still_waits: Callable[[Any, float], float]) -> Again:
        """For the two waits below. They may make this call in place of returning after `at_most`."""
        return Again(self._command("FCALL", verb, arguments), still_waits)

    def next_entry(self, stream: bytes, after: bytes, at_most: float, deadline: float = NEVER, again: Again | None = None) -> Steps[list[bytes]]:
        """Waits for entries after that id, and returns the fields and values of the newest. Empty if none has come in time, or the node has failed."""
        if min(at_most, deadline - now()) <= 0:
            return []
        return (yield from self.client.calls.waiting.entry(stream, after, min(at_most, _LONGEST_BLOCK), deadline, again))

    def wait(self, wake_list: bytes, at_most: float, deadline: float = NEVER, again: Again | None = None) -> Steps[bytes | None]:
        """Blocks on a wake-up list for at most that long, and returns the element. After None the caller asks again too, because a wake-up may have been lost.

        Raises Timeout if the deadline passes without a wake-up. Of many callers who wait for the same list, only some return after `at_most`.
        """
        if min(at_most, deadline - now()) > 0:
            element = yield from self.client.calls.waiting.element(wake_list, min(at_most, _LONGEST_BLOCK), deadline, again)
            if element is not None:
                return element
        if now() >= deadline:
            raise Timeout(f"the wait for {self.key.decode(errors='backslashreplace')!r} has timed out")
        return None

    def _command(self, fcall: str, verb: str, arguments: tuple[Argument, ...]) -> Command:
        return (fcall, f"{self._library.name}_{verb}".encode(), 1, self.key, *(to_bytes(word) if isinstance(word, str) else word for word in arguments))

    def _with_library(self, send: Callable[[float], Steps[Any]], deadline: float | None) -> Steps[Any]:
        deadline = self.client.calls.deadline(deadline)
        loads_left = 3  # someone may flush the library again between the load and the call
        while True:
            try:
                return (yield from send(deadline))
            except ReplyError as error:
                text = _PLACE_IN_SCRIPT.sub("", _ABORTED.sub("", str(error)))
            if not text.startswith("ERR Function not found") or loads_left == 0:
                raise reply_error(text)
            loads_left -= 1
            try:
                # Behind a burst of calls, each of them would find the library missing and load it.
                yield from ahead(self.client.calls.write(("FUNCTION", "LOAD", "REPLACE", self._library.source), deadline), min(urgency.get(), FOLLOW_UP))
            except OutcomeUnknown as error:
                raise Timeout(f"the library {self._library.name} could not be loaded in time") from error
            except ReplyError as error:
                raise reply_error(f"{error} (while loading the library {self._library.name}; an administrator can run `coterie recipes load`)") from None
