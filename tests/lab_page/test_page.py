"""The page of the sample lab, used as a reader uses it: he guesses and is answered, moves the slider, draws, follows the story,
and sends a link of what he sees. What holds for the pages of all labs is in check_pages.py, which looks at these too.

    test_page.py DRAW_PAGE FOLDER     DRAW_PAGE writes the pages; they and their screenshots stay in FOLDER
"""

import os
import shutil
import subprocess
import sys
import unittest

from check_pages import NARROW, ON_SCREEN, WIDE, Browser, checks_of

DRAW, FOLDER = sys.argv[1:3]
PAGE = os.path.join(FOLDER, "lossy-line.html")

ANSWERS = """[...document.querySelectorAll('.question')].map(q =>
  [...q.querySelectorAll('dl > div')].filter(d => d.querySelector('dd').getClientRects().length).map(d => d.innerText.replace(/\\s+/g, ' ')))"""
TITLE = "[...document.querySelectorAll('.lead .p-title')].find(t => t.getClientRects().length).textContent"
STATE = "[document.querySelector('main').innerText, location.hash]"


class Reading(unittest.TestCase):
    browser = None

    def open(self, size=WIDE, fragment="", path=PAGE):
        page = self.browser.page(path, *size, fragment=fragment)
        self.addCleanup(page.close)
        self.addCleanup(lambda: self.assertEqual(page.complaints(), []))
        return page

    def settled(self, page):
        """Nothing moves any more, and the address says what is seen."""
        self.assertTrue(page.until("!document.querySelector('.moving, .unveiling, .writing')"))

    def type(self, page, text):
        for letter in text:
            page.key(letter, letter)

    def middle(self, page, selector):
        return page.run(f"""(() => {{ const b = [...document.querySelectorAll({selector!r})].find(e => e.getClientRects().length).getBoundingClientRect();
          return [b.left + b.width / 2, b.top + b.height / 2]; }})()""")

    def drag(self, page, places):
        send = lambda kind, x, y: page.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", buttons=1, clickCount=1)
        send("mousePressed", *places[0])
        for place in places[1:]:
            send("mouseMoved", *place)
        send("mouseReleased", *places[-1])
        page.frames()

    def test_a_guess_is_compared_by_keyboard_alone(self):
        page = self.open()
        self.assertEqual(page.run("document.getElementById('show').textContent"), "Just show me")
        page.run("document.querySelector('[name=q1]').focus()")
        self.type(page, "90")
        self.assertEqual(page.run("document.getElementById('show').textContent"), "Compare")
        page.run("document.querySelector('[name=q2]').focus()")
        page.key(" ", " ")
        page.run("document.querySelector('[name=q3]').focus()")
        self.type(page, "1,5 s")
        page.key("Enter", "\r")
        self.settled(page)
        first, second, third = page.run(ANSWERS)
        self.assertEqual(first[0], "You 90 %")
        self.assertEqual(first[1:3], ["Course text 100 %", "Theory 99.20 %"])
        self.assertRegex(first[3], r"Measured \d\d\.\d\d %")
        self.assertEqual(third[0], "You 1,5 s")
        self.assertEqual(page.run("document.querySelector('.choice.chosen').innerText.replace(/\\s+/g, ' ')"), "it halves what is lost you")
        self.assertEqual(page.run("document.querySelector('.choice.right').innerText.trim()"), "it divides what is lost by five")
        # On one line with the others, in their order: 90, 99.2, 100; and 44 ms, 1000 ms, 1.5 s.
        places = page.run("""[...document.querySelectorAll('.question')].map(q =>
          Object.fromEntries([...q.querySelectorAll('.line i')].map(i => [i.closest('div').className, parseFloat(i.style.left)])))""")
        self.assertEqual((places[0]["you"], places[0]["course"]), (0, 100))
        self.assertAlmostEqual(places[0]["theory"], 92, delta=1)
        self.assertEqual(places[2]["you"], 100)
        self.assertLess(places[2]["course"], 100)

    def test_what_is_no_number_stands_there_as_it_is(self):
        page = self.open(fragment="#q1=most%20of%20them&open=1")
        self.assertEqual(page.run(ANSWERS)[0][0], "You most of them")
        self.assertEqual(page.run("document.querySelector('.question').querySelectorAll('.line').length"), 0)

    def test_the_slider_moves_all_that_a_run_says(self):
        page = self.open(fragment="#open=1")
        before = page.run(f"[{TITLE}, document.querySelector('.finding').textContent, document.querySelector('.rows').textContent, document.querySelector('.timed').innerHTML]")
        page.key("ArrowRight")
        self.settled(page)
        after = page.run(f"[{TITLE}, document.querySelector('.finding').textContent, document.querySelector('.rows').textContent, document.querySelector('.timed').innerHTML]")
        for one, other in zip(before, after):
            self.assertNotEqual(one, other)
        self.assertEqual(page.run("document.querySelector('.command').textContent"), "coterie lab run lossy-line --set loss=0.3")
        self.assertEqual(page.run("document.getElementById('key').getAttribute('aria-valuetext')"), "0.3")
        self.assertIn("at=0.3", page.run("location.hash"))
        page.key("ArrowLeft")
        self.settled(page)
        self.assertEqual(page.run(f"[{TITLE}, document.querySelector('.finding').textContent, document.querySelector('.rows').textContent, document.querySelector('.timed').innerHTML]"), before)

    def test_curves_end_where_they_belong(self):
        """After all the moving, a plot is to the byte what it would be without."""
        page = self.open(fragment="#open=1")
        plot = "document.querySelector('.lead .plot').outerHTML"
        for _ in range(3):
            page.key("ArrowRight")
        self.settled(page)
        moved = page.run(plot)
        self.assertEqual(moved, self.open(fragment="#open=1&at=0.5").run(plot))

    def test_a_drawn_expectation_stays_beside_the_curve(self):
        for size in (WIDE, NARROW):
            page = self.open(size)
            x, y = self.middle(page, ".lead .plot")
            self.drag(page, [(x - 90, y + 60), (x - 20, y), (x + 60, y - 40)])
            self.settled(page)
            drawn = "[...document.querySelectorAll('.sketch')].find(e => e.getClientRects().length).getBoundingClientRect().toJSON()"
            box = page.run(drawn)
            self.assertAlmostEqual(box["left"], x - 90, delta=12)
            self.assertAlmostEqual(box["right"], x + 60, delta=12)
            self.assertAlmostEqual(box["top"], y - 40, delta=12)
            self.assertAlmostEqual(box["bottom"], y + 60, delta=12)
            page.run("document.getElementById('show').click()")
            self.settled(page)
            self.assertTrue(page.run("document.querySelector('.sketch-note').getClientRects().length > 0"))
            curve = "document.querySelector('.sketch').getAttribute('d')"
            again = self.open(size, page.run("location.hash"))
            self.assertEqual(again.run(curve), page.run(curve))
            # It was about the first run.
            again.key("ArrowRight")
            self.settled(again)
            self.assertEqual(again.run("document.querySelectorAll('.sketch').length"), 0)

    def test_plot_and_diagram_share_a_cursor(self):
        page = self.open(fragment="#open=1")
        page.run("document.querySelector('.timed').scrollIntoView()")
        page.frames()
        page.hover(*self.middle(page, ".timed .plot"))
        self.assertEqual(page.run("document.querySelectorAll('.timed .cursor').length"), 2)
        told = page.run("document.querySelector('.space-time .upright-text').textContent")
        self.assertRegex(told, r"^(0\.9|1\.0|1\.1)")
        page.hover(5, 5)
        self.assertEqual(page.run("document.querySelectorAll('.cursor').length"), 0)
        page.run("document.querySelector('.space-time .picture').scrollIntoView()")
        page.frames()
        page.hover(*self.middle(page, ".space-time .picture"))
        self.assertEqual(page.run("document.querySelectorAll('.timed .cursor').length"), 2)
        # A moment of the list takes the player there.
        page.run("document.querySelector('.events [data-at]').click()")
        page.frames()
        self.assertIn("0.45", page.run("document.querySelector('.space-time .now').textContent"))

    def test_a_link_leads_back(self):
        page = self.open()
        page.run("document.querySelector('[name=q1]').focus()")
        self.type(page, "90")
        page.key("Enter", "\r")
        self.settled(page)
        page.run("document.activeElement.blur()")
        page.key("ArrowRight")
        page.run("document.querySelector('.events [data-at]').click()")
        self.settled(page)
        again = self.open(fragment=page.run("location.hash"))
        self.settled(again)
        self.assertEqual(again.run(STATE), page.run(STATE))
        # A homework: the teacher's stop, and the questions still to be answered.
        again.run("document.getElementById('again').click()")
        self.settled(again)
        homework = again.run("location.hash")
        self.assertIn("at=0.3", homework)
        self.assertNotIn("open", homework)
        self.assertTrue(self.open(fragment=homework).run("document.documentElement.classList.contains('veiled')"))

    def test_answers_are_seen_where_they_appear(self):
        page = self.open(NARROW)
        page.run("document.getElementById('show').scrollIntoView()")
        page.run("document.getElementById('show').click()")
        self.settled(page)
        self.assertTrue(page.until(f"{ON_SCREEN}('.lead')"))

    def test_what_was_broken_on_purpose_says_so(self):
        page = self.open(fragment="#open=1", path=os.path.join(FOLDER, "broken.html"))
        self.assertIn("Three tries are taken for certainty", page.run("document.querySelector('.broken').textContent"))
        self.assertIn("fails", page.run("document.querySelector('.rows').innerText"))
        self.assertIn("--break certain", page.run("document.querySelector('.command').textContent"))

    def test_the_words_come_from_the_readme(self):
        page = self.open(fragment="#open=1")
        headings = page.run("[...document.querySelectorAll('.words h2')].map(h => h.textContent)")
        self.assertEqual(headings, ["Why", "Formula and reference", "The course's version, and its mistake", "Break it", "Exercise"])
        self.assertEqual(page.run("[...document.querySelectorAll('.words a')].map(a => a.getAttribute('href'))"),
                         ["lost-update.html", "https://www.rfc-editor.org/rfc/rfc6298"])

    def test_commands_are_copied_as_they_are_typed(self):
        page = self.open(fragment="#open=1")
        page.run("navigator.clipboard.writeText = async text => { window.copied = text; }")
        for block, text in ((".origin", "coterie lab run lossy-line"), (".code:last-of-type", "coterie lab run lossy-line --break certain")):
            page.run(f"[...document.querySelectorAll({block!r} + ' .copy')].at(-1).click()")
            self.assertEqual(page.run("window.copied"), text)
        page.run("document.getElementById('link').click()")
        self.assertEqual(page.run("window.copied"), page.run("location.href"))

    def test_claims_and_moments_are_reached_by_keyboard(self):
        page = self.open(fragment="#open=1")
        unfolded = "document.querySelector('.rows').checkVisibility()"
        self.assertFalse(page.run(unfolded))
        page.run("document.querySelector('.claims summary').focus()")
        page.key("Enter", "\r")
        page.key("ArrowRight")
        page.key("ArrowLeft")
        self.assertTrue(page.run(unfolded), "the slider has folded them")
        page.run("document.querySelector('.events [data-at]').focus()")
        page.key("Enter", "\r")
        self.assertIn("0.45", page.run("document.querySelector('.space-time .now').textContent"))


if __name__ == "__main__":
    if shutil.which("chromium") is None:
        print("SKIPPED: Debian's chromium is not installed; `./dev test --tier browser` installs it", file=sys.stderr)
        sys.exit(77)
    os.makedirs(os.path.join(FOLDER, "seen"), exist_ok=True)
    subprocess.run([DRAW, FOLDER], check=True, timeout=120, stdout=subprocess.DEVNULL)
    with Browser() as Reading.browser:
        suite = checks_of([PAGE, os.path.join(FOLDER, "awkward.html"), os.path.join(FOLDER, "index.html")], Reading.browser)
        suite.addTests(unittest.defaultTestLoader.loadTestsFromTestCase(Reading))
        passed = unittest.TextTestRunner().run(suite).wasSuccessful()
    sys.exit(not passed)
