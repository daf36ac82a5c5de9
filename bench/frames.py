"""The compression of frames between zones: ratio and speed on one core, for text (this project's manual), JSON records and random bytes."""

import argparse
import tempfile

from harness import ROOT
from loads import cases_of
from record import append, command_line
from tables import print_table


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mebibytes", type=int, default=256, help="of frames for each row")
    arguments = parser.parse_args()
    with tempfile.NamedTemporaryFile() as text:
        text.write(b"".join(page.read_bytes() for page in sorted((ROOT / "docs").rglob("*.md"))))
        text.flush()
        cases = cases_of("frames_bench", text.name, arguments.mebibytes)
    print_table("Compressed frames", [["", "frame KiB", "ratio", "compress MB/s", "decompress MB/s"]] + [
        [case["data"], str(case["frame_bytes"] >> 10), f"{case['ratio']:.2f}", f"{case['compress_mb_per_s']:,}",
         f"{case['decompress_mb_per_s']:,}" if case["decompress_mb_per_s"] else "-"] for case in cases])
    append("frames", command_line("frames"), cases=cases)
