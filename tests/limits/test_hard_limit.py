"""Sends the requests of cold_sweep_test.cc to a tiered node that holds three times as much data as a ulimit allows it.

Each family has a database. The one whose turn it is gets copied to database 0, which costs little, since equal values are stored once.
"""

import collections
import os
import shutil
import subprocess

from harness import PATIENCE_S, ClusterTest, Wire, wait_until

LIMIT_BYTES = 96 << 20
# Of the text in each value. Ten times is more than the cache holds. Two families are slow to rewrite.
STRETCH = collections.defaultdict(lambda: 10, {"documents": 1, "timed hashes": 1})
LOOP = "local n = ARGV[1] for i = 2, #ARGV, n do redis.call(unpack(ARGV, i, i + n - 1)) end return 1"
FIRST_DB = 2
# A valid request may be refused with these.
LIMITS = ("OOM", "DISKFULL", "too large", "exceeded its budget", "not allowed")
# The reply says nothing about the request, or only that the node is in trouble.
UNCLEAR = ("UNKNOWN", "CLUSTERDOWN", "TIMEOUT", "TRYAGAIN", "LOADING", "BUSY ")

Family = collections.namedtuple("Family", "name fill forms")
Form = collections.namedtuple("Form", "command writes works requests")


class Refusal(str):
    pass


def read_families():
    families = []
    for line in subprocess.check_output([os.environ["COTERIE_WIDE_REQUESTS"]], text=True).splitlines():
        words = line.split("\t")
        if words[0] == "#family":
            families.append(Family(words[1], requests := [], []))
        elif words[0] == "#form":
            families[-1].forms.append(Form(words[1], words[2] == "writes", words[3] == "works", requests := []))
        else:
            requests.append(words)
    # There are too few databases for the large collections. e2e/storage/test_large_collections.py has them under a limit.
    return [family for family in families if not family.name.startswith(("one large", "one long list"))]


def refusals_in(reply):
    if isinstance(reply, list):
        return [refusal for part in reply for refusal in refusals_in(part)]
    return [reply] if isinstance(reply, Refusal) else []


class QuickWire(Wire):
    """Takes replies as they are, and is much quicker than redis-py."""

    def send(self, requests):
        self.socket.sendall("".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in requests).encode())
        return [self.read() for _ in requests]

    def ask(self, line):
        return self.send([line.split()])[0]

    def field(self, line, name):
        reply = self.ask(line)
        return reply[reply.index(name) + 1].decode() if isinstance(reply, list) else "none"

    def read(self):
        line = self.input.readline()
        assert line, "the node has closed the connection"
        kind, text = line[:1], line[1:-2]
        if kind in b"$*" and text == b"-1":
            return None
        if kind == b"$":
            return self.input.read(int(text) + 2)[:min(int(text), 200)]
        if kind == b"*":
            return [self.read() for _ in range(int(text))]
        return Refusal(text.decode()) if kind == b"-" else text


def alone(requests):
    return requests


def in_transaction(requests):
    return [["multi"], *requests, ["exec"]]


def in_script(requests):
    return [["eval", LOOP, "0", str(len(requests[0])), *(word for words in requests for word in words)]]


