"""`coterie standby` between real clusters. The simulator's tests are in coterie/operate/standby."""

import json
import os
import re
import shlex
import subprocess

import redis

from importing import contents, fill, raw
from harness import BINARY, PATIENCE_S, ROOT, Background, ClusterTest, coterie, free_ports, long_test, metrics, run_program, use_tls, wait_until

GUIDE = ROOT / "docs/operate/standby.md"
FOLLOWS = "the standby is up to date, and follows"


class StandbyTest(ClusterTest):
    login = ()

    def pair(self, count=1, primary_flags=(), standby_flags=(), primary_shards=0, standby_shards=0):
        self.east = self.cluster(count, primary_flags, shards=primary_shards)
        self.west = self.cluster(count, standby_flags, shards=standby_shards)
        return self.east[1].client(), self.west[1].client()

    def words(self, verb, flags, backwards):
        primary, standby = (self.west, self.east) if backwards else (self.east, self.west)
        source = () if verb in ("status", "promote") else ("--from", primary[1].url())
        return [BINARY, "standby", verb, *source, "--url", standby[1].url(), *self.login, *flags]

    def standby(self, verb, *flags, code=0, backwards=False):
        done = run_program(*self.words(verb, flags, backwards), code=code)
        return done.stdout + done.stderr

    def launch(self, words):
        return self.spawn(*words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def follow(self, *flags, backwards=False):
        follower = self.launch(self.words("follow", flags or ("--interval", "20ms"), backwards))
        self.assertIn(FOLLOWS, next((line for line in follower.stdout if FOLLOWS in line or "trying again" in line), "it has ended"))
        return follower

    def catch_up(self, primary, standby):
        mark = str(wait_until(lambda: primary.incr("mark"), "a write"))
        wait_until(lambda: standby.get("mark") == mark, "the standby has the newest write")

    def assert_same_data(self):
        self.assertEqual(*(contents(raw(cluster[1].client(decode_responses=False))) for cluster in (self.west, self.east)))


class Guide(StandbyTest):
    def test_its_commands_in_their_order(self):
        self.east = self.cluster()
        self.west = self.cluster(flags=["--standby-of", ",".join(node.url() for node in self.east.nodes)])
        east, west = self.east[1].client(), self.west[1].client()
        east.set("order", "paid")
        ports = {"7379": str(self.east[1].resp_port), "8379": str(self.west[1].resp_port)}
        steps = re.findall(r"^\$ coterie (.*)\n((?:[^$`].*\n)*)", GUIDE.read_text(), re.MULTILINE)
        self.assertEqual(len(steps), 5)
        for command, shown in steps:
            if command.split()[1] in ("status", "promote"):
                self.catch_up(*((east, west) if "status" in command else (west, east)))
            printed = self.coterie(*shlex.split(re.sub("[78]379", lambda port: ports[port[0]], command)))
            self.assertRegex(printed, re.escape(shown).replace(r"\.\.\.", ".+"))
        self.assertEqual(east.append("order", "!"), 5)
        wait_until(lambda: west.get("order") == "paid!", "the old primary to follow")


class Following(StandbyTest):
    def test_it_has_all_that_the_guide_promises(self):
        east, west = self.pair()
        fill(raw(self.east[1].client(decode_responses=False)))
        for command in ("BF.ADD seen alice", "FT.CREATE books PREFIX 1 book: SCHEMA title TEXT", "HSET book:1 title Dune", "FEED CREATE changes PREFIX book:",
                        "CONFIG SET notify-keyspace-events Kh", "CONFIG SET maxmemory 1gb", "COTERIE SETQUOTA small 1000000 PREFIX q:",
                        "ACL SETUSER app on >secret ~* +@all", "COTERIE SETLIMITS app RATE 500 FROM 127.0.0.0/8"):
            east.execute_command(*command.split())
        position = "1:" + east.xinfo_stream("changes")["last-generated-id"]
        self.standby("create")
        self.follow()
        self.assertEqual(west.execute_command("BF.EXISTS", "seen", "alice"), 1)
        for command in ("COTERIE LIMITS", "COTERIE QUOTAS", "ACL LIST", "FUNCTION LIST", "CONFIG GET notify-keyspace-events", "FT.SEARCH books dune"):
            wait_until(lambda: west.execute_command(*command.split()) == east.execute_command(*command.split()), command)
        self.assertEqual(west.config_get("maxmemory"), {"maxmemory": "0"})
        with self.assertRaisesRegex(redis.ResponseError, "OVERTAKEN"):
            west.execute_command("FEED", "READ", "changes", position)
        for command in ("FEED DROP changes", "DEL seen"):
            east.execute_command(*command.split())
        self.catch_up(east, west)
        self.assert_same_data()

        east.delete(*self.east[1].client(decode_responses=False).keys())  # an empty database is flushed, which must not drop the index
        wait_until(lambda: west.dbsize() == 0, "the keys are gone")
        self.assertEqual(west.execute_command("FT._LIST"), ["books"])

    def test_writers_are_refused_and_the_lag_is_reported(self):
        east, west = self.pair()
        self.standby("create")
        self.assertIn("first copy has not ended", self.standby("status", code=1))
        self.assertEqual(west.info("persistence")["standby_lag_ms"], -1)
        doctor = coterie("doctor", "--url", self.west[1].url())
        self.assertIn("has not finished its first copy", doctor.stdout)
        for command in ("SET k v", "EVENTUAL SET k v", "FT.CREATE i SCHEMA t TEXT", "XREADGROUP GROUP g c STREAMS s >", "ACL SETUSER extra",
                        "CONFIG SET maxmemory 1gb notify-keyspace-events K", "COTERIE SETQUOTA q 1000 PREFIX q:"):
            with self.assertRaises(redis.ReadOnlyError, msg=command):
                west.execute_command(*command.split())
        self.assertTrue(west.config_set("maxmemory", "1gb"))
        follower = self.follow()
        self.assertTrue(json.loads(self.standby("status", "--json"))["consistent"])
        self.assertEqual(west.info("persistence")["standby_of"], self.east[1].status()["cluster"])
        self.assertEqual(metrics(self.west[1])["standby_consistent"], 1)
        follower.terminate()
        self.assertEqual(follower.wait(PATIENCE_S), 0)
        wait_until(lambda: metrics(self.west[1])["standby_lag_seconds"] > 0.2, "the lag grows")
        self.standby("status", "--max-lag", "100ms", code=1)

        self.west[1].client().save()
        self.west.restart()
        with self.assertRaises(redis.ReadOnlyError):
            self.west[1].client().set("k", "v")
        self.assertIn("nothing was changed", self.standby("promote", code=1))
        self.assertRegex(self.standby("promote", "--accept-loss"), r"acknowledged after 20\d\d-.* may be lost")
        self.assertIn("takes writes already", self.standby("promote", "--accept-loss"))
        self.assertIn("--undo-promotion", self.standby("create", "--replace", code=1))
        self.assertIn("refuses writers from now on", self.standby("follow"))
        self.assertIn("no standby", self.standby("follow", code=1))

    def test_a_follower_stays_until_it_has_stopped_the_old_primary(self):
        self.pair()
        self.standby("create")
        follower = self.follow()
        self.east[1].kill()
        self.standby("promote", "--accept-loss")
        self.assertTrue(any("will be stopped when it answers" in line for line in follower.stdout))
        self.east[1].start()
        self.assertEqual(follower.wait(PATIENCE_S), 0)
        self.assertRaises(redis.ReadOnlyError, self.east[1].client().set, "k", "v")
        self.assertIn("coterie standby lost", self.standby("follow", code=1, backwards=True))

    def check_a_round_that_does_not_fit_beside_the_old_data(self, shards=0, has_maxmemory=False):
        east, west = self.pair(primary_flags=["--memory-limit", "200mb"], standby_flags=["--memory-limit", "200mb"], standby_shards=shards)
        ceiling = east.info("memory")["memory_ceiling"]
        if has_maxmemory:
            west.config_set("maxmemory", ceiling * 9 // 10)
        self.standby("create")

        def replace_all_data(generation):
            east.pipeline().flushall().set("mark", ord(generation) * 10).execute()
            for batch in range(ceiling * 6 // 10 // 1_000_000):
                east.mset({f"{generation}:{batch}:{number}": os.urandom(5_000).hex() for number in range(100)})
            return east.dbsize() - 1

        def borrows_disks():
            return west.info("tiering").get("tiering_in_force")

        for generation in "ab":
            keys = replace_all_data(generation)
            follower = self.launch(self.words("follow", (), False))
            self.catch_up(east, west)
            follower.terminate()
        self.assertEqual((west.dbsize(), west.keys("a:*"), self.west[1].client(db=15).dbsize()), (keys + 1, [], 0))
        wait_until(lambda: not borrows_disks(), "the standby to switch tiering off")

        replace_all_data("c")
        follower = self.launch(self.words("follow", (), False))
        wait_until(lambda: borrows_disks() or west.exists("c:0:0"), "the round to go to the disk")
        follower.kill()
        self.standby("promote", "--accept-loss", "--keep-primary")
        self.assertEqual(sorted(len(west.keys(pattern)) for pattern in ("b:*", "c:*")), [0, keys])
        wait_until(lambda: not borrows_disks(), "the promotion to switch tiering off")

    def test_a_round_that_does_not_fit_beside_the_old_data_waits_on_the_disk(self):
        self.check_a_round_that_does_not_fit_beside_the_old_data()

    @long_test
    def test_such_a_round_is_not_held_up_by_maxmemory(self):
        self.check_a_round_that_does_not_fit_beside_the_old_data(has_maxmemory=True)

    @long_test
    def test_such_a_round_reaches_a_sharded_standby(self):
        self.check_a_round_that_does_not_fit_beside_the_old_data(shards=2, has_maxmemory=True)

    def test_a_sharded_standby_takes_quotas_and_the_keys_that_exceed_them(self):
        east, west = self.pair(standby_shards=2)
        east.mset({f"q:{number}": "v" * 1_000 for number in range(100)})
        east.execute_command("COTERIE SETQUOTA small 10000 PREFIX q:")
        east.execute_command("BF.MADD", "filter", *range(5_000))
        self.standby("create")
        self.follow()
        east.execute_command("COTERIE SETQUOTA small 1000000 PREFIX q:")
        east.pipeline().set("q:more", "v" * 50_000).execute_command("BF.ADD filter new").execute()
        east.execute_command("COTERIE SETQUOTA small 10000 PREFIX q:")
        self.catch_up(east, west)
        self.assertEqual((west.dbsize(), west.execute_command("BF.MEXISTS filter 4999 new")), (103, [1, 1]))
        self.standby("switch")
        with self.assertRaisesRegex(redis.ResponseError, "small"):
            west.set("q:refused", "v")

    def test_mistakes_change_nothing(self):
        east, west = self.pair()
        west.set("precious", "data")
        self.assertIn("--replace", self.standby("create", code=1))
        self.assertIn("must name a standby", self.standby("switch", code=1))
        twice = [BINARY, "standby", "create", "--from", self.east[1].url(), "--url", self.east[1].url()]
        self.assertIn("the same cluster", run_program(*twice).stderr)
        for words, code in (("", 64), ("folow", 64), ("follow", 64), ("follow --from redis://127.0.0.1:1/2", 64), ("status --max-lag soon", 64),
                            (f"status --url redis://127.0.0.1:{free_ports(1)[0]}", 75)):
            self.assertEqual(subprocess.run([BINARY, "standby", *words.split()], capture_output=True).returncode, code, words)
        self.assertEqual(west.append("precious", "!"), 5)
        self.standby("create", "--replace")
        self.assertIn("already", self.standby("create"))
        self.assertIn("--from names a standby", self.standby("create", "--replace", code=1, backwards=True))
        self.assertIn("`coterie standby follow`", self.standby("switch", "--patience", "200ms", code=75))
        with self.assertRaisesRegex(redis.ResponseError, "a standby cannot become sharded"):
            west.execute_command("COTERIE SHARD ADD")
        self.assertRaises(redis.BusyLoadingError, west.get, "precious")
        self.assertEqual((east.set("k", "v"), west.pipeline(False).execute_command("COTERIE IMPORT READ").get("precious").execute()[1]), (True, "data!"))

    def test_a_standby_needs_the_safeguards_of_its_primary(self):
        self.pair(primary_flags=["--requirepass", "secret"])
        password = self.east.directory / "password"
        password.write_text("secret")
        self.login = ("--from-password-file", str(password))
        wait_until(lambda: "login" in self.west[1].status()["members"][0]["protection"], "the standby to know its users")
        self.assertIn("the standby lacks a password, which the primary has", self.standby("create", code=1))
        self.assertTrue(self.west[1].client().set("still", "no standby"))
        self.standby("create", "--replace", "--drop-safeguards", "login")
        self.assertIn("the standby lacks a password", self.standby("follow", "--patience", "1s", code=1))
        self.follow("--drop-safeguards", "login")

    def test_users_keep_their_retries_and_nobody_keeps_a_login_under_another_name(self):
        east, west = self.pair()
        east.execute_command("ACL SETUSER admin on >a ~* &* +@all")
        for client in (east, west):
            client.execute_command("ACL SETUSER standby on >s ~* &* +@all")
        west.execute_command("ACL SETUSER guest on >g +ping +acl|whoami +coterie ~*")  # it has the id of the primary's `standby`
        guest = self.west[1].client(username="guest", password="g", single_connection_client=True)
        with self.assertRaises(redis.exceptions.NoPermissionError):
            guest.execute_command("COTERIE IMPORT BEGIN me primary STANDBY")
        self.assertEqual(self.east[1].client(username="admin", password="a").execute_command("ONCE c 1 INCR n"), 1)
        password = self.east.directory / "password"
        password.write_text("s\n")
        self.login = ("--user", "standby", "--password-file", str(password))
        self.standby("create")
        self.follow()
        with self.assertRaises((redis.ConnectionError, redis.AuthenticationError, redis.ResponseError)):
            self.fail(guest.execute_command("ACL WHOAMI"))
        self.standby("switch")
        self.assertEqual(self.west[1].client(username="admin", password="a").execute_command("ONCE c 1 INCR n"), 1)

    def test_a_login_that_would_be_locked_out_is_refused_first(self):
        east, west = self.pair()
        east.execute_command("ACL SETUSER standby on >s %R~* &* +@all")
        west.execute_command("ACL SETUSER standby on >s ~* &* +@all")
        self.standby("create")
        (password := self.east.directory / "password").write_text("s\n")
        self.assertIn("must exist there with all permissions", self.standby("follow", "--user", "standby", "--password-file", str(password), code=1))

    def test_each_cluster_may_have_its_own_authority(self):
        self.east, self.west = self.cluster(1, start=False), self.cluster(1, start=False)
        authorities = [str(use_tls(cluster) / "ca.crt") for cluster in (self.east, self.west)]
        east, west = self.east.start()[1].client(), self.west.start()[1].client()
        self.login = ("--cacert", authorities[1])
        self.assertIn("the primary", self.standby("create", code=1))
        self.login += ("--from-cacert", authorities[0])
        self.standby("create")
        self.follow()
        self.catch_up(east, west)


class UnderLoad(StandbyTest):
    def switch_while_counting(self, backwards=False):
        primary, standby = (self.west, self.east) if backwards else (self.east, self.west)
        acknowledged = []

        def count(stop):
            client = primary[2].client()
            while not stop.is_set():
                try:
                    acknowledged.append(client.pipeline().incr("{a}").incr("{b}").execute())
                except redis.ReadOnlyError:
                    return

        with Background(count):
            wait_until(lambda: len(acknowledged) > 50, "the writer works")
            self.assertIn("no write was lost", self.standby("switch", backwards=backwards))
        self.assertEqual(standby[3].client().mget("{a}", "{b}"), [str(acknowledged[-1][0])] * 2)
        return standby[3].client().execute_command("SET", "lock", "me", "TOKEN", get=True)

    def test_a_switch_between_layouts_and_back_with_killed_nodes(self):
        east, _ = self.pair(3, primary_shards=2)
        token = east.execute_command("SET", "lock", "me", "TOKEN", get=True)
        self.standby("create")
        self.follow()
        for cluster in (self.east, self.west):  # the nodes that the follower was given
            cluster[1].kill()
        self.catch_up(self.east[2].client(), self.west[2].client())
        for cluster in (self.east, self.west):
            cluster[1].start()
            cluster.wait_ready()
        second = self.switch_while_counting()
        self.follow(backwards=True)
        self.assertLess(token, second)
        self.assertLess(second, self.switch_while_counting(backwards=True))

    def test_a_switch_waits_for_the_backlogs_of_eventual(self):
        _, west = self.pair(3)
        self.standby("create")
        self.follow()
        replies = []

        def count(stop):
            pipeline = self.east.followers()[0].client().pipeline(transaction=False)
            while not (replies and isinstance(replies[-1], redis.ReadOnlyError)) and not stop.is_set():
                for _ in range(200):
                    pipeline.execute_command("EVENTUAL INCR n")
                replies.extend(pipeline.execute(raise_on_error=False))

        with Background(count):
            wait_until(lambda: replies, "the writer works")
            self.standby("switch")
        self.assertEqual(int(west.get("n")), sum(not isinstance(reply, Exception) for reply in replies))

    @long_test
    def test_large_and_cold_values_reach_a_sharded_standby(self):
        east, west = self.pair(3, ("--tiering", "yes"), ("--tiering", "yes"), standby_shards=2)
        for part in range(40):
            east.rpush("list", *(os.urandom(500).hex() for _ in range(1_000)))
            east.mset({f"cold:{part}:{number}": os.urandom(2_000).hex() for number in range(100)})
        east.setrange("sparse", 40 << 20, "end")
        self.standby("create")
        self.follow()
        east.lpop("list", 10)
        east.append("cold:0:0", "!")
        east.execute_command("FEED", "CREATE", "changes", "PREFIX", "cold:")
        east.execute_command("FT.CREATE", "books", "PREFIX", 1, "book:", "SCHEMA", "title", "TEXT")
        east.hset("book:1", "title", "Dune")
        self.catch_up(east, west)
        wait_until(lambda: west.execute_command("FT.SEARCH", "books", "dune", "NOCONTENT") == [1, "book:1"], "the index is there")
        self.assertEqual(west.execute_command("FEED", "LIST"), ["changes"])
        self.assertEqual((west.dbsize(), west.getrange("sparse", -3, -1)), (east.dbsize(), "end"))
        for command in ("LRANGE list 0 99", "LRANGE list -100 -1", "LLEN list", "MGET cold:0:0 cold:39:99"):
            self.assertEqual(west.execute_command(*command.split()), east.execute_command(*command.split()), command)
