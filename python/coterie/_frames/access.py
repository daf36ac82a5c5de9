"""Takes a client's addresses, login and certificates to an engine's workers."""

from __future__ import annotations

import dataclasses
import functools
import os
import pathlib
import ssl
import tempfile
import weakref
from typing import Any

from ..client import Client

# A worker that is busy with a large page must not take its node for silent.
_LEAST_SILENCE = 2.0
_FILE_OPTIONS = ("ca_file", "cert_file", "key_file")

_known: weakref.WeakKeyDictionary[Client, Access] = weakref.WeakKeyDictionary()


@dataclasses.dataclass(frozen=True)
class Access:
    """Can be pickled. Engines print their tasks in plans and logs, so its repr() has only the name."""

    name: str  # random, which also keeps a hash of this object from revealing the password
    options: tuple[tuple[str, Any], ...] = dataclasses.field(repr=False)
    files: tuple[tuple[str, str, bytes], ...] = dataclasses.field(repr=False)  # option, path, content

    def client(self) -> Client:
        """A client that returns bytes. The tasks of a process share it, and must not close it."""
        return _connect(self)


def access_of(client: Client) -> Access:
    """The same name for the same client."""
    if not isinstance(client, Client):
        raise TypeError(f"data frames need a coterie.Client, not {type(client).__module__}.{type(client).__name__}")
    settings = client.calls._settings
    if settings.tls and settings.tls.is_given:
        raise ValueError("an ssl_context cannot be sent to workers: create the client with ca_file, cert_file and key_file")
    urls = tuple(url.with_login() for url in settings.urls)
    options = {"urls": urls, "zone": settings.zone, "discover": settings.discover, "timeout": settings.timeout,
               "silence": max(settings.silence, _LEAST_SILENCE), "hedge_after": None}
    paths = zip(_FILE_OPTIONS, settings.tls.files if settings.tls else ())
    files = tuple((option, os.path.abspath(path), pathlib.Path(path).read_bytes()) for option, path in paths if path)
    name = _known[client].name if client in _known else os.urandom(12).hex()
    _known[client] = Access(name, tuple(options.items()), files)
    return _known[client]


@functools.lru_cache(maxsize=8)
def _connect(access: Access) -> Client:
    options = dict(access.options)
    # A worker that has the files follows their renewals. Another one uses the copies.
    if all(os.access(path, os.R_OK) for _, path, _ in access.files):
        options.update((option, path) for option, path, _ in access.files)
        return Client(**options)
    with tempfile.TemporaryDirectory() as folder:  # OpenSSL loads a key only from a file
        copies = {option: os.path.join(folder, option) for option, _, _ in access.files}
        for option, _, content in access.files:
            pathlib.Path(copies[option]).write_bytes(content)
        context = ssl.create_default_context(cafile=copies.get("ca_file"))
        if "cert_file" in copies:
            context.load_cert_chain(copies["cert_file"], copies.get("key_file"))
    return Client(**options, ssl_context=context)
