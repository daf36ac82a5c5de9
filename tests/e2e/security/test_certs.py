"""coterie certs, coterie up --tls, and rediss:// in the subcommands that connect."""

import json
import os
import signal
import socket
import ssl
import stat
import struct
import subprocess
import unittest

from harness import CLOCK_SHIM, Authority, ClusterTest, Counting, coterie, files_below, free_ports, free_ports_for_up, long_test, openssl, use_tls, wait_until

CLUSTER = "1=Node1.example:1,2=10.0.0.2:1,3=[2001:db8::3]:1"


class InAFolder(ClusterTest):
    def setUp(self):
        self.certs = self.folder / "certs"

    def coterie(self, *arguments, code=0, days_ago=0):
        environment = dict(os.environ)
        if days_ago:
            (self.folder / "clocks").write_bytes(struct.pack("qq", 0, -days_ago * 86_400 * 10**9))
            environment |= {"LD_PRELOAD": CLOCK_SHIM, "COTERIE_SHIM_CLOCKS_FILE": str(self.folder / "clocks")}
        done = coterie(*arguments, cwd=self.folder, env=environment, code=code)
        return done.stdout + done.stderr

    def written(self, *arguments):
        return sorted(name.removeprefix("./certs/") for name in json.loads(self.coterie("certs", *arguments, "--json"))["written"])

    def listing(self, *arguments, code=0):
        return {one["file"]: one for one in json.loads(self.coterie("certs", "list", "--json", *arguments, code=code))["certificates"]}


