"""Waiting for conditions, and work in other threads."""

import contextlib
import threading
import time

import redis

from .settings import PATIENCE_S


def wait_until(condition, what, patience_s=PATIENCE_S, step_s=0.02):
    """Returns the condition's first true value; fails naming `what` when it does not come."""
    give_up = time.monotonic() + patience_s
    pause = threading.Event()
    while True:
        with contextlib.suppress(redis.RedisError, OSError):
            value = condition()
            if value:
                return value
        if time.monotonic() > give_up:
            raise AssertionError(f"waited {patience_s} s in vain for: {what}")
        pause.wait(step_s)


def wait_for_growth(collection, count, what):
    """Until another thread has added that many elements."""
    enough = len(collection) + count
    wait_until(lambda: len(collection) >= enough, what)


def files_below(folder):
    """The content of each file by its path. A running node may rename or remove a file at any time: then they are all read again."""
    return wait_until(lambda: [{path: path.read_bytes() for path in folder.rglob("*") if not path.is_dir()}], f"the files in {folder}")[0]


def in_threads(count, work):
    """Runs work(i) in `count` threads; re-raises the first failure."""
    failures = []

    def run(i):
        try:
            work(i)
        except BaseException as failure:  # noqa: BLE001 - it is raised again below
            failures.append(failure)

    threads = [threading.Thread(target=run, args=(i,)) for i in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]


class Background:
    """A thread that works until it is told to stop: `with Background(work) as b`, where work(stop_event)."""

    def __init__(self, work):
        self._stop = threading.Event()
        self._failure = None
        self._thread = threading.Thread(target=self._run, args=(work,))

    def _run(self, work):
        try:
            work(self._stop)
        except BaseException as failure:  # noqa: BLE001
            self._failure = failure

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, kind, *_):
        self._stop.set()
        self._thread.join()
        if self._failure and kind is None:
            raise self._failure


class Counting(Background):
    """Increments and reads a key, which has the value `count`. Any error fails the test, and so does a lost or repeated write."""

    def __init__(self, client, count=0):
        super().__init__(self._work)
        self._client, self.count = client, count

    def _work(self, stop):
        while not stop.wait(0.002):
            assert self._client.incr("count") == self.count + 1
            assert self._client.get("count") == str(self.count + 1)
            self.count += 1

    def wait_for_more(self, writes=1):
        enough = self.count + writes
        wait_until(lambda: self.count >= enough or self._failure, "more writes")
