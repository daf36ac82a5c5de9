"""Finishes the transactions of two_phase_commit.py whose coordinator has died, or could not reach a server. resolve.py runs it as a program.

It touches a prepared transaction only if the cluster has a record of it, and reports the others of its name as in doubt.
"""

from __future__ import annotations

import contextlib
import logging
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from ._postgres import IDENTITY, Branch, Connection, checked_name, finish_prepared, first_line, gid_of, query, sqlstate
from .client import Client, check_kind
from .errors import Error
from .steps import Duration, Event, now, seconds
from .two_phase_commit import Decisions, PendingTransaction

_log = logging.getLogger("coterie")
_BUSY = "55000"  # another session is finishing that prepared transaction


class Resolution(NamedTuple):
    """What a resolver has done about one branch, or could not do.

    committed, rolled back  the branch was prepared, and is finished now
    waiting                 a later round will try again
    in doubt                the branch is prepared, and the decision is lost: a person must finish it
    damaged                 the decision was commit, but the server has neither committed the branch nor has it prepared
    """

    outcome: str
    server: str  # empty: it concerns Coterie
    id: str = ""  # empty: it concerns the whole server
    reason: str = ""

    @property
    def is_finished(self) -> bool:
        return self.outcome in ("committed", "rolled back")

    def __str__(self) -> str:
        return f"{self.server or 'Coterie'}: {' '.join(filter(None, (self.id, self.outcome)))}{': ' if self.reason else ''}{self.reason}"


class _Visit:
    """One round on one server."""

    def __init__(self, decisions: Decisions, server: str, connection: Connection) -> None:
        self._decisions, self._server, self._connection = decisions, server, connection
        connection.autocommit = True
        (self._database, self._is_standby), = query(connection, f"SELECT {IDENTITY} AS identity, pg_is_in_recovery() AS standby")

    def resolve(self, pending: list[PendingTransaction]) -> Iterator[Resolution]:
        if self._is_standby:  # it may not have received a PREPARE yet
            yield Resolution("waiting", self._server, reason="this is a standby: give the resolver the address of the primary")
            return
        for one in pending:
            if one.time_left <= 0 and self._server in one.branches:
                try:
                    yield from self._finish(one, one.branches[self._server])
                except Exception as error:
                    if sqlstate(error) is None or self._connection.closed:
                        raise
                    if sqlstate(error) != _BUSY:  # such as a missing privilege, which need not hold for the next branch
                        yield Resolution("waiting", self._server, one.id, first_line(error))
        yield from self._without_record({one.id for one in pending if self._server in one.branches})

    def _finish(self, one: PendingTransaction, branch: Branch) -> Iterator[Resolution]:
        if branch.database != self._database:
            yield Resolution("waiting", self._server, one.id, "its coordinator used another database under this name: check the resolver's address for it")
            return
        decision = one.state if one.state in ("commit", "abort") else self._decisions.decide_overdue(one.id)
        if decision in ("open", "missing"):
            return
        # In this order: a session that is gone now cannot prepare the branch after the next question.
        if decision != "commit" and not self._end_session(branch):
            yield Resolution("waiting", self._server, one.id, f"its session (pid {branch.pid}) was told to end, and has not ended yet")
            return
        gid = gid_of(self._decisions.name, one.id, self._server)
        if decision == "doubt":
            if one.id in self._prepared():
                yield self._in_doubt(one.id, "it began before Coterie was restored, and may have been decided after the backup")
                return
        elif finish_prepared(self._connection, gid, commit=decision == "commit"):
            yield Resolution("committed" if decision == "commit" else "rolled back", self._server, one.id)
        elif decision == "commit" and not self._has_committed(branch):
            yield Resolution("damaged", self._server, one.id, "the other servers commit it, but here it was rolled back by hand, or lost in a failover or "
                                                              "a restore. Repair the data, and then call TwoPhaseCommit.forget()")
            return
        self._decisions.finished(one.id, [self._server])

    def _end_session(self, branch: Branch) -> bool:
        """A paused coordinator may hold locks in a branch that it has not prepared yet. True: no session runs the branch."""
        session = f"FROM pg_stat_activity WHERE pid = {branch.pid} AND backend_xid::text = '{branch.xid % 2 ** 32}'"
        if not query(self._connection, f"SELECT pg_terminate_backend(pid) {session}"):
            return True
        query(self._connection, "SELECT pg_sleep(0.05)")
        return not query(self._connection, f"SELECT pid {session}")

    def _has_committed(self, branch: Branch) -> bool:
        """pg_xact_status() fails for a number that was never reached, and is null for one that is too old to know."""
        xid = f"'{branch.xid}'::xid8"
        rows = query(self._connection, f"SELECT CASE WHEN {xid} < pg_snapshot_xmax(pg_current_snapshot()) THEN pg_xact_status({xid}) ELSE 'lost' END")
        return rows[0][0] in ("committed", None)

    def _prepared(self) -> set[str]:
        """The ids of the transactions of this name that are prepared here."""
        ours = re.compile(rf"coterie:{re.escape(self._decisions.name)}:([A-Za-z0-9_.-]{{1,48}}):{re.escape(self._server)}")
        rows = query(self._connection, "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()")
        return {found[1] for gid, in rows if (found := ours.fullmatch(gid))}

    def _without_record(self, recorded: set[str]) -> Iterator[Resolution]:
        unknown = {id for id in self._prepared() - recorded if not ((one := self._decisions.find(id)) and self._server in one.branches)}
        if unknown:  # those that have finished meanwhile have no record either
            for id in sorted(unknown & self._prepared()):
                yield self._in_doubt(id, "Coterie has no record of it, as after FLUSHALL, an eviction or a restore")

    def _in_doubt(self, id: str, reason: str) -> Resolution:
        gid = gid_of(self._decisions.name, id, self._server)
        return Resolution("in doubt", self._server, id, f"{reason}. If another server has committed it, run COMMIT PREPARED '{gid}'. "
                                                        f"If none has, stop its coordinator and run ROLLBACK PREPARED '{gid}'")


