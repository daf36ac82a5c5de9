"""Runs the commands of docs/secure/security.md, and those of docs/operate/members.md that add a node, as they stand there but for ports and host names.
Checks that the clusters are secured, and that the recommended rules of docs/secure/users.md confine a user."""

import json
import re
import ssl
import subprocess
import urllib.error
import urllib.request

import redis

from harness import (BINARY, PATIENCE_S, ROOT, ClusterTest, environment_with_coterie, files_below, free_ports, free_ports_for_up, long_test,
                     run_program, wait_until)

DOCS = ROOT / "docs"
SSH = 'ssh() { mkdir -p "$1"; (cd "$1"; "${@:2}"); }\n'


class SecurityPage(ClusterTest):
    def setUp(self):
        self.environment = environment_with_coterie(self.folder)

    def commands(self, heading, page="secure/security.md"):
        block = re.search(f"^## {heading}\n.*?^```sh\n(.*?)^```", (DOCS / page).read_text(), re.MULTILINE | re.DOTALL)[1]
        commands = block.replace("\\\n", " ").splitlines()
        self.assertLessEqual(len(commands), 5)
        return commands

    def shell(self, command):
        return run_program("bash", "-eo", "pipefail", "-c", command, cwd=self.folder, env=self.environment, code=0).stdout

    def assert_secured(self, host, port, http_port, authority, data):
        for page in "status.json", "metrics", "console.json":
            with self.assertRaisesRegex(urllib.error.HTTPError, "401"):
                urllib.request.urlopen(f"https://{host}:{http_port}/{page}", context=ssl.create_default_context(cafile=authority), timeout=PATIENCE_S)
        self.assertRaises(redis.RedisError, redis.Redis(host, port, socket_timeout=5).ping)
        options = {"ssl": True, "ssl_ca_certs": str(authority), "ssl_check_hostname": True, "socket_timeout": 15}
        self.assertRaises(redis.AuthenticationError, redis.Redis(host, port, **options).ping)
        client = redis.Redis(host, port, password=(self.folder / "password").read_text().strip(), **options)
        self.assertTrue(client.set("marker-key", "marker-value"))
        wait_until(lambda: client.info("tls")["tls_peer_links_encrypted"] == "yes", "all links to use TLS")
        files = files_below(data)
        self.assertTrue(files)
        self.assertEqual([path for path, content in files.items() if b"marker-" in content], [])

    def test_on_one_machine(self):
        port = free_ports_for_up()
        self.addCleanup(subprocess.run, [BINARY, "down", "--data", self.folder / "coterie-data"], stdout=subprocess.DEVNULL)
        said = [self.shell(command.replace("coterie up", f"coterie up --port {port}").replace("7379", str(port)))
                for command in self.commands("On one machine")]
        create, write = (command.replace("7379", f"{port} --tls --cacert coterie-data/certs/ca.crt")
                         for command in self.commands("Recommended rules", "secure/users.md"))
        said += [self.shell(f"REDISCLI_AUTH=$(cat password) {create}"), self.shell(write)]
        self.assertEqual(said[-3:], ["OK\n"] * 3)
        as_app = write.partition(" SET ")[0]
        for request in ("SCAN 0", "RANDOMKEY", "CLUSTER GETKEYSINSLOT 0 1", "FUNCTION FLUSH", "SCRIPT FLUSH", "FENCE shop:r 1 SET shop:k v", "GET greeting"):
            self.assertIn("NOPERM", self.shell(f"{as_app} {request}"), request)
        data = self.folder / "coterie-data"
        self.assert_secured("127.0.0.1", port, port + 100, data / "certs" / "ca.crt", data)
        wait_until(lambda: "setuser" in (data / "logs" / "1.audit").read_text().lower(), "the new user in the audit log")

        connect = re.search("^Connect with: (.*)", said[2], re.MULTILINE)[1]
        self.assertEqual(self.shell(f"{connect} GET shop:greeting"), "hello\n")
        self.assertIn(json.loads(self.shell("coterie status --json"))["leader"], (1, 2, 3))
        self.assertIn("sent KILL", self.shell("coterie kill leader"))
        everything = "".join(said) + self.shell("coterie logs") + (data / "up.json").read_text()
        self.assertNotIn((self.folder / "password").read_text().strip(), everything)

        self.shell("coterie down")
        for command in self.commands("On one machine"):
            self.shell(command.replace("coterie up", f"coterie up --port {port}").replace("7379", str(port)))
        self.assertEqual(self.shell(f"{connect} GET marker-key"), "marker-value\n")

    @long_test
    def test_on_three_machines_and_a_fourth(self):
        """Each machine is a folder and a loopback address, and ssh runs its command in the folder."""
        clients, peers, http = free_ports(3)

        def on_loopback(*block):
            *preparation, serve = (re.sub(r"node(\$?\w)\.example", r"127.0.0.\1", command).replace("7379", str(clients)).replace("7579", str(peers))
                                   for command in self.commands(*block))
            return SSH + "\n".join(preparation), serve

        def start(serve, number):
            machine = self.folder / f"127.0.0.{number}"
            self.assertEqual(list(machine.rglob("*ca.key")), [])
            self.spawn("bash", "-c", f"exec {serve} --http {machine.name}:{http}", cwd=machine, env={**self.environment, "N": number},
                       stderr=subprocess.DEVNULL)

        def check(number):
            host = f"127.0.0.{number}"
            status = [BINARY, "status", "--url", f"rediss://{host}:{clients}", "--cacert", "certs/ca.crt", "--password-file", "password"]
            wait_until(lambda: all(subprocess.run(status + more, cwd=self.folder, capture_output=True).returncode == 0 for more in ([], ["--ready"])),
                       "all nodes to be ready", step_s=0.1)
            self.assert_secured(host, clients, http, self.folder / "certs" / "ca.crt", self.folder / host / "coterie-data")
            self.assertTrue((self.folder / host / "audit.log").exists())

        preparation, serve = on_loopback("On three machines")
        self.shell(preparation)
        secrets = files_below(self.folder / "127.0.0.1")
        # Once more, and then with new secrets, as from another folder.
        self.shell(f"set +e; {preparation}\nmkdir other; cd other; ln -s ../127.0.0.? .\n{preparation}\ntrue")
        self.assertEqual(files_below(self.folder / "127.0.0.1"), secrets)
        for number in "123":
            start(serve, number)
        check("3")

        preparation, serve = on_loopback("Add a node", "operate/members.md")
        self.shell(preparation)
        start(serve, "4")
        check("4")
