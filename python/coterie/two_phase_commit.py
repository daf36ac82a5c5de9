"""One transaction across several PostgreSQL servers, by two-phase commit with the decision in the cluster. The rules are in lua/commit.lua.

This is the coordinator. resolver.py finishes what a coordinator leaves behind. See docs/recipes/two-phase-commit.md.
"""

from __future__ import annotations

import contextlib
import json
import logging
import os
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from ._postgres import IDENTITY, Branch, Connection, checked_name, finish_prepared, first_line, gid_of, query
from .client import Client, check_kind
from .errors import Error, OutcomeUnknown, Timeout
from .objects import Object, library, object_key
from .steps import Duration, seconds

_log = logging.getLogger("coterie")


class TransactionAborted(Error):
    """The transaction has committed on no server, and never will. It is safe to run it again. `__cause__` is the driver's or the client's error, if any."""


class CommitUnknown(OutcomeUnknown):
    """The transaction may have committed. It stays prepared until a resolver finishes it, in the same way on all servers."""

    def __init__(self, message: str, id: str = "") -> None:
        super().__init__(message)
        self.id = id


class PendingTransaction(NamedTuple):
    id: str
    state: str  # "open", "commit", "expired" or "abort"
    time_left: float  # until resolvers take it over; negative afterwards
    branches: dict[str, Branch]  # by server; only the unfinished ones


def _pending(reply: list[Any]) -> PendingTransaction:
    id, state, left_ms, branches, *_ = reply
    return PendingTransaction(id.decode(), state.decode(), left_ms / 1000, {server.decode(): Branch.parse(text.decode()) for server, text in branches})


class Decisions:
    """The functions of lua/commit.lua, for coordinators and resolvers."""

    def __init__(self, client: Client, name: str) -> None:
        self.name = checked_name(name, "the name")
        self._client = client
        self._object = Object(client, library("commit"), object_key("commit", name))

    def cluster(self) -> str:
        """The cluster's id, which a restore changes."""
        id = str(json.loads(self._client.read("COTERIE", "STATUS"))["cluster"])
        if not id.strip("0"):
            raise Timeout("the node has not joined a cluster yet")
        return id

    def begin(self, id: str, timeout: float, cluster: str, branches: Mapping[str, Branch]) -> None:
        self._call("begin", id, str(round(timeout * 1000)), cluster, *(word for server, branch in branches.items() for word in (server, str(branch))))

    def commit(self, id: str) -> str:
        return str(self._call("commit", id).decode())

    def decide_overdue(self, id: str) -> str:
        """Aborts it unless it has committed: "commit", "abort", "doubt", "missing", or "open" before its deadline."""
        state = self._call("expire", id)
        if state == b"expired":
            state = self._call("abort", id, self.cluster())
        return str(state.decode())

    def finished(self, id: str, servers: Iterable[str]) -> None:
        self._call("finished", id, *servers)

    def find(self, id: str) -> PendingTransaction | None:
        reply = self._client.run(self._object.look("inspect", id))
        return _pending(reply) if reply else None

    def all(self) -> list[PendingTransaction]:
        found: dict[str, PendingTransaction] = {}  # a scan may return a record twice
        cursor = b"0"
        while True:
            cursor, page, *_ = self._client.run(self._object.look("list", cursor))
            found.update((one.id, one) for one in map(_pending, page))
            if cursor == b"0":
                return sorted(found.values(), key=lambda one: one.time_left)

    def _call(self, verb: str, *arguments: str) -> Any:
        return self._client.run(self._object.call(verb, *arguments))


