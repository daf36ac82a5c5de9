"""Two-phase commit as its users meet it: both drivers, mistakes, the resolver's command line, the page and the example."""

import contextlib
import functools
import json
import re
import shlex
import signal
import subprocess
import sys
import threading
import unittest

import coterie
import two_phase
from harness import PATIENCE_S, ROOT, Cluster, in_threads, run_program, wait_until
from postgres import Postgres, psycopg2, skip_without_postgres
from two_phase import HOUR, Bank

try:
    import psycopg
except ImportError:
    psycopg = None

SERVERS, CLUSTER = {}, Cluster(1)


def setUpModule():
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.start()
    SERVERS.update(two_phase.start_servers())


class BankTest(unittest.TestCase):
    def setUp(self):
        self.bank = Bank(SERVERS, CLUSTER[1].url())
        self.addCleanup(self.bank.close)


class WithPsycopg2(BankTest):
    def connect(self, url, dictionaries=False):
        import psycopg2.extras
        return psycopg2.connect(url, cursor_factory=psycopg2.extras.RealDictCursor if dictionaries else None)

    def setUp(self):
        super().setUp()
        self.account, = self.bank.open_accounts(1)
        self.east, self.west = self.open(SERVERS["east"].url()), self.open(SERVERS["west"].url(), dictionaries=True)
        self.west.autocommit = True
        self.both = {"east": self.east, "west": self.west}

    def open(self, url, **options):
        return self.enterContext(contextlib.closing(self.connect(url, **options)))

    def move(self, amount=10):
        for connection, change in (self.west, amount), (self.east, -amount):
            connection.cursor().execute("UPDATE accounts SET balance = balance + %s WHERE id = %s", [change, self.account])

    def check_nothing_happened_and_a_transfer_works(self):
        self.assertEqual(self.bank.audit(), set())
        with self.bank.commits.transaction(self.both) as transaction:
            self.east.cursor().execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
            self.move()
        self.assertEqual((self.bank.audit(), transaction.unfinished), ({self.account}, []))
        self.assertEqual([(one.autocommit, one.info.transaction_status) for one in self.both.values()], [(False, 0), (True, 0)])

    def test_an_error_in_the_block_is_raised_as_it_is(self):
        with self.assertRaisesRegex(Exception, "^new row .* violates check constraint"), self.bank.commits.transaction(self.both):
            self.move(500)
        self.check_nothing_happened_and_a_transfer_works()

    def test_a_swallowed_error_does_not_commit_the_other_half(self):
        with self.assertRaisesRegex(coterie.TransactionAborted, "failed on east"), self.bank.commits.transaction(self.both), contextlib.suppress(Exception):
            self.move(500)
        self.check_nothing_happened_and_a_transfer_works()

    def test_a_server_that_votes_no_aborts_the_prepared_half(self):
        with self.assertRaisesRegex(coterie.TransactionAborted, "west could not prepare it: .*temporary") as caught, self.bank.commits.transaction(self.both):
            self.move()
            self.west.cursor().execute("CREATE TEMPORARY TABLE scratch (n int)")
        self.assertIsNotNone(caught.exception.__cause__)
        self.check_nothing_happened_and_a_transfer_works()

    def test_ending_one_half_inside_the_block_is_noticed(self):
        with self.assertRaisesRegex(Exception, "two-phase"), self.bank.commits.transaction(self.both):
            self.move()
            self.east.commit()
        with self.assertRaisesRegex(RuntimeError, "sent to east inside the block"), self.bank.commits.transaction(self.both):
            self.move()
            self.east.cursor().execute("ROLLBACK")
        self.check_nothing_happened_and_a_transfer_works()

    def test_connections_must_be_idle_and_distinct(self):
        self.assertRaisesRegex(ValueError, "of its own", self.bank.commits.transaction({"east": self.east, "west": self.east}).__enter__)
        self.east.cursor().execute("SELECT 1")
        self.assertRaisesRegex(ValueError, "inside a transaction", self.bank.commits.transaction({"west": self.west, "east": self.east}).__enter__)
        self.assertNotEqual(self.east.info.transaction_status, 0)  # the user's own transaction goes on
        self.east.rollback()
        self.check_nothing_happened_and_a_transfer_works()

    def test_a_lock_is_not_awaited_for_ever(self):
        self.open(SERVERS["east"].url()).cursor().execute("SELECT FROM accounts WHERE id = %s FOR UPDATE", [self.account])
        with self.assertRaisesRegex(Exception, "lock timeout"), coterie.TwoPhaseCommit(self.bank.client, "impatient", lock_timeout=0.01).transaction(self.both):
            self.move()

    def test_a_resolver_uses_this_driver_too(self):
        account = self.bank.killed_transfer("after east COMMIT PREPARED")
        self.bank.expire()
        servers = {name: functools.partial(self.connect, server.url(), dictionaries=True) for name, server in SERVERS.items()}
        self.assertEqual([one[:2] for one in coterie.Resolver(self.bank.client, self.bank.name, servers).resolve(HOUR)], [("committed", "west")])
        self.assertEqual(self.bank.audit(), {account})


