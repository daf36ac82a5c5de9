"""Files as people save them, and programs that fail: the right result, or a message that names the cause."""

import bz2
import gzip
import lzma
import os
import subprocess

from mapreduce_jobs import SUM, WORDS, JobTest, text, word_counts


class Files(JobTest):
    def test_other_forms_give_the_clean_result(self):
        clean = text(300) + "Größe 東京\n".encode()
        windows = clean.replace(b"\n", b"\r\n")
        forms = [windows, b"\xef\xbb\xbf" + windows, clean[:-1], clean.replace(b"\n", b"\r"), windows.decode().encode("utf-16"),
                 b"\xfe\xff" + clean.decode().encode("utf-16-be"), clean.decode().encode("utf-32"), gzip.compress(windows),
                 gzip.compress(clean[:999]) + gzip.compress(clean[999:]) + bytes(7), gzip.compress(clean.decode().encode("utf-16"))]
        for number, form in enumerate(forms):
            with self.subTest(number):
                self.write("in", form)
                self.run_job("--input", "in", "--mapper", "cat", "--split-size", "4K")
                self.assertEqual(b"".join(self.parts()), clean)

    def test_a_named_encoding_is_converted(self):
        clean = text(300) + "東京\n".encode()
        for encoding in ("utf-16le", "shift_jis"):
            self.write("in", clean.decode().encode(encoding))
            self.run_job("--input", "in", "--mapper", "cat", "--split-size", "4K", "--encoding", encoding)
            self.assertEqual(b"".join(self.parts()), clean)
        self.assertIn("'klingon' is unknown", self.fails(64, "--input", "in", "--mapper", "cat", "--encoding", "klingon"))
        self.assertIn("--raw", self.fails(64, "--input", "in", "--mapper", "cat", "--encoding", "latin1", "--raw"))

    def test_bytes_pass_unchanged(self):
        data = self.write("in", b"a\0b\0c\n" + b"caf\xe9\t\xff\xfe\0\nlone\rreturn\n")
        self.run_job("--input", "in", "--mapper", "cat", "--reducer", "cat")
        self.assertEqual(self.parts(), [data])
        data = self.write("in", b"\xff\xfeodd\r\n")
        self.assertIn("not text in UTF-16LE", self.fails(65, "--input", "in", "--mapper", "cat"))
        self.run_job("--input", "in", "--mapper", "cat", "--raw")
        self.assertEqual(self.parts(), [data])

    def test_what_cannot_be_read_is_named(self):
        packed = gzip.compress(text(30_000))
        for data, message in [(packed[:-3], "cut short"), (packed[:20], "cut short"), (packed[:-6] + b"wrong!", "damaged"),
                              (packed + b"trailing text", "damaged"), (bz2.compress(b"a\n"), "bzip2"), (lzma.compress(b"a\n"), "xz"),
                              ("a\n".encode("utf-16-le"), "--encoding")]:
            with self.subTest(message):
                self.write("the file", data)
                self.assertRegex(self.fails(65, "--input", "the file", "--mapper", "cat"), f"the file.*{message}")

    def test_a_line_that_jq_skips_fails_the_job(self):
        self.write("in", b'{"a":1}\n{"a":{"b":2}}\n')
        self.assertIn("jq has skipped a line", self.fails(1, "--input", "in", "--mapper", "jq .a.b"))
        self.run_job("--input", "in", "--mapper", "jq 'try (.a.b)'")
        self.assertEqual(self.parts(), [b"2\n"])

    def test_empty_files(self):
        self.write("in/empty", b"")
        self.assertIn("the input is empty", self.run_job("--input", "in", "--mapper", "false", "--reducer", "wc -l")["said"])
        self.assertEqual(self.parts(), [b"0\n"])
        self.write("in/mark", b"\xef\xbb\xbf")
        self.write("in/packed.gz", gzip.compress(b""))
        self.write("in/words", b"a b a\n")
        self.run_job("--input", "in", "--mapper", WORDS, "--combiner", SUM, "--reducer", SUM)
        self.assertEqual(self.parts(), [b"a\t2\nb\t1\n"])

    def test_names(self):
        names = ["a b", "it's \"x\"", "-n", "[1]*", "new\nline", "$(touch made)", os.fsdecode(b"caf\xe9"), "deep/er/file"]
        data = b"".join(self.write(f"in put/{name}", text(5, seed)) for seed, name in enumerate(names))
        self.write("in put/_SUCCESS", b"skipped\n")
        self.run_job("--input", "in put", "--input", "in put/[1]*", "--mapper", WORDS, "--reducer", SUM, output="new/o u't")
        self.assertEqual(self.parts("new/o u't"), [word_counts(data)])
        self.assertFalse((self.folder / "made").exists())

    def test_input_that_is_not_there(self):
        self.write("in", b"x\n")
        (self.folder / "nothing").mkdir()
        os.mkfifo(self.folder / "pipe")
        self.assertIn("no file matches 'logs/*'", self.fails(66, "--input", "in", "logs/*", "--mapper", "cat"))
        self.assertIn("no file matches 'nothing'", self.fails(66, "--input", "nothing", "--mapper", "cat"))
        self.assertIn("is a pipe", self.fails(65, "--input", "pipe", "--mapper", "cat"))

    def test_a_line_of_1_gb_is_refused_by_name(self):
        self.write("huge", b"short\nlong")
        os.truncate(self.folder / "huge", 1 << 30)
        self.assertRegex(self.fails(65, "--input", "huge", "--mapper", "wc -c"), "huge has a line that is longer than 16777216 bytes.*--max-line")
        self.write("in", b"x\n")
        self.assertIn("the mapper's output has a line", self.fails(65, "--input", "in", "--mapper", "cat - huge", "--reducer", "cat"))

    def test_lines_longer_than_the_memory_and_the_splits(self):
        data = self.write("in", b"".join(letter * 300_000 + b"\n" for letter in (b"c", b"a", b"b", b"a")))
        self.run_job("--input", "in", "--mapper", "cat", "--reducer", "cat", "--memory", "64K", "--split-size", "200K")
        self.assertEqual(self.parts(), [b"".join(sorted(data.splitlines(keepends=True)))])

    def test_a_file_may_grow_but_not_change(self):
        data = self.write("in", text(200))
        job = ["--input", "in", "--split-size", "2K", "--workers", 1, "--mapper"]
        self.run_job(*job, "cat; echo more >>in")
        self.assertEqual(b"".join(self.parts()), data)
        self.assertIn("has changed while the job was running", self.fails(65, *job, "cat; echo other >in"))

    def test_a_limit_on_the_size_of_files(self):
        self.write("in", text(10_000))
        self.started_by = ["prlimit", "--fsize=50000"]
        for flags in ([], ["--reducer", "cat"]):
            self.assertIn("File too large", self.fails(73, "--input", "in", "--mapper", "cat", *flags))

    def test_a_full_disk(self):
        self.write("in", text(10_000))
        (self.folder / "small").mkdir()
        self.started_by = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=100k none small && "$@"; code=$?; ls -A small >left; exit $code', "sh"]
        if subprocess.run([*self.started_by, "true"], cwd=self.folder, capture_output=True).returncode != 0:
            self.skipTest("cannot mount a small file system")
        self.assertIn("No space left", self.finish(self.start("--input", "in", "--mapper", "cat", "--reducer", "cat", output="small/out"), 73)["said"])
        self.assertEqual((self.folder / "left").read_text(), "")


