"""What the tests of feeds, views and data frames in Python share."""

import atexit
import functools
import importlib.util
import os
import pathlib
import shutil
import sys
import tempfile

import coterie
import harness
from harness import Authority

ROOT = pathlib.Path(__file__).resolve().parents[2]
PASSWORD = "s3cret, w@rd/%41"
# What docs/data/data-frames.md asks for, and what the tests themselves send.
COMMANDS = "once multi exec onerror view set pexpire rename del hset hdel json.set json.merge" + " select hmget flushdb"
# One core, little memory and only the quick compiler.
SPARK_ENVIRONMENT = {
    "PYSPARK_SUBMIT_ARGS": "--master local[1] --driver-memory 600m --driver-java-options '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' "
                           "--conf spark.sql.codegen.wholeStage=false --conf spark.sql.adaptive.enabled=false "
                           "--conf spark.python.authenticate.socketTimeout=120s pyspark-shell",
    "OPENBLAS_NUM_THREADS": "1",
}


def need(module):
    """Goes on in the Python that has the engines, or else skips the test."""
    python = pathlib.Path(os.environ.get("COTERIE_ENGINES", "/nonexistent")) / "data/bin/python"
    if python.exists() and not python.samefile(sys.executable):
        os.execv(python, [str(python), *sys.orig_argv[1:]])
    if importlib.util.find_spec(module) is None or (module == "pyspark" and not shutil.which("java")):
        print(f"skipped: {module} or what it needs is not installed; ./dev test --tier data installs it")
        sys.exit(77)


def temporary_folder():
    folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-frames-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


@functools.lru_cache(maxsize=None)
def shared_node():
    cluster = harness.Cluster(1)
    atexit.register(cluster.close)
    return cluster.start()[1]


class FramesTest(harness.ClusterTest):
    """Each test has `self.client`, for an empty node without feeds."""

    maxDiff = None

    def setUp(self):
        self.client = self.connect()
        for name in self.client.read("FEED", "LIST"):
            coterie.Feed(self.client, name).drop()
        self.client.flushall()

    def connect(self, urls=None, **options):
        return self.enterContext(coterie.Client(urls or shared_node().url(), **{"timeout": harness.PATIENCE_S, **options}))

    def view(self, prefixes=(), client=None, **options):
        return self.enterContext(coterie.View(client or self.client, prefixes, **options))

    def secured_client(self):
        """For database 2 of a new node that wants TLS, a client's certificate and a password."""
        cluster = self.cluster(1, start=False)
        authority = Authority(cluster.directory)
        identity = authority.issue("analyst")
        cluster.flags += [*authority.issue("node").flags(), "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients", "yes"]
        cluster.connect_with_tls(authority, identity)
        admin = cluster.start()[1].client()
        admin.execute_command("ACL", "SETUSER", "analyst", "on", f">{PASSWORD}", "~*", *(f"+{name}" for name in COMMANDS.split()))
        admin.execute_command("ACL", "SETUSER", "default", "off")
        return self.connect(f"{cluster[1].url()}/2", username="analyst", password=PASSWORD, ca_file=authority.certificate, cert_file=identity.certificate,
                            key_file=identity.key)

    def assert_no_secret(self, text):
        for secret in PASSWORD[:6], "".join(f"%{byte:02x}" for byte in PASSWORD[:6].encode()), "PRIVATE KEY":
            self.assertNotIn(secret, text)
