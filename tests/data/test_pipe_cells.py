"""A cell arrives as it was written, or `coterie pipe` says what it has changed (docs/data/pipe-files.md)."""

import csv
import gzip
import io
import json
import os
import random
import resource
import signal
import subprocess
import tarfile
from pathlib import Path

from harness import coterie
from pipe_postgres import ENVIRONMENT, LONG_PATIENCE_S, PipeTest
from postgres import PROGRAMS, skip_without_postgres

RELEASED = Path(__file__).parents[1] / "released/8722409/file_pipes.tar.xz"  # its pipes store the same as those of version 0.3


class CellTest(PipeTest):
    def run_pipe(self, *flags, code=0, given=b"", **variables):
        """Returns its messages."""
        return coterie("pipe", *flags, cwd=self.folder, env=ENVIRONMENT | variables, input=given, text=False, timeout=LONG_PATIENCE_S,
                       code=code).stderr.decode()

    def text(self, out="out"):
        return "".join(part.read_bytes().decode() for part in sorted((self.folder / out).glob("part-*")))

    def rows(self, out="out"):
        return [json.loads(line) for line in self.text(out).splitlines()]

    def column(self, name, out="out"):
        return [row[name] for row in self.rows(out)]


class Reading(CellTest):
    def test_a_column_of_text_keeps_its_cells(self):
        self.run_pipe(*self.file("t.tsv", "rgb\tids\n128,128,128\t201,202,203\n0,0,9\t204\n"), "--to", "out")
        self.assertEqual(self.rows(), [{"rgb": "128,128,128", "ids": "201,202,203"}, {"rgb": "0,0,9", "ids": "204"}])

    def test_every_change_has_a_note(self):
        for n, (cell, note) in enumerate([("1,234,567", "thousands separators"), ("1'234", "thousands separators"), (".5", "spelling"), ("TRUE", "'TRUE'"),
                                          (" x", "blanks"), ('""', "read as null"), ('"x\r\ny"', "as LF"), ("x\n\t", "left out")]):
            self.assertIn(note, self.run_pipe(*self.file("t.tsv", f"k\tv\nx\t{cell}\n"), "--to", f"out{n}"))

    def test_all_files_are_read_by_one_rule(self):
        self.file("1.tsv", "sum\tday\tcode\n2.500\t04/05/2023\t12\n")
        self.file("2.tsv", "day\tcode\tsum\n30/05/2023\t012\t0,75\n")
        self.run_pipe("--from", "*.tsv", "--to", "out")
        self.assertEqual(self.rows()[0], {"sum": 2500, "day": "2023-05-04", "code": "12"})
        self.file("3.tsv", "sum\tday\n0.5\t2023-06-01\n")
        self.assertIn("3.tsv: line 2 has 0.5 and line 2 of 2.tsv has 0,75", self.run_pipe("--from", "*.tsv", "--to", "unclear", code=65))
        self.run_pipe("--from", "[23].tsv", "--to", "clear", "--text", "code")
        self.assertEqual((self.column("sum", "clear"), self.column("day", "clear")), ([0.75, 0.5], ["2023-05-30", "2023-06-01"]))

    def test_a_quote_that_swallows_rows_is_reported_among_many_notes(self):
        for n in range(30):
            self.file(f"{n}.tsv", "Parts\n\npart\tn\nnut\t1\n")
        flags = self.file("last.tsv", 'part\tn\n"bolt\t1\nnut\t2\npipe 3"\t3\n')
        said = self.run_pipe("--from", "*.tsv", "--to", "swallowed")
        self.assertRegex(said, "last.tsv: line 2: .* --quote none")
        self.assertEqual(said.count("is the header"), 10)
        self.assertEqual(self.run_pipe(*flags, "--to", "out", "--quote", "none"), "")
        self.assertEqual(self.column("part"), ['"bolt', "nut", 'pipe 3"'])

    def test_quotes_escapes_and_null(self):
        flags = [*self.file("t.csv", "n,s\nNA,NA\n1,'NA'\n,\n\\N,'it\\'s, \\d\\t'\n"), "--to", "out"]
        self.run_pipe(*flags, "--quote", "'", "--escape", "backslash", "--null", "NA")
        self.assertEqual((self.column("n"), self.column("s")), ([None, 1, None, None], [None, "NA", "", "it's, \\d\t"]))
        for wrong in (["--quote", "ab"], ["--quote", ","], ["--quote", "~", "--separator", "~"], ["--escape", "backslash", "--separator", "\\"]):
            self.assertIn(wrong[0], self.run_pipe(*flags, *wrong, code=64))

    def test_ordinary_files(self):
        for name, head, line, last in [("years.csv", "town,2010,2015\n", "Ulm,5,6\n", {"town": "Ulm", "2010": 5, "2015": 6}),
                                       ("gaps.csv", "k,a,b\nx,NULL,NULL\n", "y,1,2\n", {"k": "y", "a": "1", "b": "2"}),
                                       ("r.csv", '"a","b"\n', '"x",1,2\n', {"row_name": "x", "a": 1, "b": 2}),
                                       ("comment.csv", "# one,two\n# 1,2,3,4\na,b,c\n", "x,y,z\n", {"a": "x", "b": "y", "c": "z"}),
                                       ("title.csv", "Stock, north wing\na,b\n", "x,1\n", {"a": "x", "b": 1}),
                                       ("escaped.csv", "a,b\n", '"3\\" in C:\\temp",1\n', {"a": '3" in C:\\temp', "b": 1}),
                                       ("path.csv", "a,b\n", '"C:\\",1\n', {"a": "C:\\", "b": 1}),
                                       ("log.jsonl", "[main] ready\n", '{"a":1}\n', {"a": 1})]:
            with self.subTest(name):
                self.run_pipe(*self.file(name, head + 3 * line), "--to", name + ".out", code=65 if name == "log.jsonl" else 0)
                self.assertEqual(self.rows(name + ".out")[name == "gaps.csv":], 3 * [last])

    def test_gzip_and_standard_input_continue_like_files(self):
        chance = random.Random(1)
        cells = ["é" + chance.randbytes(300).hex() for _ in range(1500)]  # several blocks, even when packed
        text = "\n".join(["v", *cells, ""]).encode("latin-1")
        packed, flags = gzip.compress(text), ["--to", "out", "--encoding", "latin1"]
        self.assertIn("cut short", self.run_pipe("--from", "-", *flags, given=packed[:-3], code=65))
        self.assertIn("damaged", self.run_pipe("--from", "-", *flags, given=packed[:-8] + bytes(8), code=65))
        self.run_pipe(*self.file("t.csv.gz", packed), *flags)
        self.run_pipe("--from", "-", *flags, given=packed + gzip.compress(b"x\n"))
        self.assertIn("no line end", self.run_pipe("--from", "/dev/stdin", *flags, given=text + b"x\ny"))
        self.assertIn("standard input: this is not the text", self.run_pipe("--from", "-", *flags, given=b"v\nother\n", code=65))
        self.assert_same_rows(self.column("v"), [*cells, "x", "y"])
        self.assertIn("empty", self.run_pipe("--from", "-", *flags, code=65))
        self.assertIn("TMPDIR", self.run_pipe("--from", "-", *flags, code=74, TMPDIR=str(self.folder / "absent")))

    def test_json_lines_need_no_name(self):
        self.run_pipe("--from", "-", "--to", "out", given=b'# exported\n{"a":1,"b":2}\n{"a":3,"b":4}\n', code=65)
        self.assertEqual(self.column("a"), [1, 3])

    def test_a_named_pipe_is_read_to_its_end_or_not_at_all(self):
        os.mkfifo(self.folder / "t.csv")
        for interrupts, code, count in [(True, 75, 0), (False, 0, 1)]:
            process = self.start_pipe("t", "--from", "t.csv")
            with open(self.folder / "t.csv", "wb", buffering=0) as writer:
                writer.write(b"n\n1\n")
                if interrupts:
                    process.send_signal(signal.SIGTERM)
                    process.wait(LONG_PATIENCE_S)
            self.assertEqual((process.wait(LONG_PATIENCE_S), self.count("t")), (code, count), self.log())


