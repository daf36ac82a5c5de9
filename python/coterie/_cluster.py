"""What the client knows of the cluster: its members, their health, and the idle connections to them."""

from __future__ import annotations

import contextlib
import ipaddress
import json
import random
import threading
from collections.abc import Callable
from typing import Any, NamedTuple

from ._connection import Address, Connection, lacks_descriptors
from ._login import log_in
from ._settings import Settings
from ._slots import SlotLeaders
from .errors import Refused, ReplyError
from .steps import NEVER, Event, Steps, Wait, now

_REFRESH_INTERVAL = 1.0
_STRIKES_MAX = 3
_SPARE_KEPT, _SPARE_AFTER = 2, 2.0  # further connections to a node are spare when they have been idle for that many seconds
# A linearizable read, which only a node with a majority answers. An error such as NOPERM will do too.
_HEALTH_CHECK = b"*1\r\n$6\r\nDBSIZE\r\n"
# The ways to learn the members, best first. The first needs a permission in @dangerous, and the others tell no zones.
_WHOLE_CLUSTER = b"*3\r\n$5\r\nHELLO\r\n$1\r\n2\r\n$12\r\nWHOLECLUSTER\r\n"
_STATUS, _SHARDS = b"*2\r\n$7\r\nCOTERIE\r\n$6\r\nSTATUS\r\n", b"*2\r\n$7\r\nCLUSTER\r\n$6\r\nSHARDS\r\n"
_NODES = b"*2\r\n$7\r\nCLUSTER\r\n$5\r\nNODES\r\n"
_EMPTY_TRANSACTION = b"*1\r\n$5\r\nMULTI\r\n*1\r\n$4\r\nEXEC\r\n"
# ONCE also stores the errors of scripts, which may choose any code. So these are the server's own words.
NOT_EXECUTED = ("CLUSTERDOWN not executed", "CLUSTERDOWN The cluster is down", "LOADING not ", "LOADING this node", "TRYAGAIN 'onerror'",
                "BUSY Redis is busy", "TRYAGAIN too many logins", "ERR max number of clients reached")
UNKNOWN = "UNKNOWN the outcome of this command is not known"


def backoff(failures: int, first: float, longest: float) -> float:
    """Doubles with each failure. Half of it is random, so that clients do not return all at once."""
    return min(first * 2.0 ** min(failures, 20), longest) * random.uniform(0.5, 1)


class Member(NamedTuple):
    address: Address | None = None
    zone: str = ""
    avoided: bool = False  # drained, a witness, or reported as down
    leads: bool = False


def _is_loopback(host: str) -> bool:
    with contextlib.suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host.lower() == "localhost"


def _reachable(source: Address, port: int, *hosts: str) -> Address | None:
    """Where a client that has reached a node at `source` finds a member. The first of its hosts that is no wildcard counts."""
    if source.is_unix:  # it does not tell whether the node's network is ours, or whether its ports have TLS
        return None
    host = next((host.strip("[]") for host in hosts if host.strip("[]") not in ("", "0.0.0.0", "::")), source.host)
    # Another machine's loopback address would lead to a stranger on this one, who would be sent the password.
    return None if not port or (_is_loopback(host) and not _is_loopback(source.host)) else Address(host, port)


def _members_in_status(source: Address, status: dict[str, Any]) -> dict[int, Member]:
    members = {}
    for member in status["members"]:
        host, _, port = member["resp"].rpartition(":")
        address = _reachable(source, int(port or 0), host, member["peer"].rpartition(":")[0])
        avoided = member.get("draining", False) or member.get("witness", False)
        members[member["id"]] = Member(address, member.get("zone", ""), avoided, member["id"] == status["leader"])
    return members


def _members_in_shards(source: Address, reply: list[Any]) -> tuple[str, dict[int, Member]]:
    cluster, members = "", {}
    for fields in dict(zip(reply[0][::2], reply[0][1::2]))[b"nodes"]:
        node = dict(zip(fields[::2], fields[1::2]))
        number, cluster = int(node[b"id"][:8], 16), node[b"id"][8:].decode()
        address, is_up = _reachable(source, node[b"port"], node[b"endpoint"].decode()), node[b"health"] == b"online"
        members[number] = Member(address, "", not is_up, is_up and node[b"role"] == b"master")
    return cluster, members


