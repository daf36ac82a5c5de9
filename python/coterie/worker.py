"""Runs a handler for the jobs of a queue, several at a time. See docs/recipes/queue.md.

One request reports all the jobs that have ended, and takes as many new ones. Without `prefetch`, a worker holds no job that it is not working on.
Failed attempts are logged to the logger "coterie".
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import inspect
import math
import threading
from collections.abc import Awaitable, Callable
from queue import SimpleQueue
from typing import Any, NamedTuple, cast

from ._job_data import Reject, result_data
from ._queue_logic import BATCH_MAX, WAIT_MAX, Attempt, QueueLogic, checked_ttl, error_text, log, undisturbed
from ._resp import Argument
from .errors import Cancelled, Error, OutcomeUnknown, ReplyError, Timeout
from .objects import new_owner
from .queue import AsyncJob, AsyncQueue, Job, Queue
from .steps import FOLLOW_UP, NEVER, NEXT_TURN, Duration, Event, Steps, ahead, clean_up, now, run, run_async, sleep_until

# A prefetched job that has not started after this time is given back, and no outcome is held back for longer.
_PREFETCH_TIME = 0.05


class _Report(NamedTuple):
    verb: bytes  # ACK, FAIL, REJECT or RELEASE
    text: bytes = b""


def _failure(error: BaseException) -> _Report:
    return _Report(b"REJECT", error_text(str(error))) if isinstance(error, Reject) else _Report(b"FAIL", error_text(error))


def _timed_out(job: Attempt) -> _Report:
    return _Report(b"FAIL", b"the attempt took longer than its timeout of %d ms" % job._timeout_ms)


def _commit(job: Attempt, result: bytes) -> Steps[_Report]:
    """A job with writes needs a transaction of its own. If its outcome is unknown, reporting a failure is safe: only one of the two can count."""
    try:
        yield from job._end("ack", result)
    except Error as error:
        return _Report(b"FAIL", error_text(f"its writes were not committed: {error}"))
    return _Report(b"ACK")


class _Run:
    """One call of run(). Only end() and the listener are called from other threads."""

    def __init__(self, worker: _BaseWorker, stop: Event | None, until_empty: bool, max_jobs: int | None) -> None:
        if max_jobs is not None and max_jobs < 0:
            raise ValueError("max_jobs must not be negative")
        self._worker, self._queue, self._name = worker, worker._logic, new_owner()
        self._stops = (worker._stop, self._queue.object.client.calls.closed, *([stop] if stop else []))
        self._until_empty = until_empty
        self._jobs_left = math.inf if max_jobs is None else max_jobs
        self._running: set[Attempt] = set()
        self._unstarted: collections.deque[Attempt] = collections.deque()
        self._start_by = -NEVER
        self._returned: collections.deque[tuple[Attempt, _Report]] = collections.deque()
        self._ended: list[tuple[Attempt, _Report]] = []
        self._changed = Event()
        self._listener: Event | None = None  # stops the wait for a wake-up
        self._take_at = self._paused_until = 0.0
        self._was_woken = self._was_answered = self._is_empty = self._has_left = False
        self._causes: list[BaseException] = []  # interruptions and failures, of which the first is raised in the end

    def end(self, job: Attempt, report: _Report) -> None:
        self._returned.append((job, report))
        self._changed.set()

    def steps(self, start: Callable[[Attempt], object], patience: int) -> Steps[None]:
        """After more than `patience` interruptions, the running jobs are released instead of being waited for."""
        try:
            while True:
                try:
                    if not (yield from self._step(start, patience)):
                        break
                except GeneratorExit:
                    raise
                except BaseException as cause:
                    self._causes.append(cause)
                    if len(self._causes) > patience + 1:
                        break
        finally:
            if self._listener:
                self._listener.set()
            for job in [*self._running, *self._unstarted, *(job for job, _ in self._ended)]:
                job._lose()
        if self._causes:
            raise self._causes[0]

    def _is_stopping(self) -> bool:
        return bool(self._causes) or self._is_empty or self._jobs_left == 0 or any(map(Event.is_set, self._stops))

    def _free_slots(self) -> int:
        return 0 if self._is_stopping() else int(min(self._worker._concurrency - len(self._running), self._jobs_left))

    def _step(self, start: Callable[[Attempt], object], patience: int) -> Steps[bool]:
        self._changed = changed = Event()
        next_timeout = self._collect(gives_up=len(self._causes) > patience)
        if self._unstarted:
            if self._start_jobs(start, is_late=now() >= self._start_by):
                yield NEXT_TURN
            else:
                yield from sleep_until(min(self._start_by, next_timeout), changed, *self._stops)
            return True
        is_stopping = self._is_stopping()
        if is_stopping and not self._has_left:
            yield from self._leave()
            return True
        if is_stopping and not self._running and not self._ended:
            return False
        has_news = self._ended or self._was_woken and not is_stopping
        next_request = max(0.0 if has_news else self._take_at if self._free_slots() else NEVER, self._paused_until)
        if self._worker._prefetch and not is_stopping and not self._free_slots():  # the outcomes can go with the next take
            next_request = max(next_request, self._start_by)
        if now() >= next_request:
            yield from self._exchange(start)
        else:
            yield from sleep_until(min(next_request, next_timeout), changed, *(() if is_stopping else self._stops))
        return True

    def _start_jobs(self, start: Callable[[Attempt], object], is_late: bool = False) -> bool:
        """Fills the free slots, or gives the jobs back. False: there was nothing to do."""
        before, gives_back = len(self._unstarted), is_late or self._is_stopping()
        while self._unstarted and (gives_back or len(self._running) < self._worker._concurrency):
            job = self._unstarted.popleft()
            if gives_back or not job.valid():
                self._ended.append((job, _Report(b"RELEASE")))
            else:
                self._jobs_left -= 1
                self._running.add(job)
                start(job)
        return len(self._unstarted) < before

    def _collect(self, gives_up: bool) -> float:
        """Frees the slots of handlers that have returned or are left behind. Returns the time of the next timeout."""
        time = now()
        while self._returned:
            job, report = self._returned.popleft()
            if job in self._running:
                self._running.remove(job)
                if gives_up and report.verb == b"FAIL":  # the same interruption may have hit the handler
                    report = _Report(b"RELEASE")
                if not job._is_over:
                    self._ended.append((job, _timed_out(job) if report.verb != b"ACK" and time >= job._deadline else report))
                elif self._until_empty and not self._running:  # there is nothing to report, but the queue may be empty now
                    self._take_at = 0.0
        if not self._running:
            return NEVER
        for job in [job for job in self._running if gives_up or time >= job._deadline]:
            self._running.remove(job)
            self._ended.append((job, _timed_out(job) if time >= job._deadline else _Report(b"RELEASE")))
            job._lose()
        return min((job._deadline for job in self._running), default=NEVER)

    def _leave(self) -> Steps[None]:
        """Hands over to another idle worker, because this one may be the only one that knows what is due."""
        self._has_left = True
        if listener := self._listener:
            listener.set()
            while self._listener:
                self._changed = changed = Event()
                if self._listener:
                    yield from sleep_until(NEVER, changed)
        if self._was_answered:
            yield from clean_up(self._queue.exchange(self._name, self._worker._ttl, 0, ("WAKE", int(self._is_empty))))

    def _exchange(self, start: Callable[[Attempt], object]) -> Steps[None]:
        words: list[Argument] = ["SUSPECT", 0] if any(job._is_suspect for job in self._running) else []
        size = sent = 0
        for job, report in self._ended:
            if size >= 1 << 20 or sent == BATCH_MAX:  # large results are sent one at a time
                break
            words += (report.verb, *job._words, report.text)
            size, sent = size + len(report.text), sent + 1
        count, self._was_woken = self._free_slots() if sent == len(self._ended) else 0, False
        if count and self._worker._prefetch and now() < self._start_by:  # the last jobs were short
            count = int(min(count + self._worker._prefetch, self._jobs_left, BATCH_MAX))
        try:
            jobs, wait, states = yield from undisturbed(ahead(self._queue.exchange(self._name, self._worker._ttl, count, words), FOLLOW_UP), self._causes)
        except Error as error:
            return self._try_again_later(error)
        reports, self._ended = self._ended[:sent], self._ended[sent:]
        self._was_answered, self._take_at = True, now() + wait
        if jobs:
            self._unstarted.extend(jobs)
            self._start_by = now() + _PREFETCH_TIME
            self._start_jobs(start)
        for (job, report), state in zip(reports, states):
            job._close()
            if state == b"lost":
                log.warning("the job %r: its lease had ended before its outcome arrived", job.id)
            elif report.verb in (b"FAIL", b"REJECT"):
                log.warning("the job %r failed in attempt %d, and is %s: %s", job.id, job.attempt, state.decode(), report.text.decode(errors="replace"))
        if len(jobs) < count and wait:
            yield from self._become_idle()
        elif jobs:
            yield NEXT_TURN  # a short handler returns meanwhile, which is far cheaper than being woken by it

    def _become_idle(self) -> Steps[None]:
        if self._until_empty and not self._running:
            with contextlib.suppress(Timeout):
                state = yield from self._queue.inspect()
                self._is_empty = state.waiting + state.delayed + state.running == 0
        if self._listener is None and not self._is_stopping():
            self._listener = Event()
            self._queue.object.client.spawn(self._listen(), self._listener, self._wake)

    def _listen(self) -> Steps[object]:
        try:
            return (yield from self._queue.object.wait(self._queue.object.key + b":wake", WAIT_MAX))
        except Cancelled:
            raise
        except Error as error:
            if isinstance(error, ReplyError) and error.code not in ("NOPERM", "WRONGTYPE"):  # such as OOM, which may pass
                return (yield from sleep_until(now() + 0.25))
            self._causes.append(error)
            return None

    def _wake(self) -> None:
        self._listener = None
        self._was_woken = True
        self._changed.set()

    def _try_again_later(self, error: Error) -> None:
        """An outcome can be sent twice, because the first one ends the attempt."""
        if self._was_answered and not isinstance(error, Cancelled):
            log.warning("a request of the worker for %r failed, and will be repeated: %s", self._queue.object.key, error)
        else:
            self._causes.append(error)
        # Renewals may work where this request does not, and must not hold a job for ever.
        is_outage = isinstance(error, (Timeout, OutcomeUnknown))
        for job, _ in self._ended:
            if not is_outage or not job.valid():
                job._close()
        self._ended = [(job, report) for job, report in self._ended if not job._is_over]
        self._paused_until = self._take_at = now() + min(self._worker._ttl / 4, 1.0)


class _BaseWorker:
    def __init__(self, logic: QueueLogic, handler: Callable[[Any], object], concurrency: int, ttl: Duration, prefetch: int) -> None:
        if not isinstance(prefetch, int) or not 0 <= prefetch <= BATCH_MAX:
            raise ValueError(f"prefetch is from 0 to {BATCH_MAX}, not {prefetch!r}")
        if not isinstance(concurrency, int) or not 1 <= concurrency <= BATCH_MAX:
            raise ValueError(f"the concurrency is from 1 to {BATCH_MAX}, not {concurrency!r}")
        # A handler that cannot be called would fail every job of the queue.
        try:
            inspect.signature(handler, follow_wrapped=False).bind(None)
        except TypeError as error:
            raise TypeError(f"a handler is called with one argument, the job: {error}") from None
        except ValueError:
            pass  # some built-in functions have no signature
        self._logic, self._concurrency, self._ttl, self._prefetch = logic, concurrency, checked_ttl(ttl), prefetch
        self._stop = Event()

    def stop(self) -> None:
        """Makes run() take no more jobs, and return when its handlers have. Any thread or signal handler may call it."""
        self._stop.set()


class Worker(_BaseWorker):
    """Calls the handler on threads of its own. What it returns is the job's result, and an exception fails the attempt.

    A thread cannot be stopped. After its job's timeout, `job.lost` is set, the attempt fails, and another thread takes its place.
    While its jobs are short, it takes `prefetch` more than it can start, which saves requests.
    """

    def __init__(self, queue: Queue, handler: Callable[[Job], object], *, concurrency: int = 1, ttl: Duration = 15.0,
                 prefetch: int = 0) -> None:
        if not isinstance(queue, Queue):
            raise TypeError("coterie.Worker needs a coterie.Queue. For a coterie.asyncio.Queue, use coterie.asyncio.Worker")
        super().__init__(queue._logic, handler, concurrency, ttl, prefetch)
        if inspect.iscoroutinefunction(handler):
            raise TypeError("an `async def` handler needs coterie.asyncio.Worker")
        self._handler = handler

    def run(self, stop: Event | None = None, *, until_empty: bool = False, max_jobs: int | None = None) -> None:
        """Works until it is stopped, has started `max_jobs` attempts, or with `until_empty`, until no job is waiting, delayed or running.

        It fails if its first request fails; later it waits for the cluster to come back. After Ctrl-C it waits for its handlers, and after a second
        one it releases their jobs.
        """
        this = _Run(self, stop, until_empty, max_jobs)
        inboxes: list[SimpleQueue[Job | None]] = []
        idle: list[SimpleQueue[Job | None]] = []

        def work(inbox: SimpleQueue[Job | None]) -> None:
            while (job := inbox.get()) is not None:
                report = self._attempt(job)
                idle.append(inbox)
                this.end(job, report)

        def start(job: Attempt) -> None:
            if idle:
                inbox = idle.pop()
            else:
                inbox = SimpleQueue()
                inboxes.append(inbox)
                threading.Thread(target=work, args=(inbox,), name="coterie-worker", daemon=True).start()
            inbox.put(cast(Job, job))

        try:
            run(this.steps(start, patience=1))
        finally:
            for inbox in inboxes:
                inbox.put(None)

    def _attempt(self, job: Job) -> _Report:
        try:
            job._parse_payload()
            result = result_data(self._handler(job), job._is_json)
            return run(_commit(job, result)) if job._writes and not job._is_over else _Report(b"ACK", result)
        except BaseException as error:
            return _failure(error)


class AsyncWorker(_BaseWorker):
    """The same as Worker, with a task for each job. That task is cancelled after the job's timeout, or when its lease is lost."""

    def __init__(self, queue: AsyncQueue, handler: Callable[[AsyncJob], Awaitable[object]], *, concurrency: int = 1, ttl: Duration = 15.0,
                 prefetch: int = 0) -> None:
        if not isinstance(queue, AsyncQueue):
            raise TypeError("coterie.asyncio.Worker needs a coterie.asyncio.Queue. For a coterie.Queue, use coterie.Worker")
        super().__init__(queue._logic, handler, concurrency, ttl, prefetch)
        self._handler = handler

    async def run(self, stop: Event | None = None, *, until_empty: bool = False, max_jobs: int | None = None) -> None:
        """Cancelling it cancels the handlers, and releases their jobs."""
        this = _Run(self, stop, until_empty, max_jobs)
        tasks: set[asyncio.Task[None]] = set()

        async def work(job: AsyncJob) -> None:
            try:
                this.end(job, await self._attempt(job))
            finally:
                tasks.discard(cast("asyncio.Task[None]", asyncio.current_task()))

        await run_async(this.steps(lambda job: tasks.add(asyncio.create_task(work(cast(AsyncJob, job)))), patience=0))

    async def _attempt(self, job: AsyncJob) -> _Report:
        if job.lost.is_set():
            return _Report(b"RELEASE")
        task = cast("asyncio.Task[None]", asyncio.current_task())
        # A handler whose own ack() is refused gets the error instead.
        job._on_lost = lambda: task is asyncio.current_task() or task.cancel()
        try:
            job._parse_payload()
            returned = self._handler(job)
            result = result_data(await returned if inspect.isawaitable(returned) else returned, job._is_json)
            job._on_lost = None
            return await run_async(_commit(job, result)) if job._writes and not job._is_over else _Report(b"ACK", result)
        except (Exception, SystemExit, asyncio.CancelledError) as error:
            return _failure(error)
        finally:
            job._on_lost = None
