"""The site's generator, on small manuals."""

import pathlib
import re
import tempfile
import unittest

from sites import build, main


class Generator(unittest.TestCase):
    def setUp(self):
        self.source = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.source / "site"

    def build(self, files, code=0):
        for name, text in {"README.md": "# Manual", **files}.items():
            path = self.source / "docs" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        result = build(self.source, self.site)
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr if code else (self.site / "index.html").read_text()

    def test_navigation_follows_the_lists(self):
        home = self.build({"README.md": "# Manual\n\nSee [a](a.md).\n\n- [z](z/), before [a](a.md)\n- [m](m.md)\n- [a](a.md)", "a.md": "# A", "m.md": "# M",
                           "z/README.md": "# Z\n\n| page |\n|---|\n| [3](3.md) |\n| [2](2.md) |", "z/1.md": "# 1", "z/2.md": "# 2", "z/3.md": "# 3"})
        self.assertEqual(re.findall(r'href="([^"]+)\.html" class="md-nav__link', home), ["index", "z/index", "z/3", "z/2", "z/1", "m", "a"])

    def test_pages_are_rendered_as_on_github(self):
        home = self.build({"README.md": "# Manual\n## `--fsync` & co.\n## Again\n## Again\n## GET <key>\nSET <key>\n\n<key>\n\n- a\n  - b\n\n"
                                        "<details><summary>Answer</summary>\n\n*yes*\n\n</details>\n\n| a |\n|---|\n| `x\\|y` |\n\n[code](../x.h)",
                           "../x.h": "#include <map>"})
        for wanted in 'id="--fsync--co"', 'id="again-1"', "SET &lt;key&gt;", "<li>a\n<ul>", "<details>", "<em>yes</em>", "<code>x|y</code>", "source/x.h.html":
            self.assertIn(wanted, home)
        self.assertNotIn("<key>", home)
        self.assertIn("#include &lt;map&gt;", (self.site / "source/x.h.html").read_text())

    def test_each_broken_link_is_named(self):
        said = self.build({"README.md": "# Manual\n\n[a](a.md) [b](#b) [c](../c.h) ![e](https://example.invalid/e.png) [f](../..)", "empty.md": ""}, code=1)
        for wanted in (r"README\.md:3: .* no docs/a\.md", "no heading #b", r"no c\.h", "needs a network", r"no \.\.", "no title"):
            self.assertRegex(said, wanted)
        self.assertFalse(self.site.exists())

    def test_only_a_site_is_replaced(self):
        self.assertIn("something other", self.build({"../site/notes": ""}, code=1))
        (self.site / "notes").unlink()
        self.build({})
        self.build({"../site/stale.html": ""})
        self.assertFalse((self.site / "stale.html").exists())


if __name__ == "__main__":
    main("mkdocs")
