"""The compression of frames between zones: ratio and speed on one core, for text (this project's manual), JSON records and random bytes."""

import argparse
import json
import os
import pathlib
import subprocess
import tempfile

from loads import output_of
from record import append, command_line
from tables import print_table

ROOT = pathlib.Path(__file__).parent.parent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mebibytes", type=int, default=256, help="of frames for each row")
    arguments = parser.parse_args()
    build = pathlib.Path(os.environ["COTERIE_BINARY"]).parent
    subprocess.run(["cmake", "--build", str(build), "--target", "frames_bench"], check=True, stdout=subprocess.DEVNULL)
    with tempfile.NamedTemporaryFile() as text:
        text.write(b"".join(page.read_bytes() for page in sorted((ROOT / "docs").rglob("*.md"))))
        text.flush()
        cases = [json.loads(line) for line in output_of(build / "frames_bench", text.name, arguments.mebibytes).splitlines()]
    print_table("Compressed frames", [["", "frame KiB", "ratio", "compress MB/s", "decompress MB/s"]] + [
        [case["data"], str(case["frame_bytes"] >> 10), f"{case['ratio']:.2f}", f"{case['compress_mb_per_s']:,}",
         f"{case['decompress_mb_per_s']:,}" if case["decompress_mb_per_s"] else "-"] for case in cases])
    append("frames", command_line("frames"), cases=cases)


if __name__ == "__main__":
    main()
