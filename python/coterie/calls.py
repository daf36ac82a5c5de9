"""The client's logic, as steps (steps.py): reads are repeated, and writes are repeated under ONCE."""

from __future__ import annotations

import contextlib
import itertools
import os
import weakref
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from ._cluster import NOT_EXECUTED, Attempt, Cluster, Node, backoff, unavailable
from ._connection import NO_DESCRIPTORS, Address, lacks_descriptors
from ._exchange import Exchange, RetryBudget
from ._lanes import Lane, Lanes, Ticket
from ._resp import Command, pack
from ._settings import Settings
from ._site import Site
from ._slots import likely_slot
from ._waiting import Waiting
from ._watch import Watch
from .errors import Cancelled, OutcomeUnknown, Refused, ReplyError, Timeout, Unsupported, ViewLost, WatchError, reply_error
from .steps import FOLLOW_UP, NEVER, Event, Steps, T, Wait, ahead, now, sleep_until

_PIPELINE_BATCH = 512
_SEALS_MAX = 2 * _PIPELINE_BATCH
# A number is sealed by using it for a command that fails. A late copy of the write then gets that error instead of being executed.
# A user may be allowed only one of the two.
_SEALS: list[Command] = [(b"ONERROR", b"ROLLBACK"), (b"FCALL", b"coterie_no_such_function", b"0")]
_SEALED = ("ERR ONERROR ROLLBACK must be the first command after MULTI", "ERR Function not found")
_WATCH_IN_DOUBT = "not known whether a watched key has changed"
# ONCE does not store these errors, so another copy of the write could still succeed.
_NOT_STORED = ("OOM", "ONCEFULL", "DISKFULL", "NOPERM", "NOAUTH", "EXECABORT")
_SENT_AWAY = ("UNBLOCKED this node", "UNBLOCKED the session")
# These would change a pooled connection for later calls.
_OWN_CONNECTION = "it needs a connection of its own: use redis.Redis for it"
_ADVICE = {
    **dict.fromkeys(["MULTI", "EXEC", "DISCARD", "ONERROR"], "use pipeline() or transaction()"),
    **dict.fromkeys(["WATCH", "UNWATCH"], "use the methods watch() and unwatch() of a pipeline"),
    **dict.fromkeys(["AUTH", "HELLO", "SELECT"], "give the login and the database to the client when you create it"),
    **dict.fromkeys(["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR", "CLIENT", "READONLY", "READWRITE", "RESET", "QUIT", "WAIT"], _OWN_CONNECTION),
    **dict.fromkeys(["UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "SYNC", "PSYNC", "COTERIE READONLY"], _OWN_CONNECTION),
}


class _Process:
    """All that a forked child must not share with its parent."""

    def __init__(self, calls: Calls, settings: Settings, encode: Callable[[Any], Any]) -> None:
        self.pid = os.getpid()
        self.closed = Event()
        self.cluster = Cluster(settings)
        self.budget = RetryBudget()
        self.unsealed: dict[Ticket, None] = {}  # of writes that were given up
        self.lanes = Lanes(settings.max_calls)
        self.waiting = Waiting(weakref.proxy(calls), self.cluster, self.closed, settings.silence, encode)  # a dropped client closes its sockets
        self.site = Site(self.cluster, self.closed, encode)


def _sealing(tickets: list[Ticket]) -> list[Command]:
    return [(*ticket, *seal) for ticket in tickets for seal in _SEALS]


def _checked(reply: Any) -> Any:
    if isinstance(reply, ReplyError):
        raise reply
    return reply


def _unless_expired(reply: Any) -> Any:
    if isinstance(reply, ReplyError) and reply.code == "ONCEEXPIRED":
        raise OutcomeUnknown(str(reply))
    return reply


def keyword(word: Any) -> str:
    return (word.decode("latin-1") if isinstance(word, bytes) else str(word)).upper()


def checked_command(command: Command) -> Command:
    if isinstance(command, (str, bytes)) or not command:
        raise TypeError("a command is a sequence of words, such as ('INCR', 'orders')")
    name = keyword(command[0])
    if name == "COTERIE" and len(command) > 1:
        name += " " + keyword(command[1])
    if name in _ADVICE:
        raise Unsupported(f"this client cannot send {name}, because it moves between nodes; {_ADVICE[name]}")
    return command


class _Write:
    """The requests of one call that writes."""

    def __init__(self, calls: Calls, process: _Process, lane: Lane, deadline: float) -> None:
        self.may_be_executed = False
        self.pending: list[Ticket] = []
        self._in_doubt = False  # a copy of the pending commands is unanswered
        self._calls = calls
        self._process = process
        self._lane = lane
        self._deadline = deadline

    def single(self, command: Command) -> Steps[Any]:
        if command[0] in ("ONCE", "once", b"ONCE", b"once"):  # with the caller's own name and number
            return (yield from self._under_own_number(command))
        self.pending = self._lane.tickets(1)
        return (yield from self._one(self.pending[0], command))

    def repeatable(self, command: Command, on_doubt: Callable[[], object]) -> Steps[Any]:
        """ONCE is left out when calls overlap. It stores each reply."""
        if self._process.lanes.in_use == 1:
            return (yield from self.single(command))
        try:
            return (yield from self._send([command]))[0]
        finally:
            if self._in_doubt:
                on_doubt()

    def _under_own_number(self, command: Command) -> Steps[Any]:
        """The caller may want to use its number again, so it is not sealed. While a late copy could succeed, the command is repeated instead."""
        for failures in itertools.count():
            reply, = yield from self._send([command])
            if not self._may_be_overturned(reply):
                break
            yield from self._pause(failures)
        return _unless_expired(reply)

    def pipeline(self, commands: Sequence[Command]) -> Steps[list[Any]]:
        """Each batch is a transaction without rollback. Otherwise a node could refuse one command and execute the next, and a retry would reorder them."""
        replies = []
        for first in range(0, len(commands), _PIPELINE_BATCH):
            batch = commands[first:first + _PIPELINE_BATCH]
            self.pending, self._in_doubt = self._lane.tickets(len(batch)), False
            answer = (yield from self._send_together([(*ticket, *command) for ticket, command in zip(self.pending, batch)]))[-1]
            for i, ticket in enumerate(self.pending):
                # One wrong command aborts the batch, but the others must be executed.
                replies.append((yield from self._one(ticket, batch[i]) if isinstance(answer, ReplyError) else self._settle(ticket, answer[i])))
                self.may_be_executed = True
        return replies

    def transaction(self, commands: Sequence[Command], watch: Watch | None = None) -> Steps[Any]:
        self.pending = self._lane.tickets(len(commands))
        request = [(b"ONERROR", b"ROLLBACK"), *((*ticket, *command) for ticket, command in zip(self.pending, commands))]
        del self.pending[1:]  # sealing the first command aborts all
        for failures in itertools.count():
            *queued, answer = yield from (self._send_watched(watch, request) if watch and not failures else self._send_together(request))
            if not isinstance(answer, ReplyError):
                break
            if "failed: ONCEEXPIRED" in str(answer):
                raise OutcomeUnknown(str(answer))
            if isinstance(queued[0], ReplyError) and not all(isinstance(reply, ReplyError) for reply in queued[2:]):
                raise OutcomeUnknown(f"MULTI was refused, so the commands were executed one by one: {queued[0]}")
            cause = next((reply for reply in queued if isinstance(reply, ReplyError)), None)
            error = answer if cause is None or cause.code == "EXECABORT" else reply_error(f"EXECABORT Transaction discarded because of: {cause}")
            # A rollback also forgets the numbers, so another copy could still succeed. If one has, its replies are stored.
            if not self.pending or (yield from self._settle(self.pending[0], error)) is error:
                return error
            yield from self._pause(failures)
        return answer[1:]

    def _one(self, ticket: Ticket, command: Command) -> Steps[Any]:
        reply, = yield from self._send([(*ticket, *command)])
        return (yield from self._settle(ticket, reply)) if isinstance(reply, ReplyError) else reply

    def _settle(self, ticket: Ticket, reply: Any) -> Steps[Any]:
        """Makes sure that an error is the last word on this number."""
        outcome, failures = reply, 0
        while self._may_be_overturned(outcome):
            if failures:
                yield from self._pause(failures)
            for seal in _SEALS:
                outcome, = yield from self._send([(*ticket, *seal)])
                if not (isinstance(outcome, ReplyError) and outcome.code == "NOPERM"):
                    break
            failures += 1
        return reply if isinstance(outcome, ReplyError) and str(outcome) in _SEALED else _unless_expired(outcome)

    def _may_be_overturned(self, reply: Any) -> bool:
        return self._in_doubt and isinstance(reply, ReplyError) and reply.code in _NOT_STORED

    def _pause(self, failures: int) -> Steps[bool]:
        return sleep_until(min(now() + backoff(failures, 0.02, 0.5), self._deadline))

    def _send_together(self, commands: Sequence[Command]) -> Steps[list[Any]]:
        """The replies to MULTI, the commands and EXEC. If the user may send no transaction, nothing is sent, and each reply is that refusal."""
        try:
            replies = yield from self._send([(b"MULTI",), *commands, (b"EXEC",)], needs_multi=True)
        except ReplyError as refusal:
            return [refusal] * (len(commands) + 2)
        if isinstance(replies[0], ReplyError):  # the permission has just been taken away
            self._process.cluster.takes_transactions = False
            self.may_be_executed = True
        return replies

    def _send_watched(self, watch: Watch, commands: Sequence[Command]) -> Steps[list[Any]]:
        """Only the watch's connection may execute them. Without its reply, sealing tells whether it has, and then a second copy gets the stored replies."""
        lost = WatchError("the connection that watched the keys has failed, so the transaction was not executed")
        if watch.has_ended:
            raise lost
        seals = _sealing(list(self._process.unsealed))
        sent: list[Command] = [*seals, (b"MULTI",), *commands, (b"EXEC",)]
        request = self._calls._packed(sent)
        self._in_doubt = self.may_be_executed = True
        replies = yield from watch.ask(request, len(sent), self._calls._watch_patience, self._deadline)
        if replies is None:
            aborted = reply_error("EXECABORT")
            if not self.pending or (yield from self._settle(self.pending[0], aborted)) is aborted:
                raise lost
            return (yield from self._send_together(commands))
        self._in_doubt = False
        if not isinstance(replies[-1], ReplyError):
            watch.finish()
        if replies[-1] is None:
            raise WatchError("a watched key has changed, so the transaction was not executed")
        if isinstance(replies[-1], ReplyError) and _WATCH_IN_DOUBT in str(replies[-1]):
            watch.finish()
            raise WatchError("a watched key may have changed, so the transaction was not executed")
        return replies[len(seals):]

    def _send(self, commands: Sequence[Command], needs_multi: bool = False) -> Steps[list[Any]]:
        """The seals of abandoned writes go first, so that none of those is executed after this one."""
        seals = list(self._process.unsealed)
        exchange = self._calls._exchange(self._process, [*_sealing(seals), *commands] if seals else commands, needs_multi)
        try:
            replies = yield from exchange.run(self._deadline)
        finally:
            if exchange.unanswered:
                self._in_doubt = self.may_be_executed = True
        for ticket in seals:
            self._process.unsealed.pop(ticket, None)
        return replies[len(seals) * len(_SEALS):]

    def abandon(self) -> None:
        if self._in_doubt and len(self._process.unsealed) < _SEALS_MAX:
            self._process.unsealed.update(dict.fromkeys(self.pending))


class Calls:
    """The methods of the same names in client.py, as steps and with deadlines. A deadline of None or NEVER stands for the client's timeout."""

    def __init__(self, settings: Settings, encode: Callable[[Any], Any]) -> None:
        self._settings = settings
        self._encode = encode
        self._watch_patience = settings.timeout / 3  # leaves time to learn the outcome from another node
        self._state = _Process(self, settings, encode)

    @property
    def closed(self) -> Event:
        if self._state.pid != os.getpid() and not self._state.closed.is_set():
            self._state = _Process(self, self._settings, self._encode)
        return self._state.closed

    @property
    def waiting(self) -> Waiting:
        return self._process().waiting

    @property
    def site(self) -> Site:
        if len(set(self._settings.addresses)) > 1:
            raise ValueError("writes that merge must all go to one node: give this recipe a client with only the URL of its site's node")
        return self._process().site

    def close(self) -> None:
        self.closed.set()
        self._state.cluster.close()

    def deadline(self, deadline: float | None = None) -> float:
        return now() + self._settings.timeout if deadline is None or deadline == NEVER else deadline

    def read(self, command: Command, deadline: float | None = None) -> Steps[Any]:
        return _checked((yield from self.reads([command], deadline))[0])

    def reads(self, commands: Sequence[Command], deadline: float | None = None) -> Steps[list[Any]]:
        """Several reads, sent together. Errors are among the replies."""
        process = self._process()
        return (yield from self._hedged(process, self._exchange(process, [checked_command(command) for command in commands]), self.deadline(deadline)))

    def repeatable(self, command: Command, deadline: float, on_doubt: Callable[[], object]) -> Steps[Any]:
        """A write that may be executed any number of times. `on_doubt` is called if a copy may still arrive later."""
        return self._writing(lambda write: write.repeatable(command, on_doubt), deadline)

    def repeatable_batch(self, requests: list[bytes], deadline: float) -> Steps[list[Any]]:
        """Such writes, packed. They are no transaction, so each may go to another shard. Errors are among the replies."""
        process = self._process()
        exchange = Exchange(process.cluster, process.budget, self._settings, b"".join(requests), len(requests), False)
        return (yield from self._hedged(process, exchange, deadline, may_be_slow=True))

    def read_view(self, command: Command, lacking: set[Address]) -> Steps[Any]:
        """A read that only a node with a copy of a view can answer. `lacking` collects the other nodes, so that later reads pass them by."""
        process, deadline = self._process(), self.deadline()
        while True:
            exchange = self._exchange(process, [command])
            exchange.excluded = lacking
            reply, = yield from self._hedged(process, exchange, deadline, may_be_slow=True)
            if not isinstance(reply, ViewLost) or exchange.answered_by is None:
                return _checked(reply)
            lacking.add(exchange.answered_by.address)
            if all(node.address in lacking for node in process.cluster.ranked):
                raise ViewLost(f"{reply} (no node has a copy: {', '.join(sorted(map(str, list(lacking))))} were asked. Open a new view and start again)")

    def _hedged(self, process: _Process, exchange: Exchange, deadline: float, may_be_slow: bool = False) -> Steps[list[Any]]:
        lane = yield from process.lanes.take(deadline)
        try:
            return (yield from exchange.run(deadline, NEVER if may_be_slow else self._settings.hedge_after))
        finally:
            process.lanes.give(lane)

    def write(self, command: Command, deadline: float | None = None) -> Steps[Any]:
        return self._writing(lambda write: write.single(checked_command(command)), deadline)

    def pipeline(self, commands: Iterable[Command], deadline: float | None = None) -> Steps[list[Any]]:
        # All are encoded first, so that a wrong argument does not end the pipeline halfway.
        listed = [[self._encode(word) for word in checked_command(command)] for command in commands]
        return (yield from self._writing(lambda write: write.pipeline(listed), deadline))

    def transaction(self, commands: Iterable[Command], deadline: float | None = None) -> Steps[list[Any]]:
        listed = [checked_command(command) for command in commands]
        return list((yield from self._writing(lambda write: write.transaction(listed), deadline))) if listed else []

    def watch(self, watch: Watch, keys: Command) -> Steps[bool]:
        process, deadline = self._process(), self.deadline()
        try:
            if not watch.has_begun:
                watch.begin(process.cluster, (yield from self._serving_node(process, deadline)))
            if not watch.has_ended and (replies := (yield from watch.ask(self._packed([("WATCH", *keys)]), 1, self._watch_patience, deadline))):
                _checked(replies[0])
        except BaseException:
            watch.close()
            raise
        return True

    def watched_transaction(self, watch: Watch, commands: Sequence[Command]) -> Steps[list[Any]]:
        with contextlib.closing(watch):
            return list((yield from self._writing(lambda write: write.transaction(commands, watch), None)))

    def block(self, command: Command, blocks_for: float, deadline: float = NEVER) -> Steps[Any]:
        """Raises Timeout if no node can be reached, and OutcomeUnknown if the command was sent and its reply did not come."""
        process, request = self._process(), pack(checked_command(command), self._encode)
        end = now() + blocks_for
        best = yield from ahead(self._serving_node(process, deadline), FOLLOW_UP)  # a waiter must be back in time to renew its place
        sent = Event()
        attempt = Attempt(process.cluster, best, request, 1, sent.set, blocks=True)
        try:
            # The node's own timeout goes through the log, so its reply may be late.
            reply, = yield from self._await_blocked(process.cluster, attempt, min(end + 10 * self._settings.silence, deadline))
        except (OSError, Refused, Timeout) as error:
            if lacks_descriptors(error):
                yield from sleep_until(min(now() + 0.1, end, deadline))
                raise Timeout(f"a blocking command needs a connection of its own, but {NO_DESCRIPTORS}") from None
            if not isinstance(error, Timeout):
                process.cluster.strike(attempt.node)
            if not sent.is_set():
                return None
            raise OutcomeUnknown(f"a blocking command got no reply from {attempt.node.address}: {error}") from None
        finally:
            attempt.abandon()
        if problem := unavailable([reply]):
            process.cluster.strike(attempt.node)
            if not problem.startswith(NOT_EXECUTED):
                raise OutcomeUnknown(problem)
            return None
        if isinstance(reply, ReplyError) and str(reply).startswith(_SENT_AWAY):
            process.cluster.strike(attempt.node)
            return None
        return _checked(reply)

    def _serving_node(self, process: _Process, deadline: float) -> Steps[Node]:
        """A node that can be reached and has a majority."""
        best = process.cluster.ranked[0]
        if best.idle and not best.is_broken:
            return best
        search = self._exchange(process, [(b"DBSIZE",)])
        yield from self._hedged(process, search, min(deadline, self.deadline()))
        return search.answered_by or best

    def _await_blocked(self, cluster: Cluster, attempt: Attempt, deadline: float) -> Steps[list[Any]]:
        """Silence is normal here, so one of the calls that are blocked at a node checks for all of them that it is alive."""
        node, fell_silent, interval = attempt.node, attempt.node.fell_silent, self._settings.silence
        began, heartbeat = now(), None
        try:
            while (replies := attempt.advance()) is None:
                time = now()
                if self.closed.is_set():
                    raise Cancelled("the client was closed")
                if fell_silent.is_set():
                    raise ConnectionError("the node is silent, or has no majority")
                if time >= deadline:
                    raise Timeout("the deadline has passed")
                due = max(began, node.heard_at, node.heartbeat_at) + interval
                if heartbeat is None and time >= due:
                    heartbeat = cluster.health_check(node)
                if heartbeat is not None:
                    node.heartbeat_at, due = time, time + interval / 2
                    if self._has_ended(cluster, node, heartbeat):
                        heartbeat = None
                wait = Wait(min(due, deadline), events=(fell_silent, self.closed)).or_else(attempt.wait)
                yield wait if heartbeat is None else wait.or_else(heartbeat.wait)
            return replies
        finally:
            if heartbeat is not None:
                heartbeat.abandon()

    def _has_ended(self, cluster: Cluster, node: Node, heartbeat: Attempt) -> bool:
        with contextlib.suppress(OSError, Refused):
            replies = heartbeat.advance()
            if replies is None and now() < heartbeat.connection.active_at + 3 * self._settings.silence:
                return False
            if replies is not None and not unavailable(replies):
                cluster.answered(node)
                return True
            heartbeat.abandon()
            silent, node.fell_silent = node.fell_silent, Event()
            silent.set()
        return True  # a closed heartbeat proves nothing: a node that stops still answers its blocked clients

    def _process(self) -> _Process:
        if self.closed.is_set():
            raise Cancelled("the client is closed")
        return self._state

    def _exchange(self, process: _Process, commands: Sequence[Command], needs_multi: bool = False) -> Exchange:
        exchange = Exchange(process.cluster, process.budget, self._settings, self._packed(commands), len(commands), needs_multi)
        if process.cluster.slot_leaders:
            slots = (likely_slot(command, self._encode) for command in commands)
            exchange.first_choice = next((process.cluster.node_for(slot) for slot in slots if slot is not None), None)
        return exchange

    def _packed(self, commands: Sequence[Command]) -> bytes:
        return b"".join([pack(command, self._encode) for command in commands])

    def _writing(self, steps: Callable[[_Write], Steps[T]], deadline: float | None) -> Steps[T]:
        process, deadline = self._process(), self.deadline(deadline)
        lane = yield from process.lanes.take(deadline)
        write = _Write(self, process, lane, deadline)
        try:
            result = yield from steps(write)
        except BaseException as error:
            write.abandon()
            if write.may_be_executed and isinstance(error, (Timeout, Refused)):
                raise OutcomeUnknown(f"the write may have been executed: {error}") from None
            raise
        finally:
            process.lanes.give(lane)
        _checked(result)
        return result
