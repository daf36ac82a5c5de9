"""Schedules that put jobs into a work queue. The queue's workers enqueue the runs, each exactly once, so nothing else has to run.

The rules are in lua/schedule.lua. See docs/recipes/schedule.md.
"""

from __future__ import annotations

import builtins
import contextlib
import datetime
import importlib.resources
import pathlib
import re
import zoneinfo
from typing import Any, Literal, NamedTuple, Union

from ._resp import Argument
from .client import AsyncClient, BaseClient, Client, check_kind
from .objects import Name, Object, library, object_key, to_bytes
from .steps import Duration, Steps, seconds

Missed = Literal["skip", "once", "all"]
Zone = Union[str, datetime.tzinfo]

_ZONE_NAME = re.compile(r"[\w+-]+(/[\w+-]+)*", re.ASCII)  # without dots, it cannot lead out of the folder of zones
_JOB_ID = re.compile(rb"(.+)@(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)Z", re.DOTALL)


class Schedule(NamedTuple):
    name: str
    expression: str
    time_zone: str
    missed: str
    grace: float
    payload: bytes
    next: datetime.datetime | None  # the first run that is not enqueued yet
    last: datetime.datetime | None  # the last one that was
    overdue: float  # how many seconds ago `next` was due
    priority: int | None
    attempts: int | None
    job_timeout: float | None


class AddedSchedule(NamedTuple):
    outcome: str  # "added", "changed" or "unchanged"
    next: datetime.datetime


class ScheduledRun(NamedTuple):
    schedule: str
    planned: datetime.datetime


def scheduled_run(job_id: Name) -> ScheduledRun | None:
    """A scheduled job has an id such as "report@2031-05-09T14:30:00Z". None: the id has another form."""
    if match := _JOB_ID.fullmatch(to_bytes(job_id)):
        year, month, day, hour, minute, second = map(int, match.groups()[1:])
        with contextlib.suppress(ValueError):
            return ScheduledRun(_text(match[1]), datetime.datetime(year, month, day, hour, minute, second, tzinfo=datetime.timezone.utc))
    return None


def _text(name: bytes) -> str:
    return name.decode("utf-8", "surrogateescape")


