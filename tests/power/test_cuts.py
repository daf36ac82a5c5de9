"""Cuts the power of an emulated machine with three nodes, and checks every acknowledged write.

Without --cuts, this runs two short tests. See docs/internals/testing/power-cuts.md.
"""

import argparse
import collections
import contextlib
import itertools
import pathlib
import random
import shutil
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))

import guest  # noqa: E402
from campaign import FILE_SYSTEMS, Campaign  # noqa: E402
from disks import SECTOR_BYTES, WIDE_SECTOR_BYTES  # noqa: E402
from harness import BINARY  # noqa: E402
from ledger import Violation  # noqa: E402
from machine import save_image  # noqa: E402
from scenarios import SCENARIOS  # noqa: E402

EXIT_SKIPPED = 77


@contextlib.contextmanager
def new_campaign(image, scenario, file_system, seed=1, syncs=True, sector_bytes=WIDE_SECTOR_BYTES):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-power-"))
    try:
        with contextlib.closing(Campaign(image, folder, SCENARIOS[scenario], file_system, seed, syncs, sector_bytes)) as campaign:
            yield campaign
    except BaseException:
        print(f"{scenario} on {file_system}: the disks and the log are kept in {folder}", file=sys.stderr)
        raise
    shutil.rmtree(folder)


class Cuts(unittest.TestCase):
    image = None

    def test_a_cut_during_a_key_rotation_loses_nothing(self):
        with new_campaign(self.image, "encryption", "xfs") as campaign:
            campaign.cut("middle", survival=0)
            campaign.check()
            self.assertGreater(campaign.scenario.ledger.acknowledged, 0)

    def test_a_server_that_never_syncs_loses_writes(self):
        with new_campaign(self.image, "log", "ext4", syncs=False) as campaign, self.assertRaisesRegex(Violation, "has lost .* acknowledged writes"):
            for _ in range(5):  # the file system may happen to flush just before a cut
                campaign.cut("end", survival=0)


def run_campaigns(image, options):
    print(f"seed {options.seed}, {guest.kernel().name}", flush=True)
    pairs = list(itertools.product(options.scenario or SCENARIOS, options.file_system or FILE_SYSTEMS))
    for place, (scenario, file_system) in enumerate(pairs[:options.cuts]):
        cuts = len(range(place, options.cuts, len(pairs)))
        with new_campaign(image, scenario, file_system, options.seed, not options.never_sync, options.sector_bytes) as campaign:
            aims = campaign.rng.choices(["start", "middle", "end"], [2, 5, 3], k=cuts)
            moments = collections.Counter(map(campaign.cut, aims))
            campaign.check()
            print(f"{scenario} on {file_system}: {cuts} cuts, {campaign.sectors_lost} sectors forgotten, {campaign.scenario.ledger.acknowledged} writes checked"
                  f" ({', '.join(f'{count} {moment}' for moment, count in moments.most_common())})", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cuts", type=int, help="run this many cuts, spread over the scenarios and file systems")
    parser.add_argument("--scenario", action="append", choices=SCENARIOS, help="only this one; may be repeated")
    parser.add_argument("--file-system", action="append", choices=FILE_SYSTEMS, help="only this one")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="fixes the random choices, but not the timing")
    parser.add_argument("--sector-bytes", type=int, choices=[SECTOR_BYTES, WIDE_SECTOR_BYTES], default=WIDE_SECTOR_BYTES, help="of the disks, physically")
    parser.add_argument("--never-sync", action="store_true", help="skip the nodes' syncs, so that the campaign must fail")
    options = parser.parse_args()
    if sys.argv[1:] and (options.cuts or 0) < 1:
        parser.error("a campaign needs --cuts with a number from 1 on")
    try:
        guest.prepare()
    except guest.Unavailable as reason:
        print(f"skipped: {reason}")
        sys.exit(EXIT_SKIPPED)
    with tempfile.TemporaryDirectory(prefix="coterie-image-") as folder:
        Cuts.image = pathlib.Path(folder)
        save_image(BINARY, Cuts.image)
        if options.cuts:
            run_campaigns(Cuts.image, options)
        else:
            unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
