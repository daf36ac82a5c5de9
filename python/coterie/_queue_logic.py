"""The work queue's logic, as steps (steps.py). queue.py and worker.py have the classes that programs use. The rules are in lua/queue.lua."""

from __future__ import annotations

import contextlib
import logging
import math
import re
import traceback
import urllib.parse
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple, Union, cast

from ._job_data import BYTES_MAX, Reject, from_json, progress_from, to_data
from ._resp import Argument, Command
from .client import BaseClient
from .errors import BadValue, Error, OutcomeUnknown, ReplyError, Timeout
from .lease import Lease
from .objects import Name, Object, library, new_owner, object_key, to_bytes
from .steps import FOLLOW_UP, NEVER, Duration, Event, Steps, T, Wait, ahead, clean_up, deadline_in, now, seconds, timed

log = logging.getLogger("coterie")

# As in queue_core.lua and queue.lua.
BATCH_MAX, ERROR_BYTES_MAX, WAIT_MAX = 1000, 4096, 15.0
# What a request may still take when its wait has ended. If it were cut short, its outcome would be unknown.
_GRACE = 2.0
_TIMES = ("backoff", "max_backoff", "timeout", "retention", "now")
_SIGN_OF_QUEUE = re.compile(rb"coterie:queue:\{([^{}]+)\}(|:jobs|:done|:schedules)")

Id = Union[str, bytes, int]  # a number stands for its digits


class QueueFull(ReplyError):
    """The queue has reached its length limit, and nothing was added."""


class QueueEmpty(Timeout):
    """There was no job to take until the timeout."""


class JobFailed(Error):
    """The job is a dead letter. The message is its last error."""


class NewJob(NamedTuple):
    """A job for put_many(). The fields are the arguments of put()."""

    payload: object
    id: Id | None = None
    priority: int = 0
    delay: Duration = 0
    attempts: int | None = None
    backoff: Duration | None = None
    job_timeout: Duration | None = None
    keep_result: bool = True
    after: Id | Iterable[Id] = ()


class JobId(str):
    """What put() returns. `added` is False if the job was a duplicate."""

    added = True


class QueueState(NamedTuple):
    waiting: int
    delayed: int
    running: int
    dead: int
    done: int  # results that are kept
    max_length: int
    attempts: int
    backoff: float
    max_backoff: float
    job_timeout: float
    retention: float
    max_results: int
    blocked: int = 0  # jobs that wait for others


class JobInfo(NamedTuple):
    id: str
    state: str  # waiting, delayed, blocked, running, dead or done
    priority: int
    attempt: int  # how many were started
    put_at: float  # in seconds since 1970
    at: float  # when it is due, when its lease ends, when it died, or when it was done
    worker: str
    error: str  # of the last attempt that failed
    size: int
    data: bytes | None  # the payload, or the result if it is done. A list leaves it out beyond 1 KiB
    progress: Any = None  # what its latest attempt has reported
    waits_for: int = 0  # how many of its parents are not done
    after: tuple[str, ...] = ()  # all its parents. A list leaves them out


def _text(data: bytes) -> str:
    return data.decode("utf-8", "surrogateescape")


def _milliseconds(duration: Duration, what: str) -> int:
    if not 0 <= seconds(duration) < math.inf:
        raise ValueError(f"{what} is a number of seconds that is not negative, not {duration!r}")
    return math.ceil(round(seconds(duration) * 1000, 6))


def checked_ttl(ttl: Duration) -> float:
    ttl = seconds(ttl)
    if not 0.1 <= ttl <= 86400:
        raise ValueError(f"the ttl is from 0.1 to 86400 seconds, not {ttl!r}")
    return ttl


def _id_bytes(job_id: Id) -> bytes:
    return str(job_id).encode() if isinstance(job_id, (int, float)) and not isinstance(job_id, bool) else to_bytes(cast(Name, job_id))


