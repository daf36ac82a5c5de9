"""Two-phase commit under faults, at every step: nothing stays blocked, and the money adds up."""

import signal
import subprocess
import unittest
import unittest.mock

import coterie
import two_phase
from harness import BINARY, Cluster, ClusterTest, run_program, wait_until
from postgres import skip_without_postgres
from two_phase import Bank

DECIDED = "after coterie commit"
HALF_COMMITTED = "after east COMMIT PREPARED"
ALL_PREPARED = "before coterie commit"


class Faults(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = two_phase.start_servers()
        cls.shared = Cluster(1)
        cls.addClassCleanup(cls.shared.close)
        cls.shared.start()

    def bank(self, cluster=None):
        bank = Bank(self.servers, [node.url() for node in (cluster or self.shared).nodes])
        self.addCleanup(bank.close)
        return bank

    def stop_at_every_step(self, bank):
        """A stopped coordinator for each step, by its account; and the accounts whose transfer is decided."""
        steps = bank.steps()
        # Nothing happens between the step after one request and the step before the next.
        chosen = [number for number, name in enumerate(steps) if name.startswith("after") or number == 0]
        self.assertGreaterEqual(len(chosen), 20)
        accounts = dict(zip(chosen, bank.open_accounts(len(chosen))))
        victims = {account: bank.stopped_transfer(number, account) for number, account in accounts.items()}
        return victims, {bank.accounts[0]} | {account for number, account in accounts.items() if number >= steps.index(DECIDED)}

    def kill_at_every_step(self, bank):
        victims, decided = self.stop_at_every_step(bank)
        for victim in victims.values():
            victim.end(signal.SIGKILL)
        self.assertGreater(len(bank.prepared()), 6)
        self.assertEqual(bank.round(), [])  # before its deadline, a transaction belongs to its coordinator
        return decided

    def test_the_coordinator_is_killed_at_every_step(self):
        bank = self.bank()
        decided = self.kill_at_every_step(bank)
        self.assertEqual(bank.resolve(), [])
        self.assertEqual(bank.audit(), decided)

    def test_the_coordinator_is_paused_at_every_step_until_its_record_is_gone(self):
        bank = self.bank()
        victims, decided = self.stop_at_every_step(bank)
        recorded = len(bank.commits.pending())
        self.assertEqual(bank.resolve(), [])
        self.assertEqual((bank.prepared(), bank.commits.pending()), ([], []))
        begun = list(victims)[-recorded - 1:]  # the last one has also finished
        for server in self.servers.values():
            self.assertEqual(len(server.sql("SELECT id FROM accounts WHERE id = ANY(%s) FOR UPDATE SKIP LOCKED", [begun])), len(begun))
        told = {account: victim.end(signal.SIGCONT) for account, victim in victims.items()}
        self.assertEqual(bank.resolve(), [])
        committed = bank.audit()
        self.assertEqual({account for account in told if told[account] == Bank.COMMITTED}, committed - {bank.accounts[0]})
        self.assertLessEqual(decided, committed)
        self.assertEqual(list(told.values()).count(Bank.ABORTED), recorded - (len(decided) - 2))  # all that had begun, but were not decided

    def test_a_late_coordinator_aborts_without_a_resolver(self):
        bank = self.bank()
        victim = bank.stopped_transfer(ALL_PREPARED)
        bank.expire()
        self.assertEqual(victim.end(signal.SIGCONT), Bank.ABORTED)
        self.assertEqual(bank.audit(), set())

    def test_a_server_crashes_at_every_step(self):
        for down, up in ("west", "east"), ("east", "west"):
            bank = self.bank()
            victims, decided = self.stop_at_every_step(bank)
            self.servers[down].crash()
            told = {account: victim.end(signal.SIGCONT) for account, victim in victims.items()}
            bank.expire()
            self.assertEqual({one.server for one in bank.round() if not one.is_finished}, {down})
            self.assertEqual(self.servers[up].sql("SELECT gid FROM pg_prepared_xacts"), [])
            self.assertEqual({server for one in bank.commits.pending() for server in one.branches}, {down})
            self.servers[down].start()
            self.assertEqual(bank.resolve(), [])
            committed = bank.audit()
            self.assertEqual({account for account in told if told[account] == Bank.COMMITTED}, committed - {bank.accounts[0]})
            self.assertLess(decided, committed)  # those that had prepared there go on to commit

    def test_the_resolver_is_killed_or_paused_at_every_step(self):
        for number in signal.SIGKILL, signal.SIGCONT:
            for moment in "after east PREPARE TRANSACTION", HALF_COMMITTED:
                bank, steps = self.bank(), []
                bank.killed_transfer(moment)
                bank.expire()
                bank.round(steps.append)
                rare = ("pg_sleep(0.05)", "SELECT pid")  # only while the dead coordinator's session is still ending
                for name in sorted({name for name in steps if name.startswith("after") and not name.endswith(rare)}):
                    bank.killed_transfer(moment)
                    bank.expire()
                    victim = bank.stopped(lambda step: sum(one.outcome in ("in doubt", "damaged") for one in bank.round(step)), name)
                    if number == signal.SIGKILL:
                        victim.end(number)
                    self.assertEqual(bank.resolve(), [])
                    self.assertFalse(victim.end(number), name)
                self.assertEqual(bank.resolve(), [])
                self.assertEqual(bank.audit(), set(bank.accounts) if moment == HALF_COMMITTED else set())

    def test_the_leader_is_killed(self):
        cluster = self.cluster()
        bank = self.bank(cluster)
        victims, _ = self.stop_at_every_step(bank)
        bank.killed_transfer(DECIDED)
        bank.killed_transfer(HALF_COMMITTED)
        undecided = bank.killed_transfer(ALL_PREPARED)
        cluster.leader().kill()
        self.assertEqual({victim.end(signal.SIGCONT) for victim in victims.values()}, {Bank.COMMITTED})
        self.assertEqual(bank.resolve(), [])
        self.assertEqual(bank.audit(), set(bank.accounts) - {undecided})

    def test_a_decision_without_a_reply_stays_prepared_unless_it_was_never_sent(self):
        bank = self.bank()
        cases = [(DECIDED, coterie.OutcomeUnknown, Bank.UNKNOWN), (ALL_PREPARED, coterie.OutcomeUnknown, Bank.UNKNOWN),
                 (ALL_PREPARED, coterie.Timeout, Bank.ABORTED), ("after coterie begin", coterie.OutcomeUnknown, Bank.ABORTED)]
        for account, (moment, error, outcome) in zip(bank.open_accounts(4), cases):
            self.assertEqual(bank.transfer(account, two_phase.at_step(moment, unittest.mock.Mock(side_effect=error("no reply")))), outcome)
        self.assertEqual(bank.prepared(), ["east", "east", "west", "west"])
        self.assertEqual((bank.resolve(), bank.audit()), ([], {bank.accounts[0]}))

    def test_after_flushall_nothing_is_guessed(self):
        bank = self.bank()
        half = bank.killed_transfer(HALF_COMMITTED)
        late = bank.stopped_transfer(ALL_PREPARED)
        bank.client.flushall()
        self.assertEqual(late.end(signal.SIGCONT), Bank.ABORTED)
        doubt, = bank.resolve()
        self.assertEqual((doubt.outcome, doubt.server, bank.prepared()), ("in doubt", "west", ["west"]))
        self.servers["west"].sql(doubt.reason[doubt.reason.index("COMMIT PREPARED"):].partition(". If")[0])
        self.assertEqual((bank.resolve(), bank.audit()), ([], {half}))

    def restore_an_open_record_that_has_committed(self, bank, cluster):
        """Returns the accounts of a transfer that was decided before the backup, and of one that was decided after it."""
        before = bank.killed_transfer(DECIDED)
        after, = bank.open_accounts(1)
        node, place = cluster[1], cluster.directory / "backups"

        def work(stop):
            command = [BINARY, "backup", "--url", node.url(), "--to", place]
            back_up = two_phase.at_step(ALL_PREPARED, lambda: subprocess.run(command, check=True, capture_output=True))
            return bank.transfer(after, lambda name: (back_up(name), stop(name)))

        bank.stopped(work, HALF_COMMITTED).end(signal.SIGKILL)
        node.kill()
        node.wipe()
        run_program(BINARY, "restore", "--from", place, "--data", node.data, code=0)
        wait_until(node.start().ready, "the restored node")
        return before, after

    def test_after_a_restore_only_decisions_in_the_backup_count(self):
        cluster = self.cluster(1)
        bank = self.bank(cluster)
        accounts = self.restore_an_open_record_that_has_committed(bank, cluster)
        doubt, = bank.resolve()
        self.assertEqual((doubt.outcome, doubt.server, bank.prepared()), ("in doubt", "west", ["west"]))
        self.servers["west"].sql(f"COMMIT PREPARED 'coterie:{bank.name}:{doubt.id}:west'")
        bank.killed_transfer(ALL_PREPARED)  # the restored cluster decides its own transactions
        self.assertEqual((bank.resolve(), bank.audit()), ([], set(accounts)))

    def test_planted_bug_a_restored_record_is_trusted(self):
        cluster = self.cluster(1)
        bank = self.bank(cluster)
        bank.plant("record.cluster ~= cluster", "false")
        self.restore_an_open_record_that_has_committed(bank, cluster)
        bank.resolve()
        self.assertRaisesRegex(AssertionError, "does not add up", bank.audit)

    def test_planted_bug_the_decision_is_not_stored(self):
        bank = self.bank()
        bank.plant("return record and change_state(key, id, record, 'open', now_ms() <", "return 'commit' or change_state(key, id, record, 'open', now_ms() <")
        self.kill_at_every_step(bank)
        bank.resolve()
        self.assertRaisesRegex(AssertionError, "does not add up", bank.audit)

    def test_planted_bug_the_record_is_removed_with_its_first_branch(self):
        bank = self.bank()
        bank.plant("if #remaining == 0 then", "if true then")
        bank.killed_transfer(DECIDED)
        self.servers["west"].crash()
        bank.expire()
        bank.round()
        self.servers["west"].start()
        bank.resolve()
        self.assertRaisesRegex(AssertionError, "still prepared", bank.audit)


if __name__ == "__main__":
    skip_without_postgres()