@unittest.skipUnless(psycopg, "install the Debian package python3-psycopg")
class WithPsycopg3(WithPsycopg2):
    def connect(self, url, dictionaries=False):
        return psycopg.connect(url, row_factory=psycopg.rows.dict_row if dictionaries else psycopg.rows.tuple_row)


class Rules(BankTest):
    def test_a_server_without_prepared_transactions_and_a_standby_are_named(self):
        with Postgres() as server, contextlib.closing(server.connect()) as connection:
            with self.assertRaisesRegex(coterie.TransactionAborted, "north does not allow .* ALTER SYSTEM SET max_prepared_transactions"):
                self.bank.commits.transaction({"north": connection}).__enter__()
            (server.data / "standby.signal").touch()
            (server.data / "standby.signal").chmod(0o666)
            server.restart()
            self.assertRegex(str(*coterie.Resolver(self.bank.client, self.bank.name, {"north": server.connect}).resolve(HOUR)), "^north: waiting: .* standby")

    def test_names_never_reach_sql_unchecked(self):
        for name in "", "a'; DROP TABLE accounts; --", "a b", "a:b", "a\n", "é", "x" * 65, None:
            self.assertRaisesRegex(ValueError, "1 to 64 letters", coterie.TwoPhaseCommit, self.bank.client, name)
            self.assertRaisesRegex(ValueError, "1 to 64 letters", self.bank.commits.transaction, {name: None})
        self.assertRaises(ValueError, self.bank.commits.transaction, {})
        with contextlib.closing(SERVERS["east"].connect()) as connection:
            with coterie.TwoPhaseCommit(self.bank.client, "n" * 64, timeout=HOUR).transaction({"s" * 64: connection}):
                pass

    def test_the_functions_check_their_arguments_and_limit_the_records(self):
        def call(*words):
            return self.bank.client.run(self.bank.functions.call(*words))

        for words in (["begin", "a", 1, "c"], ["begin", "a'", 1, "c", "s", "b"], ["begin", "a", 0, "c", "s", "b"], ["begin", "a", 1, "c", "s", "b", "s", "b"],
                      ["begin", "a", 1, "c", "s", "b", "t"], ["commit"], ["commit", "a", "b"], ["abort", "a"], ["finished", "a"]):
            self.assertRaisesRegex(coterie.ReplyError, "^INVALID", call, *words)
        call("begin", "a", HOUR * 1000, "c", "east", "1/1 1 1")
        self.assertRaisesRegex(coterie.ReplyError, "^EXISTS", call, "begin", "a", 1, "c", "s", "b")
        self.assertEqual([call("expire", "a"), call("abort", "a", "c"), call("commit", "b")], [b"open", b"open", b"missing"])
        self.bank.client.hset(self.bank.key, mapping=dict.fromkeys(range(9999), self.bank.client.hget(self.bank.key, "a")))
        self.assertEqual(self.bank.transfer(*self.bank.open_accounts(1)), Bank.ABORTED)
        self.assertEqual((len(self.bank.commits.pending()), self.bank.prepared()), (10_000, []))

    def test_prepared_transactions_of_others_are_left_alone(self):
        gids = ["other", "coterie:other-bank:1:east", f"coterie:{self.bank.name}x:1:east", f"coterie:{self.bank.name}:'; --:east"]
        for gid in gids:
            SERVERS["east"].sql("BEGIN; PREPARE TRANSACTION %s", [gid])
        self.bank.killed_transfer("before coterie commit")
        self.assertEqual((self.bank.resolve(), self.bank.prepared()), ([], ["east"] * len(gids)))

    def test_a_resolver_with_wrong_addresses_forgets_nothing(self):
        account = self.bank.killed_transfer("after coterie commit")
        self.bank.expire()
        results = coterie.Resolver(self.bank.client, self.bank.name, {"east": SERVERS["west"].connect}).resolve(HOUR)
        self.assertEqual([one[:2] for one in results], [("waiting", "east"), ("waiting", "west")])
        self.assertRegex(f"{results[0]} {results[1]}", "another database .* no address")
        self.assertEqual((self.bank.resolve(), self.bank.audit()), ([], {account}))

    def test_a_silent_server_does_not_hold_up_the_others(self):
        self.bank.killed_transfer("after coterie commit")
        self.bank.expire()
        answers = threading.Event()
        self.addCleanup(answers.set)
        resolver = coterie.Resolver(self.bank.client, self.bank.name, {"east": lambda: answers.wait() and SERVERS["east"].connect(),
                                                                       "west": SERVERS["west"].connect})
        wait_until(lambda: resolver.resolve(0.1) and self.bank.prepared() == ["east"], "west to be finished")
        answers.set()
        wait_until(lambda: not resolver.resolve() and not self.bank.commits.pending(), "east to be finished")

    def test_a_branch_that_was_rolled_back_by_hand_is_reported_until_it_is_forgotten(self):
        self.bank.killed_transfer("after coterie commit")
        pending, = self.bank.commits.pending()
        SERVERS["west"].sql(f"ROLLBACK PREPARED 'coterie:{self.bank.name}:{pending.id}:west'")
        for _ in range(2):
            self.assertEqual([one[:3] for one in self.bank.resolve()], [("damaged", "west", pending.id)])
        self.bank.commits.forget(pending.id, "west")
        self.assertEqual((self.bank.resolve(), self.bank.commits.pending()), ([], []))

    def test_resolvers_race_with_living_coordinators_of_an_ordinary_role(self):
        for server in SERVERS.values():
            server.sql("CREATE ROLE teller LOGIN; GRANT ALL ON accounts TO teller")
        connect = {name: functools.partial(psycopg2.connect, server.url(user="teller")) for name, server in SERVERS.items()}
        accounts, told, stop, seen = self.bank.open_accounts(60), set(), coterie.Event(), []
        resolvers = [threading.Thread(target=coterie.Resolver(self.bank.client, self.bank.name, connect).run, args=[stop],
                                      kwargs={"every": 0.01, "report": seen.append}) for _ in range(2)]

        def coordinate(number):
            for turn, account in enumerate(accounts[number::3]):
                with contextlib.closing(connect["east"]()) as east, contextlib.closing(connect["west"]()) as west:
                    commits = coterie.TwoPhaseCommit(self.bank.client, self.bank.name, timeout=0.001 * 1.8 ** turn)
                    with contextlib.suppress(coterie.TransactionAborted):
                        with commits.transaction({"east": east, "west": west}):
                            for connection, change in (east, -10), (west, 10):
                                connection.cursor().execute("UPDATE accounts SET balance = balance + %s WHERE id = %s", [change, account])
                        told.add(account)

        with contextlib.ExitStack() as stack:
            for thread in resolvers:
                thread.start()
                stack.callback(thread.join)
            stack.callback(stop.set)
            in_threads(3, coordinate)
        self.assertEqual((self.bank.resolve(), self.bank.audit()), ([], told))
        self.assertTrue(told)
        self.assertEqual([one for one in seen if one.outcome in ("in doubt", "damaged") or "denied" in one.reason], [])


