"""Runs programs, and those functions of ./dev that install and build. As in ./dev, a command that fails ends the program with its exit code."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import NoReturn

from tier_table import TIERS, expand

CORES = len(os.sched_getaffinity(0))
ENGINES = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "coterie/engines"  # for all checkouts
USAGE = 64


def say(text: str) -> None:
    print(f"\033[1m{text}\033[0m", file=sys.stderr)


def stop(text: str, code: int = 1) -> NoReturn:
    print(f"./dev: {text}", file=sys.stderr)
    sys.exit(code)


def run(*words: str, check: bool = True) -> bool:
    """Whether the command has succeeded."""
    code = subprocess.call(words, close_fds=False)
    if code and check:
        sys.exit(code if code > 0 else 128 - code)
    return code == 0


def output(*words: str) -> list[str]:
    return subprocess.check_output(words, text=True).splitlines()


def become(*words: str) -> NoReturn:
    os.execv(words[0], words)


def dev(script: str, *arguments: str, preset: str = "release", check: bool = True) -> bool:
    """Runs the script, followed by the arguments, with the functions and variables of ./dev."""
    return run("bash", "-c", f'source ./dev; preset=$0; {script} "$@"', preset, *arguments, check=check)


def variable(name: str) -> str:
    """The value of a variable of ./dev."""
    return output("bash", "-c", f"source ./dev; echo ${name}")[0]


def need(packages: str) -> None:
    """Installs Debian's packages. $NAME means the same as in the table of tiers."""
    dev(" ".join(["need", *expand(packages)]))


@contextlib.contextmanager
def locked(preset: str) -> Iterator[int]:
    """Holds the lock that the function `lock` of ./dev takes, and yields its descriptor."""
    os.makedirs(f"build/{preset}", exist_ok=True)
    held = os.open(f"build/{preset}", os.O_RDONLY)
    try:
        fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        say(f"Waiting for another build in build/{preset}")
        fcntl.flock(held, fcntl.LOCK_EX)
    try:
        yield held
    finally:
        os.close(held)


def install_engines(engines: dict[str, str]) -> None:
    if engines and not shutil.which("micromamba"):
        say("micromamba is not installed: the tests that need programs from conda-forge are skipped")
        return
    for folder, packages in engines.items():
        if not (ENGINES / folder / "bin").is_dir():
            say(f"Missing: {packages}, from conda-forge")
            if not run("micromamba", "create", "-q", "-y", "-p", str(ENGINES / folder), "-c", "conda-forge", *packages.split(), check=False):
                say("It could not be installed: its tests are skipped")


def prepare_tier(name: str) -> list[str]:
    """Installs what the tier needs beyond the packages of all tests, and returns its options for CMake."""
    tier = TIERS[name]
    need(tier.get("packages", ""))
    if tier.get("node"):
        dev("need_version node 26")
    install_engines(tier.get("engines", {}))
    return expand(tier.get("options", "")) + ([f"-DCOTERIE_ENGINES={ENGINES}"] if "engines" in tier else [])