class _Participant:
    """A user's connection, for the duration of one transaction.

    The driver's tpc_begin() makes it refuse commit() and rollback(). PREPARE is sent as plain SQL, because after tpc_prepare() the driver could not be
    used again without finishing the branch, which a coordinator that lacks the decision must not do.
    """

    def __init__(self, server: str, connection: Connection, gid: str) -> None:
        self.server, self._connection, self._gid = server, connection, gid
        self._autocommit: bool | None = None  # the user's setting, while ours is in force
        self._is_in_transaction = False
        self._may_be_prepared = False

    def begin(self, lock_timeout: float | None) -> None:
        if self._connection.info.transaction_status != 0:
            raise ValueError(f"the connection to {self.server} is closed or inside a transaction: give each server an idle connection of its own")
        self._autocommit, self._connection.autocommit = self._connection.autocommit, False
        self._connection.tpc_begin(self._gid)
        self._is_in_transaction = True
        # Neither SHOW nor SET takes a snapshot, so the user can still SET TRANSACTION ISOLATION LEVEL.
        if query(self._connection, "SHOW max_prepared_transactions") == [("0",)]:
            raise TransactionAborted(f"the server {self.server} does not allow prepared transactions: run ALTER SYSTEM SET max_prepared_transactions = 100 "
                                     "there (at least its max_connections), and restart it")
        limit = "" if lock_timeout is None else f"; SET LOCAL lock_timeout = {round(lock_timeout * 1000)}"
        query(self._connection, f"SET LOCAL coterie.gid = '{self._gid}'{limit}")

    def branch(self) -> Branch:
        """Fails if the transaction has failed or ended. PREPARE would report success in both cases, without preparing anything."""
        (gid, text), = query(self._connection, f"SELECT current_setting('coterie.gid', true) AS gid, "
                                               f"{IDENTITY} || ' ' || pg_backend_pid() || ' ' || pg_current_xact_id() AS branch")
        if gid != self._gid:
            raise RuntimeError(f"a COMMIT, ROLLBACK or RESET ALL was sent to {self.server} inside the block. What it committed there stays; "
                               "all else is rolled back")
        return Branch.parse(text)

    def prepare(self) -> None:
        self._may_be_prepared = True
        query(self._connection, f"PREPARE TRANSACTION '{self._gid}'; BEGIN")  # the driver expects an open transaction

    def finish(self, commit: bool) -> bool:
        """False: somebody else has finished the branch."""
        self._leave_transaction()
        if not self._may_be_prepared:
            return True
        self._connection.autocommit = True
        return finish_prepared(self._connection, self._gid, commit) or not commit

    def release(self) -> None:
        """Gives the connection back as it was, or closed."""
        if self._autocommit is None:
            return
        try:
            self._leave_transaction()
            self._connection.autocommit = self._autocommit
        except Exception:
            self._connection.close()

    def _leave_transaction(self) -> None:
        if self._is_in_transaction:
            self._connection.tpc_rollback()
            self._is_in_transaction = False