class Programs(BankTest):
    def command(self, *words):
        return [sys.executable, "-m", "coterie.resolve", *words, "--url", CLUSTER[1].url()]

    def resolve(self, code, *words):
        done = run_program(*self.command(*words), code=code)
        return done.stdout + done.stderr

    def test_the_resolver_shows_waits_finishes_and_doubts(self):
        east, west = (f"{name}={server.url()}" for name, server in SERVERS.items())
        self.bank.killed_transfer("after coterie commit")
        self.bank.expire()
        shown = json.loads(self.resolve(0, self.bank.name, "--show", "--json"))
        self.assertEqual((shown["state"], shown["servers"]), ("commit", ["east", "west"]))
        self.assertIn(f"east: {shown['id']} committed\nwest: waiting", self.resolve(75, self.bank.name, "--once", east))
        self.bank.client.delete(self.bank.key)
        self.assertEqual(json.loads(self.resolve(1, self.bank.name, east, west, "--once", "--json"))["outcome"], "in doubt")

    def test_mistakes_on_the_command_line_show_no_password(self):
        for words, message in ([["bank"], "name the servers"], [["bank", "postgresql://u:secret@127.0.0.1/d?a=b"], "SERVER=DATABASE"],
                               [["east=postgresql://u:secret@127.0.0.1/d"], "comes before"], [["bank", "east=postgres:/u:secret@127.0.0.1"], "east is wrong"],
                               [["bank", "east=postgresql://u:a@secret@127.0.0.1/d"], "%40"], [["bank", "--bogus", "east=password=secret"], "no flag --bogus"]):
            printed = self.resolve(64, *words)
            self.assertIn(message, printed)
            self.assertNotIn("secret", printed)

    def test_the_page(self):
        page = (ROOT / "docs/recipes/two-phase-commit.md").read_text()
        for number, server in enumerate(SERVERS.values(), 1):
            server.sql("CREATE DATABASE bank")
            server.sql(f"CREATE TABLE accounts AS SELECT {number} AS id, 100 AS balance; CREATE TABLE transfers (id text)", database="bank")
            page = page.replace(f"postgresql://db{number}/bank", server.url("bank"))
        page = page.replace("127.0.0.1:7379", CLUSTER[1].url())
        subprocess.run([sys.executable, "-c", re.search(r"```python\n(.*?)```", page, re.DOTALL)[1]], check=True, timeout=4 * PATIENCE_S)
        self.assertEqual([server.sql("SELECT balance FROM accounts, transfers", database="bank") for server in SERVERS.values()], [[(70,)], [(130,)]])

        SERVERS["west"].sql("BEGIN; PREPARE TRANSACTION 'coterie:bank:1:west'", database="bank")
        self.addCleanup(SERVERS["west"].sql, "ROLLBACK PREPARED 'coterie:bank:1:west'", database="bank")
        with subprocess.Popen([sys.executable, *shlex.split(re.search(r"python3 (-m coterie.resolve .*)", page)[1])], stdout=subprocess.PIPE) as resolver:
            found = any(line.startswith(b"west: 1 in doubt") for line in resolver.stdout)
            resolver.send_signal(signal.SIGTERM)
            self.assertEqual((found, resolver.wait()), (True, 0))

    def test_the_example(self):
        done = run_program(sys.executable, ROOT / "examples/bank/bank_transfer.py", CLUSTER[1].url(), *(one.url() for one in SERVERS.values()),
                           timeout=8 * PATIENCE_S, code=0)
        self.assertIn("500 refused", done.stdout)


if __name__ == "__main__":
    skip_without_postgres()
