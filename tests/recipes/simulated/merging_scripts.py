"""Writes the C++ source that defines what merging_scripts.h declares. The argument is its path."""

import pathlib
import sys

from coterie import merging

scripts = {"write": merging._WRITE, "add": merging._ADD, "remove": merging._REMOVE}
lines = [f'const char* const coterie::trial::merging_{name}_script = R"lua({script})lua";\n' for name, script in scripts.items()]
pathlib.Path(sys.argv[1]).write_text('#include "tests/recipes/simulated/merging_scripts.h"\n' + "".join(lines))