def error_text(error: BaseException | str) -> bytes:
    """An exception's own words come first, because the text is cut at its end."""
    if isinstance(error, BaseException):
        frames = traceback.format_tb(error.__traceback__, limit=-8)
        error = "".join([*traceback.format_exception_only(type(error), error), *frames]).rstrip()
    return error.encode("utf-8", "backslashreplace")[:ERROR_BYTES_MAX]


def _put_arguments(jobs: Iterable[object], is_json: bool) -> list[Argument]:
    words: list[Argument] = []
    size = 0
    for job in jobs:
        if isinstance(job, NewJob):
            for name, time in ("DELAY", job.delay or None), ("BACKOFF", job.backoff), ("TIMEOUT", job.job_timeout):
                words += [] if time is None else [name, _milliseconds(time, f"the {name.lower()}")]
            for name, value in ("PRIORITY", job.priority or None), ("ATTEMPTS", job.attempts), ("FORGET", None if job.keep_result else 1):
                words += [] if value is None else [name, value]
            words += [] if job.id is None else [b"ID", _id_bytes(job.id)]
            for parent in [job.after] if isinstance(job.after, (str, bytes, int)) else job.after:
                words += ("AFTER", _id_bytes(parent))
            job = job.payload
        payload = to_data(job, is_json)
        size += len(payload)
        words += (b"PAYLOAD", payload)
    if size > BYTES_MAX:
        raise ValueError("the payloads of one call may have at most 16 MiB. Store the data elsewhere, and pass its name")
    return words


def _state(reply: list[Any]) -> QueueState:
    fields = {name.decode(): value / 1000 if name.decode() in _TIMES else value for name, value in zip(reply[::2], reply[1::2])}
    fields["job_timeout"] = fields["timeout"]
    return QueueState(*(fields[name] for name in QueueState._fields if name in fields))


def _info(reply: list[Any]) -> JobInfo:
    job_id, state, priority, attempt, put_at, at, worker, error, size, data = reply[:10]
    progress, waits_for, after = (reply + [b"", 0, []][len(reply) - 10:])[10:13]  # a list has fewer fields, and so has an older library
    return JobInfo(_text(job_id), state.decode(), priority, attempt, put_at / 1000, at / 1000, _text(worker), error.decode(errors="backslashreplace"),
                   size, data if len(data) == size else None, progress_from(progress), waits_for, tuple(map(_text, after)))


def _request_deadline(deadline: float) -> float:
    return NEVER if deadline == NEVER else min(max(deadline, now() + _GRACE), now() + WAIT_MAX)


def undisturbed(steps: Steps[T], interruptions: list[BaseException]) -> Steps[T]:
    """Gives a request more time after an interruption, which is added to the list. Otherwise jobs might be taken that nobody works on."""
    give_up = NEVER
    while True:
        try:
            wait = next(steps) if now() < give_up else steps.throw(Timeout("the call was interrupted"))
        except StopIteration as end:
            result: T = end.value
            return result
        try:
            yield wait if give_up == NEVER else wait.or_else(Wait(give_up))
        except GeneratorExit:
            steps.close()
            raise
        except BaseException as interruption:
            interruptions.append(interruption)
            give_up = min(give_up, now() + _GRACE)


