"""The work of the compiler for README's two commands stays within a budget that does not depend on the machine. It runs in the build's folder."""

import pathlib
import re
import subprocess
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
# About seconds of one core, fitted to the times of single units (docs/decisions/0070-build-time.md).
COST_OF_UNIT, COST_OF_HEADER = 1, 8
COST_OF_MEGABYTE = {"optimized": 72, "unoptimized": 9}
ADVICE = "Make the build cheaper rather than raise the budget: docs/decisions/0070-build-time.md says how"


def objects_of(target):
    """Whether each is optimized. The course is left out, since only a folder that has built it before links it."""
    objects = {}
    for command in subprocess.check_output(["ninja", "-t", "commands", target], text=True).splitlines():
        output = re.search(r" -o (\S+\.(?:o|pch)) -c ", command)
        if output and not re.search("/(course|plot)/", output[1]):
            objects[output[1]] = "unoptimized" if re.findall(r" -O(\w)", command)[-1] == "0" else "optimized"
    return objects


def cost_of(objects):
    units = [name for name in objects if name.endswith(".o")]
    rows = [line.split() for line in subprocess.check_output(["size", *units], text=True).splitlines()[1:]]
    code = sum(int(text) / 1e6 * COST_OF_MEGABYTE[objects[name]] for text, *_, name in rows)
    return round(code + len(units) * COST_OF_UNIT + (len(objects) - len(units)) * COST_OF_HEADER)


class BuildBudget(unittest.TestCase):
    def check(self, objects, budget):
        cost = cost_of(objects)
        print(f"{cost} of {budget}")
        self.assertLessEqual(cost, budget, ADVICE)
        self.assertGreater(cost, budget * 0.8, "The build has become cheaper: lower the budget, so that it stays so")

    def test_the_first_start(self):
        self.check(objects_of("coterie"), 625)

    def test_what_the_tests_add(self):
        self.check(dict(objects_of("tier_server").items() - objects_of("coterie").items()), 895)

    def test_no_hot_source_has_been_moved_away(self):
        listed = (SOURCE / "cmake/hot_sources.txt").read_text().splitlines()[1:]
        self.assertEqual([name for name in listed if not (SOURCE / name).exists()], [], "Correct the paths, or run ./dev bench hot_sources")


if __name__ == "__main__":
    unittest.main(verbosity=2)
