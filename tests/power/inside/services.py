"""Lets the harness start its nodes under dist/coterie.service. This runs only in the emulated machine."""

import contextlib
import os
import pathlib
import shlex
import signal
import subprocess

from harness import PATIENCE_S, wait_until

UNIT = pathlib.Path("/etc/systemd/system/coterie.service")


def systemctl(*words):
    return subprocess.run(["systemctl", *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def properties(unit, *names):
    return dict(line.split("=", 1) for line in systemctl("show", unit, *(f"--property={name}" for name in names)).splitlines())


class Service:
    """Stands for the Popen of a node. Its unit is the shipped one, with the node's flags, folder and log, and without restarts, which would hide a crash.
    `node.limits` has further lines for it."""

    started = 0

    def __init__(self, node, words):
        Service.started += 1
        self.unit = f"node{Service.started}.service"
        self.returncode = None
        node.data.mkdir(exist_ok=True)
        node.data.parent.chmod(0o755)
        changes = ["[Service]", "ExecStartPre=", f"ExecStartPre=+/bin/chown -R coterie:coterie {node.data}", "ExecStart=", f"ExecStart={shlex.join(words)}",
                   f"StandardOutput=append:{node.log}", "Restart=no", *getattr(node, "limits", [])]
        UNIT.with_name(self.unit).write_text("\n".join([UNIT.read_text(), *changes, ""]))
        systemctl("start", self.unit)
        self.pid = int(properties(self.unit, "ExecMainPID")["ExecMainPID"])

    def poll(self):
        if self.returncode is None and not os.path.exists(f"/proc/{self.pid}"):
            end = properties(self.unit, "ExecMainCode", "ExecMainStatus")
            self.returncode = int(end["ExecMainStatus"]) * (1 if int(end["ExecMainCode"]) == os.CLD_EXITED else -1)
        return self.returncode

    def wait(self, timeout=PATIENCE_S):
        wait_until(lambda: self.poll() is not None, f"{self.unit} to end", timeout)
        return self.returncode

    def send_signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            if self.poll() is None:
                os.kill(self.pid, number)

    def kill(self):
        self.send_signal(signal.SIGKILL)
