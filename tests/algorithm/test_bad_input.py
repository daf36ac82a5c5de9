"""Wrong flags, commands, journals and frames get a message. The bytes follow docs/formats/algorithm.md."""

import pathlib
import random
import re
import resource
import socket
import struct

from algorithm_case import AlgorithmCase
from checksum import crc32c
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness import PATIENCE_S


def sized(data):
    return struct.pack("<I", len(data)) + data


def records(folder):
    rest, found = (folder / "journal").read_bytes(), []
    while rest:
        end = 12 + int.from_bytes(rest[4:8], "little")
        found.append(rest[12:end])
        rest = rest[end:]
    return found


class BadInput(AlgorithmCase):
    def refused(self, code, message, *arguments):
        console = self.start(*arguments)
        self.assertEqual(console.wait(), code, console.text)
        self.assertIn(message, console.text)

    def node_with_mock_peer(self, folders):
        """Starts node 2. Returns it, and a function that sends it a frame as node 3."""
        own_group = records(folders[2])[0][4:12]
        node = self.start("node", folders[2], "--trace")
        node.see("listens")
        link = self.enterContext(socket.create_connection(("127.0.0.1", self.ports[1]), PATIENCE_S))
        link.sendall(struct.pack("<4sHHQQQ", b"COTP", 2, 0, 3, 2, 1))
        self.assertEqual(link.recv(16)[6:8], bytes(2))

        def send(message, group=own_group):
            link.sendall(struct.pack("<II", len(group + message), crc32c(group + message)) + group + message)
        return node, send

    def test_flags(self):
        with open(self.dir / "large", "wb") as large:
            large.truncate((64 << 20) + 1)
        for flags, message in {
            "paxso": "did you mean 'paxos'", "pbft --nodes 4": "5 to 31 nodes", "maekawa --nodes 32": "2 to 31 nodes",
            "paxos --port 65534": "from 1 to 65533", "paxos --peers nonsense": "nonsense", "paxos --peers localhost:1,localhost:1": "of its own",
            "paxos --peers localhost:1 --nodes 3": "either", "paxos --peers 0.0.0.0:1,0.0.0.0:2": "--insecure-network",
            "swarm": "needs --file", "bully --file x": "takes no --file", f"swarm --file {self.dir}/large": "large",
        }.items():
            self.refused(64, message, "prepare", *flags.split(), "--dir", self.dir / "group")
        self.assertFalse((self.dir / "group").exists())

    def test_commands(self):
        group = self.run_group("paxos", 2)
        for line, message in {"kill 3": "from 1 to 2", "0 elect": "from 1 to 2", "start 1": "running already", "1 propose": "propose VALUE",
                              "x" * 4097: "more than 4096 bytes", "kill 2\n2 elect": "is not running",
                              "pause 1" + "\n1 elect" * 5000: "was dropped"}.items():
            group.type(line)
            group.see(message)

    def test_a_port_in_use_ends_the_run(self):
        peers = self.peers(2)
        with socket.create_server(("127.0.0.1", self.ports[1])):
            self.refused(69, "node 2 failed", "run", "bully", peers)

    def test_folders(self):
        folders = self.prepare("paxos", 3)
        self.refused(64, "holds another group", "prepare", "bully", "--dir", self.dir / "paxos")
        self.refused(66, "is missing", "node", self.dir)
        self.start("node", folders[1]).see("listens")
        self.refused(69, "in use", "node", folders[1])
        record = (folders[2] / "journal").read_bytes()
        for place in (5, 20):  # in the length, and in the content
            (folders[2] / "journal").write_bytes(record + record[:place] + bytes([record[place] ^ 1]) + record[place + 1:])
            self.refused(65, f"damaged at byte {len(record)}", "node", folders[2])

    def test_a_promise_that_cannot_be_written_is_not_made(self):
        folder = self.prepare("paxos", 3)[1]
        size = (folder / "journal").stat().st_size
        node = self.start("node", folder, restore_signals=False, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (size, size)))
        self.assertEqual(node.wait(), 69)
        self.assertIn("journal: File too large", node.text)
        self.assertNotIn("promised", node.text)

    def test_every_algorithm_survives_malformed_frames(self):
        listed = self.start("list")
        listed.wait()
        self.assertIn("paxos", listed.text)
        draw = random.Random(1)
        for name in re.findall(r"^  (\S+)", listed.text, re.MULTILINE):
            with self.subTest(name):
                node, send = self.node_with_mock_peer(self.prepare(name, 5, *(["--file", __file__] if name == "swarm" else [])))
                send(b"")
                node.see("dropped a frame from node 3: malformed message")
                for _ in range(300):
                    numbers = [draw.choice([0, 1, 2, 3, 2**63 - 1, 2**64 - 1]) for _ in range(draw.randrange(5))]
                    send(sized(struct.pack(f"<B{len(numbers)}Q", draw.randrange(12), *numbers)))
                    send(struct.pack("<H", draw.randrange(12)) + draw.randbytes(draw.randrange(100)))
                send(b"", group=b"other")
                node.see("belongs to another group")
                node.process.terminate()
                self.assertEqual(node.wait(), 0)

    def test_the_example_of_the_format(self):
        page = (pathlib.Path(__file__).parents[2] / "docs/formats/algorithm.md").read_text()
        node, send = self.node_with_mock_peer(self.prepare("bully", 3))
        send(bytes.fromhex(re.search(r"^    ([0-9a-f ]+)$", page, re.MULTILINE)[1]))
        node.see("follows node 3 in epoch 7")

    def test_pbft_verifies_the_signatures_inside_a_certificate(self):
        folders = self.prepare("pbft", 5)
        node, send = self.node_with_mock_peer(folders)

        def signed(kind, sender, body, key_of=None):
            covered = struct.pack("<HQ", kind, sender) + body
            return covered + Ed25519PrivateKey.from_private_bytes(records(folders[key_of or sender])[1][8:40]).sign(covered)

        vote = struct.pack("<QQQ", 0, 1, 0)  # for the null request
        start = signed(1, 1, vote + b"\0") + struct.pack("<I", 3) + signed(3, 1, vote) + signed(3, 3, vote)
        prepare_as_commit = b"\3" + signed(2, 4, vote)[1:]
        for last_vote in (signed(3, 4, vote, key_of=3), prepare_as_commit):
            node.type()
            send(signed(9, 3, start + last_vote))
            node.see("the signature of node 4 is wrong")
        self.assertNotIn("executed", node.text)
        send(signed(9, 3, start + signed(3, 4, vote)))
        node.see("executed 1: no-op")
