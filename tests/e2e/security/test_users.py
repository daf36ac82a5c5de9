"""Users on three nodes: revocation everywhere, restarts, snapshots, the ACL file, and the way back after a lockout."""

import socket

import redis

from harness import ClusterTest, Wire, files_below, long_test, wait_until

ADMIN = {"username": "admin", "password": "the-admin-password"}


class Line(Wire):
    """Sends inline commands, and reads only the first line of a reply."""

    def __init__(self, test, node, *login):
        super().__init__(node.resp_port)
        test.addCleanup(self.close)
        if login:
            test.assertEqual(self.ask("AUTH", *login), "+OK")

    def send(self, *words):
        self.write(" ".join(words).encode() + b"\r\n")

    def ask(self, *words):
        self.send(*words)
        return self.line()


def listens(node):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", node.resp_port)) == 0


def acl(node, rules):
    return node.client().execute_command("ACL", *rules.split())


class Users(ClusterTest):
    def lock(self, cluster):
        nodes = [node for node in cluster.nodes if node.alive()]
        acl(nodes[0], "SETUSER admin on >the-admin-password ~* &* +@all")
        cluster.client_options = ADMIN
        acl(nodes[1], "SETUSER default off")

    def test_a_revocation_reaches_every_node(self):
        cluster = self.cluster()
        self.lock(cluster)
        leader, (follower, paused) = cluster.leader(), cluster.followers()
        acl(leader, "SETUSER ann on >the-password-of-ann ~a:* &news +@all")
        ann = ("ann", "the-password-of-ann")
        lines = [Line(self, node, *ann) for node in (leader, follower, paused)]
        waiter, subscriber = Line(self, follower, *ann), Line(self, follower, *ann)
        waiter.send("BLPOP", "a:queue", "0")
        self.assertEqual(subscriber.ask("SUBSCRIBE", "news"), "*3")
        wait_until(lambda: follower.client().info()["blocked_clients"] == 1, "the client to wait")
        self.assertEqual([line.ask("SET", "a:1", "before") for line in lines], ["+OK"] * 3)

        paused.pause()
        acl(leader, "SETUSER ann resetkeys resetchannels")
        leader.client().rpush("a:queue", "x")
        leader.client().publish("news", "secret")
        for line in lines:
            line.send("SET a:1 after\r\nGET a:1")
        paused.resume()
        for line in lines:
            self.assertEqual([line.line()[:7], line.line()[:7]], ["-NOPERM"] * 2)
        self.assertTrue(waiter.line().startswith("-NOPERM"))
        self.assertNotIn(b"secret", subscriber.input.read())
        self.assertEqual((leader.client().get("a:1"), leader.client().llen("a:queue")), ("before", 1))

        acl(follower, "SETUSER ann ~*")
        self.assertEqual([line.ask("DEL", "none") for line in lines], [":0"] * 3)
        acl(follower, "DELUSER ann")
        self.assertEqual([line.line() for line in lines], [""] * 3)
        cluster.wait_same_state()
        for path, content in files_below(cluster.directory).items():
            self.assertNotIn(b"the-password-of-ann", content, path)

        # The follower accepts a login without a majority, and then misses that the user is switched off.
        acl(leader, "SETUSER ben on nopass ~* +@all")
        earlier = Line(self, follower, "ben", "any")
        self.assertEqual(earlier.ask("EXISTS k"), ":0")  # a read confirms the login
        for node in leader, paused:
            node.kill()  # a node that was only paused could still confirm the next login in time
        late = Line(self, follower, "ben", "any")
        follower.pause()
        cluster.wait_ready([leader.start(), paused.start()])
        acl(leader, "SETUSER ben off")
        late.send("SET k v")
        follower.resume()
        self.assertRegex(late.line(), "^-NOAUTH")
        self.assertEqual(earlier.ask("SET k v"), "+OK")

    @long_test
    def test_users_and_a_revocation_arrive_in_a_snapshot(self):
        cluster = self.cluster()
        leader, behind = cluster.leader(), cluster.followers()[1]
        for name in ("ann", "ben"):
            acl(leader, f"SETUSER {name} on >the-password-of-{name} ~* &* +@all")
        cluster.wait_same_state()
        ann, ben, subscriber = (Line(self, behind, name, f"the-password-of-{name}") for name in ("ann", "ben", "ann"))
        self.assertEqual([line.ask("SET b:1 before") for line in (ann, ben)], ["+OK"] * 2)
        self.assertEqual(subscriber.ask("SUBSCRIBE news"), "*3")

        with cluster.hidden_from(behind):
            acl(leader, "SETUSER ann resetkeys ~a:* resetchannels")
            acl(leader, "DELUSER ben")
            acl(leader, "SETUSER cat on >the-password-of-cat ~* +@all")

        self.assertEqual(ben.line(), "")
        self.assertEqual(subscriber.input.read(), b"$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
        self.assertRegex(ann.ask("GET b:1"), "^-NOPERM")
        self.assertEqual(ann.ask("SET a:1 after"), "+OK")
        self.assertRegex(Line(self, behind).ask("AUTH ben the-password-of-ben"), "^-WRONGPASS")
        self.assertEqual(Line(self, behind, "cat", "the-password-of-cat").ask("EXISTS b:1"), ":1")
        cluster.wait_same_state()

    def test_a_function_runs_with_the_rules_of_its_caller(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        library = "#!lua name=copies\nredis.register_function('put', function(keys, args) return redis.call('SET', args[1], 'v') end)"
        leader.client().execute_command("FUNCTION", "LOAD", library)
        acl(leader, "SETUSER ann on >the-password-of-ann ~a:* +@all")
        ann = Line(self, follower, "ann", "the-password-of-ann")
        self.assertEqual(ann.ask("FCALL put 0 a:1"), "+OK")
        self.assertIn("can't access", ann.ask("FCALL put 0 b:1"))
        self.assertRegex(ann.ask("FCALL put 1 b:1 a:1"), "^-NOPERM")
        self.assertEqual([node.client().keys() for node in cluster.nodes], [["a:1"]] * 3)

    def test_killing_the_default_user_reaches_every_node_once_there_are_users(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        line, killer = Line(self, follower), Line(self, leader)
        self.assertEqual(line.ask("PING"), "+PONG")
        self.assertRegex(killer.ask("CLIENT KILL USER default"), "^:")
        self.assertEqual(line.ask("PING"), "+PONG")
        self.assertEqual(killer.ask("ACL SETUSER ann"), "+OK")
        self.assertRegex(killer.ask("CLIENT KILL USER default"), "^:[1-9]")
        self.assertEqual(line.line(), "")

    def test_a_node_that_starts_does_not_let_the_default_user_in(self):
        cluster = self.cluster()
        cluster[1].client().set("k", "v")
        node = cluster.followers()[0]
        node.terminate()
        self.lock(cluster)
        for disk in ("behind", "snapshot", "empty"):
            if disk == "snapshot":
                node.client().save()
            if node.alive():
                node.kill()
            if disk == "empty":
                node.wipe()
            node.start()
            wait_until(lambda: listens(node), "the node to listen", step_s=0.001)
            # A node whose own disk knows of no users does not hold back what concerns only itself.
            requests = ("SET k w", "GET k") + (() if disk == "behind" else ("CONFIG GET dir", "CLIENT LIST"))
            lines = [Line(self, node) for _ in requests]
            for line, request in zip(lines, requests):
                line.send(request)
            for line, request in zip(lines, requests):
                self.assertRegex(line.line(), "^-(NOAUTH|LOADING)", (disk, request))
            cluster.wait_ready([node])
            self.assertEqual(node.client().get("k"), "v")
        cluster.wait_same_state()

    def test_an_unchanged_file_makes_only_the_first_users(self):
        cluster = self.cluster(count=1, start=False)
        node, file = cluster[1], cluster.directory / "users.acl"
        first = b"\xef\xbb\xbfuser default off\r\nuser admin on >the-admin-password ~* &* +@all\r\nuser ann on nopass +ping\r\n"
        file.write_bytes(first)
        cluster.flags, cluster.client_options = ["--aclfile", str(file)], ADMIN

        def restart(*flags):
            if node.alive():
                node.kill()
            node.start(*flags)
            wait_until(lambda: listens(node), "the node to listen", step_s=0.001)
            return Line(self, node).ask("PING")

        self.assertRegex(restart(), "^-NOAUTH")
        self.assertEqual(acl(node, "DELUSER ann"), 1)
        self.assertRegex(restart(), "^-NOAUTH")
        self.assertEqual(acl(node, "USERS"), ["admin", "default"])
        node.wait_logged("users differ from")

        file.write_bytes(first + b"user ben on >hidden what\n")
        with self.assertRaisesRegex(redis.ResponseError, "users.acl:4") as refused:
            acl(node, "LOAD")
        self.assertNotIn("hidden", str(refused.exception))
        file.write_bytes(first.replace(b"default off", b"default on ~* &* +@all"))
        with self.assertRaisesRegex(redis.ResponseError, "no password would log it in"):
            acl(node, "LOAD")
        acl(node, "SETUSER default on resetpass")
        with self.assertRaisesRegex(redis.ResponseError, "not saved"):
            acl(node, "SAVE")
        file.write_bytes(first)
        acl(node, "LOAD")
        node.client().execute_command("ACL", "SETUSER", "ann", b"~\xfc*", "+get")
        acl(node, "SAVE")
        acl(node, "LOAD")
        self.assertEqual(node.client().execute_command("ACL", "DRYRUN", "ann", "GET", b"\xfc1"), "OK")
        file.write_bytes(first)
        acl(node, "LOAD")
        acl(node, "SAVE")
        self.assertEqual(file.read_text().splitlines(), acl(node, "LIST"))
        self.assertEqual(acl(node, "USERS"), ["admin", "ann", "default"])

        acl(node, "SETUSER admin off")
        cluster.client_options = {}
        restart("--reset-default-user", "first")
        wait_until(lambda: Line(self, node).ask("PING") == "+PONG", "the default user to be reset")
        acl(node, "SETUSER default off")
        self.assertRegex(restart("--reset-default-user", "first"), "^-NOAUTH")
        self.assertEqual(node.log_text().count("the default user is reset"), 1)

    def test_an_edit_from_before_the_cluster_knew_the_file_is_not_ignored(self):
        for source, users in ("file", ["admin", "default"]), ("cluster", ["admin", "ann", "default"]):
            cluster = self.cluster(count=1, start=False)
            node, file, admin = cluster[1], cluster.directory / "users.acl", "user admin on >the-admin-password ~* &* +@all\n"
            file.write_text(admin + "user ann on >revoked +ping\n")
            cluster.flags, cluster.client_options = ["--aclfile", str(file)], ADMIN
            cluster.wait_ready([node.start("--feature-level-max", "18")])
            acl(node, "SETUSER ann +echo")
            node.terminate()
            cluster.wait_ready([node.start("--feature-level-max", "18")])  # the file is older than the node
            file.write_text(admin)
            for _ in range(2):
                node.terminate()
                node.start("--feature-level-max", "19")
                wait_until(lambda: listens(node) and "--users-from" in Line(self, node).ask("AUTH", "ann", "revoked"), "the refusal")
            node.terminate()
            cluster.wait_ready([node.start("--feature-level-max", "19", "--users-from", source)])
            self.assertEqual(acl(node, "USERS"), users)

    def test_a_changed_configuration_is_applied_once_and_undoes_no_revocation(self):
        cluster = self.cluster(start=False, shards=1)
        file, password = cluster.directory / "users.acl", cluster.directory / "password"
        cluster.flags, cluster.client_options = ["--aclfile", str(file), "--requirepass-file", str(password)], ADMIN
        cluster.login_flags = ["--user", "admin", "--password-file", str(password)]

        def configure(*names):
            file.write_text("user admin on >the-admin-password ~* &* +@all\n" + "".join(f"user {name} on >{name} +ping\n" for name in names))

        def restart(node):
            node.terminate()
            cluster.wait_ready([node.start()])
            return wait_until(lambda: acl(node, "USERS"), "the users")

        def logs_in(*login):
            return [Line(self, node).ask("AUTH", *login) == "+OK" for node in cluster.nodes]

        configure("ann", "ben", "cat")
        password.write_text("first")
        cluster.start()
        acl(cluster[1], "DELUSER ben")
        acl(cluster[1], "SETUSER eve on")
        acl(cluster[1], "SETUSER default >own -@admin")
        self.assertEqual(restart(cluster[1]), ["admin", "ann", "cat", "default", "eve"])
        self.assertEqual(logs_in("own"), [True] * 3)

        configure("ben", "cat", "dan")
        password.write_text("second")
        self.assertEqual(restart(cluster[1]), ["admin", "cat", "dan", "default", "eve"])
        self.assertEqual([logs_in("ann", "ann"), logs_in("own"), logs_in("second")], [[False] * 3, [False] * 3, [True] * 3])
        acl(cluster[1], "DELUSER dan")
        acl(cluster[1], "SETUSER default resetpass >third")
        self.assertEqual(restart(cluster[2]), ["admin", "cat", "default", "eve"])
        self.assertEqual(logs_in("second"), [False] * 3)

        for command, names in (("SAVE", ()), ("LOAD", ("fay",))):  # the file then returns to what it was at the start
            configure("ben", "cat", "dan", *names)
            acl(cluster[2], command)
            configure("ben", "cat", "dan")
            self.assertEqual(restart(cluster[2]), ["admin", "ben", "cat", "dan", "default"])