class LaterRuns(CellTest):
    def test_a_changed_rule_is_reported_or_refused(self):
        text = "zip\tsum\n70173\t2.500\n"
        self.run_pipe(*self.file("t.tsv", text), "--to", "out")
        text += "04109\t3\n"
        self.assertIn("'zip' is read as text, but earlier runs read it as numbers", self.run_pipe(*self.file("t.tsv", text), "--to", "out"))
        self.assertEqual(self.run_pipe("--from", "t.tsv", "--to", "out"), "")
        self.assertIn("--decimal", self.run_pipe(*self.file("t.tsv", text + "1\t0,5\n"), "--to", "out", code=65))
        self.assertEqual(self.column("zip"), [70173, "04109"])

    def test_pipes_of_a_released_version_continue(self):
        """For each NAME, the pipe as of 1be5b37b has run with `--from 'NAME/*.tsv' --to NAME/out`. The files have the columns k and v."""
        with tarfile.open(RELEASED) as archive:
            archive.extractall(self.folder)
        for name, cell, values, earlier in [("plain", "3,5", [1.5, 2, 3.5], None),
                                            ("colours", "128,128,128", ["255255255", "0,0,9", "128,128,128"], "numbers with decimal points"),
                                            ("months", "2.500", [0.75, 2.5, 2500], "numbers with decimal points"),
                                            ("days", "05/05/2023", ["2023-05-30", "04/05/2023", "2023-05-05"], "text"),
                                            ("codes", "04109", [70173, "04109"], "numbers")]:
            with self.subTest(name):
                flags = ["--from", f"{name}/*.tsv", "--to", f"{name}/out"]
                self.run_pipe(*flags)
                with max((self.folder / name).glob("*.tsv")).open("a") as file:
                    file.write(f"new\t{cell}\n")
                said = self.run_pipe(*flags)
                self.assertEqual(self.column("v", f"{name}/out"), values)
                self.assertEqual(said.partition("earlier runs may have read it as ")[2].partition(".")[0], earlier or "", said)

    def test_later_rows_are_checked_against_the_table(self):
        text = "id;n;sum;day\n7;1;0,5;31.01.2024\n"
        self.pipe("t", *self.file("t.csv", text), "--key-field", "id")
        text += "07;;;\n1;04109;;\n2;+44;;\n3;2,5;;\n4;;n/a;\n5;;;2024-02-01 10:30\n8;2;1.250;01.02.2024\n"
        flags = [*self.file("t.csv", text), "--key-field", "id"]
        self.assertIn("column 'id'", self.pipe("t", *flags, "--text", "id", "--strict", code=65))
        self.assertNotIn("earlier runs", self.pipe("t", *flags, code=65))
        self.assertEqual(self.sql("SELECT id, n, sum::text, day::text FROM t ORDER BY id"), [(7, 1, "0.5", "2024-01-31"), (8, 2, "1250", "2024-02-01")])
        for (_, reason), cause in zip(self.rejected("t"), ["zeros of '07'", "zeros of '04109'", "plus", "fraction", "n/a", "time"], strict=True):
            self.assertIn(cause, reason)
        flags = self.file("t.jsonl", '{"id":"09"}\n')
        self.assertIn("leading zeros", self.pipe("t", *flags, "--name", "checked", code=65))
        self.assertIn("leading zeros", self.pipe("t", *flags, "--name", "cast", "--cast"))
        self.assertEqual(self.sql("SELECT max(id) FROM t"), [(9,)])

    def test_a_load_in_which_nothing_arrives_fails(self):
        self.sql("CREATE TABLE t (n int)")
        self.assertIn("nothing arrived", self.pipe("t", *self.file("t.csv", "n\n"), code=65))
        self.assertIn("nothing arrived", self.pipe("t", *self.file("t.csv", "n\nx\n"), code=65))
        self.assertIn("--restart", self.pipe("t", "--from", "t.csv", code=65))  # a retry does not turn it into a success
        self.pipe("t", *self.file("t.csv", "n\nx\n1\n"), "--accept-loss")
        self.pipe("t", "--from", "t.csv")
        self.assertIn('"run_rejected":1', self.pipe("t", *self.file("t.csv", "n\nx\n1\ny\n"), "--json", code=65))
        self.pipe("filtered", "--from", "t.csv", "--through", "cat >/dev/null")


