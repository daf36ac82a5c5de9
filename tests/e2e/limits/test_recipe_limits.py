"""The limits of the recipes in docs/reference/limits.md. Their functions enforce them, so they hold in every language."""

from refusals import KIB, MIB, RefusalTest

DAY_MS = 86_400_000


def call(function, kind, arguments):
    """The command for a number, which replaces {} in the arguments. {text} becomes a text of that length."""
    def command(number):
        words = [word.format(number, text="x" * number if "{text}" in word else "") for word in arguments.split()]
        return "FCALL", "coterie_" + function.replace(".", "_v1_"), 1, f"coterie:{kind}:{{name}}", *words

    return command


class Recipes(RefusalTest):
    def setUp(self):
        super().setUp()
        self.program("recipes", "load", "--url", self.node.url(), code=0)

    def check(self, kind, *cases):
        """A case has a function, its arguments, and the largest number or length that they may hold."""
        for function, arguments, limit in cases:
            with self.subTest(function=function, arguments=arguments):
                self.at_most(limit, call(function, kind, arguments), f"^INVALID.*{limit}")
            self.ask("FLUSHALL")

    def test_leases(self):
        for function, kind, arguments, limit in (("lock.acquire", "lock", "me {}", DAY_MS), ("election.acquire", "election", "me {}", DAY_MS),
                                                 ("barrier.arrive", "barrier", "me 2 {}", DAY_MS),
                                                 ("registry.register", "service", "me a:1 {} up", 3_600_000)):
            self.at_least(100, call(function, kind, arguments), "^INVALID.*100")
            self.check(kind, (function, arguments, limit))

    def test_a_lock(self):
        self.check("lock", ("lock.acquire", "me 1000 PERMITS {}", 10_000), ("lock.acquire", "{text} 1000", 256))
        self.check("election", ("election.acquire", "me 1000 VALUE {text}", 4 * KIB))

    def test_the_name_of_a_fenced_lock(self):
        self.at_most(235, lambda size: ("FENCE", f"coterie:lock:{{{'n' * size}}}:10000", 1, "INCR", "k"), "256")

    def test_the_line_of_a_lock(self):
        self.has_room_for(20_000, call("lock.acquire", "lock", f"owner{{}} {DAY_MS}"), "^FULL 20000 requests")

    def test_a_barrier(self):
        self.check("barrier", ("barrier.arrive", "me {} 1000", 10_000), ("barrier.arrive", "{text} 2 1000", 512))

    def test_a_job(self):
        self.check("queue", ("queue.put", "ID {text} PAYLOAD p", 2 * KIB))
        self.refused(call("queue.progress", "queue", "id 1 {text}")(4 * KIB + 1), "^INVALID.*4096")
        self.at_most(16 * MIB, call("queue.put", "queue", "PAYLOAD {text}"), "16 MiB|16777216")

    def test_jobs_of_one_call(self):
        self.at_most(1000, lambda count: call("queue.put", "queue", "PAYLOAD p " * count)(0), "^INVALID.*1000")
        self.check("queue", ("queue.take", "me 1000 {}", 1000))

    def test_a_schedule(self):
        self.check("queue", ("schedule.add", "{text} @daily", KIB))
        self.at_most(64 * KIB, call("schedule.add", "queue", "name @daily PAYLOAD {text}"), "64 KiB|65536")
        self.at_most(1000, lambda size: (*call("schedule.add", "queue", "name")(0), "0 0 * * *".ljust(size)), "at most 1000 bytes")

    def test_an_instance(self):
        self.check("service", ("registry.register", "me a:1 1000 up WEIGHT {}", 256), ("registry.register", "me a:1 1000 up ZONE {text}", 255))
        self.at_most(4 * KIB - 1, call("registry.register", "service", "me a:1 1000 up META n {text}"), "4096 bytes")
        self.at_most(64, lambda count: call("registry.register", "service", "me a:1 1000 up" + "".join(f" META n{i} v" for i in range(count)))(0),
                     "64 different names")

    def test_a_rate_limiter(self):
        self.check("limiter", ("limiter.take", "1 {}", 366 * DAY_MS), ("limiter.take", "{} 1", 10**12), ("limiter.take", "1 1 BURST {}", 10**12))
        self.at_most(2**30, call("limiter.take", "limiter", f"1 {2**20} BURST {{}}"), "rounder rate")

    def test_a_circuit_breaker(self):
        self.check("breaker", ("breaker.admit", "OPEN {}", DAY_MS), ("breaker.admit", "PROBE {}", DAY_MS))

    def test_a_cached_value(self):
        self.check("cache", ("cache.set", "v {}", 3660 * DAY_MS), ("cache.set", "v 1 STALE {}", 3660 * DAY_MS), ("cache.claim", "me {}", DAY_MS))

    def test_the_output_that_the_shell_caches(self):
        printed = self.program("cache", "name", "--ttl", "1m", "--url", self.node.url(), "--", "head", "-c", 16 * MIB + 1, "/dev/zero", code=65)
        self.assertIn("16 MiB", printed.replace("\0", ""))
        self.assertEqual(self.ask(call("cache.get", "cache", "")(0)), [b"miss"])

    def test_the_servers_of_a_commit(self):
        self.at_most(64, lambda count: call("commit.begin", "commit", "id 1000 c" + "".join(f" s{i} b" for i in range(count)))(0), "1 to 64 servers")
