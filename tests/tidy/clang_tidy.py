#!/usr/bin/env python3
"""clang_tidy.py [--all] [--green COMMIT] [--minutes N] BUILD SOURCE...: runs clang-tidy over the sources that it has not passed as they are now.

A source is passed by its code, that of the project's headers that it includes, its compiler flags in BUILD/compile_commands.json, and
.clang-tidy. Comments do not count, but for those that speak to clang-tidy (NOLINT), nor do the folders of headers. What has passed is remembered in
~/.cache/coterie/clang-tidy as an empty file named by the hash of all of these, for 90 days after its last use, for every clone. Headers of
the system are not looked at: --all looks at everything again.

A machine that remembers nothing starts from --green, a commit that has passed: sources are left out whose code, headers and .clang-tidy are
as they were there.

Most of the time goes into headers. So sources of which only the headers have changed since that commit are joined into batches, and are
looked at singly only if their batch fails. After --minutes, batches are left to a later run, but every changed source and header is still
looked at. It prints the findings, and exits with code 1 if there are any.
"""

import argparse
import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time

TIDY = os.environ.get("CLANG_TIDY", "clang-tidy-22")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "coterie" / "clang-tidy"
KEPT_S = 90 * 24 * 3600
BATCH_SOURCES = 16
JOIN_TESTS = pathlib.Path(__file__).resolve().parents[2] / "cmake" / "join_tests"
INCLUDE = re.compile(rb'^\s*#\s*include\s*"([^"]+)"', re.MULTILINE)
# On a line of its own, or behind code and two blanks, as the formatter leaves it, and not within a string.
COMMENT = re.compile(rb"^\s*//(?!.*NOLINT).*$|  //(?!.*NOLINT)[^\"\n]*$", re.MULTILINE)


@functools.cache
def code_hash(path):
    """A header that moves to another folder does not change the code that includes it."""
    code = COMMENT.sub(b"", path.read_bytes())
    headers = sorted(name.rpartition(b"/")[2] for name in INCLUDE.findall(code))
    lines = [line.strip() for line in INCLUDE.sub(b"", code).splitlines() if line.strip()]
    return hashlib.sha256(b"\n".join(headers + lines)).hexdigest()


@functools.cache
def direct_includes(path, root):
    """The project's headers: named from its root, or beside the file that includes them."""
    names = [name.decode() for name in INCLUDE.findall(path.read_bytes())]
    found = (next((p for p in (root / name, path.parent / name) if p.is_file()), None) for name in names)
    return [header for header in found if header]


def all_includes(source, root):
    seen, todo = {source}, [source]
    while todo:
        new = set(direct_includes(todo.pop(), root)) - seen
        seen |= new
        todo += new
    return sorted(seen)


def commands_by_source(build):
    commands = json.loads((build / "compile_commands.json").read_text())
    return {pathlib.Path(one["directory"], one["file"]).resolve(): one["command"] for one in commands}


def key_of(source, root, flags, common):
    parts = [common, flags, *(f"{path.relative_to(root)} {code_hash(path)}" for path in all_includes(source, root))]
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()


def unchanged_since(commit, sources, root):
    """Those that are unchanged with their headers, and the files that are by themselves. None if git lacks that commit, as in a shallow clone."""
    archive = subprocess.run(["git", "archive", commit], cwd=root, capture_output=True)
    if archive.returncode != 0:
        print(f"clang-tidy: the commit {commit} is not here, so nothing counts as passed by it", file=sys.stderr)
        return set(), set()
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)

        def key_in(tree, source):
            path = tree / source.relative_to(root)
            return path.is_file() and key_of(path, tree, "", (tree / ".clang-tidy").read_text())

        def has_same_code(source):
            path = folder / source.relative_to(root)
            return path.is_file() and code_hash(path) == code_hash(source)

        files = {path for source in sources for path in all_includes(source, root)}
        return {source for source in sources if key_in(pathlib.Path(folder), source) == key_in(root, source)}, set(filter(has_same_code, files))


def flags_of(command):
    """What the sources of one library have in common."""
    return tuple(shlex.split(command.rpartition(" -o ")[0])[1:])


