"""Marks homework: runs each student's experiment again, with the student's own seed, and compares.

    python3 coterie/course/labs/grade.py build/release/coterie answers.csv... [--csv class.csv] [--html class.html]

A file has a line for each answer, below the names of the columns:

    name,seed,lab,settings,row,answer
    Ann,4711,replication,copies=4,"4 copies, writable",82.30

It may be saved by any spreadsheet as CSV: with semicolons or tabs, a title above the names, empty rows. Unless it is UTF-8 or
has a byte order mark, name its encoding with --encoding.

An answer is right when it is what the run measured, rounded as it was given: 82.3, "82,30 %" or ~82; a zero
must hold to two decimals. What cannot be marked is said with its line, and ends the program with 1. Students who share a
seed are named.

--csv and --html write a view of the class: a row for each student, a column for each question.
"""

import argparse
import collections
import csv
import difflib
import functools
import html
import io
import json
import math
import os
import re
import subprocess
import sys
import unicodedata

COLUMNS = ("name", "seed", "lab", "settings", "row", "answer")
HEADING_ROWS = 50  # so far down the names of the columns are looked for
FILE_BYTES = 64 << 20
PACKED = {b"PK\x03\x04": "a packed file, as .xlsx and .ods are: save it as CSV", b"\x1f\x8b": "compressed: unpack it with gunzip first"}
MARKS = {b"\xef\xbb\xbf": "utf-8-sig", b"\xff\xfe": "utf-16", b"\xfe\xff": "utf-16"}
SECONDS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "sec": 1, "seconds": 1, "min": 60, "minutes": 60,
           "h": 3600, "hours": 3600, "d": 86400, "days": 86400}
BYTES = {"b": 1, "bytes": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}
NUMBER = re.compile(r"[-+\u2212]?(?:\d+(?:[\s'\u2019_]\d{3}(?!\d))*)?(?:[.,]\d+)*(?:e[-+]?\d+)?", re.IGNORECASE)
CLASS_PAGE = """<!DOCTYPE html>
<html lang=en><meta charset=utf-8><meta name=viewport content="width=device-width, initial-scale=1"><title>The class</title>
<style>
body { font: 15px/1.4 system-ui, sans-serif; margin: 20px; }
table { border-collapse: collapse; }
th, td { text-align: left; vertical-align: top; padding: 6px 10px; border-bottom: 1px solid #c5cad1; }
tr > :first-child { position: sticky; left: 0; background: white; }
tfoot { font-weight: bold; }
.wrong { background: #fbecea; }
@media screen { .scrolled { overflow-x: auto; } tr > :nth-child(n+4) { min-width: 9em; } }
@media print { table { font-size: 11px; overflow-wrap: anywhere; } }
</style>
<h1>The class</h1>
<div class=scrolled tabindex=0>"""


class Unmarked(Exception):
    """Why an answer, or a whole file, cannot be marked."""


def decode_text(data, encoding):
    """The text of a file, by the rule of coterie/base/text/text_decoder.h: a byte order mark goes before `encoding`."""
    for begin, told in PACKED.items():
        if data.startswith(begin):
            raise Unmarked(f"this is {told}")
    encoding = next((marked for mark, marked in MARKS.items() if data.startswith(mark)), encoding)
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        text = error.object[:error.start].decode(encoding, "replace") + "\0"  # refused below, with its line
    except LookupError:
        raise Unmarked(f"the encoding '{encoding}' is unknown") from None
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    if "\0" in text:
        line = text.count("\n", 0, text.index("\0")) + 1
        raise Unmarked(f"line {line} is not text in {encoding}: name the file's encoding with --encoding, such as windows-1252")
    return text


def folded(text):
    """A name as it is compared: case, blanks and a word processor's dashes and quotes do not count."""
    text = unicodedata.normalize("NFKC", text)
    for typed, plain in (("\u2013", "-"), ("\u2014", "-"), ("\u2212", "-"), ("\u2018", "'"), ("\u2019", "'"), ("\u201c", '"'), ("\u201d", '"')):
        text = text.replace(typed, plain)
    return " ".join(text.casefold().split())


def shown(text):
    """One line without characters that a terminal would obey, or that change how their neighbours are read."""
    text = re.sub("[\u200e\u200f\u202a-\u202e\u2066-\u2069]", "", unicodedata.normalize("NFC", text))
    return "".join(" " if unicodedata.category(c) in ("Cc", "Zl", "Zp") else c for c in text).strip()


def read_answers(text):
    """The answers, as dictionaries with their `line`."""
    best = ()
    for delimiter in ",;\t|":
        rows = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter)
        names = []
        for names in rows:
            found = [column for column in COLUMNS if column in map(folded, names)]
            best = max(best, found, key=len)
            if len(found) == len(COLUMNS):
                answers = list(answers_below([folded(name) for name in names], rows))
                if not answers:
                    raise Unmarked("no answer stands below the names of the columns")
                return answers
            if rows.line_num >= HEADING_ROWS:
                break
    missing = [column for column in COLUMNS if column not in best]
    raise Unmarked(f"no column is called {', '.join(missing)}: the first line has the names {','.join(COLUMNS)}")