class Writing(CellTest):
    def test_the_types_of_a_table_come_first(self):
        self.sql("CREATE TABLE t (ids text, day varchar, flag text, price numeric(5, 1), ratio real, at timestamp, gap int)")
        text = "IDs|day|flag|price|ratio|at|gap\n1,234|31.01.2024|TRUE|0.25|0.123456789|2024-01-31 10:00+02|\n"
        said = self.pipe("t", *self.file("t.csv", text), "--null", "NA")
        self.assertEqual(self.sql("SELECT ids, day, flag, gap FROM t"), [("1,234", "31.01.2024", "TRUE", None)])
        for note in ("rounds '0.25'", "may round '0.123456789'", "ignores the zone"):
            self.assertIn(note, said)

    def test_keys_with_fractions_stay_apart(self):
        for table, text in [("csv", "v\n3.1\n3.10\n"), ("jsonl", '{"v":3.1}\n{"v":3.10}\n')]:
            self.pipe(table, *self.file(f"t.{table}", text), "--key-field", "v")
            self.assertEqual(self.sql(f"SELECT v FROM {table} ORDER BY v"), [("3.1",), ("3.10",)])
        self.sql("CREATE TABLE own (v numeric PRIMARY KEY)")
        self.pipe("own", "--from", "t.csv", "--key-field", "v", code=65)
        self.assertEqual((self.count("own"), self.rejected("own", "origin")), (1, [("t.csv:3",)]))

    def test_a_column_that_nothing_fills_is_named(self):
        flags = self.file("t.csv", "id,town\n1,Ulm\n")
        self.assertIn("did you mean 'town'", self.run_pipe(*flags, "--to", "out", "--columns", "id,twon", code=65))
        self.assertEqual(self.run_pipe(*flags, "--to", "out", "--columns", "town"), "")
        flags += ["--through", "sed s/town/city/"]
        self.assertIn("so far: 'town'\n", self.run_pipe(*flags, "--to", "renamed", "--columns", "id,town"))
        self.sql("CREATE TABLE t (n serial, id int, town text)")
        self.assertIn("so far: 'town'\n", self.pipe("t", *flags))

    def test_csv_has_the_columns_of_all_rows(self):
        self.run_pipe(*self.file("t.jsonl", '{"a":1}\n{"b":2}\n'), *self.file("t.csv", "c\n3\n"), "--to", "out", "--format", "csv")
        self.assertEqual(self.text(), "a,b,c\n1,,\n,2,\n,,3\n")

    def test_a_cell_of_a_wide_table_costs_no_more_than_any_other(self):
        """Compares processor time for the same number of cells. A search for each cell makes the ratio about 100."""
        def cost(width):
            text = ",".join(f"c{n:05}" for n in range(width)) + "\n" + (",".join("x" * width) + "\n") * (320_000 // width)
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            self.run_pipe(*self.file("t.csv", text), "--to", f"out{width}", "--format", "csv")
            self.assertTrue(self.text(f"out{width}") == text)
            return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])

        self.assertLess(cost(16_000), 25 * cost(16))

    def test_values_with_nul_get_a_row(self):
        nodes = self.cluster(1)
        client, nul = nodes[1].client(), {"base64": "AA=="}
        client.set("user:1", "\0")
        client.hset("user:2", mapping={"a": "\0", "b": "\\u0000"})
        client.zadd("user:3", {"\0": 1, "b": 2})
        client.xadd("user:4", {"\0": "\0"}, id="1-1")
        self.pipe("t", *self.keys(nodes), "--once")
        self.assertEqual([value for value, in self.sql("SELECT value FROM t ORDER BY key")],
                         [nul, {"a": nul, "b": "\\u0000"}, [[nul, 1], ["b", 2]], [{"id": "1-1", "fields": [[nul, nul]]}]])
        self.pipe("entries", "--from-stream", "user:4", "--url", nodes[1].url(), "--once")
        self.assertEqual(self.sql("SELECT fields FROM entries"), [([[nul, nul]],)])


