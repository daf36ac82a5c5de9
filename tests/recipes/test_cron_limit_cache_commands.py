"""`coterie cron`, `coterie limit` and `coterie cache`, and that they share their objects with Python."""

import json
import os
import signal
import subprocess

from base import RecipeTest, coterie, harness

DAY = 86400


class CommandTest(RecipeTest):
    def start(self, *arguments):
        return self.spawn(harness.BINARY, *arguments, env={**os.environ, "COTERIE_URL": self.node.url()}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)

    def finish(self, process, code=0):
        """Returns the output, or after a failure also the errors."""
        output, errors = process.communicate(timeout=harness.PATIENCE_S)
        self.assertEqual(process.returncode, code, errors)
        return (output + (errors if code else b"")).decode(errors="surrogateescape")

    def coterie(self, *arguments, code=0):
        return self.finish(self.start(*arguments), code)


class Cron(CommandTest):
    def test_add_list_next_and_remove(self):
        name, queue = "a {b} 'c' \x1b", self.name() + "%41{}:schedules"
        add = ("cron", "add", name, "0 17 1 1 *", "--queue", queue, "--time-zone", "Asia/Kathmandu", "--payload", "–x y",
               "--priority", "-3", "--missed", "skip")
        self.assertRegex(self.coterie(*add), r"^added; the next run is at \d+-01-01T11:15:00Z\n$")
        self.assertEqual(json.loads(self.coterie(*add, "–json"))["outcome"], "unchanged")
        again = coterie.Schedules(self.client(), queue).add(name, "0 17 1 1 *", "–x y", time_zone="Asia/Kathmandu", priority=-3, missed="skip")
        self.assertEqual(again.outcome, "unchanged")
        listed, = [one for one in json.loads(self.coterie("cron", "list", "--json"))["schedules"] if one["queue"] == queue]
        self.assertEqual((listed["payload"], listed["priority"], listed["missed"], listed["last"]), ("–x y", -3, "skip", None))
        self.assertNotIn("\x1b", self.coterie("cron", "list", "--queue", queue))
        self.assertRegex(self.coterie("cron", "next", name, "--queue", queue, "--count", "2"), r"^(\d+-01-01T17:00:00\+05:45\n){2}$")
        self.assertIn("--queue", self.coterie("cron", "remove", name, code=66))
        self.coterie("cron", "remove", name, "--queue", queue)
        self.assertEqual(self.coterie("cron", "list", "--queue", queue), "no schedules\n")
        self.assertEqual(len(json.loads(self.coterie("cron", "preview", "@daily", "--json"))["runs"]), 5)

    def test_a_handler_learns_the_schedule_and_the_planned_time(self):
        name = self.name()
        first = json.loads(self.coterie("cron", "add", name, "* * * * * *", "--payload", "data", "--missed", "all", "--grace", "1s", "--json"))["next"]
        harness.wait_until(lambda: "OVERDUE" in self.coterie("cron", "list", "--queue", name), "the lack of workers to show", step_s=0.3)
        self.coterie("queue", "work", name, "--max-jobs", "1", "--", "sh", "-c", 'printf "%s" "$COTERIE_SCHEDULE $COTERIE_PLANNED_TIME $(cat)"')
        self.assertEqual(coterie.Queue(self.client(), name).result(f"{name}@{first}").decode(), f"{name} {first} data")

    def test_mistakes_are_explained(self):
        for arguments, words in [
            (("add", "a", "* 25 * * *"), "hour field has '25'"), (("add", "a", "0 0 30 2 *"), "never fires"), (("add", "a"), "NAME and EXPRESSION"),
            (("add", "a", "@daily", "--time-zone", "../zoneinfo/UTC"), "time zone"), (("add", "a", "@daily", "--time-zone", "Europe"), "time zone"),
            (("add", "a", "@daily", "--priority", "1x"), "--priority"), (("next", "a", "--time-zone", "UTC"), "no flag"), (("delete", "a"), "remove"),
        ]:
            self.assertIn(words, self.coterie("cron", *arguments, code=64))


