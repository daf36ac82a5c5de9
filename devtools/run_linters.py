"""`./dev fmt` and `./dev lint`."""

import glob
import os
import pathlib
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from shell import CORES, dev, locked, need, output, run, say, stop, variable

PACKAGES = "git clang-format-$format clang-tidy-$clang flake8 mypy python3-typeshed"
FIRST_RELEASE = "f364169"


def our_sources() -> list[str]:
    return sorted(path for folder in ("coterie", "cli", "tests", "bench", "examples") for ending in ("h", "cc")
                  for path in glob.glob(f"{folder}/**/*.{ending}", recursive=True))


def newer_files() -> list[str]:
    """Those that the first release did not have. All linters hold for them, also for tests."""
    if subprocess.run(["git", "cat-file", "-e", FIRST_RELEASE], capture_output=True).returncode:
        say("No history in this checkout: tests and Python are not linted")
        return []
    old = set(output("git", "ls-tree", "-r", "--name-only", FIRST_RELEASE))
    # Renames are followed commit by commit: a file that has both moved and grown would look new in a single comparison.
    renames = ["--name-status", "--find-renames", "-l0", "--diff-filter=R"]
    for line in output("git", "log", "--reverse", "--format=", *renames, f"{FIRST_RELEASE}..HEAD") + output("git", "diff", *renames, "HEAD"):
        _, before, after = line.split("\t")
        if before in old:
            old.add(after)
    return [path for path in output("git", "ls-files") if path not in old] + output("git", "ls-files", "--others", "--exclude-standard")


def clang_format(in_place: bool) -> bool:
    """Whether all is formatted now. The sources are laid out by clang-format 14. Other versions break some lines differently, so they only get
    the lines that have changed since the last commit."""
    version = variable("format")
    if version != "14":
        command = [f"git-clang-format-{version}", "--binary", f"clang-format-{version}", "--extensions", "h,cc", "--quiet"]
        code = subprocess.call([*command, "--force" if in_place else "--diff", "HEAD"])
        return code == 0 or (in_place and code == 1)  # 1: some lines were not formatted
    sources, options = our_sources(), ["-i"] if in_place else ["--dry-run", "-Werror", "--ferror-limit=1"]
    with ThreadPoolExecutor(CORES) as pool:
        return all(list(pool.map(lambda first: run("clang-format-14", *options, *sources[first:first + 200], check=False), range(0, len(sources), 200))))


def fmt() -> None:
    need(PACKAGES)
    sys.exit(0 if clang_format(in_place=True) else 1)


def lint(for_clang_tidy: list[str]) -> None:
    need(f"$packages_build $test {PACKAGES} $docs")  # mypy reads the types of the last
    unhappy = [] if clang_format(in_place=False) else ["the formatter (run ./dev fmt)"]

    def check(linter: str, command: list[str], files: list[str]) -> None:
        if files and not run(*command, *files, check=False):
            unhappy.append(linter)

    newer = newer_files()
    scripts = [path for path in newer if path.endswith(".py")]
    check("flake8", [sys.executable, "-m", "flake8", "--max-line-length", "160"], scripts)
    # The package is checked without exceptions. Its users find it through the link examples/coterie.
    mypy = [sys.executable, "-m", "mypy", "--strict", "--cache-dir", "build/mypy"]
    check("mypy, in the package", mypy, ["python/coterie"])
    check("mypy", [*mypy, "--allow-untyped-calls", "--ignore-missing-imports", "--follow-imports", "silent"],
          [path for path in scripts if not path.startswith(("tests/", "python/"))])
    dev("build tidy_test -DCOTERIE_TESTS=ON")
    check("the project's rules", ["build/release/tidy_test"], ["--gtest_brief=1"])
    product = {path for path in our_sources() if re.fullmatch(r"(coterie|cli)/.*(?<!_test)(?<!_fuzz)\.cc", path)}
    os.environ["CLANG_TIDY"] = os.environ.get("CLANG_TIDY") or f"clang-tidy-{variable('clang')}"
    with locked("lint"):
        dev('configure "${with_clang[@]}"', preset="lint")
        green = pathlib.Path(".ci/linted").read_text().strip()
        check("clang-tidy", [sys.executable, "tests/tidy/clang_tidy.py", "--green", green, *for_clang_tidy, "build/lint"],
              sorted(product | {path for path in newer if path.endswith(".cc")}))
    if unhappy:
        stop("\n  ".join(["see above for the findings of:", *unhappy]))
    print("lint: all good")
