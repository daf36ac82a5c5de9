"""Every recipe, through every front, under every fault. See docs/internals/testing/recipes.md.

    tests/run tests/recipes/faults/test_faults.py

COTERIE_CELLS is a regular expression that selects cells by names such as "queue, shell, paused".
"""

import asyncio
import os
import pathlib
import re
import sys
import traceback
import unittest

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import base  # noqa: E402, F401
from history import Violation  # noqa: E402
from holder_cells import Barrier, Election, Lock, ReadWriteLock, Semaphore  # noqa: E402
from mistakes import ListQueue, LockOnRedis, RedisFailover  # noqa: E402
from other_cells import CachedValue, RateLimiter, Registry  # noqa: E402
from queue_cells import ManyLeaders, Queue, Schedule  # noqa: E402
from stage import FRONTS, Cut, Fault, Kill, KillLeader, Pause, Stage  # noqa: E402

RECIPES = (Lock, ReadWriteLock, Semaphore, Election, Barrier, Queue, Schedule, Registry, RateLimiter, CachedValue)
FAULTS = (Kill, Pause, Cut, KillLeader)
COLUMNS = ("C++", "Python", "shell", "mixed")


def front_of(kind, column, fault):
    """Each recipe meets both of Python's APIs, and has a victim of each front among mixed ones."""
    turn = RECIPES.index(kind) + FAULTS.index(fault)
    return {"Python": ("sync", "asyncio")[turn % 2], "mixed": f"mixed from {FRONTS[(turn + 1) % 4]}"}.get(column, column)


def report(failure):
    return "".join(traceback.format_exception(failure, limit=-4)) + failure.story if failure else "no failure"


def table(results):
    def verdict(cell):
        runs, failure = results.get(cell, (0, None))
        return "FAILED" if failure else "-" if runs == 0 else "ok" if runs == 1 else f"ok (run {runs})"

    rows = [["recipe", "front", *(fault.name for fault in FAULTS)]]
    rows += [[kind.recipe, column, *(verdict((kind, column, fault)) for fault in FAULTS)] for kind in RECIPES for column in COLUMNS]
    return "\n".join("".join(f"{word:<17}" for word in row).rstrip() for row in rows)


async def one_cell(kind, front, fault):
    async with Stage() as stage:
        return (await stage.run_cells(fault, [(kind, front)]))[kind, front][1]


class Recipes(unittest.TestCase):
    def test_every_recipe_through_every_front_under_every_fault(self):
        wanted, results = re.compile(os.environ.get("COTERIE_CELLS", "")), {}

        async def waves():
            async with Stage() as stage:
                for fault in FAULTS:
                    casts = {(kind, front_of(kind, column, fault)): (kind, column, fault) for kind in RECIPES for column in COLUMNS
                             if wanted.search(f"{kind.recipe}, {column}, {fault.name}")}
                    results.update({casts[cast]: result for cast, result in (await stage.run_cells(fault, list(casts))).items()})

        asyncio.run(waves())
        print("\n" + table(results), flush=True)
        self.assertTrue(results, "COTERIE_CELLS selects no cell")
        for (kind, column, fault), (_, failure) in results.items():
            with self.subTest(f"{kind.recipe}, {column}, {fault.name}"):
                if failure:
                    self.fail(report(failure))

    def test_no_run_and_no_job_is_missed_or_repeated_across_20_leaders(self):
        failure = asyncio.run(one_cell(ManyLeaders, "mixed from C++", Fault))
        if failure:
            self.fail(report(failure))


class Mistakes(unittest.TestCase):
    def fails(self, kind, front, fault, verdict):
        failure = asyncio.run(one_cell(kind, front, fault))
        self.assertIsInstance(failure, Violation, report(failure))
        self.assertRegex(str(failure), verdict, report(failure))
        print(f"\nas it must, {failure}", flush=True)

    def test_a_lock_without_a_fence_fails_when_its_holder_is_paused(self):
        self.fails(Lock, "unfenced", Pause, r"(?s)--model mutex.*the stale token \d+ of client \d+ was accepted")

    def test_a_queue_on_blpop_fails_when_its_worker_is_killed(self):
        self.fails(ListQueue, "BLPOP", Kill, r"(?s)--model queue-accounting.*lost: ")

    def test_the_lock_fails_on_a_redis_that_fails_over(self):
        self.fails(LockOnRedis, "Redis", RedisFailover, r"(?s)--model mutex.*was given the lock while client \d+ surely held it")
