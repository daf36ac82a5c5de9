"""Gets a request answered by some node: tries the best one, adds another when that is silent, and backs off when all fail."""

from __future__ import annotations

import collections
import threading
from collections.abc import Collection
from typing import Any

from ._cluster import NOT_EXECUTED, Attempt, Cluster, Node, backoff, unavailable
from ._connection import NO_DESCRIPTORS, Address, lacks_descriptors
from ._settings import Settings
from .errors import Refused, Timeout
from .steps import NEVER, RENEWAL, Steps, Wait, now, urgency

_FIRST_BACKOFF = 0.02
_LONGEST_BACKOFF = 0.5


class RetryBudget:
    """Allows retries and hedges for a fifth of the calls, and ten a second. Without budget a call waits longer, but it does not fail."""

    _SHARE, _PER_SECOND, _MOST = 0.2, 10.0, 100.0

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tokens = self._PER_SECOND
        self._filled_at = now()

    def earn(self) -> None:
        self._tokens += self._SHARE  # a share that is lost to another thread does no harm

    def spend(self) -> bool:
        with self._lock:
            time = now()
            tokens = min(self._tokens + (time - self._filled_at) * self._PER_SECOND, self._MOST)
            self._tokens, self._filled_at = tokens - 1 if tokens >= 1 else tokens, time
            return tokens >= 1


