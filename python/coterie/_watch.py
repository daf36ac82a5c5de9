"""The connection that a pipeline keeps from WATCH to EXEC. Its loss counts as a change of the keys, so the program simply tries again."""

from __future__ import annotations

from typing import Any

from ._cluster import Cluster, Node, unavailable
from ._connection import Connection
from .errors import Refused
from .steps import Steps, interruptible


class Watch:
    _cluster: Cluster
    _node: Node
    _connection: Connection

    def __init__(self) -> None:
        self.has_begun = False
        self.has_ended = False
        self._has_keys = False

    def begin(self, cluster: Cluster, node: Node) -> None:
        self._cluster, self._node, self._connection, self.has_begun = cluster, node, node.take(), True

    def ask(self, request: bytes, count: int, patience: float, deadline: float) -> Steps[list[Any] | None]:
        """None: the watch has ended, and the request may or may not have been executed."""
        try:
            return (yield from interruptible(self._connection.unless_silent(self._ask(request, count), patience), deadline=deadline))
        except BaseException as error:
            self.close()
            if not isinstance(error, (OSError, Refused)):
                raise
            self._cluster.failed(self._node, error)
            if isinstance(error, Refused):
                raise
            return None

    def _ask(self, request: bytes, count: int) -> Steps[list[Any]]:
        if not self._connection.is_open:
            yield from self._cluster.greet(self._node, self._connection)
        if not self._cluster.takes_transactions and not self._has_keys and (refusal := (yield from self._cluster.try_transaction(self._connection))):
            raise refusal
        replies = yield from self._connection.ask(request, count)
        if problem := unavailable(replies):
            raise ConnectionError(problem)
        self._has_keys = True
        return replies

    def finish(self) -> None:
        """After EXEC the connection watches nothing, and can serve other calls."""
        self.has_ended = True
        self._cluster.put_back(self._node, self._connection)

    def close(self) -> None:
        if self.has_begun and not self.has_ended:
            self._connection.close()
        self.has_ended = True
