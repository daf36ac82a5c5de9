"""Diagrams as parts of somebody's page, and their player, in headless Chromium.

    test_parts.py DRAW_PARTS FOLDER     DRAW_PARTS draws the pages; what is drawn stays in FOLDER to be looked at
"""

import os
import sys

from drawn import SIZES, DrawnPages, main
from looks import CONTRAST, OVERLAPS, SMALL

DRAW, FOLDER = sys.argv[1:3]
KINDS = ("small", "two")

# Where the player stands: nanoseconds from the start, null when it is off.
MOMENT = "(m => m && +m[1])(/p=(\\d+)/.exec(location.hash))"
NOW = "document.querySelector('.now').textContent"


def press(name):
    return f"document.querySelector('[data-act={name}]').click()"


class Parts(DrawnPages):
    program, folder, kinds = DRAW, FOLDER, KINDS

    def test_all_pages_load_fit_and_can_be_read(self):
        for kind in KINDS:
            for size in SIZES:
                for dark in (False, True):
                    with self.subTest(kind=kind, size=size, dark=dark):
                        page = self.open(kind, size, dark)
                        page.run("for (const d of document.querySelectorAll('details')) d.open = true")
                        page.frames()
                        self.assertEqual(page.complaints(), [])
                        self.assertLessEqual(page.run("document.documentElement.scrollWidth"), size[0])
                        self.assertEqual(page.run(CONTRAST), [])
                        self.assertEqual(page.run(SMALL), [])
                        page.run("for (const d of document.querySelectorAll('details')) d.open = false")
                        page.frames()
                        page.screenshot(os.path.join(FOLDER, f"{kind}-{size[0]}-{'dark' if dark else 'light'}.png"))

    def test_two_parts_share_a_page_and_nothing_else(self):
        page = self.open("two")
        ids = page.run("[...document.querySelectorAll('[id]')].map(e => e.id)")
        self.assertEqual(len(ids), len(set(ids)))
        # The script leaves one name behind, the style no rule that holds elsewhere.
        self.assertEqual(page.run("""(() => {
          const frame = document.createElement('iframe');
          document.body.append(frame);
          const usual = new Set(Object.getOwnPropertyNames(frame.contentWindow));
          frame.remove();
          return Object.getOwnPropertyNames(window).filter(name => !usual.has(name) && isNaN(name));
        })()"""), ["spaceTime"])
        self.assertEqual(page.run("""(() => {
          const plain = rules => [...rules].flatMap(r => r.selectorText ? [r.selectorText] : r.cssRules ? plain(r.cssRules) : []);
          return plain(document.styleSheets[1].cssRules).filter(s => !/\\.space-time\\b/.test(s));
        })()"""), [])
        # What is done in one does not touch the other.
        before = page.run("views[1].state()")
        page.run(press("step-on"))
        page.run(press("closer"))
        page.frames()
        self.assertIn("p=2000000", page.run("views[0].state()"))
        self.assertEqual(page.run("views[1].state()"), before)
        page.run("views[1].restore('t=100000000-600000000&e=o1')")
        page.frames()
        self.assertEqual(page.run("views[1].state()"), "t=100000000-600000000&e=o1")
        self.assertEqual(page.run("document.querySelectorAll('.space-time')[0].querySelectorAll('.chosen').length"), 0)
        page.run("views[1].restore('')")
        self.assertEqual(page.run("views[1].state()"), before)

    def test_routine_messages_can_wait_until_they_are_asked_for(self):
        page = self.open("two")
        page.run("views[1].restore('t=900000000-1000000000')")
        heartbeat = "sections[1].querySelectorAll('.message.routine').length"
        self.assertEqual(page.run(heartbeat), 0)
        page.run("[...sections[1].querySelectorAll('.kinds label')].find(l => l.textContent.includes('heartbeat')).click()")
        self.assertEqual(page.run(heartbeat), 1)
        state = page.run("views[1].state()")
        page.run("views[1].restore('')")
        self.assertEqual(page.run("views[1].state()").count("k="), 0)
        page.run(f"views[1].restore('{state}')")
        self.assertEqual(page.run(heartbeat), 1)

    def test_what_a_run_has_not_is_not_there(self):
        page = self.open("small")
        seen = page.run("""[...document.querySelectorAll('.badge, .accused, .command, .omitted, [data-act=home]')].filter(e => e.getClientRects().length)
          .map(e => e.className)""")
        self.assertEqual(seen, [])
        self.assertEqual(page.run("location.hash"), "#t=0-100000000")
        page.run("document.querySelector('.legend-box').open = true")
        legend = page.run("document.querySelector('.legend').innerText")
        self.assertIn("lost on the way", legend)
        for absent in ("disk", "clock", "client", "commit", "violated", "leads"):
            self.assertNotIn(absent, legend)
        self.assertTrue(page.run("document.querySelector('.simulated').getClientRects().length > 0"))

    def test_a_small_run_says_what_its_messages_are(self):
        for size, share in ((SIZES[0], 0.9), (SIZES[1], 0.5)):
            page = self.open("small", size)
            drawn = page.run("document.querySelectorAll('.message').length")
            self.assertGreaterEqual(page.run("document.querySelectorAll('.messages text').length"), drawn * share)
            self.assertEqual(page.run(f"({OVERLAPS})('.messages text, .note-text, .names text')"), [])

    def test_play_moves_the_moment_and_step_back_goes_back(self):
        page = self.open("small")
        page.run("document.querySelector('.picture').focus()")
        page.key(" ", " ")
        self.assertIn("Pause", page.run("document.querySelector('.play').textContent"))
        upright = "+document.querySelector('.moment .upright').getAttribute('x1')"
        first = page.run(upright)
        # Messages that are under way are dots on the upright, between their ends.
        self.assertTrue(page.until("document.querySelectorAll('.flight').length === 4"))
        self.assertTrue(page.run(f"[...document.querySelectorAll('.flight')].every(d => Math.abs(d.getAttribute('cx') - {upright}) < 0.1)"))
        heights = "[...document.querySelectorAll('.flight')].map(d => +d.getAttribute('cy'))"
        before = page.run(heights)
        self.assertTrue(page.until(f"{upright} > {first + 40}"))
        for was, now in zip(before, page.run(heights)):
            self.assertLess(now, was)
        page.key(" ", " ")
        stopped = page.run(MOMENT)
        page.frames()
        self.assertEqual(page.run(MOMENT), stopped)
        # Steps go to events, and back to the same ones.
        steps = [stopped]
        for _ in range(6):
            page.key(".", ".")
            steps.append(page.run(MOMENT))
        self.assertEqual(steps, sorted(set(steps)))
        self.assertTrue(all(time % 1_000_000 == 0 for time in steps[1:]))
        said = page.run(NOW)
        for time in reversed(steps[1:-1]):
            page.run(press("step-back"))
            page.frames()
            self.assertEqual(page.run(MOMENT), time)
        self.assertNotEqual(page.run(NOW), said)
        page.key("Escape")
        self.assertIsNone(page.run(MOMENT))
        self.assertEqual(page.run("document.querySelectorAll('.veil').length"), 0)
        self.assertEqual(page.complaints(), [])

    def test_the_next_fault_is_jumped_to(self):
        page = self.open("small", fragment="#t=0-100000000&p=0")
        page.run(press("fault-after"))
        page.frames()
        self.assertEqual(page.run(MOMENT), 6_000_000)
        self.assertIn("node 5 is down: crash", page.run(NOW))
        # Without the player the fault is chosen.
        page = self.open("small")
        page.run(press("fault-after"))
        page.frames()
        self.assertEqual(page.run("location.hash"), "#t=0-100000000&e=c0")

    def test_a_state_leads_back(self):
        page = self.open("small")
        page.run("document.querySelector('.kinds input').click()")
        for name in ("step-on", "step-on", "step-on", "closer"):
            page.run(press(name))
            page.frames()
        again = self.open("small", fragment=page.run("location.hash"))
        for what in ("location.hash", NOW, "document.querySelector('.picture').outerHTML", "document.querySelector('.scrubber').value",
                     "document.querySelector('.kinds input').checked"):
            self.assertEqual(page.run(what), again.run(what), what)

    def test_the_picture_follows_the_player(self):
        page = self.open("small", fragment="#t=0-50000000")
        page.run("document.querySelector('.speed').value = 10; document.querySelector('.speed').dispatchEvent(new Event('change'))")
        page.run(press("play"))
        self.assertTrue(page.until("document.querySelector('.play').textContent.includes('Play')", 60))
        # It ends with the run, the last part of it in view.
        self.assertEqual(page.run("location.hash"), "#t=50000000-100000000&p=100000000")
        page.run(press("play"))
        page.run(press("play"))
        self.assertLess(page.run(MOMENT), 50_000_000)

    def test_less_motion_means_steps(self):
        page = self.open("small")
        page.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])
        page.run("""(() => {
          window.seen = new Set();
          const look = () => { const u = document.querySelector('.moment .upright'); if (u) seen.add(u.getAttribute('x1')); requestAnimationFrame(look); };
          look();
        })()""")
        page.run("document.querySelector('.speed').value = 4; document.querySelector('.speed').dispatchEvent(new Event('change'))")
        self.assertIn("an event takes 0.3", page.run("document.querySelector('.pace').textContent"))
        page.run(press("play"))
        self.assertTrue(page.until("document.querySelector('.now').textContent.includes('node 4 receives alive')"))
        page.run(press("play"))
        # From the start over the sending, the crash and four arrivals.
        self.assertLessEqual(page.run("seen.size"), 8)

    def test_the_cursor_is_shared(self):
        page = self.open("two")
        box = page.run("(b => [b.left, b.top, b.width])(document.querySelector('svg.picture').getBoundingClientRect())")
        page.hover(box[0] + box[2] / 2, box[1] + 60)
        told = page.run("heard[heard.length - 1]")
        self.assertGreater(told, 0.04)
        self.assertLess(told, 0.06)
        page.hover(2, 2)
        self.assertIsNone(page.run("heard[heard.length - 1]"))
        count = page.run("heard.length")
        page.run("views[0].cursor(0.06)")
        self.assertEqual(page.run("document.querySelector('.pointer text').textContent"), "60.00 ms")
        self.assertEqual(page.run("heard.length"), count)
        page.run("views[0].cursor(null)")
        self.assertEqual(page.run("document.querySelectorAll('.pointer').length"), 0)
        page.run("views[0].go(0.018)")
        self.assertIn("node 2 sends election to node 3, node 4, node 5", page.run(NOW))
        self.assertEqual(page.run("heard[heard.length - 1]"), 0.018)

    def test_paper_has_the_picture_and_no_controls(self):
        page = self.open("small", dark=True, fragment="#t=0-100000000&p=29000000")
        page.call("Emulation.setEmulatedMedia", media="print", features=[{"name": "prefers-color-scheme", "value": "dark"}])
        page.frames()
        seen = page.run("""[...document.querySelectorAll('button, select, input, summary, .veil, .upright')]
          .filter(e => e.getClientRects().length && getComputedStyle(e).visibility === 'visible').map(e => e.outerHTML.slice(0, 80))""")
        self.assertEqual(seen, [])
        self.assertEqual(page.run("getComputedStyle(document.body).backgroundColor"), "rgb(255, 255, 255)")
        self.assertTrue(page.run("document.querySelector('svg.picture').getClientRects().length > 0"))
        self.assertTrue(page.run("document.querySelector('.simulated').getClientRects().length > 0"))


if __name__ == "__main__":
    main()
