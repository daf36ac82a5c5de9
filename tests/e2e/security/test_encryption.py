"""Encryption at rest, with real processes and keys that each test makes for itself."""

import hashlib
import os
import re
import shutil
import signal
import subprocess

from harness import ROOT, Background, ClusterTest, coterie, files_below, wait_until

MARKER = "marker-that-must-not-reach-the-disk"


def new_key():
    return os.urandom(32).hex()


def key_file(node, *lines):
    path = node.cluster.directory / f"{node.number}.key"
    path.write_text("".join(line + "\r\n" for line in lines))
    return str(path)


def up_to_date(node, other_than=""):
    """Waits until no old file is left, and returns the id of the node's key."""

    def key_id():
        info = node.client().info("persistence")
        found = str(info["encryption_key_id"])
        return found if info["encryption_up_to_date"] and found != other_than else None

    return wait_until(key_id, f"node {node.number} to replace its old files")


class EncryptionTest(ClusterTest):
    def assert_hidden(self, node):
        for path, content in files_below(node.data).items():
            self.assertFalse(MARKER.encode() in content, path)

    def assert_refused(self, node, flags, message):
        before = files_below(node.data)
        self.assertEqual(node.start(*flags).wait_exit(), 65)
        self.assertIn(message, node.log_text().splitlines()[-1])
        self.assertTrue(files_below(node.data) == before)

    def test_an_idle_node_switches_on_rotates_and_switches_off(self):
        cluster = self.cluster(1)
        node = cluster[1]
        node.client().set(MARKER, MARKER)
        node.client().save()
        node.client().set("after", MARKER)
        self.assertNotIn("encryption_enabled", node.client().info("persistence"))
        node.kill()

        first, second = new_key(), new_key()
        flags = ["--encryption-key-file", key_file(node, first)]
        first_id = up_to_date(node.start(*flags))
        self.assert_hidden(node)

        key_file(node, "not a key")
        node.send(signal.SIGHUP)
        node.wait_logged("the encryption keys stay as they are")
        key_file(node, second, first)
        node.send(signal.SIGHUP)
        second_id = up_to_date(node, other_than=first_id)
        node.kill()
        key_file(node, first)
        self.assert_refused(node, flags, "wrong encryption key")
        self.assert_refused(node, [], "no key was given")

        key_file(node, second)
        up_to_date(node.start(*flags))
        key_file(node, "none", second)
        node.send(signal.SIGHUP)
        self.assertEqual(up_to_date(node, other_than=second_id), "none")
        node.restart()
        self.assertEqual(wait_until(lambda: node.client().mget(MARKER, "after"), "the data"), [MARKER, MARKER])
        for key in (first, second):
            self.assertNotIn(key, node.log_text())

    def test_a_key_that_files_need_is_given_up_only_if_it_is_declared_lost(self):
        cluster = self.cluster(2, start=False)
        node, first, second, third = cluster[1], new_key(), new_key(), new_key()
        flags = ["--encryption-key-file", key_file(node, first)]
        node.start(*flags)
        cluster[2].start("--drop-safeguards", "encryption")
        cluster.wait_ready()
        node.client().set("key", MARKER)
        first_id = up_to_date(node)

        def reload(expected, *lines):
            before = node.log_text().count(expected)
            key_file(node, *lines)
            node.send(signal.SIGHUP)
            wait_until(lambda: node.log_text().count(expected) > before, f"'{expected}' in the log")

        def id_of(key):
            return hashlib.sha256(b"coterie key id" + bytes.fromhex(key)).hexdigest()[:16]

        reload(f"files may still need the key {id_of(first)}, which the source lacks", second)
        self.assertEqual(up_to_date(node), first_id)
        cluster[2].kill()  # without a majority the rotation cannot finish
        reload("were read again", second, first)
        reload(f"files may still need the key {id_of(first)}, which the source lacks", third, second)
        reload(f"`lost {id_of(second)}`", third)
        reload(f"the files under the lost key {id_of(first)}", third, second, f"lost {id_of(first)}")
        cluster[2].start()
        up_to_date(node, other_than=first_id)
        reload("were read again", third)
        node.restart(*flags)
        cluster.wait_ready()
        self.assertEqual(node.client().get("key"), MARKER)

    def test_nodes_with_different_keys_exchange_snapshots_and_repair_a_bad_tag(self):
        cluster = self.cluster(3, start=False)
        credentials = cluster.directory / "credentials"
        credentials.mkdir()
        (credentials / "encryption-key").write_bytes(os.urandom(32))
        cluster[2].environment = {"CREDENTIALS_DIRECTORY": str(credentials)}
        old = new_key()
        command = ["--encryption-key-command", "cat " + key_file(cluster[1], old)]
        cluster[1].start(*command)
        cluster[2].start()
        cluster[3].start("--drop-safeguards", "encryption")
        cluster.wait_ready()
        acknowledged = []

        def write(stop):
            client = cluster[3].client()
            while not stop.is_set() or len(acknowledged) < 20:
                acknowledged.append(client.rpush("list", MARKER))

        old_id = up_to_date(cluster[1])
        with Background(write):
            key_file(cluster[1], new_key(), old)
            cluster[1].send(signal.SIGHUP)
            up_to_date(cluster[1], other_than=old_id)

        # More than the leader keeps of its log, so that the repair takes a snapshot.
        cluster[3].client().set("large", MARKER * 300_000)
        cluster[3].client().set("last", MARKER)
        cluster.wait_same_state()
        for node in cluster.nodes:
            node.client().save()
        wait_until(lambda: len(list(cluster[2].data.glob("*.snap"))) == 1, "older snapshots to be removed")
        cluster[2].kill()
        snapshot, = cluster[2].data.glob("*.snap")
        content = bytearray(snapshot.read_bytes())
        for i, byte in enumerate(b"\xf1\x76\xec\x05\x01"):  # the polynomial of CRC32C: only the tag notices
            content[len(content) // 2 + i] ^= byte
        snapshot.write_bytes(content)
        for segment in sorted(cluster[2].data.glob("*.log"))[:-1]:
            segment.unlink()
        cluster[2].start()
        cluster[2].wait_logged(" installed")
        self.assertIn("fails authentication", cluster[2].log_text())
        cluster.wait_same_state()
        self.assertEqual(cluster[2].client().llen("list"), len(acknowledged))
        for node in (cluster[1], cluster[2]):
            node.terminate()
            self.assert_hidden(node)
        self.assertTrue(any(MARKER.encode() in content for content in files_below(cluster[3].data).values()))

    def test_a_copy_is_recovered_only_with_its_key(self):
        cluster = self.cluster(1, start=False)
        node = cluster[1]
        old = cluster.directory / "old.key"
        old.write_bytes(os.urandom(32))
        node.start("--encryption-key-file", str(old))
        cluster.wait_ready()
        node.client().set("key", MARKER)
        node.terminate()
        copy = cluster.directory / "copy"
        shutil.copytree(node.data, copy)
        node.data = copy

        def recover(*flags):
            return coterie("recover", "--data", copy, "--accept-loss", *flags)

        before = files_below(copy)
        self.assertIn("no key was given", recover().stderr)
        self.assertTrue(files_below(copy) == before)
        self.assertEqual(recover("--encryption-key-file", old).returncode, 0)
        self.assert_hidden(node)
        up_to_date(node.start("--encryption-key-file", key_file(node, new_key()), "--encryption-previous-key-file", str(old)))
        self.assertEqual(wait_until(lambda: node.client().get("key"), "the data"), MARKER)

    def test_a_key_that_does_not_fit_fails_the_check_and_a_recovery_as_it_fails_a_node(self):
        node = self.cluster(1, start=False)[1]
        right, wrong = (node.cluster.directory / name for name in ("right.key", "wrong.key"))
        for path in right, wrong:
            path.write_bytes(os.urandom(32))
        node.start("--encryption-key-file", right)
        wait_until(lambda: node.client().set("key", MARKER), "a write")
        self.assertEqual(node.terminate(), 0)
        for command in ["serve", "--check-config"], ["recover"]:
            for flags, code in ([], 65), (["--encryption-key-file", wrong], 65), (["--encryption-key-file", right], 0):
                coterie(*command, "--data", node.data, *flags, code=code)

    def test_the_manuals_first_command_keeps_a_key(self):
        manual = (ROOT / "docs/secure/encryption.md").read_text()
        command = re.search(r"^    (.*>node\.key\))$", manual, re.MULTILINE)[1]
        first, second = (subprocess.check_output(["sh", "-c", f"{command}; cat node.key"], cwd=self.folder) for _ in range(2))
        self.assertEqual((len(first), second), (65, first))

    def test_the_manuals_recipe_for_a_rotation_keeps_a_key_of_any_form(self):
        manual = (ROOT / "docs/secure/encryption.md").read_text()
        recipe = re.search(r"^ +\($.*?^ +\)$", manual, re.MULTILINE | re.DOTALL).group()
        path = self.folder / "node.key"
        raw, mark = b"\0\n" + os.urandom(30), b"\xef\xbb\xbf"
        for content in raw, raw + b"\r\n", mark + raw, raw.hex().encode(), mark + raw.hex().encode() + b"\r\n":
            path.write_bytes(content)
            path.chmod(0o640)
            for count in 2, 3:
                subprocess.run(["sh", "-c", recipe], cwd=path.parent, check=True)
                keys = path.read_text().split()
                self.assertEqual(([len(key) for key in keys], keys[-1]), ([64] * count, raw.hex()))
            self.assertEqual(path.stat().st_mode & 0o777, 0o640)

    def test_a_source_that_gives_no_key_stops_the_start(self):
        for flags, code, message in [
                (["--encryption-key-file", "/no/such/key"], 66, "cannot be read"),
                (["--encryption-key-command", "echo secret"], 64, "not hex digits"),
                (["--encryption-key-command", "echo secret >&2; exit 9"], 75, "exit status 9"),
                (["--encryption-key-file", "a", "--encryption-key-command", "b"], 64, "exclude each other"),
                (["--encryption-previous-key-file", "a"], 64, "needs a current key")]:
            result = coterie("serve", "--check-config", *flags, code=code)
            self.assertIn(message, result.stderr)
            self.assertNotIn("secret", result.stdout + result.stderr)
