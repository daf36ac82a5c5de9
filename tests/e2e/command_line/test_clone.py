"""In a clone, a subcommand builds its missing program. The clone here has the real ./dev and `coterie`, and scripts in place of the other programs."""

import os
import pathlib
import shutil
import tempfile
import unittest

from harness import BINARY, ROOT, in_threads, run_program

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(clone NONE)
add_custom_target(coterie)
foreach(name coterie-transfer coterie-tools)
  add_custom_command(OUTPUT ${name} COMMAND cp ${CMAKE_SOURCE_DIR}/cli/program ${name}.new COMMAND mv ${name}.new ${name} VERBATIM)
  add_custom_target(make_${name} DEPENDS ${name})
endforeach()
"""


@unittest.skipUnless(shutil.which("dpkg-query"), "./dev needs Debian or Ubuntu")
class Clone(unittest.TestCase):
    def setUp(self):
        self.elsewhere = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.elsewhere / "my clone"
        self.build = self.root / "build/release"
        for folder in ("cli", "coterie"):
            (self.root / folder).mkdir(parents=True)
        for name in ("dev", "CMakePresets.json"):
            shutil.copy(ROOT / name, self.root)
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        self.write_program('echo "$(basename "$0") $# $* in $PWD: $(cat)"; exit 3')
        self.build_server()
        shutil.copy(BINARY, self.build)

    def write_program(self, text):
        (self.root / "cli/program").write_text(f"#!/bin/sh\n{text}\n")
        (self.root / "cli/program").chmod(0o755)

    def build_server(self):
        run_program(self.root / "dev", "program", "coterie", code=0)

    def coterie(self, *words, **variables):
        environment = {name: value for name, value in os.environ.items() if name != "COTERIE_NO_BUILD"} | variables
        return run_program(self.build / "coterie", *words, cwd=self.elsewhere, env=environment, input="input")

    def test_the_subcommand_keeps_its_folder_words_input_output_and_exit_code(self):
        first, second = [self.coterie("backup", "a $b", "") for _ in range(2)]
        for run in (first, second):
            self.assertEqual((run.returncode, run.stdout), (3, f"coterie-transfer 3 backup a $b  in {self.elsewhere}: input\n"), run.stderr)
        self.assertIn("is built now", first.stderr)
        self.assertEqual(second.stderr, "")

    def test_only_the_course_builds_the_course(self):
        for subcommand, linked in (("sim", "OFF"), ("lab", "ON")):
            self.assertEqual(self.coterie(subcommand).returncode, 3)
            self.assertRegex((self.build / "CMakeCache.txt").read_text(), rf"COTERIE_LINK_COURSE:\w+={linked}")
            (self.build / "coterie-tools").unlink()

    def test_several_terminals_need_it_at_once(self):
        codes = []
        in_threads(4, lambda _: codes.append(self.coterie("import").returncode))
        self.assertEqual(codes, [3] * 4)

    def test_no_other_command_changes_the_options_of_a_build(self):
        """Each call of CMake and of Ninja finds the folder locked, from the first to the last."""
        tools, unlocked = self.elsewhere / "tools", self.elsewhere / "unlocked"
        tools.mkdir()
        for name in ("cmake", "ninja"):
            (tools / name).write_text(f'#!/bin/sh\nflock -n "{self.build}" touch "{unlocked}"\nexec {shutil.which(name)} "$@"\n')
            (tools / name).chmod(0o755)
        self.assertEqual(self.coterie("lab", PATH=f"{tools}:{os.environ['PATH']}").returncode, 3)
        self.assertFalse(unlocked.exists())
        self.build_server()
        self.assertRegex((self.build / "CMakeCache.txt").read_text(), r"COTERIE_LINK_COURSE:\w+=ON")

    def test_the_full_build_gets_programs_of_its_own(self):
        run_program(self.root / "dev", "program", "--full", "coterie", code=0)
        self.build = self.root / "build/full"
        shutil.copy(BINARY, self.build)
        self.assertEqual(self.coterie("backup").returncode, 3)
        self.assertEqual(list(self.root.glob("build/*/coterie-transfer")), [self.build / "coterie-transfer"])
        self.assertNotRegex((self.build / "CMakeCache.txt").read_text(), "COTERIE_(QUICK|MUTANTS)")

    def test_a_program_of_older_sources_is_not_used(self):
        self.coterie("backup")
        self.write_program("echo new")
        self.build_server()
        self.assertEqual(self.coterie("backup").stdout, "new\n")

    def test_a_failed_build_has_the_exit_code_of_a_missing_program(self):
        (self.root / "cli/program").unlink()
        failed = self.coterie("backup")
        self.assertEqual((failed.returncode, failed.stdout), (69, ""))
        self.assertIn("could not be built", failed.stderr)

    def test_building_can_be_switched_off(self):
        self.assertEqual(self.coterie("backup", COTERIE_NO_BUILD="1").returncode, 69)
        self.assertFalse((self.build / "coterie-transfer").exists())
