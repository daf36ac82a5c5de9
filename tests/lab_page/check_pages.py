"""Pages of labs in headless Chromium: whatever a lab says, its page loads without a complaint and without the network, fits on a
large and on a small screen, can be read in light and dark, asks before it tells, and shows all on paper and without scripts.

    check_pages.py PAGE.html|FOLDER ...     with COTERIE_SCREENSHOTS=1 screenshots go to the folder `seen` beside each page
"""

import os
import shutil
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "picture"))
from browser import Browser  # noqa: E402
from looks import OVERLAPS  # noqa: E402

WIDE, NARROW = (1280, 800), (390, 844)
PAGES = []

# Texts of plots and tables that leave their picture or the screen. What scrolls inside its box may be wider.
CLIPPED = """(() => {
  const found = [];
  for (const svg of document.querySelectorAll('.plot')) {
    const around = svg.getBoundingClientRect();
    if (around.width === 0) continue;
    for (const text of svg.querySelectorAll('text')) {
      const b = text.getBoundingClientRect();
      if (b.width > 0 && (b.left < around.left - 1 || b.right > around.right + 1 || b.top < around.top - 2 || b.bottom > around.bottom + 2))
        found.push(text.textContent);
    }
  }
  for (const e of document.querySelectorAll('h1, h2, p, li, td, th, button, label, output, code')) {
    const b = e.getBoundingClientRect();
    if (b.width > 0 && !e.closest('.scrolled, pre, .space-time') && b.right > document.documentElement.clientWidth + 1) found.push(e.textContent.slice(0, 60));
  }
  return found;
})()"""

# Texts of a plot that cover each other.
COVERED = """[...document.querySelectorAll('.plot')].flatMap((svg, i) => {
  svg.dataset.look = i;
  return (%s)(`[data-look="${i}"] text`);
})""" % OVERLAPS

# Contrast of all text with its ground, as WCAG 2.1 has it. The diagram's own test looks at the diagram.
CONTRAST = """(() => {
  const rgb = c => { const m = c.match(/[\\d.]+/g).map(Number); return m.length > 3 && m[3] === 0 ? null : m.slice(0, 3); };
  const light = c => { const [r, g, b] = c.map(v => { v /= 255; return v <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4; });
    return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
  const ratio = (a, b) => { const [x, y] = [light(a), light(b)].sort((p, q) => q - p); return (x + 0.05) / (y + 0.05); };
  const ground = e => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c) return c; } return [255, 255, 255]; };
  const weak = new Set();
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const e = texts.currentNode.parentElement;
    if (!texts.currentNode.data.trim() || e.closest('.space-time, script, style, title, desc') || !e.getClientRects().length) continue;
    const look = getComputedStyle(e);
    if (look.visibility !== 'visible') continue;
    const r = ratio(rgb(e.closest('svg') ? look.fill : look.color), ground(e));
    if (r < 4.5) weak.add(`${e.tagName} ${texts.currentNode.data.trim().slice(0, 30)}: ${r.toFixed(2)}`);
  }
  return [...weak];
})()"""

# What a reader of the page by ear or keyboard would miss.
NAMELESS = """(() => {
  const found = [];
  for (const e of document.querySelectorAll('button, a, input, select')) {
    const named = e.ariaLabel || e.getAttribute('aria-labelledby') || (e.labels && e.labels.length) || e.textContent.trim();
    if (!named) found.push(e.outerHTML.slice(0, 80));
  }
  const ids = [...document.querySelectorAll('[id]')].map(e => e.id);
  return found.concat(ids.filter((id, i) => ids.indexOf(id) !== i));
})()"""

# What of the answers is seen. How the measured curve begins may be: most of it is clipped.
TOLD = """[...document.querySelectorAll('.lead .plot g, .lead .p-title, .finding, .found, .words, .told')].filter(e => {
  const look = getComputedStyle(e);
  return e.getClientRects().length && look.visibility === 'visible' && !/^inset\\(\\S+ 90% /.test(look.clipPath);
}).map(e => e.outerHTML.slice(0, 60))"""

# Names of lanes that are cut short. A name may stand in two lines.
NAMES_CUT = """[...document.querySelectorAll('.space-time')].filter(e => e.getClientRects().length).flatMap(e => {
  const run = JSON.parse(e.querySelector('.run').textContent);
  const seen = [...e.querySelectorAll('.lane-name')].map(text => text.textContent).join(' ');
  return run.nodes.map(([, name]) => run.texts[name]).filter(name => name.length <= 14 && !seen.includes(name));
})"""

# Is it seen, all of it, without scrolling?
ON_SCREEN = """(selector => {
  const b = document.querySelector(selector).getBoundingClientRect();
  return b.height > 0 && b.top >= 0 && b.bottom <= innerHeight;
})"""


