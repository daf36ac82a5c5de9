"""What a URL means: docs/develop/urls.md. coterie/client/redis_url.cc follows the same rules, and tests/recipes/scenarios holds both to them."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import logging
import os
import re
import urllib.parse
from collections.abc import Callable
from typing import Any

from ._connection import Address

_DEFAULT_PORT = 7379
_SOCKET_PATH_BYTES_MAX = 107
_YES, _NO = ("true", "yes", "1"), ("false", "no", "0")
# Options that ask for what the client does anyway.
_ALWAYS = {"protocol": ("2",), "ssl_cert_reqs": ("required", "cert_required"), "ssl_check_hostname": _YES}


@dataclasses.dataclass(frozen=True)
class Url:
    """The fields after `use_tls` are named like the client's options. None: the URL does not say."""

    address: Address
    use_tls: bool | None = None
    username: bytes | None = None
    password: bytes | None = dataclasses.field(default=None, repr=False)
    password_file: str | None = None
    db: int | None = None
    ca_file: str | None = None
    cert_file: str | None = None
    key_file: str | None = None
    timeout: float | None = None
    zone: str | None = None
    discover: bool | None = None
    decode_responses: bool | None = None
    encoding: str | None = None
    encoding_errors: str | None = None

    @property
    def has_login(self) -> bool:
        return bool(self.username or self.password or self.password_file)

    def current_password(self) -> bytes:
        """The file is read for each login, so that a password can change while a program runs."""
        return (password_in_file(self.password_file) if self.password_file else b"") or self.password or b""

    def with_login(self) -> str:
        """The text of a URL with the address, the database and the login as it is now."""
        login = ":".join(urllib.parse.quote(word, safe="") for word in (self.username or b"", self.current_password()))
        if self.address.is_unix:
            return f"unix://{login}@{urllib.parse.quote(_bytes(self.address.host))}?db={self.db or 0}"
        return f"{'rediss' if self.use_tls else 'redis'}://{login}@{self.address}/{self.db or 0}"


@functools.lru_cache(maxsize=100)
def warn(text: str) -> None:
    """Logs each text once."""
    logging.getLogger("coterie").warning("%s", text)


def password_in_file(path: str) -> bytes:
    """Empty: there is none. A pipe would block."""
    if os.path.isfile(path):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            return file.readline().removesuffix(b"\n").removesuffix(b"\r")
    return b""


def _without_password(text: str) -> str:
    front, at, place = text.rpartition("@")
    if at:
        if re.search("[?#].*=", front, re.DOTALL):  # the @ may be within an option's value
            return "***"
        front = re.sub(r"^(\w+://)?.*", r"\1***@", front, flags=re.DOTALL)
    return front + re.sub("([?#]).*=.*", r"\1***", place, flags=re.DOTALL)


def _database(text: str) -> int:
    if not re.fullmatch("[0-9]{1,9}", text):
        raise ValueError("is not a number such as 0 or 1")
    return int(text)


def _seconds(text: str) -> float:
    if not re.fullmatch(r"[0-9]+\.?[0-9]*|\.[0-9]+", text) or not 0.001 <= float(text) <= 1e9:
        raise ValueError("is not a positive number of seconds")
    return float(text)


def _switch(text: str) -> bool:
    if text.lower() not in _YES + _NO:
        raise ValueError("is neither true nor false")
    return text.lower() in _YES


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def _decoded(text: str) -> str:
    return urllib.parse.unquote(text, errors="surrogateescape")


# By an option's name: its field, and how its value is read.
_OPTIONS: dict[str, tuple[str, Callable[[str], Any]]] = {
    "db": ("db", _database), "database": ("db", _database), "ssl": ("use_tls", _switch), "tls": ("use_tls", _switch),
    "username": ("username", _bytes), "password": ("password", _bytes), "password_file": ("password_file", str),
    "ssl_ca_certs": ("ca_file", str), "ssl_certfile": ("cert_file", str), "ssl_keyfile": ("key_file", str),
    "socket_timeout": ("timeout", _seconds), "zone": ("zone", str), "discover": ("discover", _switch),
    "decode_responses": ("decode_responses", _switch), "encoding": ("encoding", str), "encoding_errors": ("encoding_errors", str)}


def _address(text: str) -> Address:
    parts = re.fullmatch(r"(?:\[([\w.:%-]+)\]|([\w.%-]+))(?::([^:]*))?", text)
    try:
        host = (parts[1] or parts[2]).encode("idna").decode() if parts else ""
    except UnicodeError:
        host = ""
    if not parts or not host:
        raise ValueError("the host is missing or wrong, or an IPv6 address lacks its brackets")
    port = str(_DEFAULT_PORT) if parts[3] is None else parts[3]
    if not re.fullmatch("0*[0-9]{1,5}", port) or not 0 < int(port) < 65536:
        raise ValueError("the port is not a number from 1 to 65535")
    name, percent, interface = host.partition("%")
    return Address(name.lower() + percent + interface, int(port))


