"""What the client and the recipes raise. All of these are RedisErrors, so handlers written for redis-py keep working."""

from __future__ import annotations

import redis.exceptions


class Error(redis.exceptions.RedisError):
    """The base of all errors of this package."""


class Timeout(Error, redis.exceptions.TimeoutError):
    """The deadline has passed, and nothing was executed."""


class OutcomeUnknown(Error):
    """A write may or may not have been executed. It is neither a TimeoutError nor a ConnectionError, which many programs simply retry."""


class Cancelled(Error):
    """The `stop` event of a call was set, or the client was closed. A write that was under way may have been executed."""


class Refused(Error):
    """A node does not accept the login, a certificate is not accepted, or the server is not Coterie."""


class Unsupported(Error):
    """The command needs one particular connection or node, and this client moves between them."""


class ReplyError(Error, redis.exceptions.ResponseError):
    """An error reply. `code` is its first word, such as "WRONGTYPE", "STALETOKEN" or a recipe's "LOST"."""

    @property
    def code(self) -> str:
        return str(self).partition(" ")[0]


class Overtaken(ReplyError):
    """Entries after the reader's position are gone from a feed or a stream. The reader must start again from a view."""


class ViewLost(ReplyError):
    """A view was closed or has expired, or no node has a copy of it."""


class BadValue(Error, ValueError):
    """A stored value does not fit its column of a data frame, or a row cannot be stored; the message names the key. Or a job's result is not JSON."""


class WatchError(Error, redis.exceptions.WatchError):
    """A watched key has changed, or may have. The transaction was not executed."""


class _NoScript(ReplyError, redis.exceptions.NoScriptError):
    pass


class _NoPermission(ReplyError, redis.exceptions.NoPermissionError):
    pass


class _ExecAbort(ReplyError, redis.exceptions.ExecAbortError):
    pass


_BY_CODE: dict[str, type[ReplyError]] = {"NOSCRIPT": _NoScript, "NOPERM": _NoPermission, "EXECABORT": _ExecAbort,
                                         "OVERTAKEN": Overtaken, "VIEWLOST": ViewLost}


def reply_error(text: str) -> ReplyError:
    """The exception for an error reply. It is also of the class that redis-py would raise."""
    return _BY_CODE.get(text.partition(" ")[0], ReplyError)(text)
