"""A work queue whose jobs are leased, so that they outlive their workers. worker.py has the workers. See docs/recipes/queue.md.

Times are seconds or timedeltas. A wait without a timeout lasts for as long as it takes. Other refusals than those named are ReplyErrors, with the codes
INVALID, NOTFOUND (no such job, and no kept result) and LOST (the attempt had already ended, and nothing was changed).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, cast

from ._job_data import Reject, result_data
from ._queue_logic import Attempt, Id, JobFailed, JobId, JobInfo, NewJob, QueueEmpty, QueueFull, QueueLogic, QueueState, error_text, inspect_all
from ._resp import Command
from .client import AsyncClient, Client, check_kind
from .objects import Name
from .steps import Duration, Event, run, run_async

__all__ = ["AsyncJob", "AsyncQueue", "Job", "JobFailed", "JobId", "JobInfo", "NewJob", "Queue", "QueueEmpty", "QueueFull", "QueueState", "Reject"]


class Job(Attempt):
    """As a context manager, it is acknowledged at the end of the block. An exception fails the attempt, and an interruption releases the job."""

    def report_progress(self, progress: object) -> None:
        """Stores a value of up to 4 KiB as JSON, such as a percentage. Queue.job() shows it."""
        run(self._report_progress(progress))

    def parent_results(self) -> dict[str, Any]:
        """The results of the jobs for which this one has waited, by their ids."""
        return run(self._parent_results())

    def ack(self, result: object = None, writes: Iterable[Command] = ()) -> None:
        """The job is done. `writes`, and those from write(), are executed in the same transaction. If one fails, nothing is changed and the attempt goes on."""
        run(self._end("ack", result_data(result, self._is_json), writes))

    def fail(self, error: BaseException | str) -> None:
        """The job is retried after its backoff, or becomes a dead letter if this was its last attempt."""
        run(self._end("fail", error_text(error)))

    def reject(self, error: BaseException | str) -> None:
        """The job becomes a dead letter at once."""
        run(self._end("reject", error_text(error)))

    def release(self) -> None:
        """The job returns to its place in the queue, and this attempt does not count."""
        run(self._end("release"))

    def __enter__(self) -> Job:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        run(self._exit(error))


class Queue:
    """Bytes and text are stored as they are, other values as JSON, and all come back as bytes. With `json`, all are stored as JSON and come back as values."""

    def __init__(self, client: Client, name: Name, *, json: bool = False) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, QueueLogic(client, name, Job, json)

    @classmethod
    def inspect_all(cls, client: Client) -> dict[str, QueueState]:
        """The queues of the client's database that its user may read, by name. It scans all keys."""
        check_kind(object.__new__(cls), client, Client)
        return client.run(inspect_all(client))

    def put(self, payload: object, *, id: Id | None = None, priority: int = 0, delay: Duration = 0, attempts: int | None = None,
            backoff: Duration | None = None, job_timeout: Duration | None = None, keep_result: bool = True, after: Id | Iterable[Id] = (),
            wait: bool = False, timeout: Duration | None = None, stop: Event | None = None) -> JobId:
        """Adds a job, unless the queue has a job or a result with this id. Higher priorities are taken first.

        The job is blocked until all jobs in `after` are done. If one of them becomes a dead letter or is removed, it becomes a dead letter.
        An option that is None follows the queue's setting. Raises QueueFull if there is no room, or with `wait`, if there is none until the timeout.
        """
        job = NewJob(payload, id, priority, delay, attempts, backoff, job_timeout, keep_result, after)
        return self.put_many([job], wait=wait, timeout=timeout, stop=stop)[0]

    def put_many(self, jobs: Iterable[object], *, wait: bool = False, timeout: Duration | None = None, stop: Event | None = None) -> list[JobId]:
        """Adds up to 1,000 payloads or NewJobs: all or none."""
        return self._client.run(self._logic.put(jobs, wait, timeout), stop)

    def take(self, timeout: Duration | None = None, *, ttl: Duration = 15.0, stop: Event | None = None) -> Job:
        """Waits for a job, or raises QueueEmpty. If this process dies, the job is retried after `ttl`."""
        return cast(Job, self._client.run(self._logic.take(timeout, ttl), stop))

    def result(self, id: Id, timeout: Duration | None = None, *, stop: Event | None = None) -> Any:
        """Waits until the job is done. Raises JobFailed if it is a dead letter."""
        return self._client.run(self._logic.result(id, timeout), stop)

    def retry(self, *ids: Id) -> int:
        """Gives these dead letters all their attempts again, unless a parent was removed. Returns how many it has changed."""
        return self._client.run(self._logic.change_dead("retry", ids))

    def retry_all(self) -> int:
        return self._client.run(self._logic.change_all_dead("retry"))

    def purge(self, *ids: Id) -> int:
        """Deletes these dead letters. Returns how many of them were dead."""
        return self._client.run(self._logic.change_dead("purge", ids))

    def purge_all(self) -> int:
        return self._client.run(self._logic.change_all_dead("purge"))

    def remove(self, id: Id) -> bool:
        """Deletes a job in any state, or its result. A worker that runs it loses its lease."""
        return self._client.run(self._logic.remove(id))

    def configure(self, *, max_length: int | None = None, attempts: int | None = None, backoff: Duration | None = None, max_backoff: Duration | None = None,
                  job_timeout: Duration | None = None, retention: Duration | None = None, max_results: int | None = None) -> QueueState:
        """Changes the given settings, which are stored in the cluster. A max_length or a job_timeout of 0 means no limit."""
        return self._client.run(self._logic.configure(max_length=max_length, attempts=attempts, backoff=backoff, max_backoff=max_backoff,
                                                      timeout=job_timeout, retention=retention, max_results=max_results))

    def inspect(self) -> QueueState:
        return self._client.run(self._logic.inspect())

    def job(self, id: Id) -> JobInfo:
        return self._client.run(self._logic.job(id))

    def jobs(self, state: str, offset: int = 0, count: int = 100) -> list[JobInfo]:
        """Up to 1,000 of the jobs that are "waiting", "delayed", "blocked", "running" or "dead"."""
        return self._client.run(self._logic.jobs(state, offset, count))


