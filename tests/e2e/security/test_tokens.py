"""Logins with signed tokens, and logins over HTTP, on real nodes."""

import contextlib
import functools
import http.server
import json
import os
import re
import signal
import subprocess
import threading
import time

import jwt

from logins import base64url, public_key, publish, token
from harness import ROOT, Authority, ClusterTest, basic, coterie, get, long_test, wait_until

RSA = "RSA-2048"


class TokenTest(ClusterTest):
    def start(self, *keys, flags=(), count=1):
        """A cluster that trusts `keys` and has the user alice. Returns its first node."""
        cluster = self.cluster(count, start=False)
        self.keys = cluster.directory / "jwks.json"
        cluster.flags += [*publish(self.keys, *keys or [public_key("P-256")]), "--log-level", "debug", *flags]
        self.admin = cluster.start()[1].client()
        wait_until(lambda: self.admin.execute_command("ACL SETUSER alice on ~a:* &* +@all"), "the cluster to have users")
        wait_until(lambda: get(cluster[1], "/status.json")[0] != 503, "the node to catch up")
        return cluster[1]

    def logged_in(self, node, *arguments, **options):
        wire = self.wire(node)
        self.assertEqual(wire.ask("AUTH", "alice", token("alice", *arguments, **options)), "+OK")
        return wire