def answers_below(names, rows):
    for cells in rows:
        if not any(cell.strip() for cell in cells) or [folded(cell) for cell in cells] == names:
            continue
        answer = dict.fromkeys(COLUMNS, "") | dict(zip(names, cells)) | {"line": rows.line_num, "wrong": ""}
        if any(cell.strip() for cell in cells[len(names):]):
            answer["wrong"] = f"{len(cells)} values below {len(names)} names: what has a comma in it stands in quotes"
        yield answer


def settings_in(text):
    """In "copies = 4, lease=30 s" a setting goes on to the next one."""
    return [setting for setting in re.split(r"[\s,;]+(?=[\w-]+=)", re.sub(r"\s*=\s*", "=", text.strip(" ,;"))) if setting]


@functools.lru_cache(maxsize=None)
def run(program, seed, lab, settings):
    """The rows that the lab measures, by their names as they are compared."""
    words = [f"--seed={seed}", "--json"] + [f"--set={setting}" for setting in settings_in(settings)]
    try:
        done = subprocess.run([program, "lab", "run", lab, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    except OSError as error:
        sys.exit(f"{program}: {error.strerror}")
    try:
        return {folded(row["name"]): row for row in json.loads(done.stdout)["rows"]}
    except ValueError:
        raise Unmarked(done.stderr.strip() or f"{program} ended with {done.returncode}") from None


def readings(number):
    """What digits with points and commas may mean: pairs of the value and its last digit's worth."""
    number, _, power = re.sub(r"[\s'\u2019_]", "", number.replace("\u2212", "-").lower()).partition("e")
    marks = [mark for mark in number if mark in ".,"]
    meant = []
    if re.fullmatch(r"[-+]?[1-9]\d{0,2}([.,])\d{3}(\1\d{3})*", number):
        meant.append(re.sub("[.,]", "", number))
    if marks.count(marks[-1] if marks else "") <= 1:
        whole, _, part = number.rpartition(marks[-1]) if marks else (number, "", "")
        if len(marks) < 2 or re.fullmatch(r"[-+]?\d{1,3}([.,]\d{3})+", whole):
            meant.append(re.sub("[.,]", "", whole) + "." + part)
    scale = float(f"1e{power or 0}")
    return [(float(one) * scale, 10.0 ** -len(one.partition(".")[2]) * scale) for one in meant]


def is_right(answer, measured, unit):
    """Whether the answer is what was measured, rounded as it was given, in its unit or that of the row."""
    answer = re.sub(r"^\s*(?:[~\u2248=]|ca\.?|about)?\s*", "", answer, flags=re.IGNORECASE)
    number = NUMBER.match(answer)
    given = answer[number.end():].strip().lower()
    factor = 0.01 if given == "%" and not unit else 1
    for sizes in SECONDS, BYTES:
        if given in sizes and unit.lower() in sizes:
            factor = sizes[given] / sizes[unit.lower()]
    if not any(c.isdigit() for c in number.group()) or measured is None:
        return False
    # Everything is "0 days" or "0e9" when rounded, so a zero must hold to two decimals of the row's unit.
    return any(math.isfinite(value * factor) and abs(value * factor - measured) <= 0.5 * (last * factor if value else min(last * factor, 0.01)) + 1e-9
               for value, last in readings(number.group()))


def verdict_on(program, answer):
    if answer["wrong"]:
        raise Unmarked(answer["wrong"])
    for column in ("seed", "lab", "row"):
        if not answer[column].strip():
            raise Unmarked(f"no {column} is given")
    rows = run(program, answer["seed"].strip(), folded(answer["lab"]), answer["settings"])
    row = rows.get(folded(answer["row"]))
    if row is None:
        near = difflib.get_close_matches(folded(answer["row"]), rows, n=1)
        names = [rows[name]["name"] for name in near or rows]
        raise Unmarked(f"{answer['lab']} has no row '{answer['row']}'; " + (f"did you mean '{names[0]}'?" if near else f"it has: {', '.join(names)}"))
    if is_right(answer["answer"], row["measured"], row["unit"]):
        return "right"
    return "wrong: it is " + ("nothing" if row["measured"] is None else f"{row['measured']:.6g}")


def one_seed(answers):
    """Of students with one seed: their names, and whether all their answers are the same."""
    sheets = collections.defaultdict(set)
    for answer in answers:
        if answer["seed"].strip():
            work = tuple(folded(answer[column]) for column in ("lab", "settings", "row", "answer"))
            sheets[answer["seed"].strip(), answer["student"]].add(work)
    seeds = collections.defaultdict(list)
    for seed, student in sheets:
        seeds[seed].append(student)
    for seed, students in seeds.items():
        if len(students) > 1:
            same = all(sheets[seed, student] == sheets[seed, students[0]] for student in students)
            yield f"{' and '.join(map(shown, students))} have one seed, {shown(seed)}" + (", and the same answers" if same else "")


def question_of(answer):
    """The same for all who answer it, whatever their case, blanks and order of settings."""
    settings = sorted(setting.replace(" ", "") for setting in settings_in(folded(answer["settings"])))
    return " ".join([re.sub("[ _]", "-", folded(answer["lab"])), *settings]) + ": " + folded(answer["row"])


def class_table(answers):
    """Rows of text: the names of the columns, the students by name, and how many of them have each question right."""
    questions = list(dict.fromkeys(question_of(answer) for answer in answers if answer["marked"]))
    sheets = collections.defaultdict(list)
    for answer in answers:
        sheets[folded(answer["name"]), answer["seed"].strip()].append(answer)
    rows, right = [["name", "seed", f"right of {len(questions)}", *questions, "remarks"]], collections.Counter()
    for (name, seed), sheet in sorted(sheets.items()):
        cells = {}
        remarks = [f"the seed of {other[0]['name']}" for (who, own), other in sheets.items() if seed and own == seed and who != name]
        for answer in sheet:
            question = question_of(answer)
            if not answer["marked"]:
                remarks.append(answer["verdict"])
                continue
            if question in cells:
                remarks.append(f"line {answer['line']} replaces an earlier answer")
            cells[question] = "right" if answer["verdict"] == "right" else f"{answer['verdict']}, not '{answer['answer']}'"
        solved = [question for question, cell in cells.items() if cell == "right"]
        right.update(solved)
        rows.append([sheet[0]["name"], seed, str(len(solved)), *(cells.get(question, "") for question in questions), "; ".join(remarks)])
    rows.append(["the class", "", "", *(f"{right[question]} of {len(sheets)}" for question in questions), ""])
    return [[shown(cell) for cell in row] for row in rows]


def class_csv(rows):
    """With a byte order mark, by which spreadsheets know UTF-8. A quote keeps them from taking a student's text for a formula."""
    text = io.StringIO(newline="")
    # Also after a semicolon: in many countries a spreadsheet begins a new cell there.
    csv.writer(text).writerows([re.sub(r"(^|;)(?=[\s\"]*[=+@-])", r"\1'", cell) for cell in row] for row in rows)
    return "\ufeff" + text.getvalue()


def class_html(rows):
    def line(name, *cells):
        looks = [" class=wrong" if cell.startswith("wrong: ") else "" for cell in cells]
        return f"<tr><th scope=row>{html.escape(name)}" + "".join(f"<td{look}>{html.escape(cell)}" for look, cell in zip(looks, cells)) + "\n"

    head = "".join(f"<th scope=col>{html.escape(cell)}" for cell in rows[0])
    return f"{CLASS_PAGE}<table>\n<thead><tr>{head}\n<tbody>\n{''.join(line(*row) for row in rows[1:-1])}<tfoot>{line(*rows[-1])}</table></div>\n"


def write_view(path, text, inputs):
    try:
        if os.path.exists(path) and any(os.path.samefile(path, other) for other in inputs):
            sys.exit(f"{path} has the answers: name another file for the view of the class")
        with open(path, "w", encoding="utf-8", newline="") as file:
            file.write(text)
    except OSError as error:
        sys.exit(f"{path}: {error.strerror}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("answers", nargs="+")
    parser.add_argument("--encoding", metavar="NAME", default="utf-8")
    parser.add_argument("--csv", metavar="FILE")
    parser.add_argument("--html", metavar="FILE")
    given = parser.parse_intermixed_args()
    program, paths = given.program, given.answers
    sys.stdout.reconfigure(errors="backslashreplace")
    answers = []
    for path in paths:
        try:
            with open(path, "rb") as file:
                data = file.read(FILE_BYTES + 1)
            if len(data) > FILE_BYTES:
                raise Unmarked(f"more than {FILE_BYTES} bytes")
            found = read_answers(decode_text(data, given.encoding))
        except (Unmarked, OSError, csv.Error) as error:
            sys.exit(f"{path}: {getattr(error, 'strerror', None) or error}")
        for answer in found:
            answer["student"] = answer["name"].strip() + (f" ({os.path.basename(path)})" if len(paths) > 1 else "")
            try:
                answer.update(marked=True, verdict=verdict_on(program, answer))
            except Unmarked as error:
                answer.update(marked=False, verdict=f"not marked: line {answer['line']}: {shown(str(error))}")
            print(f"{shown(answer['name']):<20} {shown(answer['row'])}: {shown(answer['answer'])}  {answer['verdict']}")
        answers += found
    for remark in one_seed(answers):
        print(remark)
    for path, view in ((given.csv, class_csv), (given.html, class_html)):
        if path:
            write_view(path, view(class_table(answers)), paths)
    return 0 if all(answer["marked"] for answer in answers) else 1


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main())