class Certs(InAFolder):
    def verifies(self, name, authority, purpose, *more):
        command = ["openssl", "verify", "-x509_strict", "-check_ss_sig", "-auth_level", "3", "-purpose", purpose, "-CAfile", authority, *more, name]
        return subprocess.run(command, cwd=self.certs, capture_output=True).returncode == 0

    def test_a_cluster_gets_strict_certificates_and_private_keys(self):
        self.coterie("certs", "create", "--cluster", CLUSTER, "--host", "*.db.example", "2=second.example")
        self.coterie("certs", "client", "zoë,CN=x")
        self.assertEqual(sorted(os.listdir(self.certs / "node-2")), ["ca.crt", "peer-ca.crt", "peer.crt", "peer.key", "server.crt", "server.key"])
        self.assertEqual({stat.S_IMODE(path.stat().st_mode) for path in self.certs.rglob("*.key")}, {0o600})
        listed = self.listing()
        self.assertEqual(set(listed["node-2/server.crt"]["hosts"]), {"10.0.0.2", "*.db.example", "second.example", "localhost", "127.0.0.1", "::1"})
        self.assertEqual((listed["node-1/peer.crt"]["uris"], listed["node-1/peer.crt"]["hosts"]), (["coterie://node/1"], ["node1.example"]))
        client = "client-zoë,CN=x/client.crt"
        self.assertEqual((listed[client]["name"], listed[client]["days_left"]), ("zoë,CN=x", 364))
        self.assertTrue(self.verifies("node-3/server.crt", "ca.crt", "sslserver", "-verify_ip", "2001:db8::3"))
        self.assertTrue(self.verifies(client, "ca.crt", "sslclient"))
        self.assertTrue(self.verifies("node-1/peer.crt", "peer-ca.crt", "sslclient") and self.verifies("node-1/peer.crt", "peer-ca.crt", "sslserver"))
        self.assertFalse(self.verifies("node-1/server.crt", "ca.crt", "sslclient"), "a server's certificate logs nobody in")
        self.assertFalse(self.verifies(client, "ca.crt", "sslserver"), "a client cannot pose as a server")
        self.assertFalse(self.verifies(client, "peer-ca.crt", "sslclient"), "a client cannot pose as a node")

    def test_create_adds_what_is_missing_and_never_replaces_an_authority(self):
        self.coterie("certs", "create", "--cluster", CLUSTER, "--host", "1=old.example")
        self.assertEqual(self.written("create", "--cluster", CLUSTER), [])
        self.assertEqual(self.written("create", "--cluster", CLUSTER, "--host", "1=new.example"), ["node-1/server.crt"])
        self.assertLessEqual({"old.example", "new.example"}, set(self.listing()["node-1/server.crt"]["hosts"]))
        self.assertEqual({name.split("/")[0] for name in self.written("create", "--cluster", CLUSTER + ",4=four:1")}, {"node-4"})
        self.assertIn("ca.key is missing", self.coterie("certs", "create", "--dir", "certs/node-1", code=66))
        for lost in ("ca.key", "ca.crt"):
            (self.certs / lost).unlink()
            before = files_below(self.certs)
            self.assertIn("ca.key is missing", self.coterie("certs", "create", "--cluster", CLUSTER, code=66))
            self.assertEqual(files_below(self.certs), before)

    def test_bad_input_is_named_and_writes_nothing(self):
        for cause, arguments in {
            "others connect to": ["create", "--cluster", "1=0.0.0.0:1"], "without a port": ["create", "--host", "db:1"],
            "ASCII": ["create", "--host", "bücher.example"], "names no node": ["create", "--host", "7=db"], "no host has ','": ["create", "--host", "a,b"],
            "--days": ["create", "--days", "0"], "slashes": ["client", "../x"], r"a\nb": ["client", "a\nb"], "1 to 64": ["client", "x" * 65],
            "did you mean 'renew'": ["renwe"], "add, reissue or retire": ["rotate", "all"],
        }.items():
            self.assertIn(cause, self.coterie("certs", *arguments, code=64))
        for verb in ("list", "renew"):
            self.assertIn("coterie certs create", self.coterie("certs", verb, code=66))
        self.assertFalse(self.certs.exists())
        self.coterie("certs", "create")
        self.assertIn("such as certs/node-1", self.coterie("serve", "--check-config", "--tls-dir", "certs", code=66))

    def test_renewal_keeps_names_keys_and_permissions_and_repairs_a_pair(self):
        self.coterie("certs", "create", "--days", "10")
        self.coterie("certs", "client", "app")
        server, authority = self.certs / "node-1" / "server.crt", self.certs / "ca.crt"
        server.chmod(0o640)
        before = self.listing(code=1)
        self.assertEqual(before["node-1/server.crt"]["problem"], "expires soon")
        self.assertEqual(self.written("renew", "--within", "30"), ["node-1/peer.crt", "node-1/server.crt"])
        self.assertEqual(self.listing()["node-1/server.crt"]["hosts"], before["node-1/server.crt"]["hosts"])
        self.assertEqual(stat.S_IMODE(server.stat().st_mode), 0o640)

        server.with_suffix(".key").write_bytes(openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256"))
        authority.write_bytes(b"\xef\xbb\xbf" + authority.read_bytes().replace(b"\n", b"\r\n"))
        self.assertEqual(self.listing("--dir", "certs/node-1", code=1)["server.crt"]["problem"], "does not match its key")
        self.assertEqual(self.written("renew", "--within", "30"), ["node-1/server.crt"])
        self.listing()

    @unittest.skipUnless(CLOCK_SHIM, "the preloaded shim is not built")
    def test_an_old_authority_is_extended_and_its_old_copies_still_verify(self):
        self.coterie("certs", "create", days_ago=3_500)
        self.assertEqual(self.listing(code=1)["node-1/server.crt"]["problem"], "expired")
        (self.folder / "old-ca.crt").write_bytes((self.certs / "ca.crt").read_bytes())
        self.assertIn("node-1/ca.crt", self.written("renew"))
        self.assertGreater(self.listing()["ca.crt"]["days_left"], 3_650)
        for authority in ("ca.crt", "../old-ca.crt"):
            self.assertTrue(self.verifies("node-1/server.crt", authority, "sslserver"))

    @long_test
    def test_a_rotation_replaces_all_keys_while_a_client_writes(self):
        cluster = self.cluster(start=False)
        self.certs = use_tls(cluster)
        cluster.start()
        before = files_below(self.certs)
        trusting_the_old = ssl.create_default_context(cafile=self.certs / "ca.crt")

        def reloads():
            return [client.info("tls")[field] for client in watchers for field in ("tls_reloads", "tls_peer_reloads")]

        watchers = [node.client() for node in cluster.nodes]
        self.assertIn("rotate add", self.coterie("certs", "rotate", "reissue", "--dir", self.certs, code=65))
        with Counting(cluster[1].client()) as counting:
            for step in ("add", "reissue", "retire"):
                seen = reloads()
                self.coterie("certs", "rotate", step, "--dir", self.certs)
                self.assertEqual(self.written("rotate", step, "--dir", self.certs), [], "a step can be repeated")
                if step == "add":
                    self.assertIn("rotate reissue", self.coterie("certs", "rotate", "retire", "--dir", self.certs, code=65))
                for node in cluster.nodes:
                    node.send(signal.SIGHUP)  # sooner than they would notice
                wait_until(lambda: all(new > old for new, old in zip(reloads(), seen)), f"the nodes to reload after {step}")
        self.assertEqual(files_below(self.certs).keys(), before.keys())
        self.assertEqual([path for path, content in files_below(self.certs).items() if before[path] in content], [])
        self.assertEqual(cluster[2].client().incr("count"), counting.count + 1)
        with socket.create_connection(("127.0.0.1", cluster[3].resp_port)) as connection:
            self.assertRaises(ssl.SSLCertVerificationError, trusting_the_old.wrap_socket, connection, server_hostname="localhost")


class Up(InAFolder):
    def test_it_renews_and_starts_whoever_may_log_in(self):
        port = free_ports_for_up()
        self.coterie("certs", "create", "--dir", "coterie-data/certs", "--days", "3")
        self.addCleanup(self.coterie, "down")
        up = ["up", "--detach", "--tls", "--nodes", "1", "--port", port]
        connect = self.coterie(*up).split("Connect with: ")[1].splitlines()[0].split()
        self.assertEqual(connect, ["redis-cli", "-p", str(port), "--tls", "--cacert", f"{self.folder}/coterie-data/certs/ca.crt"])
        self.listing("--dir", "coterie-data/certs")
        self.coterie("status", "--url", f"rediss://localhost:{port}")
        subprocess.run(connect, input=b"ACL SETUSER admin on >secret +@all\nACL SETUSER default off\n", check=True, stdout=subprocess.DEVNULL)
        self.coterie("down")
        self.coterie(*up, "--", "--tls-auth-clients", "yes")
        self.assertIn("--password-file", self.coterie("status", code=69))
        (self.folder / "password").write_text("secret\r\n")
        self.coterie("status", "--user", "admin", "--password-file", "password")
        self.coterie("kill", "leader", "--signal", "CONT", "--user", "admin", "--password", "secret")


class Connecting(InAFolder):
    def refusals(self, url, *flags):
        """What status and bench say."""
        return [self.coterie(subcommand, "--url", url, *flags, *more, code=69) for subcommand, *more in (["status"], ["bench", "--timeout", "10s"])]

    def test_users_and_certificates_reach_all_nodes(self):
        cluster = self.cluster(flags=["--requirepass", "administrator", "--tls-auth-clients-user", "CN"], start=False)
        certs = use_tls(cluster)
        cluster.start()[1].client(password="administrator").execute_command("ACL", "SETUSER", "app", "on", ">se/cret", "~*", "&*", "+@all")
        address, trust = f"127.0.0.1:{cluster[1].resp_port}", ["--cacert", certs / "ca.crt"]
        url = f"rediss://app:se%2Fcret@{address}"
        said = self.coterie("torture", "--target", f"{url},127.0.0.1:{cluster[2].resp_port}", *trust, "--seconds", "1", "--clients", "2", "--html", "run.html")
        said += self.coterie("status", "--url", url, *trust) + (self.folder / "run.html").read_text()
        self.assertNotIn("Fcret", said)
        report = json.loads(self.coterie("bench", "--url", url, *trust, "--json", "--clients", "2", "--requests", "4", "--value-bytes", "1000000",
                                         "--command", "SET {key} {value}; GET {same-key}"))
        self.assertEqual((report["url"], report["succeeded"]), (f"rediss://{address}", 4))
        self.coterie("certs", "client", "app", "--dir", certs)
        self.coterie("status", "--url", f"rediss://{address}", *trust, "--cert", certs / "client-app/client.crt", "--key", certs / "client-app/client.key")
        for cause, tried in (("WRONGPASS", f"rediss://app:wrong@{address}"), ("NOAUTH", f"rediss://{address}")):
            for refusal in self.refusals(tried, *trust):
                self.assertIn(cause, refusal)
        for refusal in self.refusals(f"redis://{address}"):
            self.assertRegex(refusal, "TLS")
        self.assertIn("rediss://", self.coterie("status", "--url", address, *trust, code=64))
        self.assertIn("nothing.crt", self.coterie("status", "--url", url, "--cacert", "nothing.crt", code=66))

    def test_a_name_in_the_url_is_ignored_until_the_cluster_has_users(self):
        node = self.cluster(1, flags=["--requirepass", "secret"])[1]
        url = f"redis://anyname:secret@127.0.0.1:{node.resp_port}"
        self.coterie("status", "--url", url)
        report, warning = self.coterie("bench", "--url", url, "--json", "--clients", "2", "--requests", "4").splitlines()
        self.assertEqual(json.loads(report)["succeeded"], 4)
        self.assertIn("the user's name has no effect", warning)
        node.client(password="secret").execute_command("ACL", "SETUSER", "app", "on", ">other")
        for refusal in self.refusals(url):
            self.assertIn("WRONGPASS", refusal)

    @long_test
    def test_each_failure_names_its_cause(self):
        """The server is redis-server, which accepts the bad certificates that Coterie refuses to start with."""
        authority = Authority(self.folder)
        trust = ["--cacert", authority.certificate]
        good = authority.issue("good")
        for cause, identity, flags in (("authority", good, []), ("certificate", good, trust), ("expired", authority.issue("old", days=(-9, -1)), trust),
                                       ("other.example", authority.issue("other", names=["DNS:other.example"]), trust)):
            port = free_ports(1)[0]
            self.start_redis("--tls-port", str(port), *identity.flags(), "--tls-ca-cert-file", str(authority.certificate))
            for refusal in self.refusals(f"rediss://127.0.0.1:{port}", *flags):
                self.assertIn(cause, refusal)
        for refusal in self.refusals(f"redis://127.0.0.1:{port}"):
            self.assertIn("write rediss://", refusal)
        for refusal in self.refusals(f"rediss://127.0.0.1:{self.cluster(1)[1].resp_port}", *trust):
            self.assertIn("write redis://", refusal)