class Tokens(TokenTest):
    def test_a_token_logs_its_user_in_on_every_node(self):
        for node in self.start(count=3).cluster.nodes:
            client = node.client(username="alice", password=token("alice", padding="x" * 9_000, aud=["other", "coterie"]))
            self.assertTrue(client.set("a:1", "v"))
            self.assertEqual(client.acl_whoami(), "alice")
            wire = self.wire(node)
            self.assertIn("proto", wire.ask("HELLO", 3, "AUTH", "alice", token("alice")))
            self.assertRegex(wire.ask("GET", "b:1"), "^-NOPERM")

    def test_every_algorithm(self):
        node = self.start(*map(public_key, (RSA, "P-256", "P-384", "P-521")), flags=["--jwt-user-claim", "name"])
        pairs = [(RSA, kind + bits) for kind in ("RS", "PS") for bits in ("256", "384", "512")]
        for key, algorithm in [*pairs, ("P-256", "ES256"), ("P-384", "ES384"), ("P-521", "ES512")]:
            with self.subTest(algorithm):
                self.logged_in(node, key, algorithm, name="alice", sub="1234", header={"kid": None}, nbf=time.time() + 2)

    def test_each_bad_token_is_told_its_cause(self):
        node = self.start(public_key("P-256"), public_key(RSA, alg="RS256"), public_key("RSA-1024"), public_key("P-256 enc", use="enc"),
                          public_key("P-256 private", d="AQ"), {"kty": "OKP", "crv": "Ed25519", "x": "AQ"}, public_key(RSA, kid="e", e="AQ"))
        for cause in ("RSA key of 1024 bits", '"use" is not "sig"', "a private key", "'OKP' is not RSA or EC", "RSA exponent"):
            self.assertIn(cause, node.log_text())
        for rules in ("off off", "admin on >password", "locked on resetpass", "noble on"):
            self.admin.execute_command("ACL SETUSER " + rules)
        self.admin.config_set("slowlog-log-slower-than", 0)
        header, claims, signature = token("alice").split(".")
        cases = [
            (base64url(b'{"alg":"none"}') + f".{claims}.", "not signed (alg: none)"),
            (jwt.encode({"sub": "alice"}, json.dumps(public_key(RSA)), "HS256"), "shared secret"),
            (base64url(b'{"alg":"EdDSA"}') + f".{claims}.{signature}", "unsupported algorithm"),
            (base64url(b'{"alg":"ES256","alg":"none"}') + f".{claims}.{signature}", "a name occurs twice"),
            (f"{header}.{claims}", "three parts"),
            (f"{header}.{claims}.A===", "not base64url"),
            (f"{header}.{claims}.{signature}\n", "line end"),
            (f"{header}.{claims}.{signature}A", "invalid signature"),
            (f"{header}.{claims}.", "invalid signature"),
            (f"{header}.{token('admin').split('.')[1]}.{signature}", "invalid signature"),
            (token("alice", "P-256 other", header={"kid": "P-256", "jwk": public_key("P-256 other")}), "invalid signature"),
            (token("alice", "P-256 enc"), "does not have"),
            (token("alice", "RSA-1024", "RS256"), "does not have"),
            (token("alice", RSA, "PS256"), "not for PS256"),
            (token("alice", header={"kid": RSA}), "not for ES256"),
            (token("alice", header={"crit": ["x"], "x": 1}), "critical extension"),
            (token("alice", iss="https://login.example/"), "another issuer"),
            (token("alice", aud=["coterie2"]), "another audience"),
            (token("alice", aud=None), "another audience"),
            (token("alice", exp=None), "no expiry"),
            (token("alice", exp=time.time() * 1000), "not a time in seconds"),
            (token("alice", exp="soon"), "not a time in seconds"),
            (token("alice", lasts_s=-1), "expired"),
            (token("alice", nbf=time.time() + 60), "not yet valid"),
            (token("alice", sub=None), "names no user"),
            (token("admin"), "another user"),
            (token("alice", padding="x" * 13_000), "longer than"),
        ]
        wire = self.wire(node)
        for text, cause in cases:
            with self.subTest(cause):
                reply = wire.ask("AUTH", "alice", text)
                self.assertTrue(reply.startswith("-WRONGPASS the token") and cause in reply, reply)
                if "expired" not in cause and "yet" not in cause:  # those count seconds
                    self.assertEqual(wire.ask("AUTH", "nobody", text), reply)
        self.assertEqual({wire.ask("AUTH", user, token(user)) for user in ("nobody", "off", "admin", "locked")},
                         {"-WRONGPASS the token is valid, but its user does not exist, is off, or is not in --jwt-users"})
        self.assertEqual(self.wire(node).ask("AUTH", "noble", token("noble")), "+OK")
        self.assertIn("cannot log in the default user", wire.ask("AUTH", "default", token("default")))
        self.assertRegex(wire.ask("AUTH", token("alice"), "alice"), "^-WRONGPASS")
        self.assertIn("inside MULTI", wire.ask_all(["MULTI"], ["AUTH", "alice", token("alice")], ["EXEC"])[2][0])
        self.assertEqual(wire.ask("ACL", "WHOAMI"), "default")
        self.assertNotIn("eyJ", node.log_text() + str(wire.ask("ACL", "LOG", 128)) + str(wire.ask("SLOWLOG", "GET", -1)))

    @long_test
    def test_the_connection_ends_with_its_token(self):
        node = self.start()
        self.admin.execute_command("ACL SETUSER alice >password")
        for lasts_s in (0.8, 3, 12):  # on a busy machine, the tokens may expire before all is prepared
            ends, replies = time.time() + lasts_s, []
            idle, blocked, subscribed, renewed, not_renewed, with_password, reset = wires = [self.wire(node) for _ in range(7)]
            with contextlib.suppress(ConnectionError):
                replies += [wire.ask("AUTH", "alice", token("alice", exp=ends)) for wire in wires]
                blocked.send(["BLPOP", "a:list", 0])
                subscribed.ask("SUBSCRIBE", "news")
                replies += [renewed.ask("AUTH", "alice", token("alice")), not_renewed.ask("AUTH", "alice", token("alice", iss="other"))[:10],
                            with_password.ask("AUTH", "alice", "password"), reset.ask("RESET")]
            if time.time() < ends - 0.002:
                break
        self.assertEqual(replies, ["+OK"] * 8 + ["-WRONGPASS", "+OK", "+RESET"])
        for wire in (idle, blocked, subscribed, not_renewed):
            self.assertEqual(wire.read(), "")
            self.assertGreater(time.time(), ends - 0.002)
        for wire in (renewed, with_password, reset):
            self.assertEqual(wire.ask("PING"), "+PONG")
        self.admin.rpush("a:list", "kept")
        self.assertEqual(self.admin.lpop("a:list"), "kept")

    def test_keys_rotate(self):
        node = self.start()
        old = self.logged_in(node)
        both = json.dumps({"keys": [public_key("P-256"), public_key("P-256 new")]}, indent=1)
        self.keys.write_bytes(b"\xef\xbb\xbf" + both.replace("\n", "\r\n").encode())
        new = self.wire(node)
        wait_until(lambda: new.ask("AUTH", "alice", token("alice", "P-256 new")) == "+OK", "the new key")
        self.keys.write_text(both[:50])
        node.send(signal.SIGHUP)
        node.wait_logged("no token logs in until")
        self.assertRegex(self.wire(node).ask("AUTH", "alice", token("alice")), "^-WRONGPASS .*--jwt-keys-file")
        self.assertEqual(old.ask("PING"), "+PONG")
        publish(self.keys, public_key("P-256 new"), public_key("P-256 other", kid="P-256"))
        node.send(signal.SIGHUP)
        self.assertEqual((old.read(), new.ask("AUTH", "alice", token("alice", "P-256 new"))), ("", "+OK"))
        publish(self.keys)
        node.send(signal.SIGHUP)
        self.assertEqual(new.read(), "")

    def test_the_manuals_script_follows_a_provider(self):
        node = self.start()
        provider = node.cluster.directory / "provider"
        provider.mkdir()
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=provider)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        manual = (ROOT / "docs/secure/tokens.md").read_text()
        script = re.search("^```sh\n(.*?)^```", manual, re.MULTILINE | re.DOTALL)[1]

        def fetch():
            return subprocess.run(["sh", "-c", script, "fetch", f"http://127.0.0.1:{server.server_port}/keys", self.keys], env={"PATH": os.environ["PATH"]},
                                  capture_output=True).returncode

        kept, before = self.logged_in(node), self.keys.read_text()
        self.assertNotEqual(fetch(), 0)
        for answer in "", "<html>maintenance</html>", '{"error": "busy"}', '{"keys": []}':
            (provider / "keys").write_text(answer)
            self.assertNotEqual(fetch(), 0, answer)
        self.assertEqual(self.keys.read_text(), before)
        publish(provider / "keys", public_key("P-256"), public_key("P-256 new"))
        self.assertEqual(fetch(), 0)
        new = self.wire(node)
        wait_until(lambda: new.ask("AUTH", "alice", token("alice", "P-256 new")) == "+OK", "the new key")
        self.assertEqual(kept.ask("PING"), "+PONG")
        file = self.keys.stat().st_ino
        self.assertEqual((fetch(), self.keys.stat().st_ino), (0, file))
        self.assertEqual(list(self.keys.parent.glob("jwks.json.*")), [])

    @long_test
    def test_a_flood_of_bad_signatures_holds_up_nobody(self):
        node = self.start(public_key("P-384"), flags=["--failed-login-rate-per-address", "0"])
        forged = token("alice", "P-384 other", "ES384", header={"kid": "P-384"})
        *flooders, alice = wires = [self.wire(node) for _ in range(4)]
        self.assertEqual([wire.ask("PING") for wire in wires], ["+PONG"] * 4)
        node.pause()  # so that the whole flood has arrived before the valid token
        for wire in flooders:
            wire.send(*[["AUTH", "alice", forged]] * 30, ["RPUSH", "a:finished", "flooder"])
        alice.send(["AUTH", "alice", token("alice", "P-384", "ES384")], ["RPUSH", "a:finished", "alice"])
        node.resume()
        self.assertEqual([alice.read(), alice.read()], ["+OK", ":1"])
        for wire in flooders:
            for _ in range(30):
                self.assertIn("invalid signature", wire.read())
            self.assertRegex(wire.read(), "^:[2-4]$")

    def test_wrong_settings_are_refused_at_the_start(self):
        folder = self.cluster(1, start=False).directory
        good = publish(folder / "good.json", public_key("P-256"))
        (folder / "key.pem").write_text("-----BEGIN PUBLIC KEY-----\n")
        for flags, code, cause in [
                (good[:4], 64, "needs --jwt-issuer and --jwt-audience"),
                (good[:6], 64, "needs --jwt-users"),
                ([*good[:7], "alice,default"], 64, "cannot log in the default user"),
                ([*good[:7], "alice bob"], 64, "with commas"),
                (good[2:], 64, "need --jwt-keys-file"),
                ([*good, "--jwt-clock-leeway", "1h"], 64, "from 0s to 5m"),
                (publish(folder / "weak.json", public_key("RSA-1024")), 64, "no usable key"),
                ([good[0], folder / "key.pem", *good[2:]], 64, "a PEM file"),
                ([good[0], folder, *good[2:]], 66, "cannot be read"),
                ([good[0], folder / "missing", *good[2:]], 66, "No such file")]:
            done = coterie("serve", "--check-config", *flags, code=code)
            self.assertIn(cause, done.stderr)


