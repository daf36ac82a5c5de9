"""The client's options, checked."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import ssl
from collections.abc import Iterable
from typing import Any, NamedTuple, Union

from ._connection import Address
from ._url import Url, parse_url, password_in_file, split_urls, warn

File = Union[str, "os.PathLike[str]", None]

_LOGIN = ("username", "password", "password_file")
# What holds for all nodes, with its default.
_SHARED = {"db": None, "ca_file": None, "cert_file": None, "key_file": None, "timeout": 15.0, "zone": "", "discover": True,
           "decode_responses": False, "encoding": "utf-8", "encoding_errors": "strict"}


class Tls:
    """The context for new connections. Certificates are renewed while a program runs, so it is loaded again when one of its files has changed."""

    def __init__(self, given: ssl.SSLContext | None, ca_file: File, cert_file: File, key_file: File) -> None:
        self.is_given = given is not None
        self.files = ca_file, cert_file, key_file
        self._versions = self._present_versions()
        self._context = given or self._load()

    def context(self) -> ssl.SSLContext:
        with contextlib.suppress(OSError):  # files that are wrong for the moment do no harm
            if (versions := self._present_versions()) != self._versions:
                self._context, self._versions = self._load(), versions
        return self._context

    def _present_versions(self) -> list[tuple[int, int]]:
        return [(found.st_ino, found.st_ctime_ns) for found in (os.stat(file) for file in self.files if file)]

    def _load(self) -> ssl.SSLContext:
        ca_file, cert_file, key_file = self.files
        context = ssl.create_default_context(cafile=ca_file)
        if cert_file:
            context.load_cert_chain(cert_file, key_file)
        return context


class Settings(NamedTuple):
    urls: list[Url]
    tls: Tls | None
    zone: str
    discover: bool
    timeout: float
    silence: float
    hedge_after: float
    max_calls: int

    @property
    def addresses(self) -> list[Address]:
        return [url.address for url in self.urls]

    def url_for(self, address: Address) -> Url:
        """Whose login to use there. A node that was discovered gets the first that any URL has."""
        return max(self.urls, key=lambda url: (url.address == address, url.has_login))


def _overridden(url: Url, given: dict[str, Any]) -> Url:
    for name, value in given.items():
        if getattr(url, name) not in (None, value):
            warn(f"the argument {name} replaces what the URL says")
    if "password" in given and "password_file" not in given and url.password_file:
        warn("the argument password replaces the URL's password_file")
        given = {**given, "password_file": None}
    url = dataclasses.replace(url, **given)
    if not url.password_file:
        return url
    if not (password := password_in_file(url.password_file) or url.password):
        raise ValueError(f"the password file {url.password_file!r} cannot be read, or its first line is empty")
    return dataclasses.replace(url, password=password)


def _like_first(url: Url, first: Url) -> Url:
    if url.use_tls and not first.use_tls:
        raise ValueError(f"{url.address} uses TLS, but {first.address} does not: write rediss:// for all")
    if url.use_tls is False and first.use_tls:
        warn(f"{url.address} is reached with TLS, like the first URL: write rediss:// for all")
    if url.db not in (None, first.db or 0):
        raise ValueError(f"the URLs of {first.address} and {url.address} name different databases: write the same number in all")
    for name in _SHARED:
        if name != "db" and getattr(url, name) not in (None, getattr(first, name)):
            warn(f"the options in the URL of {url.address} have no effect: those of the first URL hold for all nodes")
    return dataclasses.replace(first, address=url.address, **{name: getattr(url, name) for name in _LOGIN if url.has_login})


def parse_urls(urls: str | Iterable[str] | None, **given: Any) -> list[Url]:
    """The nodes, each with all that holds for it. A text may hold several URLs, separated by commas. None stands for $COTERIE_URL, or else this machine.

    `given` are the client's arguments that a URL can hold too. They win over it, unless they are None or have their default.
    """
    if urls is None:
        urls = os.environ.get("COTERIE_URL") or "127.0.0.1"
    given = {name: value for name, value in given.items() if value not in (None, _SHARED.get(name))}
    for name, value in given.items():
        if name.endswith("_file"):
            given[name] = os.fspath(value)
        elif name in _LOGIN and isinstance(value, str):
            given[name] = value.encode()
    has_password = "password" in given or "password_file" in given
    parsed = [parse_url(text, has_password) for text in (split_urls(urls) if isinstance(urls, str) else urls)]
    if not parsed:
        raise ValueError("the client needs the URL of at least one node")
    return [_overridden(_like_first(url, parsed[0]), given) for url in parsed]


def shared(url: Url, name: str) -> Any:
    """The value of an option that holds for all nodes, or else its default."""
    return _SHARED[name] if getattr(url, name) is None else getattr(url, name)


def tls(url: Url, given: ssl.SSLContext | None) -> Tls | None:
    ca_file, cert_file, key_file = url.ca_file, url.cert_file, url.key_file
    has_files = bool(ca_file or cert_file or key_file)
    if not url.use_tls:
        if has_files or given:
            raise ValueError("TLS options need a URL that begins with rediss://")
        return None
    if given and has_files or key_file and not cert_file:
        raise ValueError("give either ssl_context or the files for TLS, and key_file only together with cert_file")
    try:
        return Tls(given, ca_file, cert_file, key_file)
    except OSError as error:
        raise ValueError(f"cannot load {', '.join(str(file) for file in (ca_file, cert_file, key_file) if file)}: {error}") from error