class Resolver:
    """`servers` has, by name, a function that opens a new connection to each database. The resolver closes them.

    Any number of resolvers may run at once, and any may die at any moment. One thread uses a Resolver at a time.
    """

    def __init__(self, client: Client, name: str, servers: Mapping[str, Callable[[], Connection]]) -> None:
        check_kind(self, client, Client)
        self._decisions = Decisions(client, name)
        self._servers = {checked_name(server, "the name of a server"): connect for server, connect in servers.items()}
        self._visits: dict[str, threading.Thread] = {}
        self._results: list[Resolution] = []

    def resolve(self, timeout: Duration = 10.0) -> list[Resolution]:
        """One round over all servers, each in a thread, so that a silent one delays the others by `timeout` at most. Failures are among the results."""
        try:
            pending = self._decisions.all()
        except Error as error:
            return [Resolution("waiting", "", reason=str(error))]
        for server in self._servers.keys() - self._visits.keys():
            self._visits[server] = threading.Thread(target=self._visit, args=(server, pending), name="coterie", daemon=True)
            self._visits[server].start()
        deadline = now() + seconds(timeout)
        for visit in self._visits.values():
            visit.join(max(0.0, deadline - now()))
        self._visits = {server: visit for server, visit in self._visits.items() if visit.is_alive()}
        results = [self._results.pop(0) for _ in range(len(self._results))]
        results += [Resolution("waiting", server, reason="it is taking long") for server in self._visits]
        strangers = {server for one in pending if one.time_left <= 0 for server in one.branches} - self._servers.keys()
        results += [Resolution("waiting", server, reason="transactions wait for this server, but the resolver has no address for it") for server in strangers]
        return sorted(results)

    def run(self, stop: Event | None = None, *, every: Duration = 2.0, report: Callable[[Resolution], object] | None = None) -> None:
        """Rounds with a pause of `every` seconds, until `stop` is set. A problem is reported when it appears. Without `report`, results are logged."""
        stop = stop or Event()
        known: set[Resolution] = set()
        while not stop.is_set():
            results = self.resolve()
            for result in results:
                if result in known:
                    continue
                if report:
                    report(result)
                else:
                    _log.log(logging.INFO if result.is_finished else logging.WARNING, "%s", result)
            known = set(results)
            stop.wait(every)

    def _visit(self, server: str, pending: list[PendingTransaction]) -> None:
        try:
            with contextlib.closing(self._servers[server]()) as connection:
                for result in _Visit(self._decisions, server, connection).resolve(pending):
                    self._results.append(result)
        except Exception as error:
            self._results.append(Resolution("waiting", server, reason=first_line(error)))
