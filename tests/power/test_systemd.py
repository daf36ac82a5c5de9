"""Boots systemd with cgroup v2 in the emulated machine, and runs inside/under_systemd.py there. Arguments select its tests, as for unittest."""

import pathlib
import shlex
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))

import guest  # noqa: E402
import systemd_guest  # noqa: E402
from harness import BINARY  # noqa: E402

PATIENCE_S = 1700


def main():
    try:
        systemd_guest.prepare()
    except guest.Unavailable as reason:
        print(f"skipped: {reason}")
        return 77
    with tempfile.TemporaryDirectory(prefix="coterie-systemd-") as folder, systemd_guest.booted(BINARY, pathlib.Path(folder)) as machine:
        tests = machine.start(f"COTERIE_BINARY=/usr/local/bin/coterie python3 /tests/under_systemd.py -v {shlex.join(sys.argv[1:])}")
        try:
            return tests.wait(PATIENCE_S)
        finally:
            print(tests.output, machine.console.read_text(errors="replace")[-3000:] if tests.status != 0 else "")


if __name__ == "__main__":
    sys.exit(main())
