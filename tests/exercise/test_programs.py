"""Programs that misbehave, every limit, and mistakes on the command line."""
import os
import signal
import subprocess
import unittest

from judging import BUILD, Case, solution

ECHO = solution("echo", "good")


class Programs(Case):
    def test_an_end_is_told_with_standard_error(self):
        self.assert_refused(self.judge("echo", "no-such-program"), "ended", "code 127")
        self.assert_refused(self.judge("echo", "kill -SEGV $$"), "ended", "signal 11")
        command = self.python(ECHO.replace('request["echo"]', 'request["ehco"]'))
        self.assertRegex(self.shell(f"coterie exercise echo --run '{command}'", 1).stdout, r"(?s)KeyError: 'ehco'.*9 not run")

    def test_waiting_for_input_is_told_from_sleeping_and_from_working(self):
        self.assert_refused(self.judge("echo", "cat"), "protocol", "waits for input.*flush.*--protocol maelstrom")
        self.assert_refused(self.judge("echo", "sleep 600", "--seed 1 --max-sleep 100ms"), "protocol", "slept")
        napping = "import select\n" + ECHO.replace("node.reply", "select.select([], [], [], 0.03); node.reply")
        self.assert_refused(self.judge("echo", self.python(napping), "--seed 1 --max-sleep 100ms"), "protocol", "slept")
        slow = "import time\nwhile time.process_time() < 0.3: pass\n" + ECHO
        self.assert_accepted(self.judge("echo", self.python(slow), "--seed 1 --max-sleep 100ms"))

    def test_real_time_changes_nothing(self):
        command = self.python(ECHO)
        self.assertEqual(self.judge("echo", "sleep 0.3; " + command), self.judge("echo", command))

    def test_limits(self):
        for command, flags, why in [
            ("while :; do :; done", "--max-cpu 100ms", "processor time"),
            ("(while :; do :; done) & wait", "--max-cpu 100ms", "processor time"),
            (self.python("b'x' * (40 << 20)\n" + ECHO), "--max-memory 32", "32 MiB of memory"),
            ("yes", "", "stray lines"),
            ("yes >&2", "", "64 MiB"),
            ("cat /dev/zero", "", "a line of more than"),
            ("""yes '{"dest": "n1", "body": {"type": "again"}}'""", "", "too much"),
            (f"""yes '{{"store": {{"a": "{'x' * 9000}"}}}}'""", "", "too much"),
        ]:
            with self.subTest(command[:40]):
                self.assert_refused(self.judge("echo", command, "--seed 1 " + flags), "limit", why)

    def test_wrong_lines_are_named(self):
        for line, why in [
            ('{"done": 2}', "in step 1"),
            ('{"dest": "n9", "body": {"type": "x"}}', "not a node"),
            ('{"dest": "lin-kv", "body": {"type": "x"}}', "--services"),
            ('{"dest": "c1", "body": {"type": "echo_ok"}}', "in_reply_to"),
        ]:
            with self.subTest(line):
                self.assert_refused(self.judge("echo", f"""echo '{line}'; echo '{{"done": 1}}'; cat"""), "protocol", why)
        self.assert_refused(self.judge("echo", self.python(ECHO.replace("echo=", "ehco="))), "protocol", '"echo" is missing')

    def test_noise_is_ignored_and_shown_harmlessly(self):
        command = self.python("print('\\x1b[2Jhello', {'a': 1}, [1], sep='\\n')\n" + ECHO)
        shown = self.shell(f"coterie exercise echo --seed 1 --run '{command}'").stdout
        self.assertIn("ignored: 3", shown)
        self.assertNotIn("\x1b", shown)

    def test_no_child_is_left_not_even_a_daemon(self):
        daemon = "import subprocess\nprint(subprocess.Popen(['sleep', '600'], start_new_session=True).pid, file=open('pid', 'w'), flush=True)\n"
        self.assert_accepted(self.judge("echo", self.python(daemon + ECHO)))
        self.assertFalse(os.path.exists(f"/proc/{int((self.folder / 'pid').read_text())}"))

    def test_an_interrupt_gives_no_verdict_and_leaves_no_process(self):
        os.mkfifo(self.folder / "pid")
        with subprocess.Popen([BUILD / "coterie", "exercise", "echo", "--max-sleep", "10m", "--run", "sleep 600 & echo $! > pid; wait"],
                              cwd=self.folder, stderr=subprocess.DEVNULL) as running:
            child = int((self.folder / "pid").read_text())
            running.send_signal(signal.SIGTERM)
        self.assertEqual(running.returncode, 69)
        self.assertFalse(os.path.exists(f"/proc/{child}"))

    def test_the_printed_command_repeats_the_run(self):
        command = self.python(solution("exactly-once", "naive")) + r""" "it's" '$HOME \n'"""
        run = self.judge("exactly-once", command, "--seeds 7..7 --faults loss --max-cpu 2500ms")["runs"][0]
        self.assertIn(run["digest"], self.shell(run["replay"] + " --json", 1).stdout)
        self.assertIn(run["replay"], self.shell(run["replay"], 1).stdout)

    def test_a_program_that_does_not_repeat_is_told_so(self):
        self.assertFalse(self.judge("echo", self.python("import os\n" + ECHO.replace('request["echo"]', "os.getpid()")))["repeatable"])

    def test_mistakes_on_the_command_line(self):
        for words, code, why in [
            ("ecoh", 64, "did you mean 'echo'"),
            ("echo", 64, "--run"),
            ("echo --run x --seeds 10001", 64, "10000 seeds"),
            ("echo --run x --seeds 0", 64, "--seeds"),
            ("lock --run x --faults crashs", 64, "did you mean 'crashes'"),
            ("lock --run x --faults loss", 64, "crashes,clocks"),
            ("lock --run x --protocol maelstrom", 64, "no workload"),
            ("echo --run x --html no/folder", 73, "cannot be written"),
            ("start echo --language cobol", 64, "javascript"),
            ("mark nowhere", 66, "nowhere"),
            ("mark .", 66, "no submission"),
        ]:
            with self.subTest(words):
                self.assertIn(why, self.shell("coterie exercise " + words, code).stderr)


if __name__ == "__main__":
    unittest.main()
