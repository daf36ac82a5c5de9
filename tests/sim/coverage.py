"""coverage.py BUILD LLVM_VERSION FLAG...: runs `coterie sim FLAG...` on all cores, and reports which lines of the server it has executed."""

import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys

SOURCE = pathlib.Path(__file__).resolve().parents[2]
MODULES = ("raft", "log", "journal", "state", "node", "shard", "host", "connection")  # those that CMakeLists.txt instruments
# Nothing should execute a planted bug or a failed assertion.
NEVER_MEANT = re.compile(r"COTERIE_(MUTANT|UNREACHABLE)")


def run_campaign(program, folder, flags):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    jobs = [] if {"--jobs", "--seed", "--scenario"} & set(flags) else ["--jobs", str(len(os.sched_getaffinity(0)))]
    code = subprocess.run([program, "sim", *flags, *jobs], env={**os.environ, "LLVM_PROFILE_FILE": str(folder / "%m.profraw")}).returncode
    if code not in (0, 1):
        sys.exit("the campaign has not ended normally, see above")
    return code


def executed_lines(lcov):
    """For each source of the modules: whether each of its lines with code was executed."""
    sources = collections.defaultdict(dict)
    for record in lcov.split("end_of_record"):
        if name := re.search(rf"^SF:.*(coterie/server/({'|'.join(MODULES)})/.*)", record, re.M):
            if not re.search(r"/testing/|_for_test|lone_machine", name[0]):
                sources[name[1]].update((int(line), count != "0") for line, count in re.findall(r"^DA:(\d+),(\d+)", record, re.M))
    return sources


def gaps_in(name, lines):
    """The runs of lines that were never executed, each as a list of numbers."""
    text, gaps = (SOURCE / name).read_text().splitlines(), [[]]
    for number in sorted(lines):
        gaps.append([]) if lines[number] else gaps[-1].append(number)
    return [gap for gap in gaps if gap and not NEVER_MEANT.search(" ".join(text[max(gap[0] - 2, 0):gap[0]]))]


def main(build, version, *flags):
    program, folder = pathlib.Path(build, "coterie-tools"), pathlib.Path(build, "profiles")
    code = run_campaign(program, folder, flags)
    subprocess.run([f"llvm-profdata-{version}", "merge", "-o", folder / "all", *folder.glob("*.profraw")], check=True)
    sources = executed_lines(subprocess.check_output([f"llvm-cov-{version}", "export", "-format=lcov", f"-instr-profile={folder}/all", program], text=True))
    gaps = sorted(((name, gap) for name, lines in sources.items() for gap in gaps_in(name, lines)), key=lambda one: -len(one[1]))
    report = pathlib.Path(build, "never-executed.txt")
    report.write_text("".join(f"{len(gap)}\t{name}:{gap[0]}-{gap[-1]}\n" for name, gap in gaps))
    print()
    for module in MODULES:
        executed = sum(sum(lines.values()) for name, lines in sources.items() if name.startswith(f"coterie/server/{module}/"))
        missed = sum(len(gap) for name, gap in gaps if name.startswith(f"coterie/server/{module}/"))
        print(f"{module:11}{100 * executed / max(executed + missed, 1):5.1f} % of {executed + missed} lines")
    print(f"{report} lists the lines that were never executed, the longest runs first.")
    return code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