class AsyncJob(Attempt):
    """The same as Job, with methods that are awaited."""

    async def report_progress(self, progress: object) -> None:
        await run_async(self._report_progress(progress))

    async def parent_results(self) -> dict[str, Any]:
        return await run_async(self._parent_results())

    async def ack(self, result: object = None, writes: Iterable[Command] = ()) -> None:
        await run_async(self._end("ack", result_data(result, self._is_json), writes))

    async def fail(self, error: BaseException | str) -> None:
        await run_async(self._end("fail", error_text(error)))

    async def reject(self, error: BaseException | str) -> None:
        await run_async(self._end("reject", error_text(error)))

    async def release(self) -> None:
        await run_async(self._end("release"))

    async def __aenter__(self) -> AsyncJob:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        await run_async(self._exit(error))


class AsyncQueue:
    """The same as Queue, with methods that are awaited."""

    def __init__(self, client: AsyncClient, name: Name, *, json: bool = False) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, QueueLogic(client, name, AsyncJob, json)

    @classmethod
    async def inspect_all(cls, client: AsyncClient) -> dict[str, QueueState]:
        check_kind(object.__new__(cls), client, AsyncClient)
        return await client.run(inspect_all(client))

    async def put(self, payload: object, *, id: Id | None = None, priority: int = 0, delay: Duration = 0, attempts: int | None = None,
                  backoff: Duration | None = None, job_timeout: Duration | None = None, keep_result: bool = True, after: Id | Iterable[Id] = (),
                  wait: bool = False, timeout: Duration | None = None, stop: Event | None = None) -> JobId:
        job = NewJob(payload, id, priority, delay, attempts, backoff, job_timeout, keep_result, after)
        return (await self.put_many([job], wait=wait, timeout=timeout, stop=stop))[0]

    async def put_many(self, jobs: Iterable[object], *, wait: bool = False, timeout: Duration | None = None,
                       stop: Event | None = None) -> list[JobId]:
        return await self._client.run(self._logic.put(jobs, wait, timeout), stop)

    async def take(self, timeout: Duration | None = None, *, ttl: Duration = 15.0, stop: Event | None = None) -> AsyncJob:
        return cast(AsyncJob, await self._client.run(self._logic.take(timeout, ttl), stop))

    async def result(self, id: Id, timeout: Duration | None = None, *, stop: Event | None = None) -> Any:
        return await self._client.run(self._logic.result(id, timeout), stop)

    async def retry(self, *ids: Id) -> int:
        return await self._client.run(self._logic.change_dead("retry", ids))

    async def retry_all(self) -> int:
        return await self._client.run(self._logic.change_all_dead("retry"))

    async def purge(self, *ids: Id) -> int:
        return await self._client.run(self._logic.change_dead("purge", ids))

    async def purge_all(self) -> int:
        return await self._client.run(self._logic.change_all_dead("purge"))

    async def remove(self, id: Id) -> bool:
        return await self._client.run(self._logic.remove(id))

    async def configure(self, *, max_length: int | None = None, attempts: int | None = None, backoff: Duration | None = None,
                        max_backoff: Duration | None = None, job_timeout: Duration | None = None, retention: Duration | None = None,
                        max_results: int | None = None) -> QueueState:
        return await self._client.run(self._logic.configure(max_length=max_length, attempts=attempts, backoff=backoff, max_backoff=max_backoff,
                                                            timeout=job_timeout, retention=retention, max_results=max_results))

    async def inspect(self) -> QueueState:
        return await self._client.run(self._logic.inspect())

    async def job(self, id: Id) -> JobInfo:
        return await self._client.run(self._logic.job(id))

    async def jobs(self, state: str, offset: int = 0, count: int = 100) -> list[JobInfo]:
        return await self._client.run(self._logic.jobs(state, offset, count))