class Attempt:
    """One attempt at a job. It renews its lease until the attempt ends."""

    def __init__(self, batch: Batch, fields: list[Any]) -> None:
        self.id: str = _text(fields[0])
        self.payload: Any = fields[1]  # bytes, or on a queue with json=True, the value
        self.token: int = fields[2]  # higher than that of every earlier attempt
        self.attempt: int = fields[3]  # from 1
        self.lost = Event()  # set when the lease is lost, which also happens after the job's timeout
        self._batch = batch
        self._words: tuple[bytes, bytes] = (fields[0], b"%d" % fields[2])
        self._timeout_ms: int = fields[4]
        self._deadline = batch.sent_at + fields[4] / 1000 if fields[4] else NEVER
        self._is_suspect: bool = fields[5] == 1
        self._is_over = False
        self._writes: list[Command] = []
        self._on_lost: Callable[[], object] | None = None

    @property
    def valid_until(self) -> float:
        """When the lease ends unless it is renewed, as a value of coterie.now()."""
        return self._batch.lease.valid_until if self.valid() else -NEVER

    def valid(self) -> bool:
        """Whether this attempt still holds the job, by the local clock and without I/O."""
        return not self._is_over and not self.lost.is_set() and self._batch.lease.valid()

    def write(self, *command: Argument) -> None:
        """Adds a command that is executed in one transaction with the acknowledgement, or not at all."""
        if not command or not all(isinstance(word, (str, bytes, memoryview, int, float)) and not isinstance(word, bool) for word in command):
            raise TypeError("a command is one or more words, such as write('INCR', 'orders')")
        self._writes.append(command)

    @property
    def _is_json(self) -> bool:
        return self._batch.queue.is_json

    def _parse_payload(self) -> None:
        try:
            if self._is_json:
                self.payload = from_json(self.payload, "the payload")
        except BadValue as error:
            raise Reject(str(error)) from None

    def _report_progress(self, progress: object) -> Steps[None]:
        return self._call("progress", to_data(progress, is_json=True))

    def _parent_results(self) -> Steps[dict[str, Any]]:
        queue, results = self._batch.queue, {}
        for parent in (yield from queue.job(self.id)).after:
            results[parent] = yield from queue.kept_result(parent)
        return results

    def _lose(self) -> None:
        self._batch.forget(self)
        if not self._is_over and not self.lost.is_set():
            self.lost.set()
            if self._on_lost:
                self._on_lost()

    def _close(self) -> None:
        self._is_over = True
        self._batch.forget(self)

    def _call(self, verb: str, text: bytes, writes: Sequence[Command] = ()) -> Steps[None]:
        queue = self._batch.queue.object
        try:
            yield from queue.call_with(verb, *self._words, text, writes=writes) if writes else queue.call(verb, *self._words, text)
        except ReplyError as error:
            if error.code == "LOST":
                self._lose()
            raise

    def _end(self, verb: str, text: bytes = b"", writes: Iterable[Command] = ()) -> Steps[None]:
        yield from ahead(self._call(verb, text, [*self._writes, *writes] if verb == "ack" else []), FOLLOW_UP)
        self._close()

    def _exit(self, error: BaseException | None) -> Steps[None]:
        try:
            if error is None and not self._is_over:
                yield from self._end("ack")
        except BaseException as failure:
            error = failure
            raise
        finally:
            if error is not None and self.valid():
                verb = "reject" if isinstance(error, Reject) else "fail" if isinstance(error, (Exception, SystemExit)) else "release"
                yield from clean_up(self._end(verb, error_text(error)), _GRACE)
            self._close()


class Batch:
    """The jobs of one call of `take`. One lease renews them all."""

    def __init__(self, queue: QueueLogic, kind: Callable[[Batch, list[Any]], Attempt], replies: list[Any], ttl: float, sent_at: float) -> None:
        self.queue, self.sent_at, self._ttl = queue, sent_at, ttl
        self.held = dict.fromkeys([kind(self, fields) for fields in replies])
        self.jobs = list(self.held)
        self.lease: Lease = Lease(queue.object.client, self._renew, ttl, sent_at)
        self.lease.on_lost(self._lose_all)

    def _lose_all(self) -> None:
        for job in list(self.held):
            job._lose()

    def forget(self, job: Attempt) -> None:
        self.held.pop(job, None)
        if not self.held:
            self.lease.stop()

    def _renew(self, deadline: float) -> Steps[object]:
        jobs = list(self.held)
        if jobs:
            renewed = yield from self.queue.object.call("renew", round(self._ttl * 1000), *(word for job in jobs for word in job._words), deadline=deadline)
            for job, is_renewed in zip(jobs, renewed):
                if not is_renewed:
                    job._lose()
        return True