class Http(TokenTest):
    def test_the_status_needs_a_login_once_the_default_user_is_restricted(self):
        node = self.start()
        self.admin.execute_command("ACL SETUSER watcher on >pass:word +coterie|status")
        self.admin.execute_command("ACL SETUSER other on >password +get")
        self.assertEqual(get(node, "/status.json")[0], 200)
        for rules in ("-coterie", "+@all >secret", "nopass off"):
            self.admin.execute_command("ACL SETUSER default " + rules)
            status, _, headers = get(node, "/status.json")
            self.assertEqual((status, [one.split()[0] for one in headers.get_all("WWW-Authenticate")]), (401, ["Basic", "Bearer"]), rules)
        self.assertEqual([get(node, path)[:2] for path in ("/healthz", "/readyz")], [(200, "ok\n")] * 2)
        for authorization, wanted, text in [
                (basic("watcher", "pass:word"), 200, '"role"'),
                ("bearer " + token("alice", padding="x" * 9_000), 200, '"role"'),
                (basic("alice", token("alice")), 200, '"role"'),
                (basic("other", "password"), 403, "COTERIE STATUS"),
                (basic("watcher", "wrong"), 401, "invalid username-password pair"),
                (basic("nobody", "wrong"), 401, "invalid username-password pair"),
                (basic("default", "secret"), 401, "invalid username-password pair"),
                ("Bearer " + token("alice", lasts_s=-5), 401, "expired"),
                ("Basic A===", 401, "malformed"),
                ("Digest x", 401, "Basic or Bearer")]:
            status, body, _ = get(node, "/status.json", authorization)
            self.assertTrue(status == wanted and text in body, (authorization[:30], status, body))

    def test_no_password_is_right_for_a_default_user_that_has_none(self):
        node = self.start(flags=["--http-auth", "yes"])
        for user in ("default", ""):
            status, body, _ = get(node, "/status.json", basic(user, "anything"))
            self.assertEqual((status, "has no password" in body), (401, True))

    def test_limits_on_logins_hold_over_http(self):
        node = self.start(flags=["--http-auth", "yes", "--failed-login-rate-per-address", "1"])
        self.admin.execute_command("COTERIE SETLIMITS alice FROM 10.0.0.0/8")
        self.assertEqual(get(node, "/status.json", "Bearer " + token("alice"))[:2], (401, "this user may not connect from this address\n"))
        self.assertIn(429, [get(node, "/status.json", basic("alice", "guess"))[0] for _ in range(20)])

    def test_requirepass_closes_all_pages_but_the_health_checks(self):
        node = self.cluster(1, ["--requirepass", "secret"])[1]
        for path in ("/status.json", "/metrics", "/console/work.json"):
            self.assertEqual([get(node, path, given)[0] for given in (None, basic("proxy", "its own"), basic("default", "secret"))], [401, 401, 200])
        self.assertEqual([get(node, path)[0] for path in ("/healthz", "/readyz")], [200, 200])

    def test_strangers_are_not_told_why_a_node_is_not_ready(self):
        node, *others = self.cluster(3, ["--http-auth", "yes", "--requirepass", "secret"]).nodes
        wait_until(lambda: get(node, "/status.json", basic("default", "secret"))[0] == 200, "the node to catch up")
        for other in others:
            other.kill()
        wait_until(lambda: "not ready: " in get(node, "/readyz", basic("default", "secret"))[1], "the reason")
        self.assertEqual(get(node, "/readyz")[:2], (503, "not ready\n"))

    def test_an_empty_node_does_not_trust_requirepass_before_it_has_caught_up(self):
        cluster = self.cluster(3, ["--requirepass", "secret"], start=False)
        node = cluster[1].start("--http-auth", "yes")
        self.assertEqual(wait_until(lambda: get(node, "/status.json", basic("default", "secret")), "an answer")[0], 503)
        node.kill()
        node = cluster[2].start()
        self.assertEqual(wait_until(lambda: get(node, "/status.json", basic("default", "secret")), "an answer")[0], 200)

    def test_a_client_certificate_logs_in(self):
        cluster = self.cluster(1, start=False)
        authority = Authority(cluster.directory)
        cluster.flags += [*authority.issue("node").flags(), "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients", "optional",
                          "--tls-auth-clients-user", "CN", "--http-auth", "yes"]
        cluster.connect_with_tls(authority)
        cluster.start()[1].client().execute_command("ACL SETUSER watcher on +coterie|status")
        contexts = [authority.client_context(identity) for identity in (authority.issue("watcher"), authority.issue("nobody"), None)]
        wait_until(lambda: get(cluster[1], "/status.json", context=contexts[0])[0] != 503, "the node to catch up")
        self.assertEqual([get(cluster[1], "/status.json", context=context)[0] for context in contexts], [200, 401, 401])
