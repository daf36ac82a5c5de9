"""A load on a sharded cluster that remembers what was acknowledged."""

import contextlib
import itertools
import threading
import unittest

import redis
from harness import Node, wait_for_growth, wait_until

LISTS = "{a}numbers", "{b}numbers"  # their slots are far apart, and so in different groups


class NumberedWrites:
    def __init__(self, nodes: list[Node]) -> None:
        self._nodes = nodes
        self._numbers = itertools.count()
        self._appended: list[int] = []
        self._set: dict[str, str] = {}

    def run(self, stop: threading.Event) -> None:
        """Work for a Background. Through all nodes in turn: a transaction on two groups, and a single write. Nothing is sent twice."""
        clients = itertools.cycle([node.client() for node in self._nodes])
        while not stop.wait(0.005):
            number, client = next(self._numbers), next(clients)
            with contextlib.suppress(redis.RedisError):
                client.pipeline().rpush(LISTS[0], number).rpush(LISTS[1], number).execute()
                self._appended.append(number)
                client.set(f"key:{number}", number)
                self._set[f"key:{number}"] = str(number)

    def let_pass(self) -> None:
        wait_for_growth(self._set, 20, "writes to be acknowledged")

    def check(self, test: unittest.TestCase, node: Node) -> None:
        """The node has each acknowledged write, once and in order, and no half of a transaction."""
        client, appended, keys = node.client(), set(self._appended), self._set.copy()
        first, second = wait_until(lambda: client.pipeline().lrange(LISTS[0], 0, -1).lrange(LISTS[1], 0, -1).execute(), "both groups to answer")
        test.assertEqual(first, second)
        test.assertEqual([number for number in map(int, first) if number in appended], sorted(appended))
        test.assertEqual(wait_until(lambda: client.mget(keys), "all groups to answer"), list(keys.values()))
