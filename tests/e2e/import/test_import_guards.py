"""An import that is left running or run twice, or whose surroundings change: docs/operate/migration.md."""

import contextlib
import itertools
import os
import pathlib
import pty
import select
import signal
import types

import redis

from harness import BINARY, PATIENCE_S, Background, Forwarder, coterie, free_ports, long_test, wait_until
from importing import LIBRARY, Importer, ImportTest, contents, fill, run

PERSISTENT = ("--appendonly", "yes", "--appendfsync", "always")
HALF_AN_IMPORT = "COTERIE IMPORT BEGIN me source RESTART ALONE", "COTERIE IMPORT STEP me 1 at 0 3 SET a 1"


def restart(server, *flags):
    server.restart(*flags)
    wait_until(lambda: run(server.client, "DBSIZE"), "redis-server to answer again")


def has_unfinished_import(target):
    return run(target, "COTERIE IMPORT STATUS")[0][1] != b""


class Cutter(Forwarder):
    """Once it is given a `word`, it loses the next request that has it: it calls `meanwhile`, and ends the connection."""

    word = meanwhile = None

    def _watcher(self):
        def look(data):
            if self.word and self.word in data:
                self.word = None
                self.meanwhile()
                raise ConnectionAbortedError

        return look


class DatabaseHider(Forwarder):
    def _watcher(self):
        return lambda data: data.replace(b"\r\ndb", b"\r\nxx")


