"""What tests of logins need: an identity provider that makes keys and signs tokens, and plain clients for RESP and HTTP."""

import base64
import functools
import json
import socket
import time
import urllib.error
import urllib.request

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness import PATIENCE_S

ISSUER, AUDIENCE = "https://login.example", "coterie"
CURVES = {"P-256": ec.SECP256R1, "P-384": ec.SECP384R1, "P-521": ec.SECP521R1}


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def _number(value, size=0):
    return base64url(value.to_bytes(size or (value.bit_length() + 7) // 8, "big"))


@functools.cache
def private_key(name):
    """The key of this name, which begins with its kind: "RSA-2048" or "P-256 second"."""
    kind = name.split()[0]
    return ec.generate_private_key(CURVES[kind]()) if kind in CURVES else rsa.generate_private_key(65537, int(kind[4:]))


def public_key(name, **more):
    numbers = private_key(name).public_key().public_numbers()
    if name.startswith("RSA"):
        return {"kty": "RSA", "kid": name, "n": _number(numbers.n), "e": _number(numbers.e), **more}
    size = (numbers.curve.key_size + 7) // 8
    return {"kty": "EC", "kid": name, "crv": name.split()[0], "x": _number(numbers.x, size), "y": _number(numbers.y, size), **more}


def publish(path, *keys):
    """Returns the flags for a node that trusts these keys."""
    path.write_text(json.dumps({"keys": keys}))
    return ["--jwt-keys-file", str(path), "--jwt-issuer", ISSUER, "--jwt-audience", AUDIENCE, "--jwt-users", "alice, robot,off,nob*,def*"]


def token(user, key="P-256", algorithm="ES256", lasts_s=600, header=None, **claims):
    """A claim or header field that is None is left out."""
    claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": user, "exp": time.time() + lasts_s, **claims}
    header = {"kid": key, **(header or {})}
    claims, header = ({name: value for name, value in part.items() if value is not None} for part in (claims, header))
    return jwt.encode(claims, private_key(key), algorithm, headers=header)


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def get(node, path, authorization=None, context=None):
    """The status, the body and the headers."""
    url = f"{'https' if context else 'http'}://127.0.0.1:{node.http_port}{path}"
    request = urllib.request.Request(url, headers={"Authorization": authorization} if authorization else {})
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S, context=context) as answer:
            return answer.status, answer.read().decode(), answer.headers
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode(), error.headers


class Wire:
    """One connection that shows replies as they were sent, and never connects again."""

    def __init__(self, test, node):
        self.socket = socket.create_connection(("127.0.0.1", node.resp_port), timeout=PATIENCE_S)
        self.lines = self.socket.makefile("rb")
        test.addCleanup(self.close)

    def send(self, *requests):
        encoded = [[word if isinstance(word, bytes) else str(word).encode() for word in words] for words in requests]
        self.socket.sendall(b"".join(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words) for words in encoded))

    def read(self):
        """A line without its end, a bulk string's text, or a list. Empty if the node has closed the connection."""
        try:
            line = self.lines.readline().decode(errors="replace").rstrip("\r\n")
        except ConnectionResetError:
            return ""
        if line[:1] in ("*", "%", ">"):
            return [self.read() for _ in range(int(line[1:]) * (2 if line[0] == "%" else 1))]
        if line.startswith("$") and line != "$-1":
            return self.lines.read(int(line[1:]) + 2)[:-2].decode(errors="replace")
        return line

    def ask(self, *words):
        self.send(words)
        return self.read()

    def close(self):
        self.lines.close()
        self.socket.close()
