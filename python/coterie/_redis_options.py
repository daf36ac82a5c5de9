"""The arguments of redis.Redis, in this client's terms."""

from __future__ import annotations

import os
import ssl
import urllib.parse
from typing import Any

from ._connection import Address
from ._url import warn

_RENAMED = {"socket_timeout": "timeout", "ssl_ca_certs": "ca_file", "ssl_certfile": "cert_file", "ssl_keyfile": "key_file", "max_connections": "max_calls"}
# With these values they ask for what the client does anyway. Any other would change the replies or the security, and is refused.
_FIXED = {"protocol": (2, "2", None), "ssl_cert_reqs": ("required", ssl.CERT_REQUIRED), "ssl_check_hostname": (True,)}
_WITHOUT_EFFECT = frozenset("""
    client_name health_check_interval lib_name lib_version retry retry_on_error retry_on_timeout socket_connect_timeout socket_keepalive
    socket_keepalive_options
""".split())


def with_address(urls: Any, host: str | None, port: int | None, use_tls: bool | None, socket_path: str | None) -> Any:
    """`urls`, or else the URL for these. As in redis-py, the first argument may be the host."""
    if socket_path is not None:
        if urls is not None or host is not None or port is not None or use_tls:
            raise ValueError("unix_socket_path excludes URLs, host, port and ssl")
        return "unix://" + urllib.parse.quote(os.fsencode(os.path.abspath(socket_path)))
    if host is None and port is None and not use_tls:
        return urls
    if urls is not None and host is not None:
        raise ValueError("give either URLs or a host")
    host = host or urls or "127.0.0.1"
    if not isinstance(host, str) or host.count(":") == 1 or set(host) & set("/@,?#"):
        raise ValueError("host, port and ssl go with a plain host name. In a URL, write the port after a colon, and rediss:// for TLS")
    return f"{'rediss' if use_tls else 'redis'}://{Address(host, 7379 if port is None else int(port))}"


def merged(own: dict[str, Any], defaults: dict[str, Any], redis_options: dict[str, Any]) -> dict[str, Any]:
    """The client's own options, changed by those that have redis-py's names."""
    options = dict(own)
    for name, value in redis_options.items():
        if name in _RENAMED:
            if own[_RENAMED[name]] != defaults[_RENAMED[name]]:
                raise ValueError(f"{name} is another name for {_RENAMED[name]}: give only one of them")
            if value is not None:
                options[_RENAMED[name]] = value
        elif name in _WITHOUT_EFFECT:
            warn(f"the argument {name} has no effect, because this client manages its connections and retries itself: leave it out")
        elif name not in _FIXED:
            raise TypeError(f"coterie.Client has no option {name!r}: see docs/develop/python-client.md")
        elif value not in _FIXED[name]:
            raise ValueError(f"coterie.Client works only with {name}={_FIXED[name][0]!r}")
    return options