class Exchange:
    """A request that may be sent any number of times: a read, or writes under ONCE. The first answer counts."""

    def __init__(self, cluster: Cluster, budget: RetryBudget, settings: Settings, request: bytes, count: int, needs_multi: bool) -> None:
        self.unanswered = 0  # how many copies were sent and may have been executed, or may still be
        self.answered_by: Node | None = None
        self.excluded: Collection[Address] = ()  # nodes that are not asked, unless there is no other
        self.first_choice: Node | None = None
        self._cluster = cluster
        self._budget = budget
        self._settings = settings
        self._request = request
        self._count = count
        self._needs_multi = needs_multi
        self._attempts: list[Attempt] = []
        self._tries: dict[Node, int] = {}
        self._problems: dict[Node, Exception] = {}
        self._failures = 0
        self._not_before = 0.0

    @property
    def _nodes(self) -> list[Node]:
        ranked = self._cluster.ranked
        return ([node for node in ranked if node.address not in self.excluded] or ranked) if self.excluded else ranked

    def run(self, deadline: float, hedge_after: float = NEVER) -> Steps[list[Any]]:
        """Raises Timeout at the deadline, whatever `unanswered` is."""
        time = now()
        # A call with a short deadline must get to another node too.
        silence = min(self._settings.silence, (deadline - time) / 3)
        patience = min(hedge_after, silence)
        self._budget.earn()
        self._cluster.advance_checks()
        try:
            if time < deadline:
                self._start(self.first_choice if self.first_choice and not self.excluded else self._nodes[0])
            while (replies := self._advance()) is None:
                time = now()
                if time >= deadline:
                    raise Timeout(f"no node has answered in time ({self._describe_problems()})")
                active_at = max([attempt.connection.active_at for attempt in self._attempts], default=-NEVER)
                due = max(self._not_before, active_at + patience)
                if time >= due:
                    self._try_another(time - active_at, is_early=time < active_at + silence)
                    patience = silence
                    continue
                wait = Wait(min(due, deadline))
                for attempt in self._attempts:
                    wait = wait.or_else(attempt.wait)
                yield wait
            return replies
        finally:
            for attempt in self._attempts:
                attempt.abandon()
            self._attempts.clear()

    def _start(self, node: Node) -> None:
        if self._cluster.reserved_until and now() < self._cluster.reserved_until and urgency.get() != RENEWAL:
            self._not_before = self._cluster.reserved_until
            return
        self._tries[node] = self._tries.get(node, 0) + 1
        self._attempts.append(Attempt(self._cluster, node, self._request, self._count, self._count_copy, self._needs_multi))

    def _count_copy(self) -> None:
        self.unanswered += 1

    def _try_another(self, silent_for: float, is_early: bool) -> None:
        time = now()
        waiting = collections.Counter(attempt.node for attempt in self._attempts)
        # A node that answers other calls is only slow. More copies would add to its load.
        mute = [node for node in waiting if node.heard_at < time - silent_for / 2]
        for attempt in self._attempts:
            is_severe = attempt.node in mute and silent_for >= self._settings.silence
            if is_severe or not attempt.is_struck:
                self._cluster.strike(attempt.node, is_severe)
                attempt.is_struck = True
        # A silent node gets a further connection only rarely. That helps if a firewall has forgotten the first.
        busy = {attempt.node for attempt in self._attempts
                if time < attempt.connection.active_at + 2 * self._settings.silence * 2 ** waiting[attempt.node]}
        silent_members = {node.member for node in waiting} - {0}
        free = [node for node in self._nodes if node not in busy]
        # Leaving a mute node costs no budget, and a retry has paid for its backoff already.
        is_paid = not self._attempts or (len(self._attempts) == len(mute) == 1 and not is_early)
        if free and (is_paid or self._budget.spend()):
            self._start(min(free, key=lambda node: (self._tries.get(node, 0), node.member in silent_members)))
        elif not is_early:
            self._not_before = time + backoff(0, self._settings.silence, self._settings.silence)

    def _advance(self) -> list[Any] | None:
        for attempt in self._attempts[:]:
            try:
                replies = attempt.advance()
            except (OSError, Refused) as error:
                self._fail(attempt, error)
                continue
            if replies is None:
                continue
            problem = unavailable(replies)
            if not problem:
                self.unanswered -= 1
                self.answered_by = attempt.node
                self._cluster.answered(attempt.node)
                return replies
            # Several commands are always one transaction, so the last reply speaks for all.
            if unavailable(replies[-1:]).startswith(NOT_EXECUTED):
                self.unanswered -= 1
            self._fail(attempt, ConnectionError(problem))
        return None

    def _fail(self, attempt: Attempt, problem: Exception) -> None:
        self._attempts.remove(attempt)
        self._problems[attempt.node] = problem
        if lacks_descriptors(problem):
            return self._await_descriptor(attempt.node)
        self._cluster.strike(attempt.node)
        if any(node not in self._tries for node in self._nodes):
            return  # moving on to another node costs neither time nor budget
        # One node may refuse because its certificate has expired. The call fails only if no other node is worth waiting for.
        problems = [self._problems.get(node) for node in self._nodes if node.is_trusted or not isinstance(self._problems.get(node), Refused)]
        refusals = [problem for problem in problems if isinstance(problem, Refused)]
        if refusals and not self.unanswered and (2 * len(refusals) > len(problems) or self._failures >= 3 * len(problems)):
            raise refusals[0]
        self._not_before = now() + backoff(self._failures if self._budget.spend() else 20, _FIRST_BACKOFF, _LONGEST_BACKOFF)
        self._failures += 1

    def _await_descriptor(self, node: Node) -> None:
        """The next attempt may find a connection that another call has finished with."""
        self._problems[node] = OSError(NO_DESCRIPTORS)
        if not any(other.idle for other in self._nodes):
            self._tries[node] -= 1
        self._not_before = now() + backoff(0, _FIRST_BACKOFF, _FIRST_BACKOFF)
        if urgency.get() == RENEWAL and not self._attempts:
            self._cluster.reserved_until = self._not_before + _FIRST_BACKOFF

    def _describe_problems(self) -> str:
        problems: dict[Node, object] = {**self._problems, **{attempt.node: "no reply" for attempt in self._attempts}}
        return "; ".join(f"{node.address}: {problem}" for node, problem in problems.items()) or "the deadline had passed before the call"
