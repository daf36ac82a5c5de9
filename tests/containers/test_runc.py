"""The image under runc, confined as an engine would confine it: a read-only root, no capabilities, a memory limit and Podman's seccomp profile."""

import json
import pathlib
import secrets
import shutil
import signal
import subprocess
import unittest

import redis
import yaml

from runtime import SOURCE, Container, Host, ImageTest, enter_own_namespaces, run, skip_program
from harness import wait_until

PROFILE = pathlib.Path("/usr/share/containers/seccomp.json")  # installed with skopeo
PORT = 24000
SECRET = "/run/secrets/password"


def with_test_ports(words):
    return [word.replace(":7379", f":{PORT}").replace(":7479", f":{PORT + 1}").replace(":7579", f":{PORT + 2}") for word in words]


def seccomp_profile():
    """The rules for a process without capabilities, in the form that a runtime takes."""
    profile, machine = json.loads(PROFILE.read_text()), run("dpkg", "--print-architecture").strip()
    rules = [rule for rule in profile["syscalls"] if "caps" not in rule["includes"] and machine in rule["includes"].get("arches", [machine])]
    return {"defaultAction": profile["defaultAction"], "defaultErrnoRet": profile["defaultErrnoRet"], "syscalls": rules}


class RuncContainer(Container):
    def __init__(self, site, host, arguments, mounts, memory_mib):
        self.host, self.name = host, f"coterie-test-{secrets.token_hex(6)}"
        bundle = site.folder / self.name
        bundle.mkdir()
        self.log = bundle / f"{host.name}.log"
        # umoci has derived the user, the environment and the working directory from the image.
        config = json.loads((site.image.root.parent / "config.json").read_text())
        config.update(hostname=host.name, root={"path": str(site.image.root), "readonly": True})
        config["process"].update(args=site.image.config["Entrypoint"] + arguments, terminal=False, capabilities={}, noNewPrivileges=True)
        config["mounts"] += [{"type": "bind", "source": str(source), "destination": target, "options": ["bind", "rw" if writable else "ro"]}
                             for source, target, writable in [(site.hosts_file, "/etc/hosts", False), *mounts]]
        [network] = (one for one in config["linux"]["namespaces"] if one["type"] == "network")
        network["path"] = host.network
        config["linux"]["resources"]["memory"] = {"limit": memory_mib << 20}
        config["linux"]["seccomp"] = seccomp_profile()
        (bundle / "config.json").write_text(json.dumps(config))
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(["runc", "run", "--bundle", bundle, self.name], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def execute(self, *words):
        return subprocess.run(["runc", "exec", self.name, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)

    def stop(self, how=signal.SIGTERM):
        wait_until(lambda: not self.running() or subprocess.run(["runc", "kill", self.name, how.name], capture_output=True).returncode == 0,
                   "runc to deliver the signal")
        return self.wait()


class UnderRunc(ImageTest):
    def setUp(self):
        super().setUp()
        self.services = yaml.safe_load((SOURCE / "dist/compose.yaml").read_text())["services"]
        self.password = secrets.token_hex(8)
        (self.folder / "password").write_text(self.password)
        trial = self.start(Host("trial"), ["--version"])
        # An error of `exec` would be the image's fault.
        if trial.wait() != 0 and "runc run failed" in trial.output() and "exec" not in trial.output():
            self.skipTest(f"this machine refuses runc: {trial.output()}")
        self.assert_succeeds(trial)

    def start(self, host, arguments, volume="/var/lib/coterie", memory_mib=1024):
        mounts = [(self.site.image_volume(host.name, volume), volume, True), (self.folder / "password", SECRET, False)]
        self.site.containers.append(RuncContainer(self.site, host, with_test_ports(arguments), mounts, memory_mib))
        return self.site.containers[-1]

    def client_when_healthy(self, node):
        check = [*self.services["node1"]["healthcheck"]["test"][1:], f"--url=redis://127.0.0.1:{PORT}"]
        wait_until(lambda: node.execute(*check).returncode == 0, f"{node.host.name} to be healthy", 60, step_s=0.2)
        return self.enterContext(redis.Redis(node.host.address, PORT, password=self.password, socket_timeout=60))

    def test_a_confined_node_refuses_writes_before_its_memory_limit_kills_it(self):
        host, command = Host("alone"), [*self.image.config["Cmd"], "--requirepass-file", SECRET]
        node = self.start(host, command, memory_mib=300)
        client = self.client_when_healthy(node)
        status = pathlib.Path(f"/proc/{json.loads(run('runc', 'state', node.name))['pid']}/status").read_text()
        for line in (rf"Uid:\t{self.image.user}\t.*", r"NSpid:.*\t1", r"CapBnd:\t0+", r"NoNewPrivs:\t1", r"Seccomp:\t2"):
            self.assertRegex(status, f"\n{line}\n")
        with self.assertRaisesRegex(redis.ResponseError, "memory ceiling"):
            for key in range(3000):
                client.set(key, bytes(100 << 10))
        self.assertRegex(node.output(), r"\b300 MiB.*its cgroup")
        self.assertEqual(node.stop(signal.Signals[self.image.config["StopSignal"]]), 0)
        self.assertEqual(self.client_when_healthy(self.start(host, command, memory_mib=300)).dbsize(), key)

    def test_the_nodes_of_the_compose_file_survive_a_kill_and_are_backed_up(self):
        hosts = {number: Host(f"node{number}") for number in (1, 2, 3)}
        self.site.publish({host.name: host.address for host in hosts.values()})

        def start(number):
            return self.start(hosts[number], self.services[f"node{number}"]["command"])

        nodes = {number: start(number) for number in hosts}
        clients = {number: self.client_when_healthy(node) for number, node in nodes.items()}
        clients[1].set("before", "1")
        leader = wait_until(lambda: json.loads(clients[1].execute_command("COTERIE", "STATUS"))["leader"], "a leader")
        self.assertEqual(nodes[leader].stop(signal.SIGKILL), 128 + signal.SIGKILL)
        wait_until(lambda: clients[leader % 3 + 1].set("after", "2"), "the others to take a write")
        client = self.client_when_healthy(start(leader))
        self.assertEqual(client.mget("before", "after"), [b"1", b"2"])
        self.assert_succeeds(self.start(Host("backup"), self.services["backup"]["command"], volume="/var/backups/coterie"))
        wait_until(lambda: client.info().get("backup_last_verified_time"), "the verified backup to be recorded")


if __name__ == "__main__":
    if not shutil.which("runc") or not PROFILE.exists():
        skip_program(f"this test needs runc and {PROFILE}")
    enter_own_namespaces()
    result = unittest.main(exit=False).result
    if result.skipped and result.wasSuccessful():
        skip_program(result.skipped[0][1])
    raise SystemExit(not result.wasSuccessful())
