"""The load of an endurance run. Each workload keeps a bounded amount of data but uses ever new names, so what a node forgets to free adds up."""

import contextlib
import json
import random
import socket

import redis

from harness import wait_until

PATIENCE_S = 120
# What a client may be told during a fault. Any other error ends the run.
PASSING_ERRORS = ("CLUSTERDOWN", "UNKNOWN", "TRYAGAIN", "UNBLOCKED", "LOADING")


class Workload:
    """step() is repeated with the same number until it gets through. It raises AssertionError at a wrong reply."""

    pause_s = 0.6

    def __init__(self, cluster):
        self.cluster = cluster
        self.chance = random.Random(type(self).__name__)
        self.steps = self.commands = self.retries = 0
        self.abandoned = False  # the run has failed, so the last step need not get through
        self._connections = {}

    def step(self, number):
        raise NotImplementedError

    def check_at_end(self):
        """Called after the last step, with all nodes up."""

    def run(self, stop):
        while not stop.wait(self.pause_s):
            wait_until(lambda: self._try_step() or self.abandoned, f"a step of {type(self).__name__}", PATIENCE_S, step_s=0.2)
            self.steps += 1
        self._connections.clear()  # some lead to nodes that have restarted since, and check_at_end() does not try twice

    def _try_step(self):
        try:
            self.step(self.steps + 1)
            return True
        except (redis.ResponseError, redis.AuthenticationError) as error:
            assert str(error).startswith(PASSING_ERRORS), f"{type(self).__name__}: {error}"
        except (redis.ConnectionError, redis.TimeoutError, OSError):
            pass
        self.retries += 1
        return False

    def send(self, *commands, node=None):
        """Sends a pipeline to `node`, or to any member, and returns the replies."""
        node = node or self.chance.choice(self.cluster.members())
        if node not in self._connections:
            self._connections[node] = redis.Connection("127.0.0.1", node.resp_port, socket_timeout=30)
        connection = self._connections[node]
        try:
            connection.send_packed_command(connection.pack_commands(commands))
            replies = [connection.read_response() for _ in commands]
        except redis.RedisError:
            connection.disconnect()
            raise
        self.commands += len(commands)
        return replies


class Registers(Workload):
    """Each write returns the value that was acknowledged a thousand writes earlier, and a counter shows any lost or repeated write."""

    pause_s = 0.3
    KEYS = 1000
    SCRIPT = "return {redis.call('INCR', KEYS[1]), redis.call('SET', KEYS[2], ARGV[1], 'GET')}"

    def key(self, number):
        return f"register:{number % self.KEYS}"

    def value(self, number):
        return b"%08d" % number * (1 + number % 199) if number > 0 else None

    def step(self, number):
        [[count, old]] = self.send(("ONCE", "registers", number, "EVAL", self.SCRIPT, 2, "count", self.key(number), self.value(number)))
        assert count == number, f"{number} writes were acknowledged, but {count} were applied"
        assert old == self.value(number - self.KEYS), f"write {number - self.KEYS} is lost"
        assert self.send(("GET", self.key(number))) == [self.value(number)], f"a read has missed write {number}"

    def check_at_end(self):
        numbers = range(self.steps, self.steps - self.KEYS, -1)
        for node in self.cluster.members():
            assert self.send(("MGET", *map(self.key, numbers)), node=node) == [list(map(self.value, numbers))], f"node {node.number} lacks writes"


class Feed(Workload):
    """Follows the counter of Registers, and must see each value once."""

    pause_s = 1

    def __init__(self, cluster):
        super().__init__(cluster)
        self.position, _ = self.send(("FEED", "CREATE", "feed", "PREFIX", "count", "MAXBYTES", 1 << 19),
                                     ("FEED", "CREATE", "unread", "PREFIX", "mixed:", "MAXBYTES", 1 << 20))
        self.seen = 0

    def step(self, number):
        [[self.position, _, entries]] = self.send(("FEED", "READ", "feed", self.position))
        for _, fields in entries:
            self.seen += 1
            assert int(fields[fields.index(b"value") + 1]) == self.seen, f"the feed has {fields} in place of write {self.seen}"

    def check_at_end(self):
        self.step(0)
        assert self.send(("GET", "count")) == [b"%d" % self.seen], "the feed lacks the last writes"


class Bank(Workload):
    """Transfers in transactions, which keep the sum at zero."""

    pause_s = 1
    ACCOUNTS = [f"account:{i}" for i in range(10)]

    def step(self, number):
        source, target = self.chance.sample(self.ACCOUNTS, 2)
        self.send(("WATCH", source, f"watched:{number}"), ("MULTI",), ("DECRBY", source, number), ("INCRBY", target, number), ("EXEC",))
        [balances] = self.send(("MGET", *self.ACCOUNTS))
        assert sum(int(balance or 0) for balance in balances) == 0, f"half of a transfer is visible: {balances}"


