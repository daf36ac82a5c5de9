"""A pipe shares its database with other pipes, with the user's rows, and with publications."""

from pipe_postgres import LONG_PATIENCE_S, PipeTest
from postgres import skip_without_postgres

ROWS = "key,value\nmine,1\n"


class SharingTest(PipeTest):
    def setUp(self):
        super().setUp()
        node = self.cluster(1)[1]
        self.client = node.client()
        self.client.mset({"user:1": "a", "user:2": "b", "order:1": "c"})
        self.users, self.orders = (("--url", node.url(), "--once", "--from", pattern) for pattern in ("user:*", "order:*"))

    def test_a_mirror_has_its_table_to_itself(self):
        self.pipe("things", *self.users)
        for flags in (self.orders, (*self.orders, "--restart"), (*self.orders, "--snapshot", "--restart"), self.file("t.csv", ROWS)):
            self.assertRegex(self.pipe("public.things", *flags, "--name", "second", code=65), "the pipe 'things' copies the keys user:.*--from A --from B")
        for flag in ("--restart", "--remove"):
            self.assertIn("writes to the table 'things'", self.pipe("other", *self.orders, "--name", "things", flag, code=65))
        self.pipe("things", *self.users)
        self.assertEqual(self.count("things"), 2)
        self.assertIn("(2 keys)", self.pipe("things", *self.users, "--from", "order:*", "--restart"))
        self.assertEqual(self.count("things"), 3)

    def test_loads_share_a_table_but_not_with_a_mirror_of_its_parent(self):
        self.sql("CREATE TABLE things (key text PRIMARY KEY, value text) PARTITION BY LIST (key); CREATE TABLE rest PARTITION OF things DEFAULT")
        for name in ("a", "b"):
            self.pipe("rest", *self.file("t.csv", f"key,value\n{name},1\n"), "--name", name)
        self.assertIn("the pipe 'a' copies files", self.pipe("things", *self.users, "--restart", code=65))

    def test_one_of_two_mirrors_that_begin_together_is_refused(self):
        self.sql("CREATE TABLE things (key text PRIMARY KEY, value text)")
        pipes = [self.start_pipe("things", *flags, "--name", flags[-1], "--restart") for flags in (self.users, self.orders)]
        self.assertEqual(sorted(process.wait(LONG_PATIENCE_S) for process in pipes), [0, 65], self.log())

    def test_a_failed_load_does_not_hand_the_users_rows_to_a_mirror(self):
        self.sql("CREATE TABLE things (key text PRIMARY KEY, value text); INSERT INTO things VALUES ('mine', '1')")
        self.pipe("things", *self.file("t.csv", ROWS), "--strict", code=65)
        self.assertIn("(1 key)", self.pipe("things", *self.users, code=1))
        self.assertEqual(self.sql("TABLE things"), [("mine", "1")])

    def test_a_snapshot_replaces_an_earlier_one_only_on_request(self):
        self.pipe("things", *self.users, "--snapshot")
        self.client.delete("user:1")
        self.pipe("things", *self.users, "--snapshot", code=65)
        self.pipe("things", *self.users, "--snapshot", "--restart")
        self.assertEqual((self.count("things"), self.count("coterie_pipes"), self.client.keys("coterie:*")), (1, 0, []))

    def test_a_database_that_publishes_all_its_tables(self):
        self.sql("CREATE PUBLICATION everything FOR ALL TABLES")
        self.pipe("things", *self.users)
        self.client.delete("user:1")
        for flag in ("--restart", "--remove"):
            self.sql("ALTER TABLE coterie_unseen REPLICA IDENTITY DEFAULT")  # as version 0.3 creates it
            self.pipe("things", *self.users, flag)
        self.assertEqual(self.count("things"), 1)


if __name__ == "__main__":
    skip_without_postgres()