def _socket_address(text: str) -> Address:
    path = _decoded(text)
    if not text.startswith("/") or "\0" in path:
        raise ValueError("a socket needs its absolute path, as in unix:///run/coterie.sock")
    if len(_bytes(path)) > _SOCKET_PATH_BYTES_MAX:
        raise ValueError(f"a socket's path has at most {_SOCKET_PATH_BYTES_MAX} bytes")
    return Address(path, 0)


def _take(fields: dict[str, Any], name: str, text: str, shown: str) -> None:
    field, read = _OPTIONS[name]
    try:
        value = read(text)
    except ValueError as error:
        raise ValueError(f"{shown} {error}") from None
    if fields.setdefault(field, value) != value:
        raise ValueError(f"{shown} contradicts another part of the URL")


def _take_options(fields: dict[str, Any], query: str) -> None:
    behind_password = False  # what follows may be the rest of it
    for option in filter(None, query.replace("+", " ").split("&")):
        name, _, value = option.partition("=")
        name, value = _decoded(name).lower(), _decoded(value)
        if name in _OPTIONS and (value or _OPTIONS[name][0] in ("db", "use_tls")):
            _take(fields, name, value, f"the option {name}")
        elif value.lower() not in _ALWAYS.get(name, ()):
            warn(f"{'an option behind the password' if behind_password else f'the option {name!r}'} of the URL has no effect: leave it out")
        behind_password |= name == "password"


def _parse(text: str, has_password: bool) -> Url:
    fields: dict[str, Any] = {}
    if is_unix := text.lower().startswith("unix://"):
        text = text[len("unix://"):]
    elif scheme := re.match("([^/?#]*)://", text):
        if scheme[1].lower() not in ("redis", "rediss"):
            raise ValueError("only redis://, rediss:// and unix:// are known")
        fields["use_tls"], text = scheme[1].lower() == "rediss", text[scheme.end():]
    login, at, _ = (text.partition("/")[0] if is_unix else text).rpartition("@")
    text = text[len(login + at):]
    if "/" in login or any(f"{name}=" in login.lower().partition("?")[2] for name in ("username", "password")):
        raise ValueError("in a password a slash is written %2F, and in an option an @ is written %40")
    user, colon, password = login.partition(":")
    fields.update((name, _bytes(_decoded(word))) for name, word in (("username", user), ("password", password)) if word)
    text, _, fragment = text.partition("#")
    text, _, query = text.partition("?")
    place, _, path = text.partition("/")
    if path and not place and not is_unix:
        raise ValueError("the host is missing, or unix:// before a socket's path")
    address = _socket_address(text) if is_unix else _address(place)
    if not is_unix and (path := path.strip("/")):
        _take(fields, "db", path, "the database")
    _take_options(fields, query)
    if is_unix and fields.get("use_tls"):
        raise ValueError("a Unix socket has no TLS")
    if not fields.get("use_tls") and fields.keys() & {"ca_file", "cert_file", "key_file"}:
        raise ValueError("files for TLS need rediss://")
    if fragment:
        warn("what follows the # of the URL has no effect: leave it out, or write %23")
    if user and not colon and not has_password and not fields.keys() & {"password", "password_file"}:
        raise ValueError("a password follows a colon, as in redis://:PASSWORD@HOST, and a user without one is written USER:@HOST")
    return Url(address, **fields)


def parse_url(text: str, has_password: bool) -> Url:
    """`has_password`: one is given beside the URL. No error or warning shows a password."""
    if not isinstance(text, str):
        raise TypeError(f"the URL of a node is a str such as 'redis://host:7379', not {type(text).__name__}")
    try:
        return _parse(text.strip(), has_password)
    except ValueError as error:
        raise ValueError(f"{_without_password(text.strip())!r} is not the URL of a node: {error} (write redis://[[user]:password@]host[:port][/db])") from None


def split_urls(text: str) -> list[str]:
    """A comma belongs to a password if an @ follows before the next scheme."""
    texts = re.split(r",(?!(?:(?!://).)*@)", text, flags=re.DOTALL)
    if any("password=" in one.lower() and "://" not in following for one, following in zip(texts, texts[1:])):
        raise ValueError("in the option password a comma is written %2C, and the next URL begins with redis:// or rediss://")
    return texts
