"""`coterie lock`, `elect` and `barrier`: exit codes, signals, the terminal, and the end of a child whose lease is in danger."""

import contextlib
import json
import os
import pathlib
import pty
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import termios

import base
from harness import BINARY, PATIENCE_S, free_ports, wait_until

LONG = ["--ttl", "10m"]
# A shell that ignores TERM, with a helper in its own group and one that `timeout` has moved to another. Each prints its process id.
STUBBORN = ["sh", "-c", """trap '' TERM; timeout 600 sh -c 'trap "" TERM; echo $$; exec sleep 600' & sleep 600 & echo $!; echo $$; wait"""]
SLEEPER = ["sh", "-c", "echo $$; exec sleep 600"]


def state(pid):
    """As `ps` shows it. A process that has ended is Z, whether or not it was reaped."""
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def line(process):
    assert select.select([process.stdout], [], [], PATIENCE_S)[0], "the process prints nothing"
    return process.stdout.readline().decode().strip()


class ShellTest(base.RecipeTest):
    def start(self, *words, url=None, **options):
        options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "bufsize": 0, "start_new_session": True, **options}
        return self.spawn(BINARY, *words, env={**os.environ, "COTERIE_URL": url or self.node.url()}, **options)

    def end(self, process, code, stdin=None):
        out, err = process.communicate(stdin, PATIENCE_S)
        self.assertEqual(process.returncode, code, err)
        return out, err.decode()

    def run_to(self, code, *words, **options):
        return self.end(self.start(*words, **options), code)

    def show(self, subcommand, name):
        return json.loads(self.run_to(0, subcommand, name, "--show", "--json")[0])

    def holder(self, *words, subcommand="lock"):
        """It holds until its standard input is closed."""
        process = self.start(subcommand, *words, *LONG, "--", "sh", "-c", "echo $COTERIE_TOKEN; cat")
        return process, int(line(process))


