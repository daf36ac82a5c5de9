"""Subcommands that keep running follow a change of their password, and exit when no node accepts it."""

import subprocess

from harness import BINARY, PATIENCE_S, ClusterTest, free_ports, wait_until


class PasswordChanges(ClusterTest):
    def setUp(self):
        self.node = self.cluster(1)[1]
        self.admin, self.file = self.node.client(), self.node.cluster.directory / "password"
        wait_until(lambda: self.admin.execute_command("ACL SETUSER robot on >first ~* &* +@all"), "the user to be made")
        self.file.write_text("first\n")

    def start(self, words, *command):
        return self.spawn(BINARY, *words.split(), "--url", self.node.url(), "--user", "robot", "--password-file", self.file, *command,
                          stdin=subprocess.DEVNULL, log=self.node.cluster.directory / "output")

    def output(self):
        return (self.node.cluster.directory / "output").read_text()

    def change_password(self, password):
        """The node restarts, so the program must log in again."""
        self.admin.execute_command("ACL", "SETUSER", "robot", "resetpass", f">{password}")
        self.node.kill()
        self.node.cluster.start()

    def check(self, process, cause, has_effect, code=77):
        for step in "first", "second":
            if step == "second":
                self.admin.execute_command("ACL SETUSER robot >second")
                self.file.write_text("second\r\n")
                self.change_password("second")
            cause(step)
            wait_until(lambda: process.poll() is not None or has_effect(step), f"the {step} effect")
            self.assertIsNone(process.poll(), self.output())
        self.change_password("third")
        self.assertEqual(process.wait(PATIENCE_S), code, self.output())
        self.assertIn("WRONGPASS", self.output())

    def test_a_queue_worker(self):
        done = self.node.cluster.directory / "done"
        self.check(self.start("queue work jobs", "--", "sh", "-c", f"cat >{done}"),
                   lambda step: subprocess.run([BINARY, "queue", "put", "jobs", step, "--url", self.node.url()], check=True, capture_output=True),
                   lambda step: done.read_text() == step)

    def test_a_watcher_of_a_service(self):
        addresses = {step: f"127.0.0.1:{port}" for step, port in zip(("first", "second"), free_ports(2))}

        def register(step):
            instance = self.spawn(BINARY, "service", "run", "shop", "--address", addresses[step], "--check=none", "--url", self.node.url(), "--", "cat",
                                  stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(instance.stdin.close)

        self.check(self.start("service watch shop"), register, lambda step: addresses[step] in self.output())

    def test_a_pipe(self):
        self.check(self.start("pipe --from in:* --to-prefix out:"), lambda step: self.admin.set("in:" + step, 1),
                   lambda step: self.admin.keys(f"out:*{step}"), code=1)