def _members_in_nodes(source: Address, reply: bytes) -> tuple[str, dict[int, Member]]:
    cluster, members = "", {}
    for line in reply.decode().splitlines():
        name, place, flags = line.split()[:3]
        host, _, port = place.partition("@")[0].rpartition(":")
        cluster = name[8:]
        members[int(name[:8], 16)] = Member(_reachable(source, int(port or 0), host), "", flags.endswith("fail"), flags.endswith("master"))
    return cluster, members


class Node:
    """One address, with its circuit breaker. An open breaker only puts the node last, so it never causes an error."""

    def __init__(self, address: Address, is_given: bool) -> None:
        self.address = address
        self.is_given = is_given
        self.member = 0  # its number in the cluster, if that is known
        self.idle: list[Connection] = []
        self.strikes = 0  # since its last answer
        self.failed_checks = 0
        self.check_at = 0.0  # when an open breaker may check the node
        self.check: Attempt | None = None
        self.heard_at = 0.0
        self.heartbeat_at = 0.0
        self.fell_silent = Event()  # ends the calls that are blocked at this node

    @property
    def is_broken(self) -> bool:
        return self.strikes >= _STRIKES_MAX

    @property
    def is_trusted(self) -> bool:
        """Whether the user has named it, or it has served the client before. Another address may lead to a stranger."""
        return self.is_given or self.heard_at > 0

    def take(self) -> Connection:
        with contextlib.suppress(IndexError):
            while not (connection := self.idle.pop()).is_idle():
                connection.close()
            return connection
        return Connection(self.address)

    def take_for_long(self) -> Connection:
        """Leaves the last idle connection to renewals, since the process may be unable to open another."""
        return self.take() if len(self.idle) > 1 else Connection(self.address)

    def close_idle(self) -> None:
        with contextlib.suppress(IndexError):
            while True:
                self.idle.pop().close()


class Attempt:
    """One request to one node, on a connection that nothing else uses meanwhile."""

    def __init__(self, cluster: Cluster, node: Node, request: bytes, count: int, on_send: Callable[[], None] | None = None,
                 needs_multi: bool = False, blocks: bool = False) -> None:
        self.node = node
        self.connection = node.take_for_long() if blocks else node.take()
        self.connection.active_at = now()
        self.wait = Wait()
        self.is_struck = False
        self._steps = cluster.ask(node, self.connection, request, count, on_send, needs_multi)

    def advance(self) -> list[Any] | None:
        """The replies, or None while `wait` is needed. Raises OSError or Refused, or the ReplyError that refuses a needed MULTI."""
        try:
            self.wait = next(self._steps)
        except StopIteration as end:
            replies: list[Any] = end.value
            return replies
        return None

    def abandon(self) -> None:
        self._steps.close()


def unavailable(replies: list[Any]) -> str:
    """The reply, if there is one, with which a node says that it cannot serve now."""
    for reply in replies:
        if isinstance(reply, ReplyError) and str(reply).startswith((UNKNOWN, *NOT_EXECUTED)):
            return str(reply)
    return ""