class EarlySwitch(ImportTest):
    def setUp(self):
        super().setUp()
        self.node, self.source = self.cluster(1)[1], self.redis()
        self.client = self.target(self.node)

    def test_clients_write_during_an_import_only_if_it_merges_or_is_given_up(self):
        Importer(self, self.source.url, self.node, "--follow").wait_following().kill()
        for write in "SET a 1", "EVENTUAL SET a 1":
            self.assertRaisesRegex(redis.ReadOnlyError, "COTERIE IMPORT END", run, self.client, write)
        self.assertEqual(run(self.client, "COTERIE IMPORT END", "SET a 1"), [b"OK", b"OK"])
        importer = Importer(self, self.source.url, self.node, "--follow", "--merge").wait_following()
        self.assertEqual(run(self.client, "SET b 1"), [b"OK"])
        self.imported(importer.switch())

    def test_an_import_does_not_end_while_its_source_is_written(self):
        def write(stop):
            with redis.Redis(port=self.source.port) as writer:
                while not stop.wait(0.005):
                    writer.incr("orders")
                writer.connection_pool.disconnect()

        with Background(write):
            following = Importer(self, self.source.url, self.node, "--follow", "--compare", "early").wait_following()
            for code, report in following.switch(), Importer(self, self.source.url, self.node).result():
                self.assertEqual((code, report["result"]), (1, "unfinished"), report)
        self.assertTrue(self.imported(Importer(self, self.source.url, self.node).result())["resumed"])
        self.assertEqual(contents(self.client), contents(self.source.client))

    def send_and_leave(self, *words):
        connection = redis.Connection(port=self.source.port)
        connection.send_command(*words)
        connection.read_response()
        connection.disconnect()

    def test_a_writer_that_only_deletes_is_told_from_expiry(self):
        def delete(stop):
            for key in itertools.takewhile(lambda _: not stop.wait(0.01), itertools.count()):
                self.send_and_leave("DEL", key)

        run(self.source.client, ("EVAL", "for i = 0, 3000 do redis.call('SET', i, 1, 'PX', 2000 + i * 10) end", 0))
        with Background(delete):
            for flags in ["--compare", "never"], ["--compare", "never", "--scan"]:
                self.assertIn("still being written", Importer(self, self.source.url, self.node, *flags).result()[1]["unfinished"])
        self.imported(Importer(self, self.source.url, self.node).result())

    def test_a_writer_that_stays_connected_is_awaited(self):
        writer = self.enterContext(redis.Redis(port=self.source.port, single_connection_client=True))

        def waiting_import(*flags):
            importer = Importer(self, self.source.url, self.node, "--follow", *flags).wait_following()
            number = writer.incr("orders")
            wait_until(lambda: run(self.client, "GET orders") == [b"%d" % number], "the write to arrive")
            self.stop_writers()
            importer.process.send_signal(signal.SIGINT)
            wait_until(lambda: "may still be connected" in importer.log.read_text(), "the import to wait")
            return importer

        importer = waiting_import()
        writer.incr("orders")
        self.assertIn("still being written", importer.result()[1]["unfinished"])
        importer = waiting_import()
        run(self.source.client, "CONFIG SET min-replicas-to-write 99")
        self.imported(importer.result())
        self.assertEqual(run(self.client, "GET orders"), [b"3"])

    def test_a_client_that_has_only_written_before_holds_no_import_up(self):
        self.enterContext(redis.Redis(port=self.source.port, single_connection_client=True)).set("order", 1)
        importer = Importer(self, self.source.url, self.node)
        self.imported(importer.result())
        self.assertNotIn("may still be connected", importer.log.read_text())

    @long_test
    def test_a_writer_that_connects_for_each_write_is_awaited_by_its_rhythm(self):
        def write(stop):
            while not stop.wait(2):
                self.send_and_leave("INCR", "orders")

        importer = Importer(self, self.source.url, self.node, "--follow").wait_following()
        with Background(write):
            wait_until(lambda: int(run(self.client, "GET orders")[0] or 0) >= 2, "two writes")
            self.assertIn("still being written", importer.switch()[1]["unfinished"])

    def test_clients_read_during_an_import_only_if_they_ask_for_it(self):
        for cluster in self.cluster(1), self.cluster(1, shards=2):
            node, place = cluster[1], self.folder / f"backup-{cluster[1].resp_port}"
            self.assertEqual(run(self.target(node), *HALF_AN_IMPORT, "GET a")[2], b"1")
            client = node.client()
            for read in "GET a", "DBSIZE", "XREAD BLOCK 1 STREAMS s 0", "VIEW OPEN", "FT.SEARCH i *", "CLUSTER COUNTKEYSINSLOT 1", ("EVAL", "return 1", 0):
                self.assertRaisesRegex(redis.BusyLoadingError, "COTERIE IMPORT END", run, client, read)
            self.assertEqual((client.ping(), client.publish("news", "x"), client.info()["loading"]), (True, 0, 1))
            self.assertIn("LOADING", self.export(node).stderr)
            restored = self.cluster(1, start=False)
            for words in ["backup", "--url", node.url(), "--to", place], ["restore", "--from", place, "--data", restored[1].data]:
                coterie(*words, code=0)
            for one in client, restored.start()[1].client():
                self.assertRaisesRegex(redis.BusyLoadingError, "an import", one.get, "a")
                self.assertEqual(run(one, "COTERIE IMPORT END", "GET a", "INCR a")[1:], ["1", 2])

    def test_a_node_that_is_behind_neither_shows_an_import_nor_misses_its_end(self):
        cluster = self.cluster(3)
        importer, behind = self.target(cluster.leader()), cluster.followers()[0]
        reader = redis.Connection(port=behind.resp_port)
        self.addCleanup(reader.disconnect)

        def read_after(*commands):
            reader.connect()
            behind.pause()
            run(importer, *commands)
            reader.send_command("GET", "a")
            behind.resume()
            return reader.read_response()

        self.assertRaises(redis.BusyLoadingError, read_after, *HALF_AN_IMPORT)
        self.assertEqual(read_after("COTERIE IMPORT END"), b"1")

    def test_a_merge_shows_no_half_of_a_key(self):
        run(self.source.client, ("RPUSH", "list", *(os.urandom(3_000) for _ in range(1_000))))
        run(self.client, "FEED CREATE changes PREFIX list")
        self.imported(Importer(self, self.source.url, self.node, "--merge").result())
        self.assertEqual(run(self.client, "XLEN changes"), [1])
        run(self.source.client, "SETRANGE huge 9000000 end")
        self.assertRegex(Importer(self, self.source.url, self.node, "--merge").result()[1]["refusals"][0], "'huge'.*--accept-loss")