class Programs(JobTest):
    def test_a_failure_is_never_a_result(self):
        self.write("in", text(50))
        self.write("windows.sh", b"#!/bin/sh\r\ncat\r\n")
        (self.folder / "windows.sh").chmod(0o755)
        for command, message in [("cat; seq 1000 >&2; echo the cause >&2; exit 3", r"code 3(.|\n)*1000\n +the cause"), ("no-such-program", "not found"),
                                 ("cat; kill -9 $$", "killed by signal 9"), ("cat - missing | sort", "code 1(.|\n)*missing"), ("./windows.sh", "CR LF"),
                                 ("{ cat; exit 4; } | { cat; yes; } | sed 60q", "code 4"), ("cat |", "syntax error"), ("grep absent", "nothing matches"),
                                 ("true", "without reading all of its input"), ("exec <&-; echo x", "without reading")]:
            for role in ("mapper", "combiner", "reducer"):
                with self.subTest(command=command, role=role):
                    programs = {"mapper": "cat", "combiner": "cat", "reducer": "cat", role: command}
                    said = self.fails(1, "--input", "in", "--attempts", 1, *(f"--{name}={one}" for name, one in programs.items()))
                    self.assertRegex(said, f"the {role} (.|\n)*{message}")

    def test_input_that_is_left_unread(self):
        self.write("in", text(50_000))
        self.assertIn("without reading all of its input", self.fails(1, "--input", "in", "--mapper", "head -1", "--attempts", 1))
        self.run_job("--input", "in", "--mapper", "head -1 && cat >/dev/null")
        self.assertEqual(self.parts()[0].count(b"\n"), 1)

    def test_head_may_end_a_pipeline(self):
        data = self.write("in", text(20_000))
        self.run_job("--input", "in", "--mapper", "sort -r | head -1  # the last line")
        self.assertEqual(self.parts(), [max(data.splitlines()) + b"\n"])

    def test_the_last_newline_may_be_missing(self):
        self.write("in", b"b\na\n")
        self.run_job("--input", "in", "--mapper", "head -c -1", "--reducer", "head -c -1")
        self.assertEqual(self.parts(), [b"a\nb\n"])
