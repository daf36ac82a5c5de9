"""Backups to real S3 servers, MinIO and SeaweedFS, also when the server fails midway.

COTERIE_MINIO and COTERIE_SEAWEEDFS name the servers' programs, and COTERIE_STORE_TEST names object_store_test.
"""

import os
import unittest

import s3_servers
from harness import BINARY, MIB, ClusterTest, run_program
from s3_servers import BUCKET, FailingRelay, credentials

MINIO = os.environ.get("COTERIE_MINIO")
SEAWEEDFS = os.environ.get("COTERIE_SEAWEEDFS")


class WithAnyServer:
    def setUp(self):
        self.environment = credentials(self.port)
        self.place = f"s3://{BUCKET}/{self.id()}/odd name & sign=ü"

    def run_program(self, *words, code=0, says=""):
        done = run_program(*words, env={**os.environ, **self.environment}, timeout=180, code=code)
        self.assertIn(says, done.stdout + done.stderr)
        self.assertNotIn(s3_servers.SECRET, done.stdout + done.stderr)

    def node_with_data(self):
        """Random bytes, so that the compressed snapshot takes several parts."""
        self.node = self.cluster(1)[1]
        self.data = {f"key{number}".encode(): os.urandom(MIB) for number in range(20)}
        for key, value in self.data.items():
            self.node.client().set(key, value)

    def back_up(self, *words, **expected):
        self.run_program(BINARY, "backup", "--url", self.node.url(), "--to", self.place, *words, **expected)

    def assert_restores(self):
        self.run_program(BINARY, "backup", "verify", "--from", self.place)
        new = self.cluster(1, start=False)
        self.run_program(BINARY, "restore", "--from", self.place, "--data", new[1].data)
        client = new.start()[1].client(decode_responses=False)
        self.assertTrue({key: client.get(key) for key in client.keys()} == self.data)

    def test_the_contract_of_a_store(self):
        self.environment["COTERIE_TEST_S3"] = self.place
        self.run_program(os.environ["COTERIE_STORE_TEST"], "--gtest_filter=Stores.*", says="[  PASSED  ] 4 tests")

    def test_a_backup_with_its_log_is_restored(self):
        self.node_with_data()
        self.back_up()
        self.data[b"later"] = b"from the log"
        self.node.client().set("later", "from the log")
        self.back_up()
        self.assert_restores()


@unittest.skipUnless(SEAWEEDFS, "SeaweedFS is not installed")
class WithSeaweedFS(WithAnyServer, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.port = cls.enterClassContext(s3_servers.running(s3_servers.seaweedfs, SEAWEEDFS))


@unittest.skipUnless(MINIO, "MinIO is not installed")
class WithMinIO(WithAnyServer, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.port = cls.enterClassContext(s3_servers.running(s3_servers.minio, MINIO))

    def through_a_relay(self):
        relay = FailingRelay(self.port)
        self.addCleanup(relay.close)
        self.environment = credentials(relay.port)
        return relay

    def test_broken_connections_are_only_a_delay(self):
        self.node_with_data()
        relay = self.through_a_relay()
        relay.fail(after_bytes=12 * MIB, times=3)
        self.back_up()
        self.assertEqual(relay.broken, 3)
        relay.fail(after_bytes=12 * MIB, times=3)
        self.assert_restores()
        self.assertEqual(relay.broken, 3)

    def test_a_server_that_fails_midway_costs_no_earlier_backup(self):
        self.node_with_data()
        self.back_up()
        relay = self.through_a_relay()
        relay.fail(after_bytes=12 * MIB, times=1000)
        self.back_up("--full", code=74, says="cannot write s3://")
        relay.fail(after_bytes=0, times=0)
        self.assert_restores()
        self.back_up("--full")
        self.assert_restores()

    def test_wrong_settings_are_named(self):
        self.node = self.cluster(1)[1]
        self.place = "s3://missing/prefix"
        self.back_up(code=65, says="Create the bucket first")
        self.place = f"s3://{BUCKET}"
        self.environment["AWS_SECRET_ACCESS_KEY"] = "wrong"
        self.back_up(code=1, says="Check AWS_ACCESS_KEY_ID")

    def test_a_profile_assumes_a_role(self):
        self.node_with_data()
        config = self.node.cluster.directory / "config"
        config.write_text(f"[profile keys]\naws_access_key_id = {s3_servers.KEY}\naws_secret_access_key = {s3_servers.SECRET}\n"
                          "[profile backup]\nrole_arn = arn:aws:iam::0:role/backup\nsource_profile = keys\n")
        self.environment.update(AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="", AWS_PROFILE="backup", AWS_CONFIG_FILE=str(config),
                                AWS_SHARED_CREDENTIALS_FILE=os.devnull, AWS_ENDPOINT_URL_STS=self.environment["AWS_ENDPOINT_URL"])
        self.back_up()
        self.assert_restores()

    def test_more_objects_than_one_page_lists(self):
        prefix = f"{BUCKET}/many"
        new = self.cluster(1, start=False)
        self.node = self.cluster(1)[1]
        self.place, self.data = f"s3://{prefix}", {b"key": b"value"}
        self.node.client().set("key", "value")
        self.back_up()
        self.assertTrue(s3_servers.put(self.port, f"{prefix}/0-other-[1-1100]"))  # they sort before the backup's own
        self.run_program(BINARY, "restore", "--from", self.place, "--data", new[1].data)
        self.assertEqual(new.start()[1].client().get("key"), "value")