class Transaction:
    """A context manager, for one use. If the block raises, all servers roll back. Otherwise the end of the block has one of three outcomes:

    it returns            committed. The servers in `unfinished` could not be told; a resolver will commit there
    TransactionAborted    not committed
    CommitUnknown         may have committed
    """

    def __init__(self, decisions: Decisions, connections: Mapping[str, Connection], timeout: float, lock_timeout: float | None) -> None:
        if not 1 <= len(connections) <= 64:
            raise ValueError(f"a transaction has 1 to 64 servers, not {len(connections)}")
        self.id = os.urandom(16).hex()
        self.unfinished: list[str] = []
        self._decisions, self._timeout, self._lock_timeout = decisions, timeout, lock_timeout
        self._participants = [_Participant(server, connection, gid_of(decisions.name, self.id, checked_name(server, "the name of a server")))
                              for server, connection in connections.items()]
        self._is_used = False
        self._is_recorded = False

    def __enter__(self) -> Transaction:
        if self._is_used:
            raise ValueError("a transaction can be used only once: call transaction() again")
        self._is_used = True
        try:
            for one in self._participants:
                one.begin(self._lock_timeout)
        except BaseException:
            self._release()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            if kind is None:
                self._decide(self._prepare())
        finally:
            self._release()

    def _prepare(self) -> str:
        """Returns the id of the cluster that has the record."""
        step = ""
        try:
            branches = {}
            for one in self._participants:
                step = f"it has failed on {one.server}"
                branches[one.server] = one.branch()
            step = "it could not be recorded in Coterie"
            cluster = self._decisions.cluster()
            self._decisions.begin(self.id, self._timeout, cluster, branches)
            self._is_recorded = True
            for one in self._participants:
                step = f"{one.server} could not prepare it"
                one.prepare()
            return cluster
        except BaseException as error:
            self._finish(commit=False)
            if isinstance(error, RuntimeError) or not isinstance(error, Exception):
                raise
            raise TransactionAborted(f"transaction {self.id} is aborted, because {step}: {first_line(error)}") from error

    def _decide(self, cluster: str) -> None:
        try:
            state = self._decisions.commit(self.id)
        except Timeout as error:
            self._finish(commit=False)
            raise TransactionAborted(f"transaction {self.id} is aborted, because Coterie could not be reached: {error}") from error
        except Error as error:
            raise self._unknown(str(error)) from error
        if state == "commit":
            return self._finish(commit=True)
        # The request may have been executed before a restore, and repeated after it.
        try:
            is_restored = self._decisions.cluster() != cluster
        except Error as error:
            raise self._unknown(str(error)) from error
        if is_restored:
            raise self._unknown("Coterie was restored meanwhile")
        self._finish(commit=False)
        raise TransactionAborted(f"transaction {self.id} is aborted, because " +
                                 ("its record in Coterie is gone" if state == "missing" else f"it was not prepared within {self._timeout:g} s"))

    def _unknown(self, reason: str) -> CommitUnknown:
        self.unfinished = [one.server for one in self._participants]
        return CommitUnknown(f"transaction {self.id} may have committed, and stays prepared until a resolver finishes it: {reason}", self.id)

    def _finish(self, commit: bool) -> None:
        finished = []
        for one in self._participants:
            try:
                if one.finish(commit):
                    finished.append(one.server)
            except Exception as error:
                self.unfinished.append(one.server)
                _log.warning("transaction %s is left to a resolver on %s: %s", self.id, one.server, first_line(error))
        if finished and self._is_recorded:
            with contextlib.suppress(Error):  # a resolver finds out for itself
                self._decisions.finished(self.id, finished)

    def _release(self) -> None:
        for one in self._participants:
            one.release()


class TwoPhaseCommit:
    """Begins transactions. Any number of threads may use it, each with connections of its own.

    timeout       the seconds from the end of the block to the decision. After them, resolvers take the transaction over
    lock_timeout  how long a statement waits for a lock, since no server sees a deadlock that spans several. None: the connection's own setting
    """

    def __init__(self, client: Client, name: str, *, timeout: Duration = 10.0, lock_timeout: Duration | None = 30.0) -> None:
        check_kind(self, client, Client)
        timeout, lock_timeout = seconds(timeout), seconds(lock_timeout)
        for what, value in ("timeout", timeout), ("lock_timeout", 1 if lock_timeout is None else lock_timeout):
            if not 0.001 <= value <= 86400:
                raise ValueError(f"{what} is a number of seconds from 0.001 to 86400, not {value!r}")
        self._decisions, self._timeout, self._lock_timeout = Decisions(client, name), timeout, lock_timeout

    def transaction(self, connections: Mapping[str, Connection]) -> Transaction:
        """`connections` are idle ones of psycopg2 or psycopg 3, by the names under which the resolvers know their servers."""
        return Transaction(self._decisions, connections, self._timeout, self._lock_timeout)

    def pending(self) -> list[PendingTransaction]:
        """The transactions that are not finished on all their servers, the most overdue first."""
        return self._decisions.all()

    def forget(self, id: str, server: str) -> None:
        """Gives up on a branch whose server is gone for good. If it returns with the branch prepared, that is in doubt."""
        self._decisions.finished(id, [server])
