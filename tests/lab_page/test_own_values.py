"""The labs as WebAssembly in headless Chromium: they give the same bytes as the native code, and the form does what a reader expects.

    test_own_values.py FOLDER NATIVE     the folder of `coterie lab all --html`; coterie/course/labs/browser/main.cc, compiled for this machine
"""

import functools
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

from check_pages import CONTRAST, FAULTS, NARROW, WIDE, Browser

RUNNER = pathlib.Path(__file__).parents[2] / "coterie/course/lab_runner/page/browser/wasm.js"
STATUS = "document.getElementById('own-status').textContent"


def runs_of(html):
    """Arguments for the lab of a page: both ends of its slider, and each of its breaks."""
    form = re.search(r'data-lab="(.*?)" data-key="(.*?)"', html)
    if not form:
        return []
    first = [form[1], "4711", re.search(r"repetitions; (\d+) to", html)[1]]
    stops = re.findall(r'<span data-stop="(.*?)"', html)
    ends = [[*first, "", f"{form[2]}={stop}"] for stop in (stops[0], stops[-1])]
    return ends + [[*first, name] for name in re.findall(r'data-mistake="[^"]*">(.*?)<', html)]


class OwnValues(unittest.TestCase):
    def open(self, path=None, size=WIDE, fragment="#open"):
        self.page = BROWSER.page(str(path or FOLDER / "replication.html"), *size, fragment=fragment, calm=True)
        self.addCleanup(self.page.close)

    def text(self, selector):
        return self.page.run(f"document.querySelector({json.dumps(selector)}).textContent")

    def submit(self, values, then=""):
        self.page.run(f"""{{ const form = document.getElementById('own');
          form.parentElement.open = true;
          for (const [name, value] of Object.entries({json.dumps(values)})) form.elements[name].value = value;
          form.requestSubmit(); {then} }}""")
        return self.status()

    def status(self):
        self.assertTrue(self.page.until(f"!{STATUS}.startsWith('Running') && !document.querySelector('.writing')", 120))
        return self.page.run(STATUS)

    def test_every_lab_gives_the_bytes_of_the_native_code(self):
        self.open()
        self.page.run(RUNNER.read_text())
        runs = [words for path in sorted(FOLDER.glob("*.html")) for words in runs_of(path.read_text())]
        self.assertGreaterEqual(len({words[0] for words in runs}), 12)
        for words in runs:
            with self.subTest(" ".join(words)):
                native = subprocess.run([NATIVE, *words], capture_output=True, text=True, check=True).stdout
                found = self.page.run(f"runWasm('labs-wasm.js', {json.dumps(words)}, new AbortController().signal)")
                if found != native:
                    at = max(0, len(os.path.commonprefix([found, native])) - 150)
                    self.fail(f"\nbrowser {found[at:at + 300]!r}\nnative  {native[at:at + 300]!r}")

    def test_values_are_run_linked_and_reset(self):
        self.open(size=NARROW)
        prepared = self.text(".lead"), self.text(".command")
        self.assertEqual(self.page.complaints(), [], "the program is loaded before it is needed")
        self.assertIn("Done", self.submit({"copies": "4", "--seed": "4711"}))
        self.assertEqual(self.text(".command"), "coterie lab run replication --set copies=4 --seed 4711")
        self.assertIn("82.30", self.text("[data-part=rows]"))  # as in coterie/course/labs/README.md
        self.assertEqual((self.page.run(f"{FAULTS}({NARROW[0]})"), self.page.run(CONTRAST)), ({}, []))

        self.open(fragment=self.page.run("location.hash"))
        self.assertIn("Done", self.status())
        self.assertIn("82.30", self.text("[data-part=rows]"))
        self.page.key("ArrowRight")
        self.status()
        self.assertNotIn("82.30", self.text("[data-part=rows]"))
        self.assertIn("--seed 4711", self.text(".command"))

        self.page.run("document.getElementById('own').reset()")
        self.assertEqual((self.status(), self.text(".lead"), self.text(".command")), ("", *prepared))
        self.assertNotIn("own=", self.page.run("location.hash"))
        self.assertEqual([said for said in self.page.complaints() if not re.match(r"loads (blob:|.*/labs-wasm.js)", said)], [])

    def test_a_break_is_explained_and_has_its_diagram(self):
        self.open(FOLDER / "locks.html")
        whole = self.text(".space-time .picture")
        self.submit({"--break": "no-fence"})
        self.assertIn("Broken on purpose", self.text(".finding"))
        self.assertNotIn(self.text(".space-time .picture"), ("", whole))
        self.page.run("document.getElementById('own').reset()")
        self.assertTrue(self.page.until(f"document.querySelector('.space-time .picture').textContent === {json.dumps(whole)}"))

    def test_a_wrong_value_is_named_and_stays_text(self):
        self.open(fragment="#open&own=copies%3D%253Cimg%2520src%253E")
        self.assertRegex(self.status(), "<img src>.*copies")
        self.assertEqual(self.page.run("document.images.length"), 0)
        self.assertEqual(self.text(".command"), "coterie lab run replication")

    def test_a_run_can_be_stopped(self):
        self.open()
        self.assertEqual(self.submit({"copies": "4"}, then="document.getElementById('own-stop').click()"), "Stopped.")
        self.assertIn("Done", self.submit({"copies": "2"}))
        self.assertIn("copies=2", self.text(".command"))

    def test_a_page_without_its_program_says_so(self):
        with tempfile.TemporaryDirectory() as folder:
            self.open(shutil.copy(FOLDER / "replication.html", folder))
            self.assertIn("labs-wasm.js could not be loaded", self.submit({}))

    def test_from_a_web_server(self):
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=FOLDER.parent)
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.addCleanup(server.shutdown)
            self.open()
            self.page.call("Page.navigate", url=f"http://127.0.0.1:{server.server_port}/{FOLDER.name}/replication.html#open")
            self.assertTrue(self.page.until("location.protocol === 'http:' && document.readyState === 'complete'"))
            self.assertIn("Done", self.submit({"copies": "4"}))


if __name__ == "__main__":
    FOLDER, NATIVE = pathlib.Path(sys.argv[1]).absolute(), sys.argv[2]
    with Browser() as BROWSER:
        unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
