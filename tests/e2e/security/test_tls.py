"""TLS on the client and HTTP ports: docs/secure/tls.md."""

import contextlib
import select
import signal
import socket
import ssl
import tempfile

import redis
from harness import PATIENCE_S, Authority, ClusterTest, Identity, coterie, get, long_test, openssl, wait_until


def receive_all(connection):
    return b"".join(iter(lambda: connection.recv(65536), b""))


def client_hello():
    written = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), written, server_hostname="localhost").do_handshake()
    return written.read()


class TlsTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.authority, cls.stranger = Authority(folder), Authority(folder, "stranger")
        cls.server, cls.ann = cls.authority.issue("server"), cls.authority.issue("ann", names=())
        cls.expired, cls.early = cls.authority.issue("old", days=(-9, -1)), cls.authority.issue("early", days=(1, 9))
        cls.with_nul = cls.authority.issue_with_nul("ann#x")
        cls.for_clients = cls.authority.issue("client", usage="clientAuth")
        cls.trusting = ["--tls-ca-cert-file", str(cls.authority.certificate)]

    def file(self, name, content):
        path = self.folder / name
        path.write_bytes(content)
        return path

    def node(self, *flags, server=None, started_by=()):
        cluster = self.cluster(1, [*(server or self.server).flags(), *flags], start=False, started_by=started_by)
        cluster.connect_with_tls(self.authority, self.ann)
        return cluster.start()[1]

    def plain(self, port):
        return self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S))

    def secure(self, port, context=None, host="localhost"):
        return self.enterContext((context or self.authority.client_context(self.ann)).wrap_socket(self.plain(port), server_hostname=host))

    def ping(self, connection):
        connection.sendall(b"PING\r\n")
        self.assertEqual(connection.recv(100), b"+PONG\r\n")

    def check_config(self, *flags):
        done = coterie("serve", "--check-config", *flags)
        return done.returncode, done.stderr

    @long_test
    def test_bad_files_and_settings_are_named(self):
        certificate, key = self.server.certificate, self.server.key
        text = certificate.read_bytes()
        encrypted = self.file("encrypted.key", openssl("pkey", "-in", key, "-aes128", "-passout", "pass:secret"))
        traditional = self.file("traditional.key", openssl("pkey", "-in", key, "-traditional", "-aes128", "-passout", "pass:secret"))
        good = self.server.flags()
        for flags, cause in [
            (self.expired.flags(), "(CN=old) that expired on"),
            (self.early.flags(), "(CN=early) that is not valid before"),
            (self.with_nul.flags(), "has a NUL byte in the name"),
            (self.for_clients.flags(), "is not for servers"),
            (self.authority.issue("weak", rsa_bits=1024).flags(), "RSA keys need 2048 bits"),
            (Identity(certificate, self.ann.key).flags(), "does not match the certificate (CN=server)"),
            (Identity(key, certificate).flags(), "holds no certificate: its first block is a PRIVATE KEY"),
            (Identity(certificate, certificate).flags(), "holds no private key"),
            (Identity(certificate, encrypted).flags(), "is encrypted, and no password was given"),
            (Identity(certificate, traditional).flags(), "is encrypted, and no password was given"),
            (Identity(certificate, encrypted).flags() + ["--tls-key-file-pass", "wrong"], "cannot be decrypted"),
            (Identity(self.file("der.crt", openssl("x509", "-in", certificate, "-outform", "der")), key).flags(), "der.crt is binary (DER"),
            (Identity(certificate, self.file("der.key", openssl("pkey", "-in", key, "-outform", "der"))).flags(), "der.key is binary (DER"),
            (Identity(self.file("empty", b"\r\n"), key).flags(), "empty is empty"),
            (Identity(self.file("half", text[:200]), key).flags(), "is cut short"),
            (Identity(self.file("damaged", text[:100] + text[170:]), key).flags(), "certificate 1 cannot be decoded"),
            (good + ["--tls-ca-cert-file", self.file("page", b"<html>")], "page is not PEM"),
            (good + ["--tls-ca-cert-file", self.expired.certificate], "that expired on"),
            (good + ["--tls-auth-clients", "yes"], "needs --tls-ca-cert-file"),
            (good + ["--tls-auth-clients-user", "CN"], "needs client certificates"),
            (good + ["--tls-protocols", "TLSv1.1 TLSv1.2"], "'TLSv1.1' is not supported"),
            (good + ["--tls-ciphers", "nonsense"], "ciphers 'nonsense'"),
            (good + ["--tls-mode", "on"], "is not one of required|optional"),
            (good[:2], "needs --tls-key-file"),
            (self.trusting, "--tls-ca-cert-file needs --tls-cert-file"),
        ]:
            with self.subTest(cause):
                code, message = self.check_config(*flags)
                self.assertIn(cause, message)
                self.assertEqual(code, 64)
        self.assertEqual(self.check_config(*Identity(self.folder / "missing", key).flags())[0], 66)
        for locked in encrypted, traditional:
            self.assertEqual(self.check_config(*Identity(certificate, locked).flags(), "--tls-key-file-pass", "secret"), (0, ""))

    def test_http_may_be_exposed_if_it_is_encrypted_and_asks_who_calls(self):
        exposed = ["--http", "0.0.0.0:7479", *self.server.flags()]  # only checked: nothing listens
        self.assertEqual(self.check_config(*exposed, *self.trusting), (0, ""))
        self.assertEqual(self.check_config(*exposed, "--requirepass", "secret"), (0, ""))
        self.assertIn("--insecure-network", self.check_config(*exposed)[1])
        self.assertIn("--insecure-network", self.check_config(*exposed, *self.trusting, "--tls-mode", "optional")[1])

    def test_a_file_from_windows_with_its_chain_in_the_wrong_order_works(self):
        intermediate = Authority(self.folder, "intermediate", issuer=self.authority)
        server = intermediate.issue("server", days=(-85, 5))
        parts = [path.read_bytes().strip().replace(b"\n", b"\r\n") for path in (intermediate.certificate, server.key, server.certificate)]
        both = self.file("both.pem", b"".join(b"\xef\xbb\xbf" + part for part in parts))
        node = self.node(server=Identity(both, both))
        self.assertTrue(node.client().ping())
        node.wait_logged("has its chain in the wrong order")
        node.wait_logged(f"the certificate (CN=server) in {both} expires on")

    def test_large_values_and_pipelines_pass(self):
        node = self.node("--fsync", "never")
        client, value = node.client(decode_responses=False), bytes(range(256)) * 20_000
        client.set("large", value)
        self.assertTrue(client.get("large") == value)
        old = self.authority.client_context()
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        contexts = [old, self.authority.client_context()]
        connections = [self.secure(node.resp_port, contexts[i % 2]) for i in range(20)]
        self.assertEqual({connection.version() for connection in connections}, {"TLSv1.2", "TLSv1.3"})
        for connection in connections:
            connection.sendall(b"PING\r\n" * 500 + b"GETRANGE large 0 99999\r\nQUIT\r\n")
        for connection in connections:
            connection.suppress_ragged_eofs = False
            self.assertTrue(receive_all(connection) == b"+PONG\r\n" * 500 + b"$100000\r\n" + value[:100_000] + b"\r\n+OK\r\n")
        pages = self.secure(node.http_port)
        pages.sendall(b"GET /healthz HTTP/1.1\r\n\r\n" * 600 + b"GET /healthz HTTP/1.1\r\nConnection: close\r\n\r\n")  # one record, two buffers
        self.assertEqual(receive_all(pages).count(b"200 OK"), 601)

    def test_each_refused_client_is_named_and_the_others_go_on(self):
        node = self.node(*self.trusting, "--tls-protocols", "TLSv1.3")
        bystander, old = self.secure(node.resp_port), self.authority.client_context(self.ann)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        shown = self.authority.client_context
        for context, host, cause in [
            (shown(), "localhost", "the client sent no certificate"),
            (shown(self.expired), "localhost", "the client's certificate (CN=old) expired on"),
            (shown(self.early), "localhost", "(CN=early) is not valid before"),
            (shown(self.with_nul), "localhost", "has a NUL byte in the name"),
            (shown(self.stranger.issue("eve")), "localhost", "(CN=eve) is from an authority that is not trusted (CN=stranger)"),
            (shown(self.authority.issue("web", usage="serverAuth")), "localhost", "lacks clientAuth"),
            (shown(self.ann), "other.example", "it may be for another name"),
            (self.stranger.client_context(self.ann), "localhost", "the client does not trust the authority"),
            (old, "localhost", "no TLS version that is allowed here"),
        ]:
            with self.subTest(cause):
                with self.assertRaises(ssl.SSLError):
                    self.ping(self.secure(node.resp_port, context, host))
                node.wait_logged(cause)
        with self.assertRaisesRegex(redis.ResponseError, "this port requires TLS"):
            node.client(ssl=False).ping()
        node.wait_logged("it sent plaintext to a TLS port")
        self.ping(bystander)
        self.assertEqual(node.client().info("tls")["tls_handshakes_failed"], 10)
        self.assertEqual(node.client().config_get("tls-auth-clients"), {"tls-auth-clients": "yes"})
        with self.assertRaisesRegex(redis.ResponseError, "immutable"):
            node.client().config_set("tls-auth-clients", "no")

        self.assertEqual(get(node, "/healthz")[:2], (400, "this port requires TLS: use https://\n"))
        self.assertEqual(get(node, "/healthz", context=shown())[0], 200)
        self.assertEqual(get(node, "/status.json", context=shown())[:2], (403, "this page requires a client certificate\n"))
        self.assertEqual(get(node, "/status.json", context=shown(self.ann))[0], 200)

    def test_a_certificate_logs_in_the_user_that_it_names(self):
        both = self.authority.issue("ann", names=["URI:spiffe://example/bob"])
        for name, user in ("CN", "ann"), ("URI", "spiffe://example/bob"):
            node = self.node(*self.trusting, "--tls-auth-clients", "optional", "--tls-auth-clients-user", name)
            anonymous = node.client(ssl_certfile=None, ssl_keyfile=None)
            anonymous.execute_command("ACL", "SETUSER", user, "on", "+acl|whoami")
            self.assertEqual(node.client(**self.authority.redis_options(both)).acl_whoami(), user)
            self.assertEqual(anonymous.acl_whoami(), "default")

    def test_the_limit_on_clients_is_reported_over_tls(self):
        node = self.node("--maxclients", "1")
        self.ping(self.secure(node.resp_port))
        self.assertEqual(receive_all(self.secure(node.resp_port)), b"-ERR max number of clients reached\r\n")

    @long_test
    def test_optional_mode_serves_both_and_keeps_a_client_that_is_silent_at_first(self):
        node = self.node("--tls-mode", "optional", "--tls-handshake-timeout", "1s")  # within which the other clients must begin theirs
        silent, client = self.plain(node.resp_port), node.client()
        wait_until(lambda: client.info("tls")["tls_plaintext_connections_received"] == 1, "the silent client to count as plaintext")
        self.ping(silent)
        client.set("a", "1")
        self.assertEqual(node.client(ssl=False).get("a"), "1")
        node.cluster.https = None
        self.assertTrue(node.ready())

    def test_a_handshake_that_never_finishes_times_out(self):
        node = self.node("--tls-handshake-timeout", "300ms")
        silent, halfway = self.plain(node.resp_port), self.plain(node.http_port)
        halfway.sendall(client_hello()[:50])
        self.assertEqual((receive_all(silent), receive_all(halfway)), (b"", b""))
        node.wait_logged("it was not finished within 300 ms; nothing had arrived")

    @long_test
    def test_unfinished_handshakes_do_not_lock_clients_out(self):
        node = self.node("--tls-handshake-timeout", "100s", "--maxclients", "8", started_by=["prlimit", "--nofile=256"])  # room for 16 + 8
        slow = self.enterContext(socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S, source_address=("127.0.0.2", 0)))
        hello, client = client_hello(), node.client()
        for begun in b"", hello[:1], hello:
            for _ in range(60):
                self.plain(node.resp_port).sendall(begun)
            self.ping(self.secure(node.resp_port))
        self.ping(self.enterContext(self.authority.client_context().wrap_socket(slow, server_hostname="localhost")))
        counts = client.info("tls")
        self.assertLessEqual(counts["tls_handshakes_unfinished"], 16 + 8)
        self.assertEqual(counts["tls_handshakes_failed"] + counts["tls_handshakes_unfinished"], 180)
        node.wait_logged("made room for a new one")
        self.assertLessEqual(node.log_text().count("TLS handshake with"), 20)

    @long_test
    def test_a_pool_opens_at_once_however_late_its_client_answers(self):
        node = self.node("--tls-handshake-timeout", "100s", started_by=["prlimit", "--nofile=512"])  # 32 of them for handshakes
        client, context = node.client(), self.authority.client_context()
        pool = [self.enterContext(context.wrap_socket(self.plain(node.resp_port), server_hostname="localhost", do_handshake_on_connect=False))
                for _ in range(200)]
        wait_until(lambda: sum(client.info("tls")[f"tls_handshakes_{what}"] for what in ("unfinished", "failed")) == len(pool), "all to be accepted")
        for connection in pool:
            connection.setblocking(False)
            with contextlib.suppress(ssl.SSLWantReadError):
                connection.do_handshake()
        for connection in pool:
            connection.settimeout(PATIENCE_S)
            self.ping(connection)
        self.assertEqual(client.info("tls")["tls_handshakes_failed"], 0)

    def test_handshakes_borrow_no_more_places_than_the_memory_allows(self):
        node = self.node("--tls-handshake-timeout", "100s", "--memory-limit", "128mb", started_by=["prlimit", "--nofile=512"])
        client = node.client()
        client.ping()
        for _ in range(200):
            self.plain(node.resp_port)
        wait_until(lambda: client.info("tls")["tls_handshakes_failed"] == 200 - 32 - 128, "the excess to be displaced")
        self.assertEqual(client.info("tls")["tls_handshakes_unfinished"], 32 + 128)

    @long_test
    def test_costly_handshakes_do_not_hold_up_other_clients_or_the_leader(self):
        cluster = self.cluster(3, self.authority.issue("server", rsa_bits=3072).flags(), start=False)
        cluster.connect_with_tls(self.authority)
        leader = cluster.start().leader()
        term, bystander, hello = leader.status()["term"], self.secure(leader.resp_port), client_hello()
        client = leader.client()

        def served_between_handshakes():
            with contextlib.ExitStack() as stack:
                waiting = [stack.enter_context(self.plain(leader.resp_port)) for _ in range(100)]
                wait_until(lambda: client.info("tls")["tls_handshakes_unfinished"] >= len(waiting), "the connections to be accepted")
                for connection in waiting:
                    connection.sendall(hello)
                answered, counts = select.poll(), set()
                for connection in waiting:
                    answered.register(connection, select.POLLIN)
                while len(waiting) not in counts:
                    self.ping(bystander)
                    counts.add(len(answered.poll(0)))
            # A node that took all waiting handshakes in one turn would have answered them by the third reply, at any speed.
            return len(counts) > 5

        wait_until(served_between_handshakes, "replies between the handshakes of one burst")
        self.assertEqual(leader.status()["term"], term)

    @long_test
    def test_certificates_and_authorities_are_reloaded(self):
        current = self.folder / "current"

        def publish(name, server, *authorities):  # as Kubernetes does: a new folder, and one symbolic link that is swapped
            (self.folder / name).mkdir()
            self.file(f"{name}/crt", server.certificate.read_bytes())
            self.file(f"{name}/key", server.key.read_bytes())
            self.file(f"{name}/ca", b"".join(one.certificate.read_bytes() for one in authorities))
            (self.folder / "link").symlink_to(name)
            (self.folder / "link").replace(current)

        def served(identity):
            connection = self.secure(node.resp_port, self.authority.client_context(identity))
            self.ping(connection)
            return connection.getpeercert()

        publish("first", self.server, self.authority)
        node = self.node("--tls-ca-cert-file", str(current / "ca"), server=Identity(current / "crt", current / "key"))
        client, kept, bob = node.client(), self.secure(node.resp_port), self.stranger.issue("bob")
        self.assertRaises(ssl.SSLError, served, bob)
        renewed = self.authority.issue("renewed", days=(-1, 200))
        publish("second", renewed, self.authority, self.stranger)
        wait_until(lambda: client.info("tls")["tls_reloads"] == 1, "the changed files to be read")
        self.assertEqual(served(bob)["subject"], ((("commonName", "renewed"),),))
        self.assertEqual(client.info("tls")["tls_cert_expires_at"], ssl.cert_time_to_seconds(served(self.ann)["notAfter"]))
        node.send(signal.SIGHUP)
        node.wait_logged("has found nothing new in its files")
        self.assertEqual(client.info("tls")["tls_reloads"], 1)

        publish("third", Identity(self.server.certificate, renewed.key), self.authority)
        node.send(signal.SIGHUP)
        node.wait_logged("keeps its old certificates, because the key file")
        self.assertEqual(client.info("tls")["tls_last_reload_status"], "err")
        self.assertEqual(served(self.ann)["subject"], ((("commonName", "renewed"),),))
        self.assertRaises(ssl.SSLError, served, bob)  # its authority has left the file
        self.file("third/ca", b"")
        node.send(signal.SIGHUP)
        wait_until(lambda: "tls_ca_cert_expires_at" not in client.info("tls"), "the empty file to be read")
        self.assertRaises(ssl.SSLError, served, self.ann)

        publish("fourth", self.server, self.stranger)
        wait_until(lambda: client.info("tls")["tls_last_reload_status"] == "ok", "the repaired files to be read")
        self.assertRaises(ssl.SSLError, served, self.ann)
        self.ping(kept)

    def test_without_tls_nothing_of_it_shows(self):
        client = self.cluster(1)[1].client()
        self.assertEqual([name for name in client.info("everything") if name.startswith("tls")], [])
        self.assertEqual(client.config_get("tls-*"), {})
