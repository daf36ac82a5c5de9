"""A client that goes on with another node when its own dies, and repeats only what is safe to repeat.

    python3 examples/failover.py 127.0.0.1:7379 [127.0.0.1:7380 ...]

After a lost connection a command may have been executed. Reads can be asked again; a write is sent with ONCE and its number, so
that it is applied once however often it is sent. The client library's own retries are off: they would repeat any command.
"""

import itertools
import sys
import time
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry


class FailoverClient:
    def __init__(self, addresses: list[str], name: str, patience_s: float = 10.0) -> None:
        """`name` is this client's own: two clients with one name would share their numbers."""
        self._nodes = itertools.cycle([address.rsplit(":", 1) for address in addresses])
        self._name = name
        self._patience_s = patience_s
        self._connection = self._connect()

    def _connect(self) -> Any:
        host, port = next(self._nodes)
        return redis.Redis(host=host, port=int(port), decode_responses=True, socket_timeout=5, socket_connect_timeout=1,
                           retry=Retry(NoBackoff(), 0))

    def repeat(self, *command: str | int) -> Any:
        """The reply of a command that may be executed more than once: a read, or one that ONCE makes safe."""
        give_up = time.monotonic() + self._patience_s
        while True:
            try:
                return self._connection.execute_command(*command)
            except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:
                # These two come from a node that is cut off from the majority; other replies are the command's own errors.
                cut_off = str(error).startswith(("UNKNOWN", "CLUSTERDOWN"))
                if isinstance(error, redis.ResponseError) and not cut_off or time.monotonic() > give_up:
                    raise
                self._connection = self._connect()

    def once(self, number: int, *command: str | int) -> Any:
        """The reply of a write that is applied once. Each write has a number of its own, and they rise."""
        return self.repeat("ONCE", self._name, number, *command)


def main(addresses: list[str]) -> int:
    # An address where nobody answers stands for a node that is down.
    client = FailoverClient(["127.0.0.1:1", *addresses], "shop-9")
    # Executed twice this skips a number, which does no harm.
    number = int(client.repeat("INCR", "shop-9:numbers"))
    orders = int(client.once(number, "INCR", "orders"))
    again = int(client.once(number, "INCR", "orders"))
    stored = int(client.repeat("GET", "orders"))
    print(f"order {orders}, asked again: {again}, stored: {stored}")
    return 0 if orders == again == stored else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:] or ["127.0.0.1:7379"]))
