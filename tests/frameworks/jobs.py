"""The jobs that the workers of RQ and Celery run."""

import os

import redis

from framework import kill_leader

COUNT = 40


def _redis():
    return redis.Redis(port=int(os.environ["PORT"]))


def square(number):
    if number == COUNT // 2:
        kill_leader()
    _redis().hincrby("runs", number)
    return number * number


def heavy(number, _ballast):
    client = _redis()
    client.setbit("done", number, 1)
    if client.incr("runs") == 1_000:
        kill_leader()


def total(numbers):
    return sum(numbers)


def fail_twice():
    attempt = _redis().incr("attempts")
    if attempt <= 2:
        raise ValueError("not yet")
    return attempt


def hang_the_first_time():
    attempt = _redis().incr("attempts")
    if attempt == 1:
        _redis().blpop("never")
    return attempt
