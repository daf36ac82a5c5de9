"""The real manual as a site: its links, and its pages in Chromium, opened from the disk. Screenshots go to the folder that COTERIE_SCREENSHOTS_TO names."""

import html
import os
import pathlib
import re
import sys
import tempfile
import unittest
import urllib.parse

from sites import ROOT, build, destination, main

sys.path.insert(0, str(ROOT / "tests/picture"))
sys.path.insert(0, str(ROOT / "tests/e2e"))
from browser import Browser  # noqa: E402
from manual.test_usual_terms import GUIDES  # noqa: E402

WIDE, NARROW = (1366, 900), (360, 780)
RESULTS = "[...document.querySelectorAll('#results a')].map(link => link.getAttribute('href').split('#')[0])"


class Manual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        result = build(ROOT, folder / "built")
        assert result.returncode == 0, result.stderr
        cls.site = (folder / "built").rename(folder / "moved")
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.page = self.browser.page(self.site / "index.html", *WIDE, calm=True)
        self.addCleanup(self.page.close)

    def look(self, name):
        self.page.frames()
        self.assertEqual([said for said in self.page.complaints() if not said.startswith((f"loads {self.site.as_uri()}/", "loads data:"))], [])
        self.assertTrue(self.page.run("document.documentElement.scrollWidth <= screen.width || innerWidth > 1000"), name + " is wider than the phone")
        if folder := os.environ.get("COTERIE_SCREENSHOTS_TO"):
            self.page.screenshot(f"{folder}/{name.replace('/', '-')}-{self.page.run('innerWidth')}.png")

    def arrive(self, address):
        """Waits until the tab has loaded the second page since visit(), which must be `address`."""
        def steps():
            return [event["method"] for event in self.browser.events
                    if event.get("sessionId") == self.page.session and event["method"] in ("Page.frameNavigated", "Page.loadEventFired")]
        while steps().count("Page.frameNavigated") < 2 or steps()[-1] != "Page.loadEventFired":
            self.browser.events.append(self.browser.receive())
        self.assertEqual(self.page.run("location.href"), f"{self.site.as_uri()}/{address}")

    def search(self, words):
        self.page.run("document.querySelector('[name=q]').select()")
        self.page.call("Input.insertText", text=words)
        return self.page.run(RESULTS)

    def test_links_and_resources_stay_inside_the_site(self):
        files = {str(path): path.read_text() if path.suffix in (".html", ".css") else ""
                 for path in self.site.rglob("*") if path.is_file() and not path.is_symlink()}
        broken = set()
        for name, text in files.items():
            if name.endswith(".css"):
                self.assertEqual(re.findall(r"@import|url\((?![\"']?data:).{30}", text), [], name)
            for tag, link in re.findall(r'<(\w+)[^<>]* (?:href|src|action)="([^"]*)"', text):
                target, anchor = destination(name, urllib.parse.unquote(html.unescape(link)))
                if not (tag == "a" and "://" in link) and (target not in files or anchor and f'id="{anchor}"' not in files[target]):
                    broken.add(link)
        self.assertEqual(broken, set())

    def test_the_navigation_has_every_page_of_the_manual_and_the_course(self):
        pages = {str(path.relative_to(ROOT / "docs")) for path in ROOT.glob("docs/**/*.md")}
        pages |= {str(path.relative_to(ROOT / "coterie")) for part in ("labs", "exercises") for path in ROOT.glob(f"coterie/course/{part}/**/*.md")}
        listed = self.page.run("[...document.querySelectorAll('.md-nav--primary a')].map(link => link.getAttribute('href'))")
        self.assertEqual({name.replace("README", "index").replace(".md", ".html") for name in pages} - set(listed), set())

    def test_search(self):
        for size in WIDE, NARROW:
            self.page.visit(self.site / "develop/clients.html", *size)
            self.search("backups")
            self.page.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r")
            self.arrive("search.html?q=backups")
            self.assertIn("operate/backup.html", self.page.run(RESULTS)[:3])
            self.look("search")
        self.assertIn("course/labs/14-paxos/index.html", self.search("paxos")[:3])
        self.assertIn("operate/recovery.html", self.search("recover --accept-loss"))
        self.assertIn("develop/cpp-client.html", self.search("C++ client")[:3])
        self.assertEqual(len(self.search("the")), 50)
        for words in "backup xyzzyx", " ", "<b>( [ \\":
            self.assertEqual(self.search(words), [])
        self.look("no-results")

    def test_the_usual_terms_find_their_guides(self):
        self.page.visit(self.site / "search.html", *WIDE)
        for term, guide in GUIDES.items():
            with self.subTest(term):
                self.assertIn(guide.replace(".md", ".html"), self.search(term)[:3])

    def test_pages_fit_a_desktop_and_a_phone(self):
        for size in WIDE, NARROW:
            for name in "index", "operate/backup", "reference/configuration", "course/labs/14-paxos/index", "source/coterie/LAYERS":
                self.page.visit(self.site / f"{name}.html", *size)
                self.look(name)

    def test_a_phone_has_a_menu_and_follows_the_dark_mode(self):
        self.page.colours(dark=True)
        self.page.visit(self.site / "operate/backup.html", *NARROW)
        self.assertEqual(self.page.run("document.body.dataset.mdColorScheme"), "slate")
        self.page.click(28, 24)
        self.assertTrue(self.page.until("document.querySelector('.md-sidebar--primary').getBoundingClientRect().left >= 0"))
        self.look("menu")


if __name__ == "__main__":
    main("mkdocs", "chromium")
