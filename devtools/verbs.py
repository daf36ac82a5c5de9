"""The verbs of ./dev that may need Python. ./dev installs it, and prints the comment above each verb as its help."""

import os
import pathlib
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import run_linters
import run_tests
from shell import CORES, USAGE, become, dev, locked, need, output, prepare_tier, run, say, stop, variable

FUZZ_PACKAGES = "$packages_build libclang-rt-$clang-dev llvm-$clang libgmock-dev"
BENCH_PACKAGES = "git python3-redis redis-server redis-tools etcd-server"


# test [MODULE... | --all | --tier NAME ...] [--full | --with asan | tsan] [--quick] [-R NAME] ...   build and test the server, some modules or other tiers
def verb_test(words: list[str]) -> None:
    run_tests.test(words)


# lint [--all]   check the format, the project's rules (tests/tidy), flake8, mypy and clang-tidy; --all: unchanged sources, too
def verb_lint(words: list[str]) -> None:
    run_linters.lint(words)


# fmt   format our C++ in place
def verb_fmt(_: list[str]) -> None:
    run_linters.fmt()


# docs   build the manual and the course as a site in build/site, which needs no network; compiles nothing
def verb_docs(words: list[str]) -> None:
    if words:
        stop("docs takes no arguments", USAGE)
    need("$docs")
    become(sys.executable, "-B", "dist/site/build_site.py", "build/site")


# build [PRESET]   build all of a preset: release (default), full, debug, asan, tsan, mutants
def verb_build(words: list[str]) -> None:
    need("$packages_build $test")
    dev("build all -DCOTERIE_TESTS=ON -DCOTERIE_LINK_COURSE=ON", preset=words[0] if words else "release")


# optimize   build build/optimized/coterie, which the packages contain: with link-time optimization, and guided by a profile of typical loads
def verb_optimize(_: list[str]) -> None:
    need("$packages_build python3-redis")
    folder = pathlib.Path("build/optimized")
    with locked("optimized"):
        say("Step 1 of 3: building a program that counts what it executes")
        dev("configure -DCOTERIE_PROFILE=generate; compile coterie", preset="optimized")
        say("Step 2 of 3: running typical loads on it, for about a minute")
        for counts in folder.rglob("*.gcda"):
            counts.unlink()
        run("env", f"COTERIE_BINARY={folder}/coterie", "bench/run", "training")
        if not any(folder.rglob("*.gcda")):
            stop("the loads have left no profile in build/optimized: is GCOV_PREFIX set?")
        say("Step 3 of 3: building the program again, guided by the counts")
        dev("configure -DCOTERIE_PROFILE=use; compile coterie", preset="optimized")


# package [wheel | plain]   make the Python wheel, the Debian packages, a tarball and the images, in build/packages; only the wheel; or all without `optimize`
def verb_package(words: list[str]) -> None:
    if words not in ([], ["wheel"], ["plain"]):
        stop("package takes wheel, plain, or nothing", USAGE)
    need("$package")
    run("dist/wheel", "build/packages")
    if words == ["wheel"]:
        return
    dev("build_programs course; build_wasm", preset="full")
    if not words:
        verb_optimize([])
    for command in ("dist/package", "dist/tarball", "dist/image", "dist/image --stand-in"):
        run(*command.split(), "build/full", "build/packages", f"build/{'full' if words else 'optimized'}/coterie")


# bench [--full] [profile | all | NAME] ...   build, and compare with Redis and etcd; or run another benchmark of bench/README.md
def verb_bench(words: list[str]) -> None:
    preset, program = "full" if "--full" in words else "release", "course"
    words = [word for word in words if word != "--full"]
    name = "".join(words[:1])
    runs_all = name == "all" or name.startswith("--record")
    if runs_all or name in ("mapreduce", "pipe", "spark"):
        need("$test time mawk" + (" $perf" if runs_all else ""))
        prepare_tier("data")
    elif name == "hot_sources":
        need(f"{BENCH_PACKAGES} $perf llvm")
        preset, program = "unoptimized", "coterie-tools"
    elif name in ("", "applications", "builds", "throughput", "profile") or name.startswith("-"):
        need(BENCH_PACKAGES + (" $perf" if name == "profile" else ""))
        program = "coterie"
    else:
        need("$test" + (" $browser" if name == "browser_labs" else ""))
    if runs_all or name == "queues":
        dev("need_version node 26")
    dev("build_programs", program, preset=preset)
    if preset != "release":
        os.environ["COTERIE_BINARY"] = f"build/{preset}/coterie"
    become("bench/run", *words)


def run_fuzzer(name: str, seconds: str) -> bool:
    """Prints one line, or the report of a failure."""
    corpus, log = f"build/fuzz/corpus/{name}", pathlib.Path(f"build/fuzz/{name}.log")
    os.makedirs(corpus, exist_ok=True)
    command = [f"build/fuzz/{name}", f"-max_total_time={seconds}", "-max_len=8192", "-timeout=30", "-print_funcs=0", f"-artifact_prefix=build/fuzz/{name}-"]
    inputs = filter(os.path.isdir, [corpus, f"tests/fuzz/examples/{name}", f"tests/fuzz/found/{name}"])
    with log.open("w") as file:
        code = subprocess.call([*command, *inputs], stdout=file, stderr=file, env=os.environ | {"UBSAN_OPTIONS": "print_stacktrace=1"})
    text = log.read_text(errors="replace")
    if code:
        report = [line for line in text.splitlines() if not re.match("#[0-9]|INFO|0x|Base64", line)]
        print("\n".join([f"{name}: FAILED, see {log}", *report[:25]]), flush=True)
    elif done := re.search(r"^#(\d+).DONE +cov: (\d+)", text, re.MULTILINE):
        print(f"{name}: passed {done[1]} inputs, which reached {done[2]} edges", flush=True)
    return code == 0


# fuzz [SECONDS [NAME...]]   give these fuzzers, or all, that many seconds each (60)
def verb_fuzz(words: list[str]) -> None:
    seconds, *names = words or ["60"]
    if not re.fullmatch("[1-9][0-9]*", seconds):
        stop("fuzz takes a number of seconds, and then names such as cron_fuzz", USAGE)
    need(FUZZ_PACKAGES)
    with locked("fuzz"):
        dev('configure "${with_clang[@]}"', preset="fuzz")
        known = [found[1] for line in output("ninja", "-C", "build/fuzz", "-t", "targets", "all") if (found := re.match(r"(\w*_fuzz): CXX_EXECUTABLE", line))]
        for name in names:
            if name not in known:
                stop(f"there is no fuzzer '{name}', only: {' '.join(known)}", USAGE)
        dev("compile", *(names or known), preset="fuzz")
    with ThreadPoolExecutor(CORES) as pool:
        if not all(list(pool.map(lambda name: run_fuzzer(name, seconds), names or known))):
            stop("a fuzzer has failed, see above")


# coverage [FLAG...]   run `coterie sim` with these flags (--everything), and report the lines of the server that it never executes
def verb_coverage(words: list[str]) -> None:
    need(FUZZ_PACKAGES)
    dev("build coterie-tools", preset="coverage")
    become(sys.executable, "-B", "tests/sim/coverage.py", "build/coverage", variable("clang"), *(words or ["--everything"]))


if __name__ == "__main__":
    # Ctrl-C and a closed pipe end this program as they end a script: without a traceback.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    globals()[f"verb_{sys.argv[1]}"](sys.argv[2:])
