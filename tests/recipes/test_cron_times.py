"""When a cron expression fires: the Lua functions against a clock that is stepped through with Python's zoneinfo.

With the argument --all-zones, it checks every zone of this machine in more years, which takes minutes.
"""

import datetime
import io
import pathlib
import random
import struct
import sys
import zoneinfo

from base import RecipeTest, coterie
from coterie.objects import Object, library

UTC = datetime.timezone.utc
DAY, STEP = 86400, 900  # all offsets of these years are multiples of a quarter of an hour
ZONES = ["Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Europe/Dublin", "Africa/Casablanca", "America/Santiago", "Pacific/Chatham",
         "Pacific/Apia", "America/Nuuk", "Antarctica/Troll", "Asia/Kathmandu", "Asia/Gaza", "America/Havana", "Africa/Cairo"]
YEARS = [2011, 2027, 2038]  # Samoa skipped a day in 2011, and the tables of most zones end in 2037
# The expression, whether its time is fixed, and what it means.
EXPRESSIONS = [
    ("30 2 * * *", True, lambda t: (t.hour, t.minute) == (2, 30)),
    ("@daily", True, lambda t: (t.hour, t.minute) == (0, 0)),
    ("15,45 0-3,23 * * *", True, lambda t: t.minute in (15, 45) and t.hour in (0, 1, 2, 3, 23)),
    ("0 1-3 * * fri-sun", True, lambda t: t.minute == 0 and 1 <= t.hour <= 3 and t.weekday() >= 4),
    ("*/15 2 * * *", False, lambda t: t.hour == 2),
    ("30 * * * *", False, lambda t: t.minute == 30),
    ("0 */2 * * *", False, lambda t: t.minute == 0 and t.hour % 2 == 0),
]


def seconds(text):
    return int(datetime.datetime.fromisoformat(text).timestamp())


def zone_file(name):
    return next(path for folder in zoneinfo.TZPATH if (path := pathlib.Path(folder, name)).exists()).read_bytes()


def file_of_rule(rule):
    """A TZif file without a table."""
    block = b"TZif3" + bytes(15) + struct.pack(">6I", 0, 0, 0, 0, 1, 4) + bytes(6) + b"UTC\0"
    return block + block + b"\n" + rule.encode() + b"\n"


def local_seconds(zone, time):
    return time + int(datetime.datetime.fromtimestamp(time, zone).utcoffset().total_seconds())


def stepped_clock(zone, first, last):
    """Pairs of a time and what the local clock shows: at each quarter of an hour, and at the minute of a change. Also returns the time of that change."""
    clock, change = [(first, local_seconds(zone, first))], first + DAY
    for time in range(first + STEP, last + 1, STEP):
        shown = local_seconds(zone, time)
        if shown - clock[-1][1] != STEP:
            change = next(minute for minute in range(time - STEP, time + 1, 60) if local_seconds(zone, minute) - minute == shown - time)
            clock += [(change, shown - time + change)] if change < time else []
        clock.append((time, shown))
    return clock, change


def readings(clock, is_fixed):
    """Pairs of a time and a local time that counts then. A fixed time counts when the local clock first gets to it or past it."""
    furthest = clock[0][1]
    for time, shown in clock[1:]:
        for local in range(furthest - furthest % STEP + STEP, shown + 1, STEP) if is_fixed else [shown] if shown % STEP == 0 else []:
            yield time, datetime.datetime.fromtimestamp(local, UTC)
        furthest = max(furthest, shown)


