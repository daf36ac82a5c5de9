"""The features that decide who can read the data: users, TLS and encryption at rest."""

import os
import signal
import socket
import ssl

import redis

from feature import Feature
from harness import PATIENCE_S, Authority, files_below, wait_until
from security.test_encryption import new_key, up_to_date


class Users(Feature):
    def set_up(self):
        """restricts the application to its prefix, and switches the default user off"""
        self.revoked = []
        (self.folder / "password").write_text("admin-password")
        self.stage.admin().execute_command("ACL", "SETUSER", "admin", "on", ">admin-password", "~*", "&*", "+@all")
        self.stage.cluster.client_options |= {"username": "admin", "password": "admin-password"}
        self.stage.cluster.login_flags += ["--user", "admin", "--password-file", str(self.folder / "password")]
        self._set_user("shop", "on", "~shop:*", "~goods:*", "~feeds:shop", "+@all", "-@dangerous", "+feed")
        self._new_password()
        self._set_user("default", "off")

    def exercise(self):
        """changes the application's password"""
        self.revoked.append(self.stage.app_login)
        self._new_password()

    def check(self):
        """each node refuses strangers, the old password and other keys"""
        for node in self.stage.members:
            if node not in self.stage.nodes:
                wait_until(lambda: self.stage.app(node).ping() and node.client().acl_list() == self.stage.admin().acl_list(), "the witness to copy the users")
            self.test.assertRaises(redis.AuthenticationError, node.client(username=None, password=None).get, "shop:x")
            for login in self.revoked:
                self.test.assertRaisesRegex(redis.RedisError, "invalid username-password", node.client(**login).get, "shop:x")
        for app in map(self.stage.app, self.stage.nodes):
            self.test.assertRaises(redis.exceptions.NoPermissionError, app.mset, {"shop:x": 1, "blog:x": 1})
            self.test.assertRaisesRegex(redis.ResponseError, "permissions|can't access", app.eval, "return redis.call('set', 'blog:x', 1)", 1, "shop:x")

    def node_flags(self, node):
        return ["--join-password-file", self.folder / "password"] if node.joins else []

    def _set_user(self, *words):
        self.stage.admin().execute_command("ACL", "SETUSER", *words)

    def _new_password(self):
        password = os.urandom(8).hex()
        self._set_user("shop", "resetpass", f">{password}")
        self.stage.app_login = {"username": "shop", "password": password}


class Tls(Feature):
    def set_up(self):
        """moves clients and peers to mutual TLS, in two rolling restarts"""
        self.clients, self.peers = Authority(self.folder, "clients"), Authority(self.folder, "peers")
        self.client, self.server, self.members = self.clients.issue("client"), self.clients.issue("server"), {}
        self.mode = "optional"
        self.stage.restart_in_turn()
        cluster = self.stage.cluster
        cluster.client_options |= self.clients.redis_options(self.client)
        cluster.https = self.clients.client_context(self.client)
        cluster.login_flags += ["--cacert", str(self.clients.certificate), "--cert", str(self.client.certificate), "--key", str(self.client.key)]
        self.mode = "required"
        self.stage.restart_in_turn()

    def exercise(self):
        """renews the nodes' certificates"""
        renewals = [(self.server, self.clients.issue("server")), *((self.members[node], self._issue(node)) for node in self.stage.members)]
        for old, new in renewals:
            new.certificate.replace(old.certificate)
            new.key.replace(old.key)
        for node in self.stage.members:
            node.send(signal.SIGHUP)

    def check(self):
        """each node shows the newest certificate, encrypts its links and refuses plaintext"""
        newest = ssl.PEM_cert_to_DER_cert(self.server.certificate.read_text())
        for node in self.stage.members:
            client = node.client()
            wait_until(lambda: self._shown_by(node) == newest, f"node {node.number} to show the newest certificate")
            wait_until(lambda: client.info("tls")["tls_peer_links_encrypted"] == "yes", f"the links of node {node.number} to be encrypted")
            self.test.assertRaises(redis.RedisError, node.client(ssl=False).ping)

    def node_flags(self, node):
        if node not in self.members:
            self.members[node] = self._issue(node)
        return [*self.server.flags(), "--tls-ca-cert-file", self.clients.certificate, "--tls-mode", self.mode,
                *self.members[node].flags("--tls-peer"), "--tls-peer-ca-cert-file", self.peers.certificate, "--tls-peer-mode", self.mode,
                *(self.client.flags("--join") if node.joins and self.mode == "required" else [])]

    def _issue(self, node):
        return self.peers.issue(f"node{node.number}", names=[f"URI:coterie://node/{node.number}"])

    def _shown_by(self, node):
        with self.stage.cluster.https.wrap_socket(socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S), server_hostname="localhost") as link:
            return link.getpeercert(binary_form=True)


class Encryption(Feature):
    def set_up(self):
        """encrypts the existing files in a rolling restart, and gives backups a key"""
        self.key, self.backup_key = self.folder / "node.key", self.folder / "backup.key"
        for path in self.key, self.backup_key:
            path.touch(0o600)
            path.write_text(new_key())
        self.stage.restart_in_turn()

    def exercise(self):
        """rotates the key, and destroys the old one"""
        old_ids, key = [up_to_date(node) for node in self.stage.members], new_key()
        self.key.write_text(f"{key}\n{self.key.read_text()}")
        for node in self.stage.members:
            node.send(signal.SIGHUP)
        for node, old_id in zip(self.stage.members, old_ids):
            up_to_date(node, other_than=old_id)
        self.key.write_text(key)

    def check(self):
        """no file of a node shows a value"""
        for node in self.stage.members:
            up_to_date(node)
            self.test.assertEqual([path for path, content in files_below(node.data).items() if self.stage.marker.encode() in content], [])

    def node_flags(self, node):
        return ["--encryption-key-file", self.key]

    def tool_flags(self, subcommand):
        return {"backup": ["--key-file", self.backup_key], "restore": ["--key-file", self.backup_key, "--encryption-key-file", self.key]}.get(subcommand, [])