def batches_of(sources, commands):
    alike = collections.defaultdict(list)
    for source in sorted(sources):
        target = re.search(r"[^/]*\.dir/", commands[source])
        alike[flags_of(commands[source]), target and target[0]].append(source)
    return [some[first:first + BATCH_SOURCES] for some in alike.values() for first in range(0, len(some), BATCH_SOURCES)]


def covering(batches, same_code, root):
    """Enough of them to contain all changed code."""
    seen, chosen = set(same_code), []
    for batch in batches:
        if new := {path for source in batch for path in all_includes(source, root)} - seen:
            seen |= new
            chosen.append(batch)
    return chosen


def text_in_batch(source):
    if source.name.endswith("_test.cc"):
        return subprocess.run([JOIN_TESTS, "/dev/stdout", source], capture_output=True, check=True).stdout
    return source.read_bytes()


def findings(*arguments):
    """None if there are none."""
    run = subprocess.run([*shlex.split(TIDY), "-quiet", *map(str, arguments)], capture_output=True, text=True)
    return run.stdout + (run.stderr if run.returncode else "") if run.returncode or " warning: " in run.stdout else None


def look_at(build, batch, commands):
    """The findings for each source."""
    if len(batch) > 1:
        with tempfile.TemporaryDirectory(dir=build) as folder:
            joined = pathlib.Path(folder, "batch.cc")
            # After a change of a macro, a header may be included again.
            joined.write_bytes(b"#define NEXT_SOURCE\n#undef NEXT_SOURCE\n".join(map(text_in_batch, batch)))
            if findings("--config-file=.clang-tidy", joined, "--", *flags_of(commands[batch[0]])) is None:
                return dict.fromkeys(batch)
    return {source: findings("-p", build, source) for source in batch}


def forget_the_old():
    for mark in CACHE.iterdir():
        if mark.stat().st_mtime < time.time() - KEPT_S:
            mark.unlink(missing_ok=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--all", action="store_true", help="look at what has passed before, too")
    parser.add_argument("--green", metavar="COMMIT", help="all sources have passed at this commit")
    parser.add_argument("--minutes", type=float, default=float("inf"), help="after which only changed code is looked at")
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("sources", type=pathlib.Path, nargs="+")
    given = parser.parse_args()
    root = pathlib.Path.cwd()
    CACHE.mkdir(parents=True, exist_ok=True)
    forget_the_old()
    commands = commands_by_source(given.build)
    version = subprocess.run([*shlex.split(TIDY), "--version"], capture_output=True, text=True, check=True).stdout
    common = version + (root / ".clang-tidy").read_text()
    keys = {(root / source).resolve(): None for source in given.sources}
    for source in keys:
        keys[source] = key_of(source, root, commands.get(source, "").replace(str(root), ""), common)  # so that all clones agree
    for key in keys.values():
        if (CACHE / key).exists():
            os.utime(CACHE / key)
    left = [source for source, key in keys.items() if given.all or not (CACHE / key).exists()]
    joinable, same_code = set(), set()
    if left and given.green and not given.all:
        unchanged, same_code = unchanged_since(given.green, left, root)
        left, joinable = sorted(set(left) - unchanged), (same_code - unchanged) & set(commands) & set(left)
    batches = [[source] for source in left if source not in joinable] + batches_of(joinable, commands)
    required, deadline = covering(batches, same_code, root), time.monotonic() + given.minutes * 60
    print(f"clang-tidy: {len(left)} of {len(keys)} sources have changed or were never passed", file=sys.stderr)

    def look_in_time(batch):
        return look_at(given.build, batch, commands) if batch in required or time.monotonic() < deadline else {}

    failed = done = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = [pool.submit(look_in_time, batch) for batch in batches]
        results = (result for run in concurrent.futures.as_completed(runs) for result in run.result().items())
        for done, (source, said) in enumerate(results, 1):
            if said is None:
                (CACHE / keys[source]).touch()
            else:
                failed += 1
                print(f"\r{said}", flush=True)
            if sys.stderr.isatty():
                print(f"\r{done} of {len(left)}", end="" if done < len(left) else "\n", file=sys.stderr, flush=True)
    if done < len(left):
        print(f"clang-tidy: NOT RUN, for lack of time, on {len(left) - done} sources whose own code is unchanged")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
