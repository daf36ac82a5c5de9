"""`run_part.py long FILE` runs the tests of FILE that harness.long_test marks, and `run_part.py quick FILE` runs all its others."""

import pathlib
import sys
import unittest


class PartLoader(unittest.TestLoader):
    def __init__(self, wants_long):
        super().__init__()
        self._wants_long = wants_long

    def getTestCaseNames(self, case):
        def is_long(name):
            return hasattr(case, "is_long") or hasattr(getattr(case, name), "is_long")

        return [name for name in super().getTestCaseNames(case) if is_long(name) == self._wants_long]


def main(part, file, *flags):
    path = pathlib.Path(file).resolve()
    sys.path.insert(0, str(path.parent))
    loader = PartLoader({"quick": False, "long": True}[part])
    result = unittest.main(path.stem, argv=[file, *flags], testLoader=loader, verbosity=2, exit=False).result
    if result.wasSuccessful() and not (result.testsRun or result.skipped):
        sys.exit(f"{file} has no {part} tests: CMakeLists.txt is the place to move a whole file to a tier")
    sys.exit(not result.wasSuccessful())


if __name__ == "__main__":
    main(*sys.argv[1:])
