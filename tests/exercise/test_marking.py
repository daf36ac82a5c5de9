"""A class that hands in what classes hand in."""
import csv
import unittest

from judging import EXERCISES, Case, solution

ECHO = solution("echo", "good")
GO_LIBRARY = (EXERCISES / "lib/coterie_node.go").read_text()
GO_SERVE = 'func serve(n *Node) { n.On("echo", func(m Message) { n.Reply(m, m.Body) }); n.Run() }'


def own(number):
    return f"number = {number}\n" + ECHO


class Marking(Case):
    def mark(self, files, flags=""):
        for name, content in files.items():
            self.write("class/" + name, content)
        (self.folder / "scratch").mkdir()
        before = sorted(self.folder.glob("class/**/*"))
        self.shell(f"TMPDIR=$PWD/scratch coterie exercise mark class/ --seeds 1 {flags}")
        self.assertEqual(sorted(self.folder.glob("class/**/*")), before)
        self.assertEqual(list(self.folder.glob("scratch/*")), [])
        with open(self.folder / "marks.csv", encoding="utf-8-sig", newline="") as table:
            return {(row["student"], row["exercise"]): " | ".join(row[name] for name in ("verdict", "rule", "why", "remarks")) for row in csv.DictReader(table)}

    def test_each_student_gets_a_verdict_whatever_the_others_do(self):
        cases = {
            "ada/echo.py": (own(1), "accepted.*same program as that of ben$"),
            "ben/week 1/Echo.PY": ("# my own work\n" + own(1).replace("    ", "\t"), "accepted.*that of ada$"),
            "cem/ecoh.py.txt": (own(2).replace("\n", "\r\n").encode("utf-16"), "accepted.*ecoh.py.txt was taken"),
            "dan/echo (1).py": ("old", r"not marked: echo \(1\).py"),
            "dan/echo.py": (own(3), "accepted"),
            "eva/01-echo/main.py": ("import echo; echo.node.run()", "accepted"),
            "eva/01-echo/echo.py": (own(4).replace("node.run()", ""), "accepted"),
            "fay/echo.py": ("while True: pass", "refused . limit.*processor"),
            "gus/echo.py": ("kept = b'x' * (80 << 20)\n" + ECHO, "refused . limit.*memory"),
            "hal/echo.py": ("while True: print('debug' * 9999)", "refused . limit.*printed"),
            "ida/echo.py": ("print('hello'); open('left', 'w')\n" + ECHO, "accepted.*stray lines"),
            "jon/echo.go": ("package main\nfunc", "refused . build"),
            "joy/echo/main.go": ("package main\nfunc main() { serve(NewNode()) }", "accepted"),
            "joy/echo/serve.go": ("package main\n" + GO_SERVE, "accepted"),
            "jud/echo.go": (GO_LIBRARY + "func main() { serve(NewNode()) }\n" + GO_SERVE, "accepted"),
            "jun/echo.go": ("package main\nfunc main() { serve(NewNode()) }", "accepted"),
            "jun/my tools.go": ("package main\n" + GO_SERVE, "accepted"),
            "jun/other.go": ("package main\nfunc main() {}", "accepted"),
            "kai/echo_solution.py": (own(6), "accepted"),
            "kai/test_echo.py": ("pass", "not marked: test_echo.py"),
            "kim/echo.zip": ("PK", "missing.*unpack"),
            "lea/homework.py": (own(5), "missing.*after any exercise: homework.py"),
            "max/echo.py": (b"\x00\x00\x00\x07\xff", "refused . build"),
            "Zoë/echo.py": (solution("echo", "naive"), "refused . wrong-reply"),
        }
        files = {name: content for name, (content, _) in cases.items()}
        marks = self.mark(files | {"ada/MyLock.py": solution("lock", "good"), "__MACOSX/ada/._echo.py": ""}, "--max-cpu 1s --max-memory 64")
        for name, (_, expected) in cases.items():
            self.assertRegex(marks[name.split("/")[0], "echo"], expected)
        self.assertRegex(marks["ada", "lock"], "accepted")
        self.assertRegex(marks["ben", "lock"], "missing")
        self.assertEqual(len(marks), 2 * 18)

    def test_a_compiler_that_lacks_a_library_refuses_nobody(self):
        self.write("bin/g++", "#!/bin/sh\necho 'boost/json.hpp: No such file' >&2; exit 1")
        (self.folder / "bin/g++").chmod(0o700)
        self.environment["PATH"] = f"{self.folder}/bin:{self.environment['PATH']}"
        self.assertRegex(self.mark({"ada/echo.cc": "int main() {}"})["ada", "echo"], "undecided . build.*on this machine")

    def test_one_file_for_each_student(self):
        marks = self.mark({"ada.py": own(1), "ben_echo.py": own(2), "john locke.py": own(3), "cem/homework.py": own(4)}, "--exercises echo")
        self.assertEqual({student for (student, _), mark in marks.items() if mark.startswith("accepted")}, {"ada", "ben", "cem", "john locke"})

    def test_names_and_output_stay_text(self):
        marks = self.mark({'=1+1,"<img src=x>/echo $(touch x).py': "raise SystemExit('<script>')"})
        self.assertEqual(list(marks), [("'=1+1,\"<img src=x>", "echo")])
        page = (self.folder / "marks.html").read_text()
        self.assertIn("&lt;script", page)
        self.assertNotRegex(page, "<img|<script")

    def test_folders_that_are_too_large(self):
        self.write("class/ada/data", "")
        self.shell("truncate -s 65M class/ada/data")
        marks = self.mark({"ada/echo.py": ECHO} | {f"ben/{i}": "" for i in range(2001)})
        self.assertIn("64 MiB", marks["ada", "echo"])
        self.assertIn("2000 files", marks["ben", "echo"])


if __name__ == "__main__":
    unittest.main()
