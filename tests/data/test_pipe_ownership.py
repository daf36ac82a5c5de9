"""A pipe changes only what it owns, says what a restart removes, and can copy without leaving anything behind."""
import json
import shutil

from test_pipe import MIRROR, USERS, PipeTest, records_in

ORDERS = ("--from", "order:*")


def only(word):
    return ("--", "sed", "-n", f"/{word}/p")


class Ownership(PipeTest):
    def setUp(self):
        super().setUp()
        self.client = self.servers[1].client()
        self.client.mset({"user:1": "red", "user:2": "blue", "order:1": "tea"})

    def copies(self):
        return {key.removeprefix("copy:"): self.client.get(key) for key in self.client.keys("copy:*")}

    def feeds(self):
        return self.client.execute_command("FEED", "LIST")

    def test_a_second_source_is_told_to_take_a_name_and_a_restart_says_what_it_removes(self):
        self.pipe(*MIRROR, "--once")
        orders = (*ORDERS, "--to-prefix", "copy:", "--once")
        loss = "--restart removes whatever the mirror holds (2 keys) that is not copied again from the keys order:*, and the feed of the keys user:*"
        said = self.pipe(*orders, code=1)
        self.assertLess(said.index("--name"), said.index(loss))
        self.assertEqual(json.loads(self.pipe(*orders, "--restart", "--dry-run", "--json"))["effects"], loss)
        self.assertIn("Nothing was removed", self.pipe(*orders, "--remove", code=1))
        self.pipe(*orders, "--name", "orders")
        self.pipe(*MIRROR, "--once")
        self.assertEqual(len(self.copies()), 3)
        self.pipe(*orders, "--name", "orders", "--remove")
        self.assertIn(loss, self.pipe(*orders, "--restart", "--merge"))
        self.assertEqual((self.copies(), len(self.feeds())), ({"order:1": "tea"}, 1))

    def test_a_pipe_does_not_continue_in_another_place(self):
        self.pipe(*MIRROR, "--once")
        for place in (("--to-stream", "copy:"), ("--to-prefix", "other:", "--name", "copy:")):
            self.assertIn("to the keys copy:*", self.pipe(*USERS, *place, "--once", code=1))

    def test_a_refused_restart_keeps_the_feed(self):
        self.pipe(*USERS, "--to", self.out, "--once")
        self.assertIn("has the format", self.pipe(*ORDERS, "--to", self.out, "--once", "--restart", "--format", "csv", code=1))
        self.pipe(*USERS, "--to", self.out, "--once")

    def test_a_filter_deletes_no_key_of_others(self):
        self.client.mset({"user:3": "green", "copy:user:3": "mine"})
        for colour in ("red", "blue"):
            self.pipe(*MIRROR, "--once", "--name", colour, *only(colour))
        self.assertEqual(self.copies(), {"user:1": "red", "user:2": "blue", "user:3": "mine"})

    def test_a_key_of_others_is_replaced_only_with_merge(self):
        (self.directory / "rows.csv").write_text("id,n\nuser:1,1\nuser:2,2\n")
        for source in (*USERS, "--once"), (*USERS, "--snapshot"), ("--from", "rows.csv", "--key-field", "id"):
            with self.subTest(source):
                words = (*source, "--to-prefix", "copy:")
                self.client.delete("copy:user:1")
                self.client.set("copy:user:2", "mine")
                self.assertRegex(self.pipe(*words, code=1), "has the key 'copy:user:2'.*--merge")
                self.assertEqual(self.copies(), {"user:2": "mine"})
                self.assertIn("2 records in this run", self.pipe(*words, "--merge"))
                if "--snapshot" not in source:
                    self.pipe(*words, "--remove")

    def test_a_load_replaces_its_own_rows_and_no_later_key_of_others(self):
        words = ("--from", "rows.csv", "--key-field", "id", "--to-prefix", "row:")
        self.client.set("row:c", "mine")
        for rows, code in ("a,1\nb,2\n", 0), ("a,1\nb,2\na,3\n", 0), ("a,1\nb,2\na,3\nc,4\n", 1):
            (self.directory / "rows.csv").write_text("id,n\n" + rows)
            self.pipe(*words, code=code)
        self.assertEqual((self.client.hget("row:a", "n"), self.client.get("row:c")), ("3", "mine"))

    def test_a_key_has_one_mirror(self):
        self.client.set("copy:user:2", "mine")
        self.pipe("--from", "user:1*", "--to-prefix", "copy:", "--once", "--name", "first")
        said = self.pipe(*MIRROR, "--once", "--merge", "--", "sed", "s/red/pink/", code=65)
        self.assertIn("set aside user:1: the key belongs to the pipe 'first'", said)
        self.pipe(*MIRROR, "--once", "--restart", *only("blue"))
        self.assertEqual(self.copies(), {"user:1": "red", "user:2": "blue"})

    def test_the_checkpoints_of_a_sharded_target_are_not_replaced_by_those_of_the_source(self):
        target = self.cluster(1, shards=2)[1]
        orders = (*ORDERS, "--to", target.url(), "--name", "copy:", "--once")
        self.pipe(*MIRROR, "--once")
        self.pipe(*orders)
        self.assertIn("belongs to the pipe 'copy:'", self.pipe("--from", "*", "--to", target.url(), "--once", "--merge", code=65))
        self.assertIn("0 records in this run, 1 record in all", self.pipe(*orders))
        self.url = target.url()
        self.assertIn("2 records in all", self.pipe(*USERS, "--to", self.out, "--snapshot"))

    def test_a_user_who_cannot_look_at_the_lists_mirrors_only_with_merge(self):
        self.client.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~user:*", "~copy:*", "~coterie:pipe:{copy:*", "+@all", "-zmscore")
        self.url = self.url.replace("://", "://ann:secret@")
        self.assertIn("without ZMSCORE", self.pipe(*MIRROR, "--once", code=1))
        self.pipe(*MIRROR, "--once", "--merge")
        self.client.delete("user:1")
        self.pipe(*MIRROR, "--once", "--merge")
        self.assertEqual(self.copies(), {"user:2": "blue"})

    def test_a_snapshot_leaves_only_the_data(self):
        self.pipe("--from", "*", "--to", self.out, "--snapshot")
        self.assertEqual([path.name for path in self.out.iterdir()], ["part-0000000001.jsonl"])
        self.assertEqual(len(records_in(self.out)), 3)
        self.assertIn("another folder", self.pipe(*USERS, "--to", self.out, "--snapshot", code=1))
        self.pipe(*USERS, "--to-stream", "log", "--snapshot")
        for colour in ("grey", "pink"):
            self.client.set("user:1", colour)
            self.pipe(*MIRROR, "--snapshot", "--merge")
        self.assertEqual((self.copies(), self.client.xlen("log")), ({"user:1": "pink", "user:2": "blue"}, 2))
        self.assertEqual(self.feeds() + self.client.keys("coterie:*") + self.client.execute_command("VIEW", "LIST"), [])

    def test_an_interrupted_snapshot_continues_at_its_moment(self):
        words = (*USERS, "--to", self.out, "--batch", 1, "--interval", 0)
        self.pipe(*words, "--snapshot", "--through", "cat; mkdir ran", code=1)
        self.client.flushall()
        self.assertIn("copies a snapshot", self.pipe(*words, "--once", code=1))
        self.assertIn("1 record in this run", self.pipe(*words, "--snapshot"))
        self.assertEqual(sorted(record["value"] for record in records_in(self.out)), ["blue", "red"])

    def test_a_snapshot_keeps_its_rejected_records_and_ends_no_other_pipe(self):
        first = ("--from", "user:1*", "--to-prefix", "copy:", "--name", "first")
        self.pipe(*first, "--once")
        self.pipe(*first, "--snapshot", code=1)
        for code in (65, 1):
            self.assertIn("--rejected", self.pipe(*MIRROR, "--snapshot", code=code))
        self.assertIn("user:1", self.pipe(*MIRROR, "--rejected"))
        self.pipe(*MIRROR, "--remove")
        self.assertEqual(self.client.keys("coterie:pipe:{copy:}*"), [])

    def test_once_says_that_its_feed_stays_and_the_feed_can_go_after_the_folder(self):
        words = (*USERS, "--to", self.out, "--once")
        self.assertIn("--snapshot", self.pipe(*words))
        self.assertNotIn("--snapshot", self.pipe(*words))
        shutil.rmtree(self.out)
        self.assertIn("--from", self.pipe("--to", self.out, "--remove", code=66))
        self.pipe(*words, "--remove")
        self.assertEqual(self.feeds(), [])
        self.pipe(*words, "--remove", code=66)

    def test_a_flag_without_an_effect_is_named(self):
        (self.directory / "rows.jsonl").write_text('{"n":1}\n')
        rows = ("--from", "rows.jsonl", "--to", "rows")
        self.assertNotIn("no effect", self.pipe(*USERS, "--to", self.out, "--once", "--name", "a", "--accept-gaps"))
        for words, flags in (((*rows, "--keep-formulas", "--name", "n", "--separator", ";", "--pass-deletes", "--", "cat"),
                              "--url --keep-formulas --name --separator --pass-deletes"),
                             ((*USERS, "--to", self.out, "--once", "--name", "b"), "--name"),
                             ((*MIRROR, "--once", "--to-type", "json", "--accept-gaps", "--to", ""), "--to-type --accept-gaps --to"),
                             ((*MIRROR, "--status", "--feed-size=9", "--strict"), "--feed-size --strict")):
            self.assertCountEqual([line.split()[2] for line in self.pipe(*words).splitlines() if "no effect" in line], flags.split())
        for words in ((*rows, "--snapshot"), (*MIRROR, "--dry-run"), (*MIRROR, "--snapshot", "--feed-size", 9),
                      (*USERS, "--to", self.url.replace("redis:", "rediss:"), "--to-key", "key.pem")):
            self.assertIn("needs", self.pipe(*words, code=64))
