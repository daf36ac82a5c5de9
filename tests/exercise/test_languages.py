"""The starting points run as `start` says, each library works, and the pages show what the program does."""
import re
import shutil
import textwrap
import unittest

from judging import BUILD, EXERCISES, NODES, Case, solution


class Languages(Case):
    def test_starting_points_run_with_the_commands_that_are_printed(self):
        for language in "python", "javascript", "go", "c++":
            with self.subTest(language):
                told = self.shell(f"coterie exercise start lock --language {language} --dir 'my {language}'").stdout
                commands = [line for line in told.splitlines() if line.startswith("    ")]
                self.assertIn("acquire is not written yet", self.shell(" && ".join(commands) + " --seed 1", 1).stdout)

    def test_start_replaces_no_file(self):
        self.write("echo.py", "mine")
        self.assertIn("kept your echo.py", self.shell("coterie exercise start Echo").stdout)
        self.assertEqual((self.folder / "echo.py").read_text(), "mine")

    def test_libraries_send_the_same_messages_at_the_same_times(self):
        for file in [*NODES.glob("whole_library.*"), *EXERCISES.glob("lib/*.*")]:
            shutil.copy(file, self.folder)
        self.shell("go build -o go_node whole_library.go coterie_node.go")
        replies = set()
        for command in "python3 whole_library.py", "node whole_library.js", "./go_node", BUILD / "exercise_cpp_node":
            with self.subTest(command):
                self.assert_accepted(self.judge("unique-ids", command, "--seed 1 --log log --html page"))
                self.assertIn("is ready", (self.folder / "page").read_text())
                replies.add(tuple(re.findall(r'^ *(\S+ n\d) -> .*"id": ?"(.*?)"', (self.folder / "log").read_text(), re.M)))
        self.assertEqual(len(replies), 1)
        self.assertGreater(len(replies.pop()), 100)

    def test_javascript_is_told_of_real_timers_and_of_callbacks(self):
        shutil.copy(EXERCISES / "lib/coterie_node.js", self.folder)
        for mistake, advice in ("setTimeout(() => {}, 1)", "use node.after"), ("node.call('n1', 'ask', () => {}, {})", "returns a promise"):
            self.write("echo.js", f"const node = new (require('./coterie_node.js').Node)(); {mistake}; node.run();")
            self.assertIn(advice, self.shell("coterie exercise echo --run 'node echo.js'", 1).stdout)

    def test_the_node_on_the_page_of_the_protocol(self):
        page = (EXERCISES.parents[2] / "docs/formats/exercise.md").read_text()
        self.assert_accepted(self.judge("echo", self.python(textwrap.dedent(re.search(r"^    import json.*?\n\n", page, re.M | re.S)[0]))))

    def test_the_refusal_in_the_introduction(self):
        command, shown = re.search(r"```console\n\$ (.*?)\n(.*?)```", (EXERCISES / "README.md").read_text(), re.S).groups()
        self.shell("coterie exercise start durable-store")
        self.write("durable_store.py", solution("durable-store", "naive"))
        self.assertEqual(self.shell(command, 1).stdout, shown)

    def test_an_installed_program_needs_no_other_file(self):
        for name, place in ("coterie", "bin"), ("coterie-tools", "libexec/coterie"):
            (self.folder / place).mkdir(parents=True)
            shutil.copy(BUILD / name, self.folder / place)
        self.shell("bin/coterie exercise start echo")
        self.write("echo.py", solution("echo", "good"))
        self.shell("bin/coterie exercise run 1 --run 'python3 echo.py' --seed 1")


if __name__ == "__main__":
    unittest.main()