def _time(ms: int, offset: int = 0) -> datetime.datetime:
    return datetime.datetime.fromtimestamp(ms // 1000, datetime.timezone(datetime.timedelta(seconds=offset)))


def _zone_words(zone: Zone) -> tuple[Argument, ...]:
    """Looks where zoneinfo does."""
    name = zone.key if isinstance(zone, zoneinfo.ZoneInfo) else "UTC" if zone == datetime.timezone.utc else zone
    if not isinstance(name, str):
        raise ValueError(f"a time zone is a name such as 'Europe/Berlin', or a ZoneInfo that was made from one, not {zone!r}")
    if name == "UTC":
        return ()
    folders: list[Any] = [pathlib.Path(folder) for folder in zoneinfo.TZPATH]
    with contextlib.suppress(ImportError):
        folders.append(importlib.resources.files("tzdata") / "zoneinfo")
    for folder in folders if _ZONE_NAME.fullmatch(name) else ():
        with contextlib.suppress(OSError):
            if (rules := (folder / name).read_bytes()).startswith(b"TZif"):
                return ("ZONE", name, "RULES", rules)
    raise ValueError(f"the time zone {name!r} is unknown. Give a name such as Europe/Berlin, and check that the package tzdata is installed")


def _schedule(fields: list[Any]) -> Schedule:
    name, expression, zone, missed, grace_ms, payload, next_ms, last_ms, words, overdue_ms, *_ = fields
    job = dict(zip(words[::2], map(int, words[1::2])))
    return Schedule(_text(name), _text(expression), _text(zone), _text(missed), grace_ms / 1000, payload, _time(next_ms) if next_ms else None,
                    _time(last_ms) if last_ms else None, overdue_ms / 1000,
                    job.get(b"PRIORITY"), job.get(b"ATTEMPTS"), job[b"TIMEOUT"] / 1000 if b"TIMEOUT" in job else None)


class _Schedules:
    def __init__(self, client: BaseClient, queue: Name) -> None:
        self._object = Object(client, library("schedule"), object_key("queue", queue))

    def add(self, name: Name, expression: str, payload: bytes | str, time_zone: Zone, missed: Missed, grace: Duration,
            priority: int | None, attempts: int | None, job_timeout: Duration | None) -> Steps[AddedSchedule]:
        job = {"PRIORITY": priority, "ATTEMPTS": attempts, "TIMEOUT": None if job_timeout is None else round(seconds(job_timeout) * 1000)}
        words: list[Argument] = ["PAYLOAD", to_bytes(payload), "MISSED", missed, "GRACE", round(seconds(grace) * 1000), *_zone_words(time_zone)]
        for option, value in job.items():
            if value is not None:
                words += [option, value]
        outcome, next_ms, *_ = yield from self._object.call("add", to_bytes(name), expression, *words)
        return AddedSchedule(_text(outcome), _time(next_ms))

    def remove(self, name: Name) -> Steps[bool]:
        return bool((yield from self._object.call("remove", to_bytes(name))))

    def all(self) -> Steps[list[Schedule]]:
        found: list[Schedule] = []
        while page := (yield from self._object.look("inspect", "AFTER", found[-1].name if found else "")):
            found += map(_schedule, page)
        return found

    def runs(self, verb: str, subject: Name, count: int, time_zone: Zone = "UTC") -> Steps[list[datetime.datetime]]:
        rows = yield from self._object.look(verb, to_bytes(subject), "COUNT", count, *_zone_words(time_zone))
        return [_time(row[0], row[1]) for row in rows]


class Schedules:
    """The schedules of the queue with this name."""

    def __init__(self, client: Client, queue: Name) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _Schedules(client, queue)

    def add(self, name: Name, expression: str, payload: bytes | str = b"", *, time_zone: Zone = "UTC", missed: Missed = "once", grace: Duration = 60.0,
            priority: int | None = None, attempts: int | None = None, job_timeout: Duration | None = None) -> AddedSchedule:
        """Adds or replaces a schedule. Repeating the call only updates the time zone's rules.

        `missed` is for runs that find no worker, idle or busy, within `grace` seconds. The last three arguments are options of the jobs.
        Raises ValueError for an unknown zone, and a ReplyError with the code INVALID that names the wrong field of an expression.
        """
        return self._client.run(self._logic.add(name, expression, payload, time_zone, missed, grace, priority, attempts, job_timeout))

    def remove(self, name: Name) -> bool:
        """Whether it existed. Its jobs stay in the queue."""
        return self._client.run(self._logic.remove(name))

    def list(self) -> builtins.list[Schedule]:
        """In the order of the names."""
        return self._client.run(self._logic.all())

    def next(self, name: Name, count: int = 5) -> builtins.list[datetime.datetime]:
        """The runs from now on, with the offsets of the schedule's zone. Raises a ReplyError with the code NOTFOUND if there is no such schedule."""
        return self._client.run(self._logic.runs("next", name, count))

    def preview(self, expression: str, count: int = 5, *, time_zone: Zone = "UTC") -> builtins.list[datetime.datetime]:
        """The same for an expression that was not added."""
        return self._client.run(self._logic.runs("preview", expression, count, time_zone))


class AsyncSchedules:
    """The same as coterie.Schedules, for asyncio."""

    def __init__(self, client: AsyncClient, queue: Name) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _Schedules(client, queue)

    async def add(self, name: Name, expression: str, payload: bytes | str = b"", *, time_zone: Zone = "UTC", missed: Missed = "once",
                  grace: Duration = 60.0, priority: int | None = None, attempts: int | None = None, job_timeout: Duration | None = None) -> AddedSchedule:
        return await self._client.run(self._logic.add(name, expression, payload, time_zone, missed, grace, priority, attempts, job_timeout))

    async def remove(self, name: Name) -> bool:
        return await self._client.run(self._logic.remove(name))

    async def list(self) -> builtins.list[Schedule]:
        return await self._client.run(self._logic.all())

    async def next(self, name: Name, count: int = 5) -> builtins.list[datetime.datetime]:
        return await self._client.run(self._logic.runs("next", name, count))

    async def preview(self, expression: str, count: int = 5, *, time_zone: Zone = "UTC") -> builtins.list[datetime.datetime]:
        return await self._client.run(self._logic.runs("preview", expression, count, time_zone))
