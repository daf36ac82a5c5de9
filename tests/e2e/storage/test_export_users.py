"""`coterie export --users`: the file loads in a real server, and gives nobody a right that the cluster denies.
tests/engines/test_exported_users.py does the same with Redis 8 and Valkey."""

import json

import redis

from importing import ImportTest, run

USERS = {"admin": "~* &* +@all",
         "shop": "~shop:* &shop:* +@all -@dangerous -scan -randomkey -function -fence -script|flush -cluster|getkeysinslot -client|tracking",
         "reader": "%R~* +@read +@connection -@json -@timeseries +select|0 -keys",
         "fallback": "%R~* &* +coterie|backup +ping +replconf +psync",
         "nearly": "~* &* +@all -coterie|backup -config +config|get",
         "mixed": "%W~log:* +xadd +once +select|0 (%R~shop:* &news +@string +@pubsub -set) (~tmp:* +@all -@admin -client|tracking)",
         "fast": "~* +@fast +@blocking -@write +@hash"}


class AnyServer:
    loses_pfmerge = True

    def export_users(self, node, *flags, code=0):
        return json.loads(self.coterie("export", "--url", node.url(), "--for", self.server, "--users", self.folder / "users.acl", "--json", *flags, code=code))

    def requests(self, client):
        """One for each command of a server, with each of some names for all arguments."""
        def walk(commands):
            for name, arity, *rest in commands:
                yield from walk(rest[-1]) if rest[-1] else [(name.decode().split("|"), abs(arity))]
        return [(*words, *[argument] * (count - len(words))) for words, count in walk(run(client, "COMMAND")[0])
                for argument in ("0", "1", "shop:1", "log:1", "tmp:1", "news")]

    def allowed(self, client, user, requests):
        pipeline = client.pipeline(transaction=False)
        run(pipeline, *(("ACL", "DRYRUN", user, *request) for request in requests))
        return {request for request, reply in zip(requests, pipeline.execute(raise_on_error=False), strict=True) if reply == b"OK"}

    def test_each_user_has_the_rights_that_it_had_and_no_others(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        run(ours, "SET shop:1 v", *(f"ACL SETUSER {name} on >pw-{name} {rules}" for name, rules in USERS.items()))
        report = self.export_users(node, "--to", self.folder / "dump.rdb", *["--accept-loss"] * self.loses_pfmerge)
        self.assertEqual((report["users"], report["keys"], report["notes"]), (len(USERS) + 1, 1, []))
        self.assertEqual([one["examples"] for one in report["changed"]], [["'mixed'", "'shop'"]] * self.loses_pfmerge)
        self.assertEqual((self.folder / "users.acl").stat().st_mode & 0o777, 0o600)
        theirs = self.redis("--aclfile", self.folder / "users.acl", "--dir", self.folder)
        requests = self.requests(theirs.client)
        common = self.allowed(ours, "admin", requests)
        self.assertGreater(len(common), 1_400)
        for user in USERS.keys() - {"admin"}:
            had, has = self.allowed(ours, user, requests), self.allowed(theirs.client, user, requests)
            self.assertEqual(has - had, set(), user)
            # Redis names the commands of its vector sets in capitals, and demands the right to write for all of them.
            lost = {request[0] for request in had - has if not (user == "reader" and request[0].isupper())}
            self.assertLessEqual(lost - ({"pfmerge"} if self.loses_pfmerge else set()), {"sync", "psync"} if user != "fallback" else set(), user)
        with redis.Redis(port=theirs.port, username="shop", password="pw-shop") as shop:
            self.assertEqual(shop.get("shop:1"), b"v")

    def test_what_the_target_cannot_restrict_is_taken_away_and_named(self):
        node = self.cluster(1)[1]
        run(self.target(node), "ACL SETUSER watcher on >pw ~own:* &* +@all -scan -keys -pfmerge", "ACL SETUSER near on >pw ~* &* +@all",
            "COTERIE SETLIMITS near FROM 10.0.0.0/8", "CONFIG SET notify-keyspace-events KEA", "BF.ADD not-asked-for x")
        report = self.export_users(node, code=1)
        self.assertEqual((sorted(one["examples"] for one in report["changed"]), report["left_out"]), ([["'near'"]] + [["'watcher'"]] * 3, []))
        self.assertEqual(list(self.folder.glob("users*")), [])
        self.export_users(node, "--accept-loss")
        self.export_users(node, "--accept-loss", code=73)
        theirs = self.redis("--aclfile", self.folder / "users.acl")
        requests = [("monitor",), ("sync",), ("psync", "?", -1), ("client", "tracking", "on"), ("subscribe", "__keyspace@0__:k"), ("psubscribe", "*"),
                    ("subscribe", "news"), ("get", "own:1")]
        self.assertEqual(self.allowed(theirs.client, "watcher", requests), set(requests[-2:]))
        with self.assertRaisesRegex(redis.RedisError, "invalid username-password pair"):
            run(theirs.client, "AUTH near pw")


class Redis7(AnyServer, ImportTest):
    server = "redis-7.0"

    def test_it_names_the_rights_that_it_needs_and_the_default_user_keeps_its_password(self):
        node = self.cluster(1)[1]
        run(self.target(node), "ACL SETUSER weak on >pw %R~* +dump +sync +replconf", "ACL SETUSER default resetpass >secret")
        (self.folder / "pw").write_text("pw")
        self.assertIn("+acl|list", str(self.export_users(node, "--user", "weak", "--password-file", self.folder / "pw", code=77)))
        (self.folder / "pw").write_text("secret")
        self.export_users(node, "--password-file", self.folder / "pw")
        theirs = self.redis("--aclfile", self.folder / "users.acl", password="secret")
        with self.assertRaises(redis.AuthenticationError), redis.Redis(port=theirs.port) as stranger:
            stranger.get("k")