class LeftRunning(ImportTest):
    """At a feature level at which the cluster lets clients write during an import."""

    def setUp(self):
        super().setUp()
        self.node, self.source = self.cluster(1, ["--feature-level-max", "18"])[1], self.redis(*PERSISTENT)
        self.client = self.target(self.node)
        run(self.source.client, "MSET a old b old c old", "PING")

    def start(self, *flags, node=None, **options):
        return Importer(self, self.source.url, node or self.node, "--accept-clients", *flags, **options)

    def follow(self, *flags):
        return self.start("--follow", *flags).wait_following()

    def assert_stops(self, importer, cause):
        code, report = importer.result()
        self.assertEqual(code, 1, report)
        self.assertIn(cause, report.get("error") or report["refusals"][0])

    def test_it_begins_only_if_that_is_accepted(self):
        self.assert_stops(Importer(self, self.source.url, self.node), "--accept-clients")
        self.assertEqual(run(self.client, "DBSIZE"), [0])

    @long_test
    def test_replace_covers_only_the_first_copy(self):
        run(self.client, "SET trial 1")
        importer = self.follow("--replace")
        restart(self.source)
        importer.wait_following(2)
        run(self.client, "SET order 1")
        restart(self.source)
        self.assert_stops(importer, "would delete what others have written")
        self.assert_stops(self.start("--follow", "--replace"), "COTERIE IMPORT END")
        self.assertEqual(run(self.client, "EXISTS order", "COTERIE IMPORT END"), [1, b"OK"])
        self.imported(self.start("--replace").result())
        self.assertEqual(contents(self.client), contents(self.source.client))

    def test_replace_can_be_added_to_an_interrupted_import(self):
        self.follow().kill()
        run(self.client, "SET trial 1")
        restart(self.source)
        self.imported(self.start("--replace").result())
        self.assertEqual(contents(self.client), contents(self.source.client))

    @long_test
    def test_a_flush_of_the_old_server_spares_the_clients_data(self):
        for command in ("FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "FUNCTION FLUSH"):
            run(self.source.client, ("FUNCTION", "LOAD", "REPLACE", LIBRARY), "SET a old")
            importer = self.follow("--replace", "--force")
            run(self.client, "SET order 1")
            run(self.source.client, command)
            self.assert_stops(importer, "others have written")
            self.assertEqual(run(self.client, "EXISTS order", "FCALL answer 0", "COTERIE IMPORT END"), [1, 42, b"OK"])

    def test_expiry_in_the_old_server_spares_a_renewed_key(self):
        importer = self.follow()
        run(self.source.client, "DEL c")
        wait_until(lambda: run(self.client, "EXISTS c") == [0], "a deletion to arrive")
        run(self.client, "SET a renewed")
        run(self.source.client, "SET b later")
        wait_until(lambda: run(self.client, "GET b") == [b"later"], "a write to arrive")
        run(self.source.client, "MULTI", "SET a old PX 1", "DEL a", "EXEC")
        self.assert_stops(importer, "--merge")
        self.assertEqual(run(self.client, "GET a"), [b"renewed"])
        self.assertTrue(self.imported(self.start("--merge").result())["resumed"])

    def follow_through_cutter(self):
        cutter = self.enterContext(contextlib.closing(Cutter(self.node.resp_port)))
        return cutter, self.start("--follow", node=types.SimpleNamespace(resp_port=cutter.port)).wait_following()

    def assert_spares_a_write_during_a_failover(self, word, cause_removal):
        cutter, importer = self.follow_through_cutter()
        cutter.meanwhile, cutter.word = lambda: self.node.client().set("a", "renewed"), word
        cause_removal()
        run(self.source.client, "SET later 1")
        wait_until(lambda: importer.process.poll() is not None or run(self.client, "EXISTS later") == [1], "the import to stop or to go on")
        self.assertEqual(run(self.client, "GET a"), [b"renewed"])
        self.assert_stops(importer, "others have written")

    @long_test
    def test_a_deletion_that_is_sent_again_spares_what_was_written_meanwhile(self):
        self.assert_spares_a_write_during_a_failover(b"UNLINK", lambda: run(self.source.client, "UNLINK a"))

    @long_test
    def test_a_new_copy_that_is_sent_again_spares_what_was_written_meanwhile(self):
        self.assert_spares_a_write_during_a_failover(b"FLUSHALL", lambda: restart(self.source))

    def test_a_deletion_is_sent_again_if_nobody_has_written(self):
        cutter, importer = self.follow_through_cutter()
        cutter.meanwhile, cutter.word = lambda: None, b"UNLINK"
        run(self.source.client, "UNLINK a")
        self.imported(importer.switch())
        self.assertEqual((cutter.word, run(self.client, "EXISTS a")), (None, [0]))

    @long_test
    def test_a_server_that_has_too_many_clients_is_waited_for(self):
        importer = self.follow()
        run(self.source.client, "CONFIG SET maxclients 1", "CLIENT KILL TYPE replica", "SET a new")
        wait_until(lambda: "max number of clients" in importer.said(), "the import to be turned away")
        run(self.source.client, "CONFIG SET maxclients 100")
        self.imported(importer.wait_following(2).switch())

    def test_a_cache_follows_deletions_although_it_evicts(self):
        run(self.client, "CONFIG SET maxmemory-policy allkeys-lru")
        self.follow()
        run(self.client, "DEL b")  # as an eviction does
        run(self.source.client, "DEL a")
        wait_until(lambda: run(self.client, "EXISTS a") == [0], "a deletion to arrive")

    @long_test
    def test_a_merge_does_not_bring_old_values_back(self):
        importer = self.follow("--merge", "--force")
        run(self.client, "SET a new")
        restart(self.source)
        self.assert_stops(importer, "would overwrite")
        self.assertEqual(run(self.client, "GET a"), [b"new"])

    @long_test
    def test_another_server_at_the_address_of_the_source_is_not_copied(self):
        other = self.redis()
        run(other.client, "MSET a 1 w 1 x 1 y 1 z 1")
        importer = self.follow("--replace")
        restart(self.source, "--appendonly", "no", "--dir", pathlib.Path(self.saved(other)).parent)
        self.assert_stops(importer, "does not seem to be the one")
        self.assert_stops(self.start("--follow", "--replace"), "does not seem to be the one")
        self.assertEqual(run(self.client, "DBSIZE", "GET a"), [3, b"old"])

    @long_test
    def test_an_import_that_was_ended_does_not_begin_again(self):
        importer = self.follow("--replace")
        importer.process.send_signal(signal.SIGSTOP)
        run(self.client, "COTERIE IMPORT END", "FLUSHALL")
        restart(self.source)
        importer.process.send_signal(signal.SIGCONT)
        self.assert_stops(importer, "was ended")
        self.assertEqual(run(self.client, "DBSIZE"), [0])

    def test_a_hangup_ends_the_import_unless_it_is_ignored(self):
        importer = self.follow()
        importer.process.send_signal(signal.SIGHUP)
        self.imported(importer.result())
        self.assertFalse(has_unfinished_import(self.client))

        importer = self.start("--follow", "--replace", started_by=["nohup"]).wait_following()
        importer.process.send_signal(signal.SIGHUP)
        for count in range(1, 20):
            run(self.source.client, "INCR count")
            wait_until(lambda: run(self.client, "GET count") == [b"%d" % count], "a write to arrive")
        self.assertTrue(has_unfinished_import(self.client))

    def test_closing_the_terminal_ends_the_import(self):
        terminal, its_end = pty.openpty()
        process = self.spawn("setsid", "--ctty", BINARY, "import", "--from", self.source.url, "--url", self.node.url(), "--follow", "--accept-clients",
                             stdin=its_end, stdout=its_end, stderr=its_end)
        os.close(its_end)
        shown = b""
        while b"commands applied" not in shown:
            self.assertTrue(select.select([terminal], [], [], PATIENCE_S)[0], shown)
            shown += os.read(terminal, 1_000)
        os.close(terminal)
        self.assertEqual(process.wait(PATIENCE_S), 74)  # the report cannot be printed
        self.assertFalse(has_unfinished_import(self.client))

    @long_test
    def test_passwords_are_read_again_and_a_wrong_one_ends_the_import(self):
        file = self.folder / "password"

        def set_password(password):
            for client in self.client, self.source.client:
                run(client, f"ACL SETUSER mover on resetpass >{password} ~* &* +@all", "CLIENT KILL USER mover")

        file.write_text("first")
        set_password("first")
        importer = self.follow("--user", "mover", "--password-file", file, "--from-user", "mover", "--from-password-file", file)
        file.write_text("second")
        set_password("second")
        run(self.source.client, "SET a new")
        wait_until(lambda: run(self.client, "GET a") == [b"new"], "a write to arrive")
        run(self.client, "ACL DELUSER mover")
        run(self.source.client, "SET a newer")
        self.assert_stops(importer, "WRONGPASS")


class Sources(ImportTest):
    def relay_that_hides_databases(self, port):
        return f"redis://127.0.0.1:{self.enterContext(contextlib.closing(DatabaseHider(port))).port}"

    def test_databases_that_info_does_not_list_are_copied(self):
        node, source = self.cluster(1)[1], self.redis()
        fill(source.client)
        report = self.imported(Importer(self, self.relay_that_hides_databases(source.port), node, "--scan").result())
        self.assertEqual(report["comparison"]["keys"], 17)
        self.assertEqual(contents(self.target(node)), contents(source.client))

    @long_test
    def test_a_connection_that_was_closed_as_idle_costs_no_new_attempt(self):
        node, source = self.cluster(1)[1], self.redis("--repl-diskless-sync-delay", 3)
        run(source.client, "SET k v", "CONFIG SET timeout 1")
        importer = Importer(self, source.url, node)
        self.assertEqual(self.imported(importer.result())["full_copies"], 1)
        self.assertNotIn("trying again", importer.said())

    def test_functions_that_cannot_be_read_are_an_obstacle(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, ("FUNCTION", "LOAD", LIBRARY), "SET k v", "ACL SETUSER default -function")
        code, report = Importer(self, source.url, node, "--scan").result()
        self.assertEqual((code, [one["count"] for one in report["left_out"]]), (1, [1]), report)
        self.imported(Importer(self, source.url, node, "--scan", "--force").result())

    @long_test
    def test_replace_at_the_cluster_port_reaches_all_groups(self):
        cluster, source, ports = self.cluster(3, start=False, shards=3), self.redis(), free_ports(3)
        for node, port in zip(cluster.nodes, ports):
            node.flags = ["--cluster-port", str(port)]
        cluster.start().wait_planned_leaders()
        run(self.target(cluster[1]), *(f"SET old{i} 1" for i in range(60)))
        fill(source.client)
        self.imported(Importer(self, source.url, types.SimpleNamespace(resp_port=ports[0]), "--replace").result())
        self.assertEqual(contents(self.target(cluster[1])), contents(source.client))

    def test_the_first_node_that_answers_is_used(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, "SET k v", "PING")
        coterie("import", "--from", source.url, "--url", f"redis://127.0.0.1:{free_ports(1)[0]},{node.url()}", code=0)
        self.assertEqual(node.client().get("k"), "v")

    def test_the_login_of_the_first_node_is_used_for_the_others(self):
        node, source = self.cluster(1)[1], self.redis()
        run(self.target(node), "ACL SETUSER mover on >secret ~* &* +@all", "ACL SETUSER default resetpass >other")
        urls = f"redis://mover:secret@127.0.0.1:{free_ports(1)[0]},{node.url()}"
        place = self.folder / "backup"
        for words in ["import", "--from", source.url], ["backup", "--to", place], ["backup", "verify", "--from", place]:
            coterie(*words, "--url", urls, text=False, code=0)