class HardLimit(ClusterTest):
    def setUp(self):
        self.families = read_families()
        self.nodes = self.cluster(1, ["--tiering", "yes", "--snapshot-compression", "no"], start=False)
        self.node = self.nodes[1]
        self.node.started_by = ["prlimit", "--core=0", f"--data={LIMIT_BYTES}"]
        self.has_own_disk = bool(self.mount_tmpfs(self.node.data, "2g", required=False))
        self.feed_prefix, self.is_full = "none", False
        self.start()
        self.fill()

    def start(self):
        self.nodes.start()
        self.wire = self.enterContext(QuickWire(self.node.resp_port, 4 * PATIENCE_S))

    def must(self, requests):
        self.assertEqual(refusals_in(self.wire.send(requests))[:1], [])

    def fill(self):
        wait_until(lambda: self.node.client().info("tiering")["tiering_in_force"], "tiering to be in force")
        for db, family in enumerate(self.families, FIRST_DB):
            text = "v" * 1_000 * STRETCH[family.name]
            requests = [[word.replace("v" * 1_000, text) for word in words] for words in family.fill if not words[0].startswith("ft.")]
            for at in range(0, len(requests), 50):
                self.must([["select", str(db)], *requests[at:at + 50]])
        for key in range(200):
            self.must([["select", "15"], ["set", str(key), str(key).ljust(1 << 18)]])
        self.must([["select", "0"], ["save"]])
        self.assertGreater(self.node.client().info("tiering")["tiering_stored_bytes"], 3 * LIMIT_BYTES)

    def resize_disk(self, is_full):
        def is_noticed():  # a node keeps freeing room, so the disk may have to shrink again
            if str(self.wire.ask("set probe 1")).startswith("DISKFULL") == is_full:
                return True
            size = shutil.disk_usage(self.node.data).used + (8 << 20) if is_full else 2 << 30
            subprocess.run(["mount", "-o", f"remount,size={size}", self.node.data], check=False)
            return False

        wait_until(is_noticed, "the node to notice the size of its disk", step_s=0.05)

    def restore(self, family):
        self.is_changed = False
        if self.is_full:
            self.resize_disk(False)
        self.wire.send([line.split() for line in ("feed drop changes", "feed drop other", "ft.dropindex 1", "ft.dropindex 2")])
        select_original = ["select", str(FIRST_DB + self.families.index(family))]
        keys = [key.decode() for key in self.wire.send([select_original, ["keys", "*"]])[1]]
        copies = [["select", "1"], ["flushdb"], ["select", "0"], ["flushdb"], select_original, *(["copy", key, key, "DB", "0"] for key in keys)]
        wait_until(lambda: not refusals_in(self.wire.send(copies)), "room for the copies")
        index = [words for words in family.fill if words[0].startswith("ft.") and family.name == "hashes"]
        self.must([["select", "0"], ["feed", "create", "changes", "PREFIX", self.feed_prefix], *index])

    def has_large_value(self):
        return int(self.wire.ask("memory usage {k}:0") or 0) > 10_000

    def run_form(self, form, wrap):
        """Returns whether the form is valid."""
        if self.is_full:
            self.resize_disk(True)
        first, names = form.requests[0], {}
        if "@view" in first:
            names["@view"] = self.wire.field("view open", b"id")
        if "@position" in first:
            names["@position"] = self.wire.field("feed info changes", b"position")
        requests = [[names.get(word, word) for word in words] for words in form.requests]
        refusals = refusals_in(self.wire.send(wrap(requests)))
        self.assertEqual([text for text in refusals if text.startswith(UNCLEAR)][:1], [])
        if "@view" in names:
            self.wire.ask("view close " + names["@view"])
        return not refusals or any(reason in refusal for refusal in refusals for reason in LIMITS)

    def try_form(self, family, form, wrap):
        """On a full disk, restoring is slow. So it waits until the values are gone, or a command misses something."""
        is_valid = self.run_form(form, wrap)
        if not is_valid and form.works and self.is_changed:
            self.restore(family)
            is_valid = self.run_form(form, wrap)
        self.is_changed |= is_valid and form.writes
        if self.is_changed and not (self.is_full and self.has_large_value()):
            self.restore(family)
        return is_valid

    def sweep(self, wrap):
        """Runs the first valid form of each command: the widest come first. Commands for any type get two of the families."""
        generic = set.intersection(*({form.command for form in family.forms} for family in self.families))
        lacking = {form.command for family in self.families for form in family.forms if form.works}
        for family in self.families:
            done = {"flushall"} if family.name in ("hashes", "one long stream") else set(generic)
            self.restore(family)
            for form in family.forms:
                if form.command in done or "BLOCK" in form.requests[0]:
                    continue
                try:
                    if self.try_form(family, form, wrap):
                        done.add(form.command)
                        lacking.discard(form.command)
                except (AssertionError, OSError) as failure:
                    self.fail(f"{' '.join(form.requests[0])[:100]} on {family.name}, {wrap.__name__}: {failure}")
        self.assertEqual(lacking, {"flushall"}, wrap.__name__)

    def replay_and_flush(self):
        self.node.kill()
        self.start()
        self.must([["flushall"]])

    def test_with_room(self):
        for wrap in (alone, in_transaction, in_script):
            self.sweep(wrap)
        self.feed_prefix = "{k}"
        self.sweep(in_transaction)
        self.replay_and_flush()

    def test_on_a_full_disk(self):
        if not self.has_own_disk:
            self.skipTest("this machine allows no mounts")
        self.is_full = True
        self.sweep(alone)
        self.resize_disk(False)  # a start after a kill needs room for a segment
        self.replay_and_flush()
