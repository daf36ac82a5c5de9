"""Compiles transcript.cc and the state machine for ARM64, with Debian's cross compiler and its libraries for that processor."""

import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/power"))
from guest import CACHE, Unavailable, program, run  # noqa: E402

TRIPLE = "aarch64-linux-gnu"
ROOT = CACHE.with_name("arm64")
LIBRARIES = ROOT / "usr/lib" / TRIPLE
PACKAGES = "liblua5.1-0-dev nettle-dev libxxhash-dev libisal-dev libisal2 libre2-dev libssl-dev".split()
MODULES = "base server/hashing server/script server/state".split()
SOURCES_IN_A_UNIT = 60


def prepare():
    """Unpacks the libraries into the cache, unless they are there. apt gets lists of its own, so the host learns of no other architecture."""
    if platform.machine() != "x86_64":
        raise Unavailable("the host must be x86-64")
    for name in f"{TRIPLE}-g++", "qemu-aarch64", "apt-get":
        program(name)
    if ROOT.exists():
        return
    ROOT.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=ROOT.parent) as folder:
        os.makedirs(f"{folder}/lists/partial")
        apt = ["apt-get", "-oAPT::Architecture=arm64", "-oAPT::Architectures=arm64", "-oAcquire::Languages=none", f"-oDir::State::Lists={folder}/lists",
               f"-oDir::Cache={folder}", "-oDir::State::status=/dev/null"]
        try:
            run(*apt, "update")
            run(*apt, "download", *PACKAGES, cwd=folder)
        except AssertionError as failure:
            raise Unavailable(f"the libraries for ARM64 cannot be downloaded: {failure}") from None
        for archive in pathlib.Path(folder).glob("*.deb"):
            run("dpkg-deb", "--extract", archive, f"{folder}/unpacked")
        if not ROOT.exists():
            os.rename(f"{folder}/unpacked", ROOT)


def _units():
    yield [SOURCE / "tests/processors/transcript.cc"]
    for module in MODULES:
        sources = [path for path in sorted((SOURCE / "coterie" / module).rglob("*.cc")) if not path.stem.endswith(("_test", "_fuzz"))]
        for first in range(0, len(sources), SOURCES_IN_A_UNIT):
            yield sources[first:first + SOURCES_IN_A_UNIT]


def build(folder, optimization):
    """Returns the words that run the program."""
    folder.mkdir(exist_ok=True)
    run("cmake", f"-DLINKER={TRIPLE}-ld.bfd", f"-DNM={TRIPLE}-nm", f"-DARCHIVE={LIBRARIES}/liblua5.1.a", f"-DOBJECT={folder}/lua.o",
        "-P", SOURCE / "coterie/server/script/link_lua.cmake")
    flags = re.findall(r"-ffp-contract=\w+|-fsigned-char", (SOURCE / "cmake/flags.cmake").read_text())
    compiler = [*filter(shutil.which, ["ccache"]), f"{TRIPLE}-g++", "-std=c++23", "-w", optimization, *flags, "-DFMT_HEADER_ONLY", f"-I{SOURCE}",
                f"-I{ROOT}/usr/include", f"-I{ROOT}/usr/include/{TRIPLE}"]
    objects = ["lua.o"]
    for number, sources in enumerate(_units()):
        (folder / f"{number}.cc").write_text("".join(f'#include "{path.relative_to(SOURCE)}"\n' for path in sources))
        run(*compiler, "-c", f"{number}.cc", cwd=folder)
        objects.append(f"{number}.o")
    archives = [LIBRARIES / f"lib{name}.a" for name in ("nettle", "xxhash", "re2", "crypto")]
    run(f"{TRIPLE}-g++", *objects, *archives, LIBRARIES / "libisal.so.2", f"-Wl,-rpath,{LIBRARIES}", "-o", "transcript", cwd=folder)
    return ["qemu-aarch64", "-cpu", "cortex-a72", "-L", f"/usr/{TRIPLE}", folder / "transcript"]
