"""The commands on a lab's page do what the page shows. In a block marked `console` a line `$ coterie ...` is run, and what follows
it, up to the next such line, is what it prints; a line `...` stands for any lines. Exit codes other than 0 are told as
`(exit code 1)`. With COTERIE_REWRITE=1 blocks without `...` are written anew, and in the others each stale line is replaced by the most
similar printed one: read the diff.

    test_readme.py COTERIE PAGE.md...
"""

import difflib
import itertools
import os
import re
import shlex
import subprocess
import sys
import tempfile

BLOCK = re.compile(r"^```console\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def commands(block):
    """Pairs of a command and the lines that it should print."""
    found = []
    for line in block.splitlines():
        if line.startswith("$ "):
            found.append((line[2:], []))
        elif found:
            found[-1][1].append(line)
    return found


def run(program, command, folder):
    words = shlex.split(command)
    assert words[0] == "coterie", f"only coterie can be run, not: {command}"
    done = subprocess.run([program, *words[1:]], capture_output=True, text=True, timeout=120, cwd=folder, stdin=subprocess.DEVNULL)
    # Standard error also tells how far a long run is; what is wrong is told there with an exit code of its own.
    lines = (done.stdout + (done.stderr if done.returncode >= 64 else "")).splitlines()
    return lines + ([f"(exit code {done.returncode})"] if done.returncode else [])


def matches(expected, printed):
    if not expected:
        return not printed
    if expected[0].strip() == "...":
        return any(matches(expected[1:], printed[skip:]) for skip in range(len(printed) + 1))
    return bool(printed) and expected[0].rstrip() == printed[0].rstrip() and matches(expected[1:], printed[1:])


def refreshed(expected, printed):
    """The excerpt `expected`, with each run of lines between two `...` replaced by the most similar run of `printed`."""
    lines, start = [], 0
    for gap, group in itertools.groupby(expected, key=lambda line: line.strip() == "..."):
        part = list(group)
        if not gap:
            similar = difflib.SequenceMatcher(None, b=" ".join(part).split(), autojunk=False)
            best = (0.5, 0, 0)  # what is less alike is left for the author
            for at in range(start, len(printed)):
                for end in range(at + 1, min(at + len(part) + 1, len(printed)) + 1):
                    similar.set_seq1(" ".join(printed[at:end]).split())
                    if printed[at].strip() and similar.ratio() > best[0]:
                        best = (similar.ratio(), at, end)
            if best[2]:
                part, start = printed[best[1]:best[2]], best[2]
        lines += part
    return lines


def check(program, path):
    with open(path, encoding="utf-8") as file:
        page = file.read()
    wrong, count = [], 0

    def one_block(block):
        nonlocal count
        shown = []
        with tempfile.TemporaryDirectory() as folder:
            for command, expected in commands(block.group(1)):
                count += 1
                printed = run(program, command, folder)
                if not matches(expected, printed):
                    wrong.append(f"{path}: $ {command}\n--- expected\n" + "\n".join(expected) + "\n--- printed\n" + "\n".join(printed))
                free = any(line.strip() == "..." for line in expected)
                if free and os.environ.get("COTERIE_REWRITE") and not matches(expected, printed):
                    expected = refreshed(expected, printed)
                shown += ["$ " + command] + (expected if free else printed)
        return "```console\n" + "".join(line.rstrip() + "\n" for line in shown) + "```"

    again = BLOCK.sub(one_block, page)
    if os.environ.get("COTERIE_REWRITE") and again != page:
        with open(path, "w", encoding="utf-8") as file:
            file.write(again)
    if count == 0:
        wrong.append(f"{path}: no command is shown")
    return count, wrong


def main():
    program, pages = os.path.abspath(sys.argv[1]), sys.argv[2:]
    count, wrong = 0, []
    for path in pages:
        ran, failures = check(program, path)
        count += ran
        wrong += failures
    print("\n\n".join(wrong) or f"{count} commands print what {len(pages)} pages show")
    sys.exit(1 if wrong else 0)


main()
