"""What tests of logins need: an identity provider that makes keys and signs tokens."""

import base64
import functools
import json
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa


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
