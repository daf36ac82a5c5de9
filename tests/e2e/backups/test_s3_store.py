"""docs/operate/s3.md, against a mock whose tokens contain '+' and whose bucket has Object Lock. tests/engines/test_s3.py has real servers."""

import functools
import json
import os
import struct
import subprocess
import unittest

from aws_mock import BUCKET, PAGE, Aws
from harness import BINARY, CLOCK_SHIM, ClusterTest, coterie, long_test, wait_until

PLACE = f"s3://{BUCKET}/db"


class S3(ClusterTest):
    def setUp(self):
        self.aws = Aws()
        self.addCleanup(self.aws.close)
        self.node = self.cluster(1)[1]
        self.home = self.node.cluster.directory
        (self.home / ".aws").mkdir()
        self.environment = self.aws.environment(self.home)

    def coterie(self, *words, code=0, says=""):
        done = coterie(*words, env=self.environment, code=code)
        self.assertIn(says, done.stderr)
        self.assertNotIn("secret/", done.stdout + done.stderr)

    def back_up(self, *words, **expected):
        self.coterie("backup", "--url", self.node.url(), "--to", PLACE, *words, **expected)

    def use_keys_in_environment(self):
        self.environment.update(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"), self.aws.issue().values()))

    def fill_two_parts(self):
        self.environment["COTERIE_S3_PART_MIB"] = "5"
        self.node.client().set("large", os.urandom(9 << 20))

    def replace(self, name, text):
        (self.home / "new").write_text(text)
        (self.home / "new").rename(self.home / name)

    def start_continuous(self, *flags):
        return self.spawn(BINARY, "backup", "--url", self.node.url(), "--to", PLACE, "--continuous", "--interval", "20ms", *flags, env=self.environment,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def assert_outlives_its_credentials(self, renew=lambda: None):
        """`renew` does what the source's surroundings do before the credentials expire."""
        renew()
        backup = self.start_continuous()
        for _ in range(3):
            wanted = len(self.aws.objects) + 3
            wait_until(lambda: backup.poll() is not None or (self.node.client().incr("count") and len(self.aws.objects) >= wanted), "more objects")
            self.assertIsNone(backup.poll())
            used = set(self.aws.secrets)
            renew()
            self.aws.expired |= used
        self.assert_terminates(backup)
        self.coterie("backup", "verify", "--from", PLACE)

    def test_a_key_comes_back_into_the_running_cluster(self):
        self.use_keys_in_environment()
        self.node.client().set("order", "paid")
        self.back_up()
        self.node.client().delete("order")
        self.coterie("restore", "--from", PLACE, "--url", self.node.url(), "--name", "order")
        self.assertEqual(self.node.client().get("order"), "paid")

    def test_keys_in_a_profile_are_read_again(self):
        text = "[backup]\naws_access_key_id = {AccessKeyId}\naws_secret_access_key = {SecretAccessKey}\naws_session_token = {SessionToken}\n"
        self.environment["AWS_PROFILE"] = "backup"
        self.assert_outlives_its_credentials(lambda: self.replace(".aws/credentials", text.format(**self.aws.issue())))

    def test_a_credential_process_is_run_again(self):
        self.replace(".aws/config", f"[default]\ncredential_process = cat '{self.home}/printed'\n")
        self.assert_outlives_its_credentials(lambda: self.replace("printed", json.dumps({"Version": 1, **self.aws.issue()})))

    def test_a_web_identity(self):
        self.replace("token", self.aws.proof)
        self.environment.update(AWS_WEB_IDENTITY_TOKEN_FILE=str(self.home / "token"), AWS_ROLE_ARN="arn:aws:iam::0:role/backup")
        self.assert_outlives_its_credentials()
        self.aws.proof = "second"
        self.back_up(code=1, says='STS answered 403 "AccessDenied')

    def test_the_role_of_a_container(self):
        self.replace("token", self.aws.proof)
        self.environment.update(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{self.aws.url}/container", AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=str(self.home / "token"))
        self.assert_outlives_its_credentials()

    def test_the_role_of_an_instance_is_renewed_within_an_upload(self):
        self.back_up(code=65, says="there are no credentials")
        self.environment["AWS_EC2_METADATA_DISABLED"] = "false"  # its address is the mock's
        self.fill_two_parts()
        self.aws.expires_at_part = 1
        self.back_up()
        self.assertEqual(len(self.aws.secrets), 2)
        self.coterie("backup", "verify", "--from", PLACE)

    @long_test
    def test_a_token_that_cannot_be_renewed_is_a_refusal(self):
        self.use_keys_in_environment()
        backup = self.start_continuous("--patience", "1s")
        wait_until(lambda: self.node.client().incr("count") and len(self.aws.objects) > 3, "the log to be shipped")
        self.aws.expire_all()
        wait_until(lambda: self.node.client().incr("count") and backup.poll() is not None, "the backup to give up")
        self.assertEqual(backup.returncode, 1)
        self.back_up(code=1, says="ExpiredToken")

    def test_a_listing_goes_on_with_a_token_that_has_a_plus(self):
        self.use_keys_in_environment()
        self.back_up()
        self.assertGreater(len(self.aws.objects), PAGE)
        self.coterie("backup", "list", "--from", PLACE)

    def assert_counts_only_if_the_object_is_there(self, completion, says):
        self.use_keys_in_environment()
        self.fill_two_parts()
        self.aws.completion, self.aws.loses_upload = completion, True
        self.back_up(code=74, says=says)
        self.aws.loses_upload = False
        self.back_up()
        self.coterie("backup", "verify", "--from", PLACE)

    @long_test
    def test_a_completion_whose_answer_is_lost_counts_only_if_the_object_is_there(self):
        self.assert_counts_only_if_the_object_is_there(None, says="NoSuchUpload")

    @long_test
    def test_a_completion_that_ends_after_its_white_space_counts_only_if_the_object_is_there(self):
        self.assert_counts_only_if_the_object_is_there("  ", says="has not completed the upload")

    @unittest.skipUnless(CLOCK_SHIM, "the preloaded shim is not built")
    @long_test
    def test_a_completion_may_take_minutes(self):
        clocks = self.enterContext(open(self.home / "clocks", "wb"))

        def set_clock_ahead(seconds):
            os.pwrite(clocks.fileno(), struct.pack("qqq", 0, 0, seconds * 10**9), 0)

        set_clock_ahead(0)
        self.use_keys_in_environment()
        self.fill_two_parts()
        self.environment.update(LD_PRELOAD=CLOCK_SHIM, COTERIE_SHIM_CLOCKS_FILE=str(self.home / "clocks"))
        self.aws.completion_steps = [functools.partial(set_clock_ahead, seconds) for seconds in range(0, 600, 20)]
        self.back_up()
        self.coterie("backup", "verify", "--from", PLACE)