class CronTimes(RecipeTest):
    def setUp(self):
        self.cluster_client = self.client()
        self.functions = Object(self.cluster_client, library("schedule"), b"coterie:queue:{unused}")

    def runs(self, expression, after, count, rules="UTC0"):
        rows = self.cluster_client.run(self.functions.look("preview", expression, "ZONE", "any", "RULES", rules, "AFTER", after * 1000, "COUNT", count))
        return [row[0] // 1000 for row in rows]

    def refusal(self, expression, rules="UTC0"):
        with self.assertRaises(coterie.ReplyError) as caught:
            self.runs(expression, seconds("2030-01-01T00:00Z"), 1, rules)
        self.assertEqual(caught.exception.code, "INVALID", caught.exception)
        return str(caught.exception)

    def compare_year(self, name, rules, year):
        """Around each clock change, and around New Year. Returns the number of changes."""
        zone, first = zoneinfo.ZoneInfo.from_file(io.BytesIO(rules)), seconds(f"{year}-01-01T00:00Z")
        days = range(first, first + 366 * DAY, DAY)
        changes = [day for day in days if local_seconds(zone, day + DAY) - local_seconds(zone, day) != DAY]
        for day in [first, *changes]:
            clock, change = stepped_clock(zone, day - DAY, day + 2 * DAY)
            counted = {is_fixed: list(readings(clock, is_fixed)) for is_fixed in (False, True)}
            for expression, is_fixed, matches in EXPRESSIONS:
                expected = sorted({time for time, local in counted[is_fixed] if matches(local)})
                # The second start lies within the change: a schedule may be added at any moment.
                for after in clock[0][0], change + random.choice([-1, 0, 1, STEP, 3 * STEP]):
                    later = [run for run in expected if run > after]
                    found = [run for run in self.runs(expression, after, len(later) + 1, rules) if run <= clock[-1][0]]
                    self.assertEqual(found, later, f"{expression} in {name} after {after}")
        return len(changes)

    def test_zones_agree_with_zoneinfo(self):
        random.seed(1)
        changes = sum(self.compare_year(name, zone_file(name), year) for name in ZONES for year in YEARS)
        self.assertGreater(changes, 50)

    def test_rare_forms_of_posix_rules(self):
        random.seed(2)
        for rule in "AAA3BBB,J70/0,J300/25", "<+0330>-3:30<+0430>,M2.5.3/-2,M11.1.0/50", "AAA-1BBB-3,M10.1.6/1:15,M4.5.0":
            self.assertEqual(self.compare_year(rule, file_of_rule(rule), 2032), 2)
        new_year = seconds("2032-01-01T00:00Z")
        self.assertEqual(self.runs("30 0 * * *", new_year, 2, "EST5EDT,0/0,J365/25"), [new_year + 16200, new_year + 16200 + DAY], "summer time all year")
        self.assertEqual(self.runs("0 12 * * *", seconds("2032-02-28T00:00Z"), 2, "AAA0BBB,59,300"),
                         [seconds("2032-02-28T12:00Z"), seconds("2032-02-29T11:00Z")], "days without J count from 0, and include the leap day")

    def test_both_clock_changes(self):
        berlin = zone_file("Europe/Berlin")
        for expression, after, expected in [
            ("30 2 * * *", "2031-03-29T12:00Z", ["2031-03-30T03:00+02:00", "2031-03-31T02:30+02:00"]),
            ("30 2 * * *", "2031-10-25T12:00Z", ["2031-10-26T02:30+02:00", "2031-10-27T02:30+01:00"]),
            ("30 2 * * *", "2031-10-26T02:10+01:00", ["2031-10-27T02:30+01:00", "2031-10-28T02:30+01:00"]),
            ("30 * * * *", "2031-03-30T01:00+01:00", ["2031-03-30T01:30+01:00", "2031-03-30T03:30+02:00"]),
            ("30 * * * *", "2031-10-26T02:00+02:00", ["2031-10-26T02:30+02:00", "2031-10-26T02:30+01:00"]),
        ]:
            self.assertEqual(self.runs(expression, seconds(after), 2, berlin), [seconds(text) for text in expected], expression)

    def test_fields_mean_what_crontab_says(self):
        start = seconds("2031-01-01T00:00Z")
        for expression, matches in [
            ("0 0 1,15 * 5", lambda t: t.day in (1, 15) or t.weekday() == 4),
            ("0 0 */2 * MON", lambda t: t.day % 2 == 1 and t.weekday() == 0),
            ("0 0 1-7 * */7", lambda t: t.day <= 7 and t.weekday() == 6),
            ("0 0 31 * *", lambda t: t.day == 31),
            ("0 0 30 2 1", lambda t: t.month == 2 and t.weekday() == 0),
            ("0 0 2-20/6,29 feb-Dec/5 *", lambda t: t.day in (2, 8, 14, 20, 29) and t.month in (2, 7, 12)),
            ("00 00 * * 7", lambda t: t.weekday() == 6),
            ("0 0 * * sat-sun", lambda t: t.weekday() >= 5),
            ("0 0 * * 0-0", lambda t: t.weekday() == 6),
            (" 0\t0  * * 1-5\r\n", lambda t: t.weekday() < 5),
            ("@weekly", lambda t: t.weekday() == 6),
            ("@monthly", lambda t: t.day == 1),
            ("@YEARLY", lambda t: (t.month, t.day) == (1, 1)),
        ]:
            expected = [day for day in range(start, start + 800 * DAY, DAY) if matches(datetime.datetime.fromtimestamp(day, UTC))]
            self.assertEqual(self.runs(expression, start - 1, len(expected)), expected, expression)
        self.assertEqual(self.runs("10-59/20 59 23 * * *", start, 4), [start + DAY - 50, start + DAY - 30, start + DAY - 10, start + 2 * DAY - 50])
        self.assertEqual(self.runs("@hourly", start, 2), [start + 3600, start + 7200])

    def test_the_rarest_date_is_found(self):
        self.assertEqual(self.runs("0 0 29 2 */7", seconds("2088-03-01T00:00Z"), 1, zone_file("Europe/Berlin")), [seconds("2128-02-29T00:00+01:00")])

    def test_a_wrong_expression_is_explained(self):
        for expression, words in [
            ("", "has 0"), ("* * * *", "has 4"), ("* * * * * * *", "has 7"), ("@reboot", "@hourly"), ("x" * 1001, "1000 bytes"),
            ("60 * * * * *", "second field has '60'"), ("60 * * * *", "minute field has '60'"), ("* 24 * * *", "hour field has '24'"),
            ("* * 0 * *", "day of month field has '0'"), ("* * L * *", "day of month field"), ("* * ? * *", "day of month field"),
            ("* * * 13 *", "month field has '13'"), ("* * * mon *", "jan feb"), ("* * * * 8", "day of week field has '8'"), ("* * * * 1#2", "day of week"),
            ("*/0 * * * *", "step"), ("*/90 * * * *", "step"), ("*/ * * * *", "step"), ("5/10 * * * *", "such as 5-59"), ("* 22-2 * * *", "backwards"),
            ("1,,2 * * * *", "minute field has ''"), ("1, * * * *", "minute"), ("-1 * * * *", "minute"), ("1e1 * * * *", "minute"), ("1-2-3 * * * *", "minute"),
            (b"\xff\x00\x1b * * * *", "has '???'"), ("0 0 30 2 *", "never fires"), ("0 0 31 4,6 *", "never fires"),
        ]:
            self.assertIn(words, self.refusal(expression), expression)
        self.assertIn("clock changes", self.refusal("* 2 25-31 3 */7", zone_file("Europe/Berlin")))

    def test_damaged_rules_are_refused_or_harmless(self):
        rules = zone_file("Africa/Casablanca")
        for wrong in b"", b"TZif", b"Europe/Berlin", b"CET-1CEST", b"CET-1CEST,M13.1.0,M3.1.0", b"CET", rules[:-1], rules[:900], rules + bytes(70000):
            self.assertIn("rules of the time zone", self.refusal("@daily", wrong), wrong[:30])
        choose = random.Random(3)
        for _ in range(200):
            damaged = bytearray(rules)
            for _ in range(3):
                damaged[choose.randrange(len(rules))] = choose.randrange(256)
            try:
                runs = self.runs("30 2 * * *", seconds("2030-01-01T00:00Z"), 20, bytes(damaged))
                self.assertEqual(runs, sorted(set(runs)))
            except coterie.ReplyError as error:
                self.assertEqual(error.code, "INVALID", error)


if __name__ == "__main__":
    if "--all-zones" in sys.argv:
        sys.argv.remove("--all-zones")
        ZONES, YEARS = sorted({zone_file(name): name for name in zoneinfo.available_timezones()}.values()), [2011, 2027, 2038, 2060]
