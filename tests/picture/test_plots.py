"""Plots as a page of the labs has them, in headless Chromium: every text is to be read, whatever the width and the theme.

    test_plots.py DRAW_PLOTS FOLDER     DRAW_PLOTS draws the page; it and its screenshots stay in FOLDER to be looked at
"""

import os
import re
import sys

from drawn import DrawnPages, main

DRAW, FOLDER = sys.argv[1:3]
SIZES = ((1280, 800), (768, 1024), (390, 844), (320, 568))

# Of each figure the one picture that is shown.
SHOWN = "[...document.querySelectorAll('.plots')].map(f => [...f.querySelectorAll('svg')].filter(s => s.getClientRects().length))"
# Texts over each other, and whatever stands out of its picture. A box of text has room above and below its ink.
MISPLACED = """(() => {
  const found = [];
  for (const [svg] of %s) {
    const view = svg.getBoundingClientRect(), scale = view.width / svg.viewBox.baseVal.width;
    for (const e of svg.querySelectorAll('text, path, rect, circle')) {
      const b = e.getBoundingClientRect(), room = e.tagName === 'text' ? 3 * scale : 1;
      if (b.left < view.left - 1 || b.right > view.right + 1 || b.top < view.top - room || b.bottom > view.bottom + room)
        found.push('outside: ' + (e.textContent || e.outerHTML).slice(0, 80));
    }
    const texts = [...svg.querySelectorAll('text')].map(t => [t.getBoundingClientRect(), t.textContent]);
    texts.forEach(([a, one], i) => texts.slice(0, i).forEach(([b, other]) => {
      if (a.left + 1 < b.right && b.left + 1 < a.right && a.top + 3 * scale < b.bottom && b.top + 3 * scale < a.bottom)
        found.push(one + ' / ' + other);
    }));
  }
  return found;
})()""" % SHOWN
# WCAG 2.1: 4.5:1 for text, 3:1 for what a plot is drawn with. The grid alone may be fainter: nothing is lost without it.
WEAK = """(() => {
  const rgb = c => c.startsWith('#') ? [1, 3, 5].map(i => parseInt(c.slice(i, i + 2), 16)) : c.match(/[\\d.]+/g).map(Number).slice(0, 3);
  const light = c => { const [r, g, b] = c.map(v => { v /= 255; return v <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4; });
    return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
  const found = new Set();
  for (const [svg] of %s) {
    const ground = light(rgb(getComputedStyle(svg).getPropertyValue('--bg').trim()));
    for (const e of svg.querySelectorAll('text, .p-line, .p-error, .p-base, .p-mark, .p-bar, circle, g > rect, g > path')) {
      if (e.matches('.p-joined, .p-leader, .p-band, .p-on-bar')) continue;
      const style = getComputedStyle(e), colour = style.fill === 'none' || e.matches('.p-base, .p-mark') ? style.stroke : style.fill;
      const [a, b] = [light(rgb(colour)), ground].sort((p, q) => q - p), ratio = (a + 0.05) / (b + 0.05);
      if (ratio < (e.tagName === 'text' ? 4.5 : 3)) found.add(`${e.tagName}.${e.getAttribute('class')} ${colour}: ${ratio.toFixed(2)}`);
    }
  }
  return [...found];
})()""" % SHOWN


class Plots(DrawnPages):
    program, folder, kinds = DRAW, FOLDER, ("plots",)

    def test_everything_can_be_read_at_every_width(self):
        for size in SIZES:
            for dark in (False, True):
                with self.subTest(size=size, dark=dark):
                    page = self.open("plots", size, dark)
                    self.assertEqual(page.complaints(), [])
                    self.assertLessEqual(page.run("document.documentElement.scrollWidth"), size[0])
                    self.assertEqual(page.run(MISPLACED), [])
                    self.assertEqual(page.run(WEAK), [])
                    page.screenshot(os.path.join(FOLDER, f"plots-{size[0]}-{'dark' if dark else 'light'}.png"), whole=True)

    def test_one_of_two_pictures_is_shown_and_its_text_is_not_small(self):
        for size in SIZES:
            with self.subTest(size=size):
                shown = self.open("plots", size).run(
                    f"{SHOWN}.map(s => [s.length, s[0].classList[1], 12 * s[0].getBoundingClientRect().width / s[0].viewBox.baseVal.width])")
                for count, name, text_px in shown:
                    self.assertEqual((count, name), (1, "narrow" if size[0] < 600 else "wide"))
                    self.assertGreater(text_px, 10)

    def test_the_root_may_choose_the_theme(self):
        colour = "getComputedStyle(document.querySelector('.p-title')).fill"
        pages = {"light": self.open("plots"), "dark": self.open("plots", dark=True)}
        own = {theme: page.run(colour) for theme, page in pages.items()}
        self.assertNotEqual(own["light"], own["dark"])
        for page in pages.values():
            for theme in own:
                page.run(f"document.documentElement.dataset.theme = '{theme}'")
                self.assertEqual(page.run(colour), own[theme])

    def test_who_does_not_see_it_is_told_finding_and_data(self):
        page = self.open("plots")
        tree = page.call("Accessibility.getFullAXTree")["nodes"]
        pictures = [n for n in tree if n.get("role", {}).get("value") in ("image", "img") and not n.get("ignored")]
        self.assertEqual(len(pictures), page.run("document.querySelectorAll('.plots').length"))
        self.assertIn("Four replicas are worse than three", pictures[0]["name"]["value"])
        self.assertRegex(pictures[0]["description"]["value"], r"availability from [\d.]+ to 100 %, over replicas from 1 to 7\. Shown: measured")

    def test_the_seconds_of_an_axis_are_where_it_says(self):
        ticks = self.open("plots").run("""(() => {
          const svg = document.querySelector('#terms .wide'), d = svg.dataset;
          return [...svg.querySelectorAll('text[text-anchor=middle]')].filter(t => /^\\d+$/.test(t.textContent)).map(t =>
            [+t.getAttribute('x'), +d.left + (t.textContent - d.x0) / (d.x1 - d.x0) * (d.right - d.left)]);
        })()""")
        self.assertGreater(len(ticks), 4)
        for drawn, told in ticks:
            self.assertAlmostEqual(drawn, told, delta=0.2)

    def test_hostile_texts_stay_texts(self):
        page = self.open("plots")
        self.assertEqual(page.run("document.title"), "Plots")
        self.assertEqual(page.run("document.querySelectorAll('script, img, a, b, i').length"), 0)
        self.assertTrue(re.match(r"</svg><script>", page.run("document.querySelector('#hostile .p-title').textContent")))


if __name__ == "__main__":
    main()
