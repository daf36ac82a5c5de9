"""Pages of labs in headless Chromium: whatever a lab says, its page loads without a complaint and without the network, fits on a
large and on a small screen, can be read in light, in dark and without colours, works by keyboard, asks before it tells, and shows all on
paper and without scripts. The other pages of the course are held to as much of this as applies.

    check_pages.py PAGE.html|FOLDER ...     with COTERIE_SCREENSHOTS=1 screenshots go to the folder `seen` beside each page
"""

import contextlib
import os
import shutil
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "picture"))
from browser import Browser  # noqa: E402
from looks import OVERLAPS  # noqa: E402

WIDE, NARROW, PAPER = (1280, 800), (390, 844), (718, 1047)  # A4 within margins of 1 cm

# Texts of plots and tables that leave their picture or the screen. What scrolls inside its box may be wider.
CLIPPED = """(() => {
  const found = [];
  for (const svg of document.querySelectorAll('.plot, .diagram')) {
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
COVERED = """[...document.querySelectorAll('.plot, .diagram')]
  .filter(svg => svg.checkVisibility()).flatMap(svg => %s('text', svg))""" % OVERLAPS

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

# What can be clicked or scrolled, and does not take the focus or does not show it. Focusing is slow, so one of each kind is tried.
MOUSE_ONLY = """[...new Map([...document.querySelectorAll('a, button, input, select, summary, pre, .scrolled, .timed [data-at]')]
  .filter(e => e.checkVisibility({visibilityProperty: true}) && !e.disabled && !e.closest('.space-time'))
  .map(e => [[e.tagName, e.type, e.className, e.tabIndex].join(), e])).values()].filter(e => {
  e.focus({preventScroll: true, focusVisible: true});
  const shown = document.activeElement === e && e.tabIndex === 0 && getComputedStyle(e).outlineStyle !== 'none';
  e.blur();
  return !shown;
}).map(e => e.outerHTML.slice(0, 80))"""

# What only its colour tells apart: a link from text, a verdict from its opposite.
COLOUR_ONLY = """[
  ...[...document.querySelectorAll('a')].filter(e => getComputedStyle(e).textDecorationLine !== 'underline'),
  ...[...document.querySelectorAll(':is(.good, .bad):not(.space-time *)')].filter(e => getComputedStyle(e, '::before').content === 'none'),
].filter(e => e.checkVisibility()).map(e => e.outerHTML.slice(0, 80))"""

# Entries of a legend whose keys look the same without their colours.
SAME_KEYS = """[...document.querySelectorAll('.plot')].filter(svg => svg.checkVisibility()).flatMap(svg => {
  const look = e => [e.tagName, e.getAttribute('class'), getComputedStyle(e).fillOpacity, e.getAttribute('d')?.replace(/[ML][-\\d. ]+/g, '')];
  const entries = [...svg.querySelectorAll('g:has(> .p-name)')];
  const keys = entries.map(g => [...g.querySelectorAll(':not(text, .p-leader)')].map(look).join());
  return entries.filter((g, i) => keys[i] && keys.indexOf(keys[i]) < i).map(g => g.textContent.trim());
})"""

# Paper cannot be scrolled or unfolded.
NOT_PRINTED = """[
  ...[...document.querySelectorAll('html, pre, .scrolled')].filter(e => e.scrollWidth > e.clientWidth + 1),
  ...[...document.querySelectorAll('.answer > *, .claims > *')].filter(e => !e.checkVisibility()),
].map(e => e.outerHTML.slice(0, 120))"""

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

# All that is asked of every state of a page, by what is wrong. A sign that is shown as an escape was meant to be seen as itself.
FAULTS = f"""(width => Object.fromEntries(Object.entries({{
  "wider than the screen": [document.documentElement.scrollWidth].filter(own => own > width),
  "clipped": {CLIPPED},
  "covered": {COVERED},
  "names cut": {NAMES_CUT},
  "escapes": document.body.innerText.match(/\\\\u\\{{.*/g) || [],
}}).filter(([, found]) => found.length > 0)))"""

# In one go: between two calls the browser would paint, which takes longer than the checks.
EVERY_STOP = f"""(width => {{
  const key = document.getElementById('key'), first = key.value;
  const move = to => {{ key.value = to; key.dispatchEvent(new Event('input')); }};
  const found = [...document.querySelectorAll('#dial [data-stop]')].map((_, i) => {{
    move(i);
    return [document.querySelector('.command').textContent, {FAULTS}(width)];
  }});
  move(first);
  return found;
}})"""

DRAWN = "document.querySelector('.space-time .picture').textContent"


class Checks(unittest.TestCase):
    """Of one page; its path is put in below. Loading takes most of the time, so all pages share a tab, and a test goes through many states."""

    path = page = None
    maxDiff = None

    def open(self, size, fragment=""):
        self.size = size
        self.page.visit(self.path, *size, fragment)

    def look(self, name):
        if not os.environ.get("COTERIE_SCREENSHOTS"):
            return
        folder = os.path.join(os.path.dirname(self.path), "seen")
        os.makedirs(folder, exist_ok=True)
        # The player sticks to the edge of the screen, which in a picture of the whole page is across the diagram.
        self.page.run("document.querySelectorAll('.dock').forEach(e => { e.style.position = 'static'; })")
        self.page.screenshot(os.path.join(folder, f"{os.path.basename(self.path)[:-5]}-{self.size[0]}-{name}.png"), whole=name == "light-open")

    def unfold(self):
        self.page.run("document.querySelectorAll('details:not(.space-time *)').forEach(e => { e.open = true; })")

    def resize(self, size):
        self.size = size
        self.page.resize(*size)

    @contextlib.contextmanager
    def on_paper(self):
        screen = self.size
        self.page.call("Emulation.setEmulatedMedia", media="print")
        self.resize(PAPER)
        with self.subTest("on paper"):
            yield
        self.page.colours(False)
        self.resize(screen)

    def check_it_fits(self):
        self.assertEqual(self.page.run(f"{FAULTS}({self.size[0]})"), {})
        self.assertEqual(self.page.complaints(), [])

    def check_it_can_be_read(self, state):
        self.unfold()
        with self.subTest(state=state):
            self.check_it_fits()
            self.assertEqual(self.page.run(f"[{NAMELESS}, {MOUSE_ONLY}, {COLOUR_ONLY}]"), [[], [], []], "nameless, for the mouse only, by colour only")
        for colours in ("dark", "light"):
            with self.subTest(state=state, colours=colours):
                self.page.colours(colours == "dark")
                self.assertEqual(self.page.run(CONTRAST), [])
                self.look(f"{colours}-{state}")


class DocumentChecks(Checks):
    def test_on_paper_and_on_both_screens(self):
        self.open(WIDE)
        self.assertFalse(self.page.run("[...document.querySelectorAll('.answer p')].some(e => e.checkVisibility())"), "an answer is not folded")
        with self.on_paper():
            self.assertEqual(self.page.run(NOT_PRINTED), [])
        self.check_it_can_be_read("open")
        self.resize(NARROW)
        self.check_it_fits()
        self.look("light-open")


class LabChecks(Checks):
    def check_on_screen(self, *selectors):
        with self.subTest("the first screen"):
            self.assertEqual(self.page.run(f"{list(selectors)}.filter(what => !{ON_SCREEN}(what))"), [])

    def check_it_asks_first(self, *on_screen):
        if self.page.run("Boolean(document.getElementById('guess'))"):
            self.check_on_screen(*on_screen)
            self.assertEqual(self.page.run(TOLD), [], "it tells before it has asked")
            self.check_it_can_be_read("asks")
            self.page.run("document.getElementById('show').click()")

    def check_every_stop(self):
        stops = self.page.run(f"{EVERY_STOP}({self.size[0]})")
        self.assertGreaterEqual(len(stops), 7)
        self.assertEqual(len(dict(stops)), len(stops), "two stops have one command")
        with self.subTest("every stop"):
            self.assertEqual({command: faults for command, faults in stops if faults}, {})
        self.assertEqual(self.page.complaints(), [])

    def check_every_scene(self):
        """What is drawn, by the address that leads to it."""
        page, seen = self.page, {}
        scenes = page.run("[...document.querySelectorAll('.scenes button')].map(b => b.dataset.scene)")
        for scene in scenes:
            page.run(f"document.querySelector('.scenes [data-scene=\"{scene}\"]').click()")
            self.assertTrue(page.until("!document.querySelector('.writing')"))
            seen[page.run("location.hash")] = page.run(DRAWN)
            with self.subTest(scene=scene):
                self.check_it_fits()
                self.assertEqual(page.run("document.querySelector('.scenes [aria-pressed=true]').dataset.scene"), scene)
        self.assertEqual(len(set(seen.values())), len(scenes))
        return seen

    def check_all_is_there(self):
        self.assertEqual(self.page.run("""['.lead .plot g', '.finding', '.rows tbody tr', '.command'].filter(what =>
          ![...document.querySelectorAll(what)].some(e => e.checkVisibility({visibilityProperty: true})))"""), [])
        self.assertEqual(self.page.run("[...document.querySelectorAll('button')].filter(b => b.checkVisibility() && !b.closest('.space-time')).length"), 0)

    def test_on_paper_and_on_a_large_screen(self):
        self.assertLessEqual(os.path.getsize(self.path), 1_000_000)
        self.open(WIDE)
        with self.on_paper():
            self.assertEqual(self.page.run(NOT_PRINTED), [])
            self.assertEqual(self.page.run(SAME_KEYS), [], "in black and white")
            self.check_all_is_there()
        self.check_it_asks_first("h1", ".view", "#show")
        self.check_on_screen("h1", ".lead", ".finding", ".badge", ".command", "#key")
        self.check_it_can_be_read("open")
        self.check_every_stop()
        self.check_every_scene()

    def test_on_a_phone(self):
        self.open(NARROW)
        self.check_it_asks_first(".question p")
        self.check_it_can_be_read("open")
        self.check_every_stop()
        if scenes := self.check_every_scene():
            address, picture = scenes.popitem()
            self.open(NARROW, address)
            self.assertEqual(self.page.run(DRAWN), picture, "the address leads to another scene")
            self.page.key("ArrowRight")
            self.assertEqual(self.page.run(DRAWN), picture, "the slider changes the scene")

    def test_without_scripts(self):
        self.page.call("Emulation.setScriptExecutionDisabled", value=True)
        self.addCleanup(self.page.call, "Emulation.setScriptExecutionDisabled", value=False)
        self.open(WIDE)
        self.unfold()
        self.check_all_is_there()


def pages_in(places):
    for place in places:
        if os.path.isdir(place):
            yield from sorted(os.path.join(place, name) for name in os.listdir(place) if name.endswith(".html"))
        else:
            yield place


def checks_of(places, browser):
    """A test case for each page."""
    suite = unittest.TestSuite()
    page = None
    for path in pages_in(places):
        page = page or browser.page(path, calm=True)
        with open(path, encoding="utf-8") as file:
            checks = LabChecks if '<div class="bench">' in file.read() else DocumentChecks
        case = type(os.path.basename(path), (checks,), {"path": os.path.abspath(path), "page": page})
        suite.addTests(unittest.defaultTestLoader.loadTestsFromTestCase(case))
    return suite


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if shutil.which("chromium") is None:
        print("SKIPPED: Debian's chromium is not installed; `./dev test --tier browser` installs it", file=sys.stderr)
        sys.exit(77)
    with Browser() as one:
        suite = checks_of(sys.argv[1:], one)
        if suite.countTestCases() == 0:
            sys.exit("no page there: " + " ".join(sys.argv[1:]))
        passed = unittest.TextTestRunner().run(suite).wasSuccessful()
    sys.exit(not passed)
