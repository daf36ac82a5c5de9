"""Certificates for tests, made with the openssl command line: good ones, and each kind of bad one. Keys are EC P-256 unless a test asks for RSA.

    authority = Authority(folder, "clients")
    server = authority.issue("node1")  # for localhost and 127.0.0.1; server.certificate and server.key are paths
    old = authority.issue("old", days=(-30, -1))
"""

import dataclasses
import datetime
import itertools
import os
import pathlib
import ssl

from .cluster import Cluster
from .programs import coterie, run_program

LOOPBACK = ("DNS:localhost", "IP:127.0.0.1")
_numbers = itertools.count(1)


def openssl(*arguments):
    return run_program("openssl", *arguments, text=False, code=0).stdout


def _date(days):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)).strftime("%Y%m%d%H%M%SZ")


@dataclasses.dataclass
class Identity:
    certificate: pathlib.Path
    key: pathlib.Path

    def flags(self, prefix="--tls"):
        return [f"{prefix}-cert-file", str(self.certificate), f"{prefix}-key-file", str(self.key)]


def _make(folder, name, issuer, extensions, days, rsa_bits=0):
    """`openssl ca` is the only subcommand of OpenSSL 3.0 that takes any dates."""
    stem = pathlib.Path(folder) / f"certificate-{next(_numbers)}"
    made = Identity(stem.with_suffix(".crt"), stem.with_suffix(".key"))
    request, config, index = (stem.with_suffix(suffix) for suffix in (".csr", ".cnf", ".index"))
    index.write_text("")
    config.write_text("\n".join([
        "[ca]", "default_ca=own", "[own]", f"database={index}", f"new_certs_dir={folder}", f"serial={stem}.serial", "rand_serial=yes",
        "default_md=sha256", "policy=any", "x509_extensions=extensions", "[any]", "commonName=optional", "[extensions]", *extensions, ""]))
    kind = [f"rsa:{rsa_bits}"] if rsa_bits else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    openssl("req", "-new", "-newkey", *kind, "-nodes", "-keyout", made.key, "-subj", f"/CN={name}", "-out", request)
    signer = ["-cert", issuer.certificate, "-keyfile", issuer.key] if issuer else ["-selfsign", "-keyfile", made.key]
    openssl("ca", "-batch", "-notext", "-config", config, *signer, "-startdate", _date(days[0]), "-enddate", _date(days[1]),
            "-in", request, "-out", made.certificate)
    return made


class Authority:
    """A root, or with `issuer` an intermediate authority. `days` are the first and last day of validity, counted from now."""

    def __init__(self, folder, name="test authority", issuer=None, days=(-1, 365)):
        self.folder = folder
        made = _make(folder, name, issuer, ["basicConstraints=critical,CA:true", "keyUsage=critical,keyCertSign"], days)
        self.certificate, self.key = made.certificate, made.key

    def issue(self, common_name, names=LOOPBACK, days=(-1, 90), usage="serverAuth,clientAuth", rsa_bits=0):
        """`names` are written as openssl writes them: DNS:a.example, IP:10.0.0.1, URI:spiffe://a/b."""
        extensions = [f"extendedKeyUsage={usage}", *([f"subjectAltName={','.join(names)}"] if names else [])]
        return _make(self.folder, common_name, self, extensions, days, rsa_bits)

    def issue_with_nul(self, common_name):
        """A certificate whose common name has a NUL where `common_name` has a '#'. openssl cannot be told so, but it signs what it is given."""
        made = self.issue(common_name)
        der = openssl("x509", "-in", made.certificate, "-outform", "der")
        patched = made.certificate.with_suffix(".der")
        patched.write_bytes(der.replace(common_name.encode(), common_name.replace("#", "\0").encode()))
        request = made.certificate.with_suffix(".csr")
        openssl("x509", "-x509toreq", "-in", patched, "-inform", "der", "-key", made.key, "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-set_serial", 1, "-out", made.certificate)
        return made

    def client_context(self, identity=None):
        """For a client that trusts this authority, and shows `identity`."""
        context = ssl.create_default_context(cafile=str(self.certificate))
        if identity:
            context.load_cert_chain(identity.certificate, identity.key)
        return context

    def redis_options(self, identity=None):
        """The same as arguments of redis.Redis()."""
        shown = {"ssl_certfile": str(identity.certificate), "ssl_keyfile": str(identity.key)} if identity else {}
        return {"ssl": True, "ssl_ca_certs": str(self.certificate), **shown}


def use_tls(cluster: Cluster) -> pathlib.Path:
    """Gives each node its own --tls-dir from `coterie certs create`, for its next start. Returns the folder with the authorities."""
    folder = cluster.directory / "certs"
    coterie("certs", "create", "--dir", folder, "--cluster", cluster.addresses(), code=0)
    for node in cluster.nodes:
        node.flags += ["--tls-dir", str(folder / f"node-{node.number}")]
    cluster.client_options |= {"ssl": True, "ssl_ca_certs": str(folder / "ca.crt")}
    cluster.https = ssl.create_default_context(cafile=folder / "ca.crt")
    return folder


def serve_tls(cluster, *more_flags):
    """Gives all nodes one certificate for their clients, for their next start. Returns its new Authority, which the harness then trusts."""
    authority = Authority(cluster.directory)
    cluster.flags += [*authority.issue("node").flags(), *more_flags]
    cluster.connect_with_tls(authority)
    return authority


def serve_mutual_tls(cluster, *more_flags):
    """Like serve_tls(), and the nodes verify their clients' certificates. Returns the Authority, and the Identity that the harness shows."""
    authority = serve_tls(cluster, *more_flags)
    caller = authority.issue("caller", names=())
    cluster.flags += ["--tls-ca-cert-file", str(authority.certificate)]
    cluster.connect_with_tls(authority, caller)
    return authority, caller


def new_key_file(path):
    """Writes a random key for encryption at rest, and returns the path."""
    path.touch(0o600)
    path.write_text(os.urandom(32).hex())
    return path