class Cluster:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._lock = threading.RLock()
        self._checking = threading.Lock()
        self._nodes = {address: Node(address, True) for address in settings.addresses}
        self._members: dict[int, Member] = {}
        self._id = ""
        self._queries = [_STATUS, _SHARDS, _NODES]  # those that have not been refused
        self._refresh_at = 0.0
        self._next_check_at = NEVER
        self._is_closed = False
        self.reserved_until = 0.0  # a renewal lacks a descriptor, so other calls leave the idle connections to it
        self.takes_transactions = False  # the user was allowed MULTI and EXEC the last time
        self.ranked = list(self._nodes.values())  # the best first
        self.slot_leaders: SlotLeaders | None = None  # of a sharded cluster
        self._equals: dict[int, Node] = {}  # by member: the nodes that are as good as the best, whether they lead or not

    def close(self) -> None:
        self._is_closed = True
        with self._checking:
            for node in self.ranked:
                node.close_idle()
                if node.check:
                    node.check.abandon()

    def ask(self, node: Node, connection: Connection, request: bytes, count: int, on_send: Callable[[], None] | None, needs_multi: bool) -> Steps[list[Any]]:
        try:
            if not connection.is_open:
                yield from self.greet(node, connection)
            refusal = (yield from self.try_transaction(connection)) if needs_multi and not self.takes_transactions else None
            if refusal is None:
                if on_send:
                    on_send()
                replies = yield from self._ask_and_refresh(node, connection, request, count)
        except BaseException:
            connection.close()
            raise
        self.put_back(node, connection)
        if refusal is not None:
            raise refusal
        return replies

    def put_back(self, node: Node, connection: Connection) -> None:
        if self._is_closed or not connection.is_open or len(node.idle) >= self._settings.max_calls + _SPARE_KEPT:
            connection.close()
        else:
            node.idle.append(connection)

    def close_spare(self) -> None:
        """Closes what a burst of calls has left behind."""
        for node in self.ranked:
            with contextlib.suppress(IndexError):
                while len(node.idle) > _SPARE_KEPT and node.idle[0].active_at < now() - _SPARE_AFTER:
                    node.idle.pop(0).close()

    def _ask_and_refresh(self, node: Node, connection: Connection, request: bytes, count: int) -> Steps[list[Any]]:
        """A question about the members travels with a request now and then, so the client needs no thread of its own."""
        if now() < self._refresh_at or not (query := self._queries[:1]):
            return (yield from connection.ask(request, count))
        self._refresh_at = now() + _REFRESH_INTERVAL
        answer, *replies = yield from connection.ask(query[0] + request, count + 1)
        self._learn(node, query[0], answer)
        return replies

    def try_transaction(self, connection: Connection) -> Steps[ReplyError | None]:
        """Behind a MULTI that is refused, commands would be executed one by one. Returns the refusal."""
        replies = yield from connection.ask(_EMPTY_TRANSACTION, 2)
        if problem := unavailable(replies):
            raise ConnectionError(problem)
        refusal = next((reply for reply in replies if isinstance(reply, ReplyError)), None)
        self.takes_transactions = refusal is None
        return refusal

    def greet(self, node: Node, connection: Connection) -> Steps[None]:
        yield from connection.open(self._settings.tls.context() if self._settings.tls else None)
        if refusal := (yield from log_in(connection, self._settings.url_for(node.address))):
            raise self._refusal(node, refusal)
        has_left = False  # the cluster port, where the client would get MOVED, and a part of the keys
        while True:
            query = self._queries[:1]
            if query != [_STATUS] and not has_left:  # only the status tells which port this is
                yield from connection.ask(_WHOLE_CLUSTER, 1)
                has_left = True
            if not query:
                return
            answer, = yield from connection.ask(query[0], 1)
            if isinstance(answer, bytes) and b'"at_cluster_port":true' in answer:
                yield from connection.ask(_WHOLE_CLUSTER, 1)
            self._learn(node, query[0], answer)
            if query[0] in self._queries:
                return

    @staticmethod
    def _refusal(node: Node, reply: ReplyError) -> Exception:
        if unavailable([reply]):
            return ConnectionError(str(reply))
        if str(reply).startswith("ERR unknown command"):
            return Refused(f"{node.address} is not a Coterie node. This client needs the command ONCE: for another server, use redis-py itself")
        return Refused(f"{node.address} has refused the connection: {reply}")

    def _learn(self, node: Node, query: bytes, answer: Any) -> None:
        if isinstance(answer, ReplyError):
            if answer.code == "NOPERM" or (query != _STATUS and "cluster support disabled" in str(answer)):
                self._queries = [other for other in self._queries if other != query]
            elif query == _STATUS or not str(answer).startswith("CLUSTERDOWN"):
                raise self._refusal(node, answer)
            return
        status: dict[str, Any] = {}
        if query == _STATUS:
            status = json.loads(answer)
            cluster, members, node.member = status["cluster"], _members_in_status(node.address, status), status["id"]
        elif query == _SHARDS:
            cluster, members = _members_in_shards(node.address, answer)
        else:
            cluster, members = _members_in_nodes(node.address, answer)
        cluster = cluster.lstrip("0")
        if not cluster:
            return  # the node has not joined yet
        with self._lock:
            # An announced address may lead elsewhere, as 127.0.0.1 does through a tunnel. A given one may lead to a restored cluster,
            # which takes the place of the known one when that is gone.
            if cluster == self._id:
                members = self._with_known(members)
            elif self._id and not (node.is_given and all(other is node or other.is_broken for other in self._nodes.values())):
                node.member = 0
                raise ConnectionError("the node belongs to another cluster")
            self._id, self._refresh_at = cluster, now() + _REFRESH_INTERVAL
            self.slot_leaders = SlotLeaders(status["shards"]) if status.get("shards") else None
            if members != self._members:
                self._members = members
                self._update_nodes()
            self._rank()

    def _with_known(self, members: dict[int, Member]) -> dict[int, Member]:
        """A node that has just started knows neither the addresses nor the zones of its peers. One without a leader may have been removed long ago."""
        if not any(member.leads for member in members.values()):
            return {**members, **{number: known for number, known in self._members.items() if known.address or number not in members}}
        for number, member in members.items():
            if member.address is None and (known := self._members.get(number)):
                members[number] = member._replace(address=known.address, zone=member.zone or known.zone)
        return members

    def _update_nodes(self) -> None:
        announced = {member.address: number for number, member in self._members.items() if member.address}
        for address, node in list(self._nodes.items()):
            if not node.is_given and address not in announced:
                self._nodes.pop(address).close_idle()
        for address, number in announced.items():
            if self._settings.discover and address not in self._nodes:
                self._nodes[address] = Node(address, False)
            if address in self._nodes:
                self._nodes[address].member = number

    def _rank(self) -> None:
        def drawbacks(node: Node) -> tuple[bool, ...]:
            member = self._members.get(node.member, Member())
            return node.is_broken, member.avoided, bool(self._settings.zone) and member.zone != self._settings.zone, not member.leads

        with self._lock:
            self.ranked = sorted(self._nodes.values(), key=drawbacks)
            least = drawbacks(self.ranked[0])[:-1]
            self._equals = {node.member: node for node in reversed(self.ranked) if node.member and drawbacks(node)[:-1] == least}

    def node_for(self, slot: int) -> Node | None:
        """The leader of the slot's group, unless another node is healthier or nearer."""
        leaders = self.slot_leaders
        return self._equals.get(leaders.leader_of(slot)) if leaders else None

    def answered(self, node: Node) -> None:
        node.heard_at = now()
        if node.strikes:
            node.strikes = node.failed_checks = 0
            self._rank()

    def failed(self, node: Node, error: Exception) -> None:
        if not lacks_descriptors(error):
            self.strike(node)

    def strike(self, node: Node, is_severe: bool = True) -> None:
        """A failure or silence opens the breaker at once, and slowness does the third time in a row."""
        was_broken = node.is_broken
        node.strikes += _STRIKES_MAX if is_severe else 1
        if node.is_broken and not was_broken:
            node.close_idle()
            node.check_at = now() + backoff(0, 0.5, 8)
            self._next_check_at = self._refresh_at = 0.0
            self._rank()

    def health_check(self, node: Node) -> Attempt:
        return Attempt(self, node, _HEALTH_CHECK, 1)

    def advance_checks(self) -> None:
        """Checks the nodes whose breaker is open. Each call takes the checks a step further without waiting, so a node that is still down delays nobody."""
        if now() < self._next_check_at or not self._checking.acquire(blocking=False):
            return
        try:
            self._next_check_at = NEVER
            for node in self.ranked:
                if node.is_broken or node.check:
                    self._advance_check(node)
                    self._next_check_at = now() + 0.01
        finally:
            self._checking.release()

    def _advance_check(self, node: Node) -> None:
        if node.check is None:
            if now() < node.check_at:
                return
            node.check = self.health_check(node)
        check, node.check = node.check, None
        with contextlib.suppress(OSError, Refused):
            replies = check.advance()
            if replies is None and now() < check.connection.active_at + 4 * self._settings.silence:
                node.check = check
                return
            if replies is not None and not unavailable(replies):
                return self.answered(node)
        check.abandon()
        node.failed_checks += 1
        node.check_at = now() + backoff(node.failed_checks, 0.5, 8)
