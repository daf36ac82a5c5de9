"""Logs a new connection in and selects its database, as coterie/client/login.cc does."""

from __future__ import annotations

from typing import Any

from ._connection import Connection
from ._resp import pack
from ._url import Url, warn
from .errors import ReplyError
from .steps import Steps


def log_in(connection: Connection, url: Url) -> Steps[ReplyError | None]:
    """Returns the node's refusal, if there is one."""
    refusal = (yield from _authenticate(connection, url)) if url.has_login else None
    if refusal is None and url.db:
        reply = yield from _ask(connection, b"SELECT", b"%d" % url.db)
        if isinstance(reply, ReplyError):
            return ReplyError(f"{reply} (the URL names database {url.db})")
    return refusal


def _ask(connection: Connection, *words: bytes) -> Steps[Any]:
    return (yield from connection.ask(pack(words, bytes), 1))[0]


def _authenticate(connection: Connection, url: Url) -> Steps[ReplyError | None]:
    user, password = [url.username] if url.username and url.username != b"default" else [], url.current_password()
    reply = (yield from _ask(connection, b"AUTH", *user, password)) if user or password else None
    if not isinstance(reply, ReplyError):
        return None
    if "without any password configured" in str(reply):
        warn(f"{connection.address} asks for no password, so the one that was given has no effect")
        return None
    if not user or reply.code != "WRONGPASS":
        return reply
    # A server without users is given the password alone. Where users exist, a mistyped or deleted name must not lead to the rights of the default user.
    if password and isinstance((yield from _ask(connection, b"AUTH", password)), ReplyError):
        return reply
    if (yield from _ask(connection, b"ACL", b"USERS")) != [b"default"]:
        return reply
    warn(f"{connection.address} has no users, so the user's name has no effect")
    return None
