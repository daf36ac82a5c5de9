"""A name's first addresses belong to machines that are off. Both clients reach the last one."""

import socket
import subprocess
import sys

from harness import BINARY, PATIENCE_S, ROOT, ClusterTest, run_program, wait_until

APART = ["unshare", "--map-root-user", "--mount"]
PACKAGE = ROOT / "python"
# The resolver puts 127.0.0.1 first, so the node has another address.
SILENT, REFUSING, SERVING = ["127.0.0.1", "127.0.0.2", "127.0.0.4"], "127.0.0.3", "127.0.0.9"


class SilentAddresses(ClusterTest):
    def test_each_address_gets_its_turn(self):
        if subprocess.run([*APART, "true"], capture_output=True).returncode != 0:
            self.skipTest("it must be allowed to create a mount namespace, for an /etc/hosts of its own")
        cluster = self.cluster(1, start=False)
        node, hosts = cluster[1], cluster.directory / "hosts"
        node.process = node.launch([BINARY, "serve", f"--listen={SERVING}:{node.resp_port}", f"--http=127.0.0.1:{node.http_port}", f"--data={node.data}"])
        wait_until(node.ready, "the node to be ready")
        hosts.write_text("".join(f"{host} db.test\n" for host in sorted([*SILENT, REFUSING, SERVING])))
        for host in SILENT:  # the kernel ignores connections to a listener whose queue is full
            self.enterContext(socket.create_server((host, node.resp_port), backlog=0))
            self.enterContext(socket.create_connection((host, node.resp_port)))
        url = f"db.test:{node.resp_port}"
        programs = [[BINARY, *words, "--url", url] for words in (["status", "--ready"], ["member", "list"], ["backup", "--to", cluster.directory / "backup"])]
        programs += [[sys.executable, "-Bc", f"import asyncio, coterie.asyncio, coterie.registry_checks; {code}"] for code in (
            f"assert coterie.Client('{url}').incr('n') == 1", f"assert asyncio.run(coterie.asyncio.Client('{url}').incr('n')) == 2",
            f"coterie.registry_checks.tcp_check('{url}').run({PATIENCE_S})")]
        for words in programs:
            with self.subTest(words[1:]):
                run_program(*APART, "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts, "env", "RESOLV_MULTI=on", f"PYTHONPATH={PACKAGE}", *words,
                            code=0)
