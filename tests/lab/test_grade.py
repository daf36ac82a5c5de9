"""Homework is marked by what each student's own run measured (coterie/course/labs/grade.py), however its file was saved.

    test_grade.py COTERIE GRADE
"""

import csv
import io
import json
import runpy
import subprocess
import sys
import tempfile
from pathlib import Path

program, grade = sys.argv[1:3]
COLUMNS = ["name", "seed", "lab", "settings", "row", "answer"]


def run(*words):
    return subprocess.run(words, capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL)


def marked(data, more=(), flags=()):
    """What is said of a file with these bytes, line by line, and the exit code."""
    with tempfile.TemporaryDirectory() as folder:
        paths = [Path(folder, f"{number}.csv") for number in range(1 + len(more))]
        for path, content in zip(paths, [data, *more]):
            path.write_bytes(content)
        done = run(sys.executable, grade, program, *flags, *map(str, paths))
    assert "Traceback" not in done.stderr, done.stderr
    return [line.split("  ")[-1].strip() for line in done.stdout.splitlines()], done.returncode, done.stderr


def table(*answers, names=COLUMNS, delimiter=","):
    text = io.StringIO(newline="")
    csv.writer(text, delimiter=delimiter).writerows([names, *answers])
    return text.getvalue()


lab = run(program, "lab", "list").stdout.split()[0]
rows = [json.loads(run(program, "lab", "run", lab, "--seed", seed, "--json").stdout)["rows"] for seed in ("7", "8")]
# A row that chance has a part in: a neighbour's answer is then wrong.
own, copied = next((a, b) for a, b in zip(*rows) if abs(a["measured"] - b["measured"]) > 0.0001)
number, row = f"{own['measured']:.6f}", own["name"]


def answer(name, text, seed="7"):
    return [name, seed, lab, "", row, text]


verdicts, code, _ = marked(table(answer("Ann", f"{own['measured']:,.6f} {own['unit']}"), answer("Ben", f"{copied['measured']:.6f}", "7 "),
                                 answer("Cem", ""), answer("Dee", "many")).encode())
assert [verdict.split(":")[0] for verdict in verdicts[:4]] == ["right", "wrong", "wrong", "wrong"] and code == 0, verdicts

# No answer is right for every question, and a unit counts.
is_right = runpy.run_path(grade)["is_right"]
for case in ("0e9", 82.3, "%"), ("0 days", 84, "ms"), ("0", 0.45, "s"), ("1e999", 1, ""), ("0.823", 823, ""), ("3.9 MB", 3.9, "kB"):
    assert not is_right(*case), case
for case in ("0", 0, ""), ("0.00", 0.001, "%"), ("450 ms", 0.45, "s"), ("3,929 bytes", 3.929, "kB"), ("8.23e1", 82.3, "%"):
    assert is_right(*case), case

# As spreadsheets, Windows and people write it.
comma = number.replace(".", ",")
excel = "Homework 3;;;;;\n;;;;;\n" + table(answer("J\u00f6rg", comma), delimiter=";", names=["Name", " Seed", "LAB", "Settings", "Row", "Answer"]) + ";;;;;\n"
for how, data in {
    "mark": b"\xef\xbb\xbf" + excel.encode(),
    "UTF-16": excel.encode("utf-16"),
    "CR alone": excel.replace("\r\n", "\n").replace("\n", "\r").encode(),
    "tabs": table(answer("J\u00f6rg", "~" + number), delimiter="\t").encode(),
    "a unit": table(answer("J\u00f6rg", f"{comma} {own['unit']}")).encode(),
    "row in capitals": table(["J\u00f6rg", "7", lab.upper(), " ", f" {row.upper()}", number]).encode(),
}.items():
    verdicts, code, said = marked(data)
    assert verdicts == ["right"] and code == 0, (how, verdicts, said)
assert marked(excel.encode("cp1252"), flags=["--encoding", "windows-1252"])[:2] == (["right"], 0)

# One bad row does not keep the others from being marked; it is said with its line.
verdicts, code, _ = marked(table(answer("Ann", number), ["Ben", "8", lab, "", row + "x", "1"], ["Cem", "9", "no-lab", "", row, "1"],
                                 ["Dee", "10", lab, "", row, "1", "2"], answer("Eve", number, "7")).encode())
assert code == 1 and verdicts[0] == verdicts[4] == "right", verdicts
assert f"line 3: {lab} has no row" in verdicts[1] and f"did you mean '{row}'?" in verdicts[1], verdicts
assert "line 4: coterie lab: there is no lab 'no-lab'" in verdicts[2] and "line 5: 7 values below 6 names" in verdicts[3], verdicts
# A copied answer is right, and said.
assert verdicts[5] == "Ann and Eve have one seed, 7, and the same answers", verdicts
verdicts, _, _ = marked(table(answer("Ann", number)).encode(), [table(answer("Ben", "1")).encode(), table(answer("Cem", "1", "8")).encode()])
assert verdicts[3:] == ["Ann (0.csv) and Ben (1.csv) have one seed, 7"], verdicts

for data, why in ((b"", "no column is called"), (b"name,seed,lab,row,answer\n", "no column is called settings"), (b"PK\x03\x04", "save it as CSV"),
                  (b"name\0", "--encoding"), ("J\u00f6rg\n".encode() + b"J\xf6rg", "line 2 is not text in utf-8"),
                  (table().encode(), "no answer stands below")):
    verdicts, code, said = marked(data)
    assert not verdicts and code == 1 and why in said, (data, said)

# The view of a class. What students write stays text, in the spreadsheet and in the page.
with tempfile.TemporaryDirectory() as folder:
    answers, sheet, page = (Path(folder, name) for name in ("answers.csv", "class.csv", "class.html"))
    answers.write_text(table(answer("Ben", "-1"), ["ben ", "7", lab.upper(), "", row.upper(), number], answer("Ann", "<b>"),
                             ["=1+1;=2", "8", lab, "", row + "x", "1"]))
    assert run(sys.executable, grade, program, "--csv", sheet, answers, "--html", page).returncode == 1
    names, formula, ann, ben, total = csv.reader(io.StringIO(sheet.read_text(encoding="utf-8-sig")))
    assert names == ["name", "seed", "right of 1", f"{lab}: {row.lower()}", "remarks"], names
    assert formula[:4] == ["'=1+1;'=2", "8", "0", ""] and formula[4].startswith("not marked: line 5"), formula
    assert ann[2:] == ["0", f"wrong: it is {own['measured']:.6g}, not '<b>'", "the seed of Ben"], ann
    assert ben == ["Ben", "7", "1", "right", "the seed of Ann; line 3 replaces an earlier answer"] and total[3] == "1 of 3", (ben, total)
    assert "<b>" not in page.read_text() and "&lt;b&gt;" in page.read_text() and "<td>1 of 3" in page.read_text()
    for target, why in ((answers, "has the answers"), (Path(folder, "none", "class.csv"), "No such file")):
        assert why in run(sys.executable, grade, program, answers, "--csv", target).stderr
    assert answers.read_text().startswith("name,seed,lab")
print(f"{lab}, {row}: all as it should be")
