"""Dials the peer port of a test's node without the cluster's password (docs/formats/peer_link.md)."""

import socket
import struct

from .settings import PATIENCE_S
from .waiting import wait_until

WELCOME, CHALLENGE, WRONG_SECRET = 0, 7, 8
NO_MEMBER = 99


def answer_to_stranger(node, says_it_is=NO_MEMBER, claims_secret=False):
    """Returns the codes of the node's answers."""
    with socket.create_connection(("127.0.0.1", node.peer_port), PATIENCE_S) as link, link.makefile("rb") as answers:
        link.sendall(struct.pack("<4sHHQQQ", b"COTP", 2, 2 if claims_secret else 0, says_it_is, node.number, 1))
        codes = [struct.unpack("<4sHHQ", answers.read(16))[2]]
        if codes == [CHALLENGE]:
            answers.read(32)
            link.sendall(bytes(160))
            codes.append(struct.unpack("<4sHHQ", answers.read(16))[2])
        return codes


def wait_secret_demanded(cluster):
    for node in cluster.nodes:
        wait_until(lambda: answer_to_stranger(node) == [WRONG_SECRET], f"node {node.number} to demand the password of its peers", step_s=0.1)
