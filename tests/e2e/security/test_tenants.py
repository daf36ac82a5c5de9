"""Users that must be kept apart, with one group and with several: their feeds, their ONCE records, and the rules that they bring from Redis."""

import redis

from harness import ClusterTest, encode, wait_until

RULES = "on >secret +@all -@dangerous +feed ~feeds:* &*".split()


class Tenants(ClusterTest):
    def tenants(self, cluster):
        for name in ("shop", "blog"):
            cluster[1].client().execute_command("ACL", "SETUSER", name, *RULES, f"~{name}:*")
        return [cluster.nodes[-1].client(username=name, password="secret") for name in ("shop", "blog")]

    def check_feeds(self, cluster):
        admin, (shop, blog) = cluster[1].client(), self.tenants(cluster)
        shop.execute_command("FEED", "CREATE", "feeds:shop", "PREFIX", "shop:")
        shop.set("shop:1", "salary")
        self.assertIn("salary", str(shop.xrange("feeds:shop")))
        self.assertEqual((len(shop.execute_command("FEED", "LIST")), blog.execute_command("FEED", "LIST")), (1, []))
        attempts = [("XRANGE", "feeds:shop", "-", "+"), ("XREAD", "BLOCK", 1, "STREAMS", "feeds:shop", 0), ("DUMP", "feeds:shop"),
                    ("FEED", "DROP", "feeds:shop"), ("VIEW", "OPEN", "FEED", "feeds:shop")]
        for i in range(4):  # some of these keys are in another group than the feed
            attempts += [("COPY", "feeds:shop", f"blog:{i}"), ("ONCE", "c", i, "COPY", "feeds:shop", f"blog:{i}"),
                         ("EVAL", "return redis.call('xrange', ARGV[1], '-', '+')", 1, f"blog:{i}", "feeds:shop")]
        for words in attempts:
            with self.assertRaisesRegex(redis.ResponseError, "the feed's prefixes", msg=words):
                blog.execute_command(*words)
        admin.execute_command("ACL", "SETUSER", "blog", "%R~shop:*")
        self.assertIn("salary", str(blog.xrange("feeds:shop")))
        self.assertRaisesRegex(redis.ResponseError, "another user", blog.xtrim, "feeds:shop", 0)
        admin.execute_command("ACL", "SETUSER", "shop", "resetkeys", "~feeds:*")
        self.assertRaisesRegex(redis.ResponseError, "the feed's prefixes", shop.xrange, "feeds:shop")
        self.assertEqual(admin.execute_command("FEED", "DROP", "feeds:shop"), 1)

    def check_once(self, cluster):
        cluster[1].client().config_set("once-memory", "4mb")
        shop, blog = self.tenants(cluster)
        self.assertEqual(blog.execute_command("ONCE", "client", 1, "INCR", "blog:n"), 1)
        shop.set("shop:large", "v" * 200_000)
        for i in range(25):
            shop.execute_command("ONCE", i, 1, "GETEX", "shop:large")
        self.assertEqual(blog.execute_command("ONCE", "client", 1, "INCR", "blog:n"), 1)
        self.assertRaisesRegex(redis.ResponseError, "ONCEEXPIRED", shop.execute_command, "ONCE", 0, 1, "GETEX", "shop:large")

    def test_a_feed_needs_permission_for_its_prefixes(self):
        self.check_feeds(self.cluster(1))

    def test_a_user_keeps_its_replies_of_once(self):
        self.check_once(self.cluster(1))

    def test_both_hold_in_a_sharded_cluster(self):
        cluster = self.cluster(3, shards=2)
        self.check_feeds(cluster)
        self.check_once(cluster)

    def test_rules_may_name_what_only_redis_has(self):
        admin = self.cluster(1)[1].client()
        rules = ["-pfselftest", "-script|debug", "-cluster|reset", "-hotkeys", "-ft.search", "-@search", "+hotkeys|get"]
        admin.execute_command("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", *rules)
        self.assertIn(" ".join(rules), admin.acl_list()[0])
        self.assertEqual(admin.execute_command("ACL", "DRYRUN", "app", "SCRIPT", "LOAD", "return 1"), "OK")
        for misspelt in ("-flushal", "-script|debag", "-@dangrous"):
            self.assertRaisesRegex(redis.ResponseError, "Unknown command or category", admin.execute_command, "ACL", "SETUSER", "app", misspelt)

    def test_what_libraries_try_by_themselves_is_not_logged_as_a_denial(self):
        node = self.cluster(1)[1]
        admin = node.client()
        admin.execute_command("ACL", "SETUSER", "app", "on", ">secret", "+get")
        app = node.client(username="app", password="secret")
        self.assertRaises(redis.ResponseError, app.execute_command, "CLIENT", "MAINT_NOTIFICATIONS", "ON")
        self.assertRaises(redis.ResponseError, app.execute_command, "CLIENT", "LIST")
        self.assertEqual([entry["object"] for entry in admin.acl_log()], ["client|list"])

    def test_a_denied_read_across_groups_is_logged(self):
        node = self.cluster(1, shards=2)[1]
        admin = node.client()
        admin.execute_command("ACL", "SETUSER", "app", "on", ">secret", "+mget", "~app:*")
        app = node.client(username="app", password="secret")
        self.assertRaises(redis.ResponseError, app.mget, "secret", *[f"app:{i}" for i in range(20)])
        self.assertEqual([(entry["object"], entry["count"]) for entry in admin.acl_log()], [("secret", 1)])

    def test_a_node_that_does_not_know_its_users_yet_says_loading(self):
        cluster = self.cluster(3, start=False)
        file = cluster.directory / "users.acl"
        file.write_text("user default on nopass ~* &* +@all\n")
        cluster[1].start("--aclfile", str(file))
        wire = wait_until(lambda: self.wire(cluster[1]), "the node to listen")
        many_words = encode("MSET", *range(20))
        for request in (b"HELLO 3\r\n", many_words):
            wire.write(request)
            self.assertRegex(wire.line(), "^-LOADING")
        for first in (b"SELECT 1", b"MULTI", b"WATCH k"):  # what follows them must never run alone
            pipeline = self.wire(cluster[1])
            pipeline.write(first + b"\r\nSET k alone\r\n")
            self.assertRegex(pipeline.input.read(), b"^-LOADING.*\n$")
        for node in cluster.nodes[1:]:
            node.start()
        wait_until(lambda: cluster[1].client().set("k", "v"), "the users to be known")
        wire.write(many_words)
        self.assertEqual(wire.line(), "+OK")