class Checks(unittest.TestCase):
    """Of one page; its path is put in below."""

    path = browser = None

    def open(self, size=WIDE, fragment=""):
        page = self.browser.page(self.path, *size, fragment=fragment, calm=True)
        self.addCleanup(page.close)
        return page

    def look(self, page, name):
        if not os.environ.get("COTERIE_SCREENSHOTS"):
            return
        folder = os.path.join(os.path.dirname(self.path), "seen")
        os.makedirs(folder, exist_ok=True)
        page.screenshot(os.path.join(folder, os.path.basename(self.path)[:-5] + "-" + name + ".png"))

    def check(self, page, size):
        self.assertEqual(page.complaints(), [])
        self.assertLessEqual(page.run("document.documentElement.scrollWidth"), size[0])
        self.assertEqual(page.run(CLIPPED), [])
        self.assertEqual(page.run(COVERED), [])
        self.assertEqual(page.run(NAMES_CUT), [])
        # A sign that is shown as an escape was meant to be seen as itself.
        self.assertNotIn("\\u{", page.run("document.body.innerText"))

    def test_it_loads_fits_and_can_be_read(self):
        self.assertLessEqual(os.path.getsize(self.path), 1_000_000)
        for size in (WIDE, NARROW):
            for fragment in ("", "#open=1"):
                page = self.open(size, fragment)
                for dark in (False, True):
                    with self.subTest(size=size, dark=dark, fragment=fragment):
                        page.colours(dark)
                        page.frames()
                        self.check(page, size)
                        self.assertEqual(page.run(CONTRAST), [])
                        self.assertEqual(page.run(NAMELESS), [])
                        self.look(page, f"{size[0]}-{'dark' if dark else 'light'}{'-open' if fragment else ''}")

    def test_the_first_screen_asks_and_then_shows(self):
        page = self.open()
        if page.run("Boolean(document.getElementById('guess'))"):
            for what in ("h1", ".view", "#show"):
                self.assertTrue(page.run(f"{ON_SCREEN}({what!r})"), what)
            self.assertEqual(page.run(TOLD), [], "it tells before it has asked")
            page.run("document.getElementById('show').click()")
            page.frames()
        for what in ("h1", ".lead", ".finding", ".badge", ".command", "#key"):
            self.assertTrue(page.run(f"{ON_SCREEN}({what!r})"), what)
        self.assertEqual(page.complaints(), [])

    def test_a_phone_asks_on_its_first_screen(self):
        page = self.open(NARROW)
        if page.run("Boolean(document.getElementById('guess'))"):
            self.assertTrue(page.run(f"{ON_SCREEN}('.question p')"), "the first question is below the screen")

    def test_every_stop_of_the_slider(self):
        for size in (WIDE, NARROW):
            page = self.open(size, fragment="#open=1")
            stops = page.run("document.querySelectorAll('#dial [data-stop]').length")
            self.assertGreaterEqual(stops, 7)
            seen = set()
            for i in range(stops):
                page.run(f"(() => {{ const key = document.getElementById('key'); key.value = {i}; key.dispatchEvent(new Event('input')); }})()")
                self.assertTrue(page.until("!document.querySelector('.moving')"))
                with self.subTest(size=size, stop=i):
                    self.check(page, size)
                    seen.add(page.run("document.querySelector('.command').textContent"))
            self.assertEqual(len(seen), stops)

    def test_every_scene(self):
        drawn = "document.querySelector('.space-time .picture').textContent"
        for size in (WIDE, NARROW):
            page = self.open(size, fragment="#open=1")
            scenes = page.run("[...document.querySelectorAll('.scenes button')].map(b => b.dataset.scene)")
            seen = {}
            for scene in scenes:
                page.run(f"document.querySelector('.scenes [data-scene={scene}]').click()")
                self.assertTrue(page.until("!document.querySelector('.writing')"))
                with self.subTest(size=size, scene=scene):
                    self.check(page, size)
                    self.assertEqual(page.run("document.querySelector('.scenes [aria-pressed=true]').dataset.scene"), scene)
                    picture = seen[page.run("location.hash")] = page.run(drawn)
                    page.key("ArrowRight")
                    self.assertEqual(page.run(drawn), picture, "the slider changes the scene")
                    page.key("ArrowLeft")
            self.assertEqual(len(set(seen.values())), len(scenes))
            for address, picture in seen.items():
                self.assertEqual(self.open(size, fragment=address).run(drawn), picture)

    def test_paper_and_pages_without_scripts_show_everything(self):
        page = self.open()
        page.call("Emulation.setEmulatedMedia", media="print")
        page.frames()
        self.check_all_is_there(page)
        page = self.open()
        page.call("Emulation.setScriptExecutionDisabled", value=True)
        page.browser.events.clear()
        page.call("Page.reload")
        while not page.saw("Page.loadEventFired"):
            page.browser.events.append(page.browser.receive())
        self.check_all_is_there(page)

    def check_all_is_there(self, page):
        self.assertEqual(page.run("""['.lead .plot g', '.finding', '.rows tbody tr', '.command'].filter(what => {
          const e = [...document.querySelectorAll(what)].find(e => e.getClientRects().length);
          return !e || getComputedStyle(e).visibility !== 'visible';
        })"""), [])
        self.assertEqual(page.run("[...document.querySelectorAll('button')].filter(b => b.getClientRects().length && !b.closest('.space-time')).length"), 0)


def pages_in(places):
    for place in places:
        if os.path.isdir(place):
            yield from sorted(os.path.join(place, name) for name in os.listdir(place) if name.endswith(".html") and name != "index.html")
        else:
            yield place


def checks_of(places, browser):
    """A test case for each page."""
    suite = unittest.TestSuite()
    for path in pages_in(places):
        case = type(os.path.basename(path), (Checks,), {"path": os.path.abspath(path), "browser": browser})
        suite.addTests(unittest.defaultTestLoader.loadTestsFromTestCase(case))
    return suite


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if shutil.which("chromium") is None:
        print("SKIPPED: Debian's chromium is not installed; `./dev test` installs it", file=sys.stderr)
        sys.exit(77)
    with Browser() as one:
        suite = checks_of(sys.argv[1:], one)
        if suite.countTestCases() == 0:
            sys.exit("no page there: " + " ".join(sys.argv[1:]))
        passed = unittest.TextTestRunner().run(suite).wasSuccessful()
    sys.exit(not passed)