class Taken(NamedTuple):
    jobs: list[Attempt]
    wait: float  # if there are too few: when to ask again at the latest
    states: list[bytes]  # of the jobs whose attempts the call has ended


class QueueLogic:
    def __init__(self, client: BaseClient, name: Name, kind: Callable[[Batch, list[Any]], Attempt], is_json: bool = False) -> None:
        self.is_json = is_json
        self.object = Object(client, library("queue"), object_key("queue", name))
        self._kind = kind

    def put(self, jobs: Iterable[object], waits: bool, timeout: Duration | None) -> Steps[list[JobId]]:
        if isinstance(jobs, (str, bytes, dict, NewJob)):
            raise TypeError("put_many() takes a list of jobs")
        deadline, words, full = deadline_in(timeout), _put_arguments(jobs, self.is_json), None
        verb = "link" if "AFTER" in words[::2] else "put"
        while words:
            try:
                reply = yield from self.object.call(verb, *words, deadline=_request_deadline(deadline) if waits else deadline)
                ids = [JobId(_text(fields[0])) for fields in reply]
                for job_id, fields in zip(ids, reply):
                    job_id.added = fields[1] == 1
                return ids
            except ReplyError as error:
                if error.code != "FULL":
                    raise
                full = QueueFull(str(error))
            except Timeout:
                if full is None:
                    raise
            if waits:
                with contextlib.suppress(Timeout):
                    yield from self.object.wait(self.object.key + b":room", WAIT_MAX, deadline)
            if not waits or now() >= deadline:
                raise full
        return []

    def exchange(self, worker: str, ttl: float, count: int, options: Sequence[Argument], deadline: float | None = None) -> Steps[Taken]:
        """One call of the function `take`. It also advances the schedules."""
        reply, sent_at = yield from timed(self.object.call("take", worker, b"%d" % round(ttl * 1000), b"%d" % count, *options, deadline=deadline))
        replies, wait_ms, is_due, states = reply[:4]
        jobs = Batch(self, self._kind, replies, ttl, sent_at).jobs if replies else []
        if is_due and count:
            try:
                yield from Object(self.object.client, library("schedule"), self.object.key).call("advance", deadline=deadline)
                wait_ms = 0
            except Error as error:  # as at the memory limit, where working off jobs is what helps
                log.warning("the schedules of %r could not advance: %s", self.object.key, error)
                wait_ms = min(wait_ms, 1000)
        return Taken(jobs, wait_ms / 1000, states)

    def take(self, timeout: Duration | None, ttl: Duration) -> Steps[Attempt]:
        deadline, worker, ttl, was_answered = deadline_in(timeout), new_owner(), checked_ttl(ttl), False
        while True:
            interruptions: list[BaseException] = []
            try:
                jobs, wait, _ = yield from undisturbed(self.exchange(worker, ttl, 1, (), _request_deadline(deadline)), interruptions)
            except (Timeout, OutcomeUnknown):
                if not interruptions and (not was_answered or now() >= deadline):
                    raise
                jobs, wait = [], 0
            was_answered = True
            if jobs and jobs[0].valid() and not interruptions:
                try:
                    jobs[0]._parse_payload()
                except Reject as error:
                    jobs[0]._close()
                    yield from clean_up(jobs[0]._end("reject", error_text(str(error))), _GRACE)
                    continue
                return jobs[0]
            if jobs:
                jobs[0]._close()
                yield from clean_up(jobs[0]._end("release"), _GRACE)
            if interruptions:
                raise interruptions[0]
            if wait or jobs:
                yield from self._await_job(worker, ttl, wait, deadline)

    def _await_job(self, worker: str, ttl: float, wait: float, deadline: float) -> Steps[None]:
        if now() < deadline:
            try:
                yield from self.object.wait(self.object.key + b":wake", wait, deadline)
                return
            except BaseException as error:
                # It may have been woken, or be the only one who knows when the next job is due.
                yield from clean_up(self.exchange(worker, ttl, 0, ()), _GRACE)
                if not isinstance(error, Timeout):
                    raise
        raise QueueEmpty("the queue had no job to take")

    def result(self, job_id: Id, timeout: Duration | None) -> Steps[Any]:
        deadline, was_answered, job_id = deadline_in(timeout), False, _id_bytes(job_id)
        again = self.object.again("result", job_id, still_waits=lambda reply, _: int(reply[2]) / 1000)
        while True:
            try:
                state, text, wait_ms = (yield from self.object.repeat("result", job_id, deadline=_request_deadline(deadline)))[:3]
                was_answered = True
                if state == b"done":
                    return self._result_from(text)
                if state == b"dead":
                    raise JobFailed(text.decode(errors="backslashreplace"))
                yield from self.object.next_entry(self.object.key + b":end:" + job_id, b"0", wait_ms / 1000, deadline, again)
            except (Timeout, OutcomeUnknown):
                if not was_answered:
                    raise
            if now() >= deadline:
                raise Timeout("the job is not done yet")

    def kept_result(self, job_id: Id) -> Steps[Any]:
        info = yield from self.job(job_id)
        if info.state != "done":
            raise ReplyError(f"NOTFOUND the result of the job {job_id!r} is gone, and another job has its id")
        return self._result_from(info.data or b"")

    def _result_from(self, data: bytes) -> Any:
        return from_json(data, "the result") if self.is_json else data

    def change_dead(self, verb: str, ids: Sequence[Id]) -> Steps[int]:
        changed = 0
        for first in range(0, len(ids), BATCH_MAX):
            changed += (yield from self.object.call(verb, *(word for job_id in ids[first:first + BATCH_MAX] for word in ("ID", job_id))))[0]
        return changed

    def change_all_dead(self, verb: str) -> Steps[int]:
        changed, left = (yield from self.object.call(verb, "COUNT", BATCH_MAX))[:2]
        for still in range(left, 0, -BATCH_MAX):  # jobs that die again meanwhile must not keep it going
            changed += (yield from self.object.call(verb, "COUNT", min(still, BATCH_MAX)))[0]
        return int(changed)

    def remove(self, job_id: Id) -> Steps[bool]:
        return bool((yield from self.object.call("remove", job_id)))

    def configure(self, **settings: Any) -> Steps[QueueState]:
        words: list[Argument] = []
        for name, value in settings.items():
            words += [] if value is None else [name, _milliseconds(value, name) if name in _TIMES else value]
        return _state((yield from self.object.call("configure", *words)))

    def inspect(self) -> Steps[QueueState]:
        return _state((yield from self.object.look("inspect")))

    def job(self, job_id: Id) -> Steps[JobInfo]:
        return _info((yield from self.object.look("job", job_id)))

    def jobs(self, state: str, offset: int, count: int) -> Steps[list[JobInfo]]:
        call = self.object.look("blocked", offset, count) if state == "blocked" else self.object.look("list", state, offset, count)
        return [_info(fields) for fields in (yield from call)]


def inspect_all(client: BaseClient) -> Steps[dict[str, QueueState]]:
    names: set[bytes] = set()
    cursor, queues = b"", {}
    while cursor != b"0":
        cursor, keys = yield from client.calls.read(("SCAN", cursor or b"0", "MATCH", "coterie:queue:{*", "COUNT", 10_000))
        names.update(urllib.parse.unquote_to_bytes(sign[1]) for sign in map(_SIGN_OF_QUEUE.fullmatch, keys) if sign)
    for name in sorted(names):
        try:
            queues[_text(name)] = yield from QueueLogic(client, name, Attempt).inspect()
        except ReplyError as error:
            if error.code != "NOPERM" or " keys " not in str(error):
                raise
    return queues
