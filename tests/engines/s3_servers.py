"""MinIO and SeaweedFS on the loopback interface, without telemetry or update checks, and a relay that makes them fail."""

import contextlib
import hashlib
import json
import os
import pathlib
import subprocess
import tempfile

from harness import Forwarder, free_ports, wait_until

KEY, SECRET = "tester", "a secret/with+signs"
BUCKET = "backups"


def credentials(port):
    return {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true"}


def minio(program, directory, port):
    environment = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}
    return [program, "server", "--address", f"127.0.0.1:{port}", "--certs-dir", directory / "certs", directory / "data"], environment


def seaweedfs(program, directory, port):
    user = {"name": KEY, "credentials": [{"accessKey": KEY, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}
    (directory / "s3.json").write_text(json.dumps({"identities": [user]}))
    names = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"]
    return [program, "server", f"-dir={directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.electionTimeout=200ms",
            "-master.volumeSizeLimitMB=256", "-volume.max=30", "-s3", f"-s3.config={directory}/s3.json", f"-s3.port={port}", "-s3.port.iceberg=0",
            f"-filer.localSocket={directory}/filer.sock", f"-s3.localSocket={directory}/s3.sock",
            *(f"-{name}={number}" for name, number in zip(names, free_ports(len(names))))], {}


def _request(port, path, *flags):
    command = ["curl", "--silent", "--fail", "--max-time", "5", *flags, "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{KEY}:{SECRET}",
               "-H", f"x-amz-content-sha256: {hashlib.sha256().hexdigest()}", f"http://127.0.0.1:{port}/{path}"]
    return subprocess.run(command, capture_output=True).returncode == 0


def put(port, path):
    return _request(port, path, "-X", "PUT")


@contextlib.contextmanager
def running(server, program):
    """Gives the port of a server that has the bucket."""
    with tempfile.TemporaryDirectory(prefix="coterie-s3-") as name:
        directory, port = pathlib.Path(name), free_ports(1)[0]
        command, environment = server(program, directory, port)
        process = subprocess.Popen(command, cwd=directory, env={**os.environ, "HOME": name, **environment}, stdout=subprocess.DEVNULL,
                                   stderr=subprocess.DEVNULL)
        try:
            # A request that fails during the start may create the bucket all the same, and later ones are then refused.
            wait_until(lambda: put(port, BUCKET) or _request(port, BUCKET, "--head"),
                       "the storage server to create a bucket", patience_s=120, step_s=0.2)
            yield port
        finally:
            process.kill()
            process.wait()


class FailingRelay(Forwarder):
    """After `allowance` more bytes it breaks `failures` connections, and then works again."""

    allowance = failures = broken = 0

    def fail(self, after_bytes, times):
        self.allowance, self.failures, self.broken = after_bytes, times, 0

    def _watcher(self):
        def count(data):
            self.allowance -= len(data)
            if self.allowance < 0 and self.broken < self.failures:
                self.broken += 1
                raise ConnectionAbortedError

        return count