class Eventual(Workload):
    """Writes to the survivor's backlog, which takes them without a majority too."""

    pause_s = 1

    def step(self, number):
        self.send(("EVENTUAL", "INCR", "eventual"), node=self.cluster.survivor)

    def check_at_end(self):
        _, count = self.send(("WAITEVENTUAL", 0), ("GET", "eventual"), node=self.cluster.survivor)
        assert self.steps <= int(count) <= self.steps + self.retries, f"{self.steps} writes of EVENTUAL were acknowledged, but {count} were applied"


class Cache(Workload):
    """Values of all sizes, which only eviction removes. They make up most of the log."""

    def step(self, number):
        sizes = [int(2 ** self.chance.uniform(4, 16)) for _ in range(8)]
        self.send(*[("SET", f"cache:{number}:{i}", self.chance.randbytes(size), "EX", 86400) for i, size in enumerate(sizes)],
                  ("GET", f"cache:{number - self.chance.randrange(100)}:0"))


class DataTypes(Workload):
    """Keys and fields that expire, and collections through which elements pass."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.send(("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM"), ("COTERIE", "SETQUOTA", "mixed", "16mb", "PREFIX", "mixed:"))

    def step(self, number):
        name, text = f"mixed:{number}", "x" * self.chance.randrange(200)
        self.send(("JSON.SET", name, "$", json.dumps({"items": [number, text]})), ("EXPIRE", name, 20), ("JSON.GET", name, "$..items[0]"),
                  ("HSET", "mixed:hash", name, text), ("HEXPIRE", "mixed:hash", 20, "FIELDS", 1, name),
                  ("ZADD", "mixed:ranks", number, name), ("ZREMRANGEBYRANK", "mixed:ranks", 0, -500),
                  ("SADD", "mixed:set", name), ("SREM", "mixed:set", f"mixed:{number - 500}"),
                  ("LPUSH", "list", text), ("LTRIM", "list", 0, 500), ("PFADD", "distinct", name), ("PUBLISH", f"channel:{number}", text),
                  ("XADD", "stream", "MAXLEN", 500, "*", "text", text), ("XREADGROUP", "GROUP", "group", name, "STREAMS", "stream", ">"),
                  ("XGROUP", "DELCONSUMER", "stream", "group", name))


class Administration(Workload):
    """Users, quotas, feeds, functions and views that come and go."""

    pause_s = 3

    def step(self, number):
        name = f"passing{number}"
        if number % 60 == 1:  # seldom, because a node with a backlog makes a snapshot after each change of users
            self.send(("ACL", "SETUSER", name, "on", ">password", f"~{name}:*", "+@all"), ("COTERIE", "SETLIMITS", name, "RATE", 100), ("ACL", "DELUSER", name))
        self.send(("COTERIE", "SETQUOTA", name, "1mb", "PREFIX", name), ("FEED", "CREATE", name, "PREFIX", "mixed:"),
                  ("FUNCTION", "LOAD", "REPLACE", f"#!lua name=passing\nredis.register_function('{name}', function() return 1 end)"),
                  ("FCALL", name, 0), ("VIEW", "OPEN", "PREFIX", "register:", "TTL", 5000), ("CLIENT", "LIST"),
                  ("FEED", "DROP", name), ("COTERIE", "DELQUOTA", name))


class Visitors(Workload):
    """Clients of the survivor that leave in the middle of something. Some use TLS."""

    REQUESTS = ["SUBSCRIBE channel:{0}\r\n", "PSUBSCRIBE channel:* {0}:*\r\n", "BLPOP empty:{0} 0\r\n", "XREAD BLOCK 0 STREAMS empty:{0} $\r\n",
                "WATCH watched:{0}\r\nMULTI\r\nSET never {0}\r\n", "HELLO 3\r\nCLIENT TRACKING ON BCAST PREFIX mixed: PREFIX {0}:\r\n",
                "*3\r\n$3\r\nSET\r\n$5\r\nnever\r\n$100000\r\n{0}", "LRANGE list 0 -1\r\n", "*not a request\r\n"]

    def __init__(self, cluster):
        super().__init__(cluster)
        self.tls = cluster.authority.client_context()
        self.visit = contextlib.ExitStack()

    def step(self, number):
        self.visit.close()
        http = number % 20 == 0
        port = self.cluster.survivor.http_port if http else self.cluster.survivor.resp_port
        link = self.visit.enter_context(socket.create_connection(("127.0.0.1", port), timeout=30))
        if number % 7 == 0:
            link = self.visit.enter_context(self.tls.wrap_socket(link, server_hostname="localhost"))
        link.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" if http else self.chance.choice(self.REQUESTS).format(number).encode())

    def check_at_end(self):
        self.visit.close()
        assert self.send(("EXISTS", "never")) == [0], "an unfinished request was executed"
        for node in self.cluster.members():
            wait_until(lambda: self.send(("PUBSUB", "CHANNELS"), ("PUBSUB", "NUMPAT"), node=node) == [[], 0], "all subscriptions to end")
            wait_until(lambda: node.client().info("clients")["blocked_clients"] == 0, "all blocked clients to be gone")


WORKLOADS = [Registers, Feed, Bank, Eventual, Cache, DataTypes, Administration, Visitors]
