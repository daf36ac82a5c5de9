"""The clients' record of their writes. It is kept outside the machine."""

import itertools
import random

import redis


class Violation(AssertionError):
    """Coterie has broken a promise."""


def _succeeded(connection):
    try:
        return connection.read_response() is not None
    except redis.ResponseError:
        return False


class Ledger:
    def __init__(self):
        self.acknowledged = 0
        self.present = set()  # acknowledged, or seen after a cut
        self._writes = {}
        self._numbers = itertools.count()

    def _new_write(self):
        """Appends to one new key, or to two in a transaction. Unlike SET, APPEND shows if it is applied twice."""
        number = next(self._numbers)
        rng = random.Random(number)
        self._writes[number] = {f"{number}:{i}": rng.randbytes(rng.choice([4, 20, 100, 500])).hex() for i in range(rng.choice([1, 1, 1, 2]))}
        commands = [("APPEND", *pair) for pair in self._writes[number].items()]
        return number, commands if len(commands) == 1 else [("MULTI",), *commands, ("EXEC",)]

    def write(self, connection, count):
        """Sends a pipeline of writes, and records each reply as it arrives. After an error, either outcome is allowed."""
        writes = dict(self._new_write() for _ in range(count))
        connection.send_packed_command(connection.pack_commands(itertools.chain(*writes.values())))
        for number, commands in writes.items():
            if all([_succeeded(connection) for _ in commands]):
                self.present.add(number)
                self.acknowledged += 1

    def check(self, client, where):
        keys = [key for values in self._writes.values() for key in values]
        found = dict(zip(keys, client.mget(keys) if keys else []))
        missing = {number for number, values in self._writes.items() if all(found[key] is None for key in values)}
        if lost := sorted(missing & self.present):
            raise Violation(f"{where} has lost {len(lost)} of {len(self.present)} acknowledged writes, first number {lost[0]}")
        self.present = self._writes.keys() - missing
        for number in self.present:
            if any(found[key] != value for key, value in self._writes[number].items()):
                raise Violation(f"{where} has write {number} in part, twice or altered")
