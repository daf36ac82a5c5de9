"""`./dev test`: builds modules or tiers, runs their tests with ctest, and counts the results."""

import collections
import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest.mock
from collections.abc import Iterator
from xml.etree import ElementTree

from shell import CORES, USAGE, dev, locked, need, prepare_tier, say, stop
from tier_table import TIERS

CTEST_FAILURE = 8
SANITIZERS = ("asan", "tsan")


def any_of(labels: list[str]) -> str:
    return f"^({'|'.join(labels)})$"


class TestRun:
    def __init__(self, for_ctest: list[str], unwanted_labels: list[str]) -> None:
        self.for_ctest = for_ctest
        self.unwanted_labels = unwanted_labels
        self.counts: collections.Counter[str] = collections.Counter()
        self.code = 0

    def modules(self, preset: str, names: list[str]) -> None:
        targets = [f"{name}_test" for name in names]
        with locked(preset):
            self.configure(preset, [])
            for name, target in zip(names, targets):
                if subprocess.run(["ninja", "-C", f"build/{preset}", "-t", "query", target], capture_output=True).returncode:
                    stop(f"no module '{name}' has tests: try state, connection or raft", USAGE)
            self.compile(preset, targets)
        self.ctest(preset, CORES, "-L", any_of(targets))

    def tiers(self, preset: str, names: list[str]) -> None:
        options = [option for name in TIERS if name in names for option in prepare_tier(name)]
        if "bugs" in names and preset != "release":
            say("Only the quick build has the planted bugs, so their tests are left out")
        with locked(preset):
            self.configure(preset, options)
            self.compile(preset, [f"tier_{name}" for name in names])
        only = [] if "server" in names else ["-L", any_of(names)]
        left_out = self.unwanted_labels + [name for name in TIERS if name not in names]
        # Each test with real nodes takes one of 40 blocks of ports. Those with the label e2e mostly wait, so several share a core.
        at_once = min(CORES * 5 // 2, 16)
        at_once = (at_once + 1) // 2 if preset in SANITIZERS else at_once
        self.ctest(preset, min(CORES, 24), *only, "-LE", any_of(["e2e", *left_out]))
        self.ctest(preset, at_once, *only, "-L", "^e2e$", "-LE", any_of(["none", *left_out]))

    @staticmethod
    def configure(preset: str, options: list[str]) -> None:
        # The course is a third of all sources, so it stays out of coterie-tools until something has needed it.
        has_course = os.path.exists(f"build/{preset}/modules/course/labs/libcoterie_labs.a")
        dev("configure -DCOTERIE_TESTS=ON", *([] if has_course else ["-DCOTERIE_LINK_COURSE=OFF"]), *options, preset=preset)

    @staticmethod
    def compile(preset: str, targets: list[str]) -> None:
        if not dev("compile", *targets, preset=preset, check=False):
            stop("the build failed, no test was run")

    def ctest(self, preset: str, jobs: int, *selection: str) -> None:
        folder = pathlib.Path("build", preset)
        results = folder.absolute() / f"test-results-{os.getpid()}.xml"
        results.unlink(missing_ok=True)
        command = ["ctest", "--test-dir", str(folder), f"-j{jobs}", "--output-on-failure", "--no-tests=ignore", "--output-junit", str(results),
                   *selection, *self.for_ctest]
        # The lists of tests are invalid while another command configures the folder, so the lock is held until the first test starts.
        with locked(preset) as held, subprocess.Popen(command, close_fds=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as ctest:
            for line in ctest.stdout or ():
                sys.stdout.buffer.write(line)
                sys.stdout.buffer.flush()
                if b" Start " in line:
                    fcntl.flock(held, fcntl.LOCK_UN)
        self.code = ctest.returncode or self.code
        if not results.exists():
            stop("the tests could not be listed", self.code)
        suite = ElementTree.parse(results).getroot()
        self.counts.update({name: int(suite.attrib[name]) for name in ("tests", "failures", "disabled", "skipped")})
        results.replace(folder / "test-results.xml")

    @contextlib.contextmanager
    def watched(self, preset: str) -> Iterator[None]:
        """Each report of a sanitizer is a failure, even from a node whose end no test has noticed."""
        if preset not in SANITIZERS:
            yield
            return
        reports = pathlib.Path("build", preset, "reports").absolute()
        shutil.rmtree(reports, ignore_errors=True)
        reports.mkdir(parents=True)
        common = f"log_path='{reports}/report':log_exe_name=1:print_stacktrace=1"
        options = {"ASAN_OPTIONS": f"{common}:detect_stack_use_after_return=1", "UBSAN_OPTIONS": common, "TSAN_OPTIONS": common}
        with unittest.mock.patch.dict(os.environ, options, COTERIE_SANITIZER=preset):
            yield
        for report in sorted(reports.glob("*")):
            text = report.read_text(errors="replace")
            if re.search("runtime error:|(ERROR|WARNING): [A-Za-z]+Sanitizer", text):
                say(str(report))
                print(*text.splitlines()[:60], sep="\n", flush=True)
                self.counts["reports"] += 1
                self.code = CTEST_FAILURE

    def finish(self) -> None:
        counts = self.counts
        passed, failed = counts["tests"] - counts["failures"] - counts["disabled"] - counts["skipped"], counts["failures"] + counts["reports"]
        if passed + failed + counts["skipped"] == 0:
            stop("no test matches", CTEST_FAILURE)
        print(f"\n{passed} passed, {failed} failed" + (f", {counts['skipped']} skipped" if counts["skipped"] else ""))
        sys.exit(self.code)


def test(words: list[str]) -> None:
    """The first word that is no option of ours, and all after it, are for ctest."""
    modules, tiers, unwanted_labels, preset, sanitizers = [], [], [], "release", False
    while words and not words[0].startswith("-"):
        modules.append(words.pop(0))
    while True:
        match words:
            case ["--all", *words]:
                tiers = list(TIERS)
            case ["--tier", "sanitizers", *words]:
                sanitizers = True
            case ["--tier", name, *rest] if name in TIERS:
                tiers, words = [*tiers, name], rest
            case ["--tier", *_]:
                stop(f"--tier takes one of: {' '.join(TIERS)} sanitizers", USAGE)
            case ["--with", "asan" | "tsan" as preset, *words]:
                pass
            case ["--with", *_]:
                stop("--with takes asan or tsan", USAGE)
            case ["--full", *words]:
                preset = "full"
            case ["--quick", *words]:
                unwanted_labels = ["slow"]
            case _:
                break
    need("$packages_build $test")
    os.environ["COTERIE_NO_BUILD"] = "1"
    run = TestRun(words, unwanted_labels)
    if modules:
        with run.watched(preset):
            run.modules(preset, modules)
    if tiers or not (modules or sanitizers):
        with run.watched(preset):
            run.tiers(preset, tiers or ["server"])
    for preset in SANITIZERS if sanitizers else ():
        with run.watched(preset):
            run.tiers(preset, ["server", "sweeps", "long", "recipes"])
    run.finish()