def random_cell(chance, kind):
    """The cell, and what it means if the pipe says that it converts its column."""
    n, day = chance.randrange(10 ** chance.randint(1, 12)), chance.randint(13, 28)
    text = "".join(chance.choices([*"ab ,;|\t\n\"'\\=#é😀", "\\N", "NULL"], k=chance.randrange(6)))
    kept = [text, str(n), f"-{n + 1}.{day}0", f"0{n}", f"+{n}", str(10 ** 19 + n), f"2024-02-{day}", f"1{day},2{day},255", f"{day}E3", "false", "n/a"]
    converted = [(f"{n:,}.50", f"{n}.50"), (f"{day}.03.2024", f"2024-03-{day}"), ("TRUE", "true"), (f".{day}", f"0.{day}")]
    cells = [(cell, cell.replace(",", "")) for cell in kept] + converted
    return (None, None) if chance.random() < 0.1 else cells[kind % len(cells)]


class RoundTrip(CellTest):
    """Random tables, in several files and dialects. COTERIE_SEEDS=N tries more of them."""

    def write_table(self, chance, seed):
        """Each column has one kind of cell, and perhaps a few of another kind."""
        kinds = [[chance.randrange(100)] * 5 + [chance.randrange(100)] * chance.randrange(2) for _ in range(chance.randint(1, 40))]
        names = ["id", *(f"c{n}" for n in range(len(kinds)))]
        table = [[(str(n), str(n)), *(random_cell(chance, chance.choice(kind)) for kind in kinds)] for n in range(chance.randint(3, 20))]
        separator, quote, null, escapes = chance.choice(",;|\t"), chance.choice("\"'"), chance.choice(["", "NULL"]), chance.random() < 0.5

        def written(cell):
            if cell is None or (cell not in (null, "") and not set(cell) & set(f" \t\n\\{quote}{separator}")):
                return cell or null
            return quote + (cell.replace("\\", "\\\\").replace(quote, "\\" + quote) if escapes else cell.replace(quote, 2 * quote)) + quote

        for part in range(3):
            lines = [names, *([written(cell) for cell, _ in row] for row in table[part::3])]
            text = "".join(separator.join(line) + "\n" for line in lines).encode(chance.choice(["utf-8", "utf-16"]))
            self.file(f"{seed}-{part}.csv", gzip.compress(text) if part == 1 else text)
        return names, table, ["--from", f"{seed}-*.csv", "--quote", quote, "--null", null, "--escape", "backslash" if escapes else "none", "--strict"]

    def assert_survived(self, names, table, rows, said):
        for name, cells, arrived in zip(names, zip(*table), zip(*sorted(rows, key=lambda row: int(row[0]))), strict=True):
            is_converted = f"column '{name}' is read" in said
            for cell, value in zip(cells, arrived, strict=True):
                # Outside text there is no empty value, and quotes do not hide the word for null.
                if value is not None or cell[0] not in ("", "NULL") or name in self.text_columns:
                    self.assertEqual(value, cell[is_converted], f"{name}: {cells}\n{said}")

    def test_any_table_survives(self):
        node = self.cluster(1)[1]
        client = node.client()
        for seed in range(int(os.environ.get("COTERIE_SEEDS", 8))):
            with self.subTest(seed=seed):
                names, table, flags = self.write_table(random.Random(seed), seed)
                said = self.pipe(f"t{seed}", *flags)
                self.text_columns = {name for name, in self.sql(f"SELECT attname FROM pg_attribute WHERE attrelid = 't{seed}'::regclass "
                                                                "AND atttypid = 'text'::regtype")}
                query = f"SELECT {', '.join(name + '::text' for name in names)} FROM t{seed}"
                self.assert_survived(names, table, self.sql(query), said)

                dump = subprocess.check_output([f"{PROGRAMS}/psql", "-X", self.to, "-c", f"COPY ({query}) TO STDOUT"],
                                               env=ENVIRONMENT | {"PGCLIENTENCODING": "UTF8"})
                self.run_pipe("--from", "-", "--to", f"dump{seed}", "--header", ",".join(names), "--separator", "tab", "--quote", "none",
                              "--escape", "backslash", "--null", "\\N", "--text", "*", given=dump)
                self.assert_survived(names, table, [list(row.values()) for row in self.rows(f"dump{seed}")], said)

                said = self.run_pipe(*flags, "--url", node.url(), "--to-prefix", f"t{seed}:", "--key-field", "id")
                hashes = [client.hmget(f"t{seed}:{n}", names) for n in range(len(table))]
                self.assert_survived(names, table, hashes, said)
                self.run_pipe("--url", node.url(), "--from", f"t{seed}:*", "--snapshot", "--to", f"back{seed}", "--columns", ",".join(names), "--keep-formulas")
                self.assertCountEqual(csv.reader(io.StringIO(self.text(f"back{seed}"))), [names, *([cell or "" for cell in row] for row in hashes)])


if __name__ == "__main__":
    skip_without_postgres()