class Lock(ShellTest):
    def test_the_exit_code_is_the_childs_and_the_lock_is_released(self):
        name = self.name()
        for code, *command in (0, "true"), (3, "sh", "-c", "exit 3"), (137, "sh", "-c", "kill -9 $$"), (127, "no such; true"), (126, "/"):
            _, err = self.run_to(code, "lock", name, "--try", *LONG, "--", *command)
            self.assertEqual("cannot run" in err, code in (126, 127), err)

    def test_mistakes_and_an_absent_cluster_run_nothing(self):
        for flags in ["--ttl", "1ms"], ["--ttl", "soon"], ["--grace", "14s"], ["--try", "--wait", "1"], ["--shared", "--permits", "2"], ["--show"]:
            self.assertEqual(self.run_to(64, "lock", "name", *flags, "--", "echo", "ran")[0], b"")
        self.run_to(64, "lock", "", "--", "true")
        self.run_to(64, "lock", "name", "true")
        self.run_to(69, "lock", "name", "--wait", "0.2", "--", "true", url=f"redis://127.0.0.1:{free_ports(1)[0]}")

    def test_names_and_arguments_stay_data_and_only_the_standard_streams_are_passed(self):
        name = b"a b'\"{$(c)}\n\xff\x1b"
        process = self.start("lock", name, *LONG, "--", "sh", "-c", 'printf "%s|%s|" "$COTERIE_NAME" "$0"; cat; ls /proc/$$/fd; true', "-- $HOME")
        self.assertEqual(self.end(process, 0, b"in\0put")[0], name + b"|-- $HOME|in\0put0\n1\n2\n")
        out, _ = self.run_to(0, "lock", "n" * 131_070, *LONG, "--", "sh", "-c", "echo $COTERIE_NAME_ESCAPED $COTERIE_NAME")
        self.assertTrue(out.startswith(b"1 nnn"))

    def test_waiters_are_shown_give_up_or_follow_with_a_higher_token(self):
        name = self.name()
        first, token = self.holder(name)
        self.run_to(75, "lock", name, "--try", "--", "true")
        self.run_to(65, "lock", name, "--permits", "2", "--", "true")
        cancelled, second = (self.start("lock", name, *LONG, "--", "printenv", "COTERIE_TOKEN") for _ in range(2))
        wait_until(lambda: self.show("lock", name)["waiter_count"] == 2, "both to wait")
        self.assertRegex(self.run_to(0, "lock", name, "--show")[0].decode(), rf"^holder .* token {token} .* sh\nwaiter .*\nwaiter .* printenv\n$")
        cancelled.terminate()
        self.assertEqual(self.end(cancelled, 143)[0], b"")
        self.end(first, 0)
        self.assertGreater(int(self.end(second, 0)[0]), token)

    def test_readers_and_permits(self):
        for flags, refused in (["--shared"], []), (["--permits", "2"], ["--permits", "2"]):
            name = self.name()
            self.holder(name, *flags)
            self.holder(name, *flags)
            self.run_to(75, "lock", name, *refused, "--wait", "0", "--", "true")

    def test_signals_are_forwarded(self):
        script = """if True:
            from signal import *
            pthread_sigmask(SIG_BLOCK, valid_signals())
            print("ready")
            while (number := sigwait({SIGUSR1, SIGUSR2, SIGHUP, SIGINT, SIGQUIT, SIGTERM})) != SIGTERM:
                print(number.name[3:])
            exit(7)"""

        def defaults():
            for number in signal.SIGINT, signal.SIGQUIT, signal.SIGHUP:
                signal.signal(number, signal.SIG_DFL)

        process = self.start("lock", self.name(), *LONG, "--", sys.executable, "-uc", script, preexec_fn=defaults)
        self.assertEqual(line(process), "ready")
        for name in "USR1", "USR2", "HUP", "INT", "QUIT":
            process.send_signal(signal.Signals["SIG" + name])
            self.assertEqual(line(process), name)
        process.terminate()
        self.end(process, 7)

    def test_a_signal_that_nohup_ignores_stays_ignored(self):
        process = self.start("lock", self.name(), *LONG, "--", "sh", "-c", "kill -HUP $$; echo alive; cat",
                             preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        self.assertEqual(line(process), "alive")
        process.send_signal(signal.SIGHUP)
        self.end(process, 0)

    def test_what_the_child_leaves_running_is_stopped_except_a_daemon(self):
        script = "trap '' TERM; sleep 600 & echo $!; setsid sh -c 'echo $$; exec sleep 600 >&- 2>&-' & read x; true"
        process = self.start("lock", self.name(), *LONG, "--grace", "50ms", "--", "sh", "-c", script)
        helper, daemon = int(line(process)), int(line(process))
        self.addCleanup(os.kill, daemon, signal.SIGKILL)
        self.end(process, 0)
        wait_until(lambda: state(helper) == "Z", "the helper to end")
        self.assertNotEqual(state(daemon), "Z")


class Loss(ShellTest):
    def stubborn(self, *flags):
        """A short lease may end before the child has said who it is. It is then started again."""
        def attempt():
            name = self.name()
            process = self.start("lock", name, *flags, "--", *STUBBORN)
            pids = [line(process) for _ in range(3)]
            return all(pids) and (name, process, pids)

        return wait_until(attempt, "the child to start")

    def assert_ends(self, pids):
        wait_until(lambda: {state(pid) for pid in pids} == {"Z"}, "the child and its helpers to end")

    def test_the_child_of_a_stopped_process_is_killed_and_the_loss_is_reported(self):
        _, process, pids = self.stubborn("--ttl", "1500ms")
        os.killpg(process.pid, signal.SIGSTOP)
        self.assert_ends(pids)
        process.send_signal(signal.SIGCONT)
        self.assertIn("lease", self.end(process, 80)[1])

    def test_the_child_of_a_stopped_process_has_ended_before_the_next_holder_starts(self):
        name = self.name()
        process = self.start("lock", name, "--ttl", "9s", "--grace", "3s", "--", *SLEEPER)
        child = line(process)
        os.killpg(process.pid, signal.SIGSTOP)
        self.run_to(0, "lock", name, *LONG, "--", "test", "!", "-e", f"/proc/{child}")

    def test_a_child_that_ends_after_its_lease_while_all_else_is_frozen_is_no_success(self):
        def freeze():  # on a busy machine, the lease may end before that
            name = self.name()
            process = self.start("lock", name, "--ttl", "2s", "--", "sh", "-c", "trap '' TERM; echo $$ $PPID; exec cat")
            pids = [int(pid) for pid in line(process).split()]
            with contextlib.suppress(ProcessLookupError):
                for pid in pids[1:] + [process.pid]:
                    os.kill(pid, signal.SIGSTOP)
                return pids and (name, process, *pids)

        name, process, child, watchdog = wait_until(freeze, "the child to start")
        self.run_to(0, "lock", name, *LONG, "--", "true")
        process.stdin.close()
        process.stdin = None
        wait_until(lambda: state(child) == "Z", "the child to end")
        os.kill(watchdog, signal.SIGCONT)
        wait_until(lambda: state(watchdog) == "Z", "the watchdog to end")
        process.send_signal(signal.SIGCONT)
        self.end(process, 80)

    def test_the_child_of_a_killed_process_is_stopped_while_the_lease_lasts(self):
        name, process, pids = self.stubborn(*LONG, "--grace", "50ms")
        os.killpg(process.pid, signal.SIGKILL)
        self.assert_ends(pids)
        self.assertEqual(self.show("lock", name)["holder_count"], 1)

    def test_term_comes_a_grace_before_the_lease_ends_when_the_cluster_is_silent(self):
        node = self.cluster(1)[1]
        script = "trap 'echo TERM; exit' TERM; echo ready; sleep 600 & wait"
        process = self.start("lock", self.name(), "--ttl", "9s", "--grace", "3s", "--", "sh", "-c", script, url=node.url())
        self.assertEqual(line(process), "ready")
        node.pause()
        self.assertEqual(line(process), "TERM")
        node.resume()
        self.end(process, 80)

    def test_a_helper_in_another_group_gets_term_when_the_child_has_ended(self):
        helper = "trap 'echo TERM; exit' TERM; echo ready; while :; do sleep 0.1; done"
        process = self.start("lock", self.name(), *LONG, "--", "sh", "-c", "trap 'sleep 0.2; exit' TERM; timeout 60 sh -c \"$0\" & wait", helper)
        self.assertEqual(line(process), "ready")
        process.kill()
        self.assertEqual(line(process), "TERM")

    def test_the_child_does_not_outlive_its_watchdog(self):
        process = self.start("lock", self.name(), *LONG, "--", "sh", "-c", "sleep 600 & echo $! $$ $PPID; wait")
        *pids, watchdog = line(process).split()
        os.kill(int(watchdog), signal.SIGKILL)
        self.end(process, 137)
        self.assert_ends(pids)

    def test_a_flushed_lock_is_reported_even_if_the_child_ends_before_the_next_renewal(self):
        process, _ = self.holder(self.name())
        self.node.client().flushall()
        self.end(process, 80)

    def test_the_child_outlasts_the_death_of_its_node_which_leads(self):
        cluster = self.cluster()
        leader, name = cluster.leader(), self.name()
        survivor = cluster.followers()[0]
        process = self.start("lock", name, "--ttl", "30s", "--", "sh", "-c", "echo ready; cat", url=f"{leader.url()},{survivor.url()}")
        self.assertEqual(line(process), "ready")
        leader.kill()

        def lease_start():
            holder, = json.loads(self.run_to(0, "lock", name, "--show", "--json", url=survivor.url())[0])["holders"]
            return holder["age_ms"] + holder["lease_left_ms"] - 30_000

        wait_until(lambda: lease_start() > 1000, "a renewal through another node", step_s=0.5)
        self.end(process, 0)


class Terminal(ShellTest):
    """An interactive bash on a pseudo-terminal."""

    def setUp(self):
        self.terminal, theirs = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        environment = {"PATH": os.environ["PATH"], "COTERIE_URL": self.node.url(), "PS1": "prompt>", "TERM": "dumb", "HISTFILE": ""}
        self.spawn("setsid", "--ctty", "env", "--default-signal", "bash", "--norc", "--noediting", "-i", stdin=theirs, stdout=theirs, stderr=theirs,
                   env=environment)
        os.close(theirs)
        self.seen = b""
        self.expect("prompt>")
        self.lock = shlex.join([BINARY, "lock", self.name(), *LONG, "--"])

    def type(self, text):
        os.write(self.terminal, text.encode())

    def expect(self, text):
        while text.encode() not in self.seen:
            self.assertTrue(select.select([self.terminal], [], [], PATIENCE_S)[0], f"no {text!r} in {self.seen!r}")
            self.seen += os.read(self.terminal, 4096)
        before, _, self.seen = self.seen.partition(text.encode())
        return before.decode()

    def script(self, text):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "script"
        path.write_text(text)
        return f"bash {path}\n"

    def test_the_child_reads_is_suspended_continues_and_is_interrupted(self):
        self.type(f"{self.lock} sed -u s/^/got:/\none\n")
        self.expect("got:one")
        self.type("\x1a")
        self.expect("Stopped")
        self.type("fg\ntwo\n")
        self.expect("got:two")
        self.type("\x03")
        self.expect("prompt>")
        self.type(f"echo code:$?; {self.lock.replace(' --ttl', ' --try --ttl')} true; echo free:$?\n")
        self.expect("code:130")
        self.expect("free:0")

    def test_a_background_job_that_reads_stops_until_it_is_in_the_foreground(self):
        self.type(f"set -b; {self.lock} sed -u 's/^/got:/;q' &\n")
        self.expect("Stopped")
        self.type("fg\none\n")
        self.expect("got:one")

    def test_the_modes_that_a_killed_child_has_set_are_undone(self):
        self.type(f"{self.lock} sh -c 'stty -echo; kill -9 $$'; echo code:$?\n")
        self.expect("code:137")
        self.assertTrue(termios.tcgetattr(self.terminal)[3] & termios.ECHO)

    def test_a_script_lends_the_terminal_and_gets_it_back(self):
        self.type(self.script(f"{self.lock} sed -u 's/^/child:/;q'; read x; echo script:$x") + "one\n")
        self.expect("child:one")
        self.type("two\n")
        self.expect("script:two")

    def test_ctrl_c_ends_the_calling_script_whoever_has_the_terminal(self):
        for command, typed in ("tail -n1 -f $0", ""), ("sed -u s/^/got:/", "it\n"):
            self.type(self.script(f"{self.lock} {command}; echo went on\n# got:it\n") + typed)
            self.expect("got:it")
            self.type("\x03")
            self.assertNotIn("went on", self.expect("prompt>"))


class Elect(ShellTest):
    def test_an_observer_sees_each_leader(self):
        name = self.name()
        observer = self.start("elect", name, "--observe", "--json")
        self.assertEqual(json.loads(line(observer)), {"leader": None})
        first, token = self.holder(name, "--value", 'a"\n', subcommand="elect")
        leader = json.loads(line(observer))["leader"]
        self.assertEqual((leader["token"], leader["value"]), (token, 'a"\\n'))
        second = self.start("elect", name, "--value", "b", *LONG, "--", *SLEEPER)
        wait_until(lambda: self.show("elect", name)["waiter_count"] == 1, "the second candidate")
        self.end(first, 0)
        self.assertEqual(json.loads(line(observer))["leader"]["value"], "b")
        line(second)
        second.terminate()
        self.end(second, 143)
        self.assertEqual(json.loads(line(observer)), {"leader": None})


class Barrier(ShellTest):
    def member(self, name, arrived, *more):
        process = self.start("barrier", name, *more)
        wait_until(lambda: [one["arrived"] for one in self.show("barrier", name)["generations"]] == [arrived], "the member to arrive")
        return process

    def test_members_meet_disagree_and_give_up(self):
        name = self.name()
        first = self.member(name, 1, "--count", "3", *LONG)
        self.assertIn(b"gathering, 1 of 3 arrived", self.run_to(0, "barrier", name, "--show")[0])
        self.run_to(65, "barrier", name, "--count", "2")
        self.run_to(75, "barrier", name, "--count", "3", "--wait", "50ms")
        self.assertIn("has given up", self.end(first, 80)[1])
        passages = [json.loads(self.end(one, 0)[0]) for one in [self.start("barrier", name, "--count", "2", "--json", *LONG) for _ in range(2)]]
        self.assertCountEqual(passages, [{"token": passages[0]["token"], "rank": rank} for rank in (1, 2)])
        self.assertEqual(self.run_to(0, "barrier", name, "--show")[0], b"no members\n")

    def test_a_double_barrier_waits_for_the_slowest_command(self):
        name = self.name()
        quick = self.member(name, 1, "--count", "2", *LONG, "--", "printenv", "COTERIE_RANK")
        slow = self.start("barrier", name, "--count", "2", *LONG, "--", "cat")
        wait_until(lambda: self.show("barrier", name)["generations"][0]["finished"] == 1, "the quick one to finish")
        self.assertIsNone(quick.poll())
        self.end(slow, 0)
        self.assertEqual(self.end(quick, 0)[0], b"1\n")

    def test_a_command_that_fails_stops_the_others(self):
        name = self.name()
        failing = self.member(name, 1, "--count", "2", *LONG, "--", "sh", "-c", "read x; exit 3")
        other = self.start("barrier", name, "--count", "2", "--ttl", "6s", "--", *SLEEPER)
        child = line(other)
        self.end(failing, 3)
        self.end(other, 80)
        self.assertEqual(state(child), "Z")
