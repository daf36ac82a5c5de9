"""A load that fragments a heap: fill to the limit, delete nine tenths at random, and fill again with values of another size."""

import itertools
import random

import redis

from harness import bulk

SIZES = (100, 150, 200, 270, 330, 400, 460, 580, 700, 950, 1400, 1950, 2900, 3900, 7000, 13_000, 20_000)
BATCH_BYTES = 100_000


def send_all(client, requests):
    """Sends requests that are already encoded. Returns for each whether it was executed; only a lack of memory may prevent that."""
    connection = client.connection_pool.get_connection("")
    connection.send_packed_command([b"".join(requests)])
    executed = []
    for _ in requests:
        try:
            connection.read_response()
            executed.append(True)
        except redis.ResponseError as error:
            if "when used memory" not in str(error):
                raise
            executed.append(False)
    client.connection_pool.release(connection)
    return executed


class HeapLoad:
    """The keys of a batch share a slot, so that one command writes them in a sharded cluster too."""

    def __init__(self):
        self.batches = []
        self._numbers = itertools.count()
        self._random = random.Random(1)

    def keys(self):
        return sum(map(len, self.batches))

    def fill(self, client, size):
        """Until the first refusal."""
        value, count = bulk(b"v" * size), max(1, BATCH_BYTES // size)
        while True:
            batches = [[b"$16\r\n{%09d}:%04d\r\n" % (number, i) for i in range(count)] for number in itertools.islice(self._numbers, 10)]
            executed = send_all(client, [b"*%d\r\n$4\r\nMSET\r\n" % (1 + 2 * count) + value.join(keys) + value for keys in batches])
            self.batches += itertools.compress(batches, executed)
            if not all(executed):
                return

    def thin_out(self, client):
        requests, kept = [], []
        for keys in self.batches:
            staying = {key for key in keys if self._random.random() < 0.1}
            if leaving := [key for key in keys if key not in staying]:
                requests.append(b"*%d\r\n$3\r\nDEL\r\n" % (1 + len(leaving)) + b"".join(leaving))
            if staying:
                kept.append(sorted(staying))
        for first in range(0, len(requests), 20):
            assert all(send_all(client, requests[first:first + 20]))
        self.batches = kept
