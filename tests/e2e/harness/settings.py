"""Where the programs are, and how long the tests wait."""

import os
import pathlib

ROOT = (pathlib.Path(__file__) / "../../../..").resolve()  # not `parents`: the emulated machine has the harness two levels below /
BINARY = os.path.abspath(os.environ.get("COTERIE_BINARY", ROOT / "build/release/coterie"))
CLOCK_SHIM = os.environ.get("COTERIE_CLOCK_SHIM", "")
SHIM = os.environ.get("COTERIE_DISK_SHIM", "")
SANITIZER = os.environ.get("COTERIE_SANITIZER", "")
# With this variable, a node that a busy machine holds up causes no election: docs/internals/testing/real-time.md.
TOLERANT = "COTERIE_TOLERATED_SILENCE" in os.environ
LONGER_THAN_SILENCE_S = 7  # a leader that is silent for so long is replaced, with or without the variable
PATIENCE_S = 120.0 if SANITIZER else 90.0 if TOLERANT else 30.0
EXIT_REMOVED = 77
MIB = 1 << 20