class Limit(CommandTest):
    def test_turns(self):
        name = self.name()
        limit = ("limit", name, "--rate", "1/d", "--burst", "3")
        self.assertIn("idle", self.coterie("limit", name, "--show"))
        self.assertEqual(self.coterie(*limit, "--cost", "2", "--", "sh", "-c", "echo $COTERIE_NAME; exit 3", code=3), name + "\n")
        self.assertEqual(self.coterie(*limit, "--try"), "")
        self.assertFalse(coterie.RateLimiter(self.client(), name, 1, DAY, burst=3).try_acquire())
        self.assertAlmostEqual(json.loads(self.coterie(*limit, "--try", "--json", code=75))["retry_after_ms"] / 1000, DAY, delta=600)
        self.assertRegex(self.coterie(*limit, "--wait", "1h", "--", "echo", "ran", code=75), "^coterie limit: .*too late")

    def test_a_signal_ends_the_wait_and_gives_the_turn_back(self):
        def is_given_back():  # it is not if the signal comes before the reply with the ticket
            name = self.name()
            limiter = coterie.RateLimiter(self.client(), name, 1, DAY)
            limiter.acquire()
            waiter = self.start("limit", name, "--rate", "1/24h", "--", "echo", "ran")
            harness.wait_until(lambda: limiter.inspect().wait > DAY, "the reservation")
            waiter.terminate()
            self.assertEqual(self.finish(waiter, 128 + signal.SIGTERM), "")
            return limiter.inspect().wait <= DAY

        harness.wait_until(is_given_back, "a turn to be given back")

    def test_mistakes_are_explained(self):
        for arguments, words in [((), "--rate"), (("--rate", "5"), "10/s"), (("--rate", "0.5/s"), "whole number"), (("--rate", "0/s"), "count"),
                                 (("--rate", "1/us"), "milliseconds"), (("--rate", "2/s", "--cost", "3"), "burst")]:
            self.assertIn(words, self.coterie("limit", "a", *arguments, code=64))


class Cache(CommandTest):
    def test_only_the_output_of_a_success_is_cached(self):
        name = self.name()
        cache = ("cache", name, "--ttl", "1h", "--lease", "1h", "--")
        self.assertEqual(self.coterie(*cache, "sh", "-c", "echo half; exit 3", code=3), "half\n")
        self.coterie(*cache, "/no/such/program", code=127)
        self.assertIn("16 MiB", self.coterie(*cache, "head", "-c", "17000000", "/dev/zero", code=65))
        self.assertEqual(self.coterie(*cache, "printf", r"a\0\377"), "a\0\udcff")
        self.assertEqual(self.coterie(*cache, "false"), "a\0\udcff")
        self.assertEqual(coterie.CachedValue(self.client(), name, 1).get(self.fail), b"a\0\xff")
        self.assertRegex(self.coterie("cache", name, "--show"), "^fresh: 3 bytes")
        self.coterie("cache", name, "--invalidate")
        self.assertEqual(json.loads(self.coterie("cache", name, "--show", "--json"))["state"], "missing")

    def test_a_waiter_takes_over_from_a_loader_that_is_killed(self):
        name = self.name()
        value = coterie.CachedValue(self.client(), name, 1)
        loader = self.start("cache", name, "--ttl", "1h", "--lease", "3s", "--", "sleep", "100")
        harness.wait_until(lambda: value.inspect().loader, "the loader")
        loader.kill()
        self.assertEqual(self.coterie("cache", name, "--ttl", "1h", "--", "echo", "second"), "second\n")

    def test_waiters_block_until_the_value_is_there_or_they_give_up(self):
        name = self.name()
        value, cache = coterie.CachedValue(self.client(), name, DAY, lease=DAY), ("cache", name, "--ttl", "1h")

        def load():
            waiters = [self.start(*cache, *more, "--", "false") for more in ((), (), ("--try",))]
            self.assertIn("still loading", self.finish(waiters.pop(), 75))
            harness.wait_until(lambda: value.inspect().waiters == 2, "the waiters")
            waiters[1].terminate()
            self.finish(waiters[1], 128 + signal.SIGTERM)
            self.patient = waiters[0]
            return "loaded"

        value.get(load)
        self.assertEqual(self.finish(self.patient), "loaded")

    def test_a_waiter_that_may_not_block_says_so_instead_of_spinning(self):
        name, admin = self.name(), self.node.client()
        admin.execute_command("ACL", "SETUSER", name, "on", ">secret", "~*", "+@all", "-blpop")
        url = self.node.url().replace("//", f"//{name}:secret@")
        value = coterie.CachedValue(self.client(), name, DAY, lease=DAY)
        self.assertIn(b"NOPERM", value.get(lambda: self.coterie("cache", name, "--ttl", "1h", "--url", url, "--", "true", code=77)))

    def test_mistakes_are_explained(self):
        for arguments, words in [((), "--show"), (("--", "true"), "--ttl"), (("--ttl", "0", "--", "true"), "at least"), (("--show", "--invalidate"), "one of")]:
            self.assertIn(words, self.coterie("cache", "a", *arguments, code=64))
