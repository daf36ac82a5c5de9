"""The emulated disk forgets what a real one may forget, and nothing else."""

import pathlib
import random
import tempfile
import unittest

from disks import SECTOR_BYTES, WIDE_SECTOR_BYTES, Disk, Supply


class Disks(unittest.TestCase):
    def outcomes(self, survival, *unflushed):
        """What two flushed sectors "aa" can hold after these writes and a cut. A letter stands for a sector."""
        disk = Disk(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "disk")
        self.addCleanup(disk.close)
        seen = set()
        for seed in range(500):
            disk.write(0, b"a" * 2 * SECTOR_BYTES)
            disk.flush()
            for letter in unflushed:
                disk.write(0, letter * 2 * SECTOR_BYTES)
                self.assertEqual(disk.read(0, 1), letter)
            disk.forget(random.Random(seed), survival)
            seen.add(disk.read(0, 2 * SECTOR_BYTES)[::SECTOR_BYTES].decode())
        return seen

    def test_only_what_was_flushed_is_sure_to_stay(self):
        self.assertEqual(self.outcomes(0, b"b", b"c"), {"aa"})

    def test_each_sector_may_hold_any_version_since_the_flush(self):
        self.assertEqual(self.outcomes(0.5, b"b", b"c"), {first + second for first in "abc" for second in "abc"})

    def test_a_write_into_part_of_a_physical_sector_endangers_all_of_it(self):
        disk = Disk(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "disk", WIDE_SECTOR_BYTES)
        self.addCleanup(disk.close)
        old = b"a" * WIDE_SECTOR_BYTES
        disk.write(0, old * 3)
        disk.flush()
        disk.write(0, b"b" * (WIDE_SECTOR_BYTES + SECTOR_BYTES))
        disk.forget(random.Random(1), 0)
        self.assertEqual([disk.read(i * len(old), len(old)) == old for i in range(3)], [True, False, True])

    def test_the_power_fails_at_the_chosen_flush(self):
        supply = Supply()
        supply.count_flush()
        supply.fail_after(2)
        for failed in False, False, True:
            supply.count_flush()
            self.assertEqual(supply.failed.is_set(), failed)


if __name__ == "__main__":
    unittest.main(verbosity=2)
