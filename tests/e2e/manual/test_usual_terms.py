"""Each guide opens with the term under which readers look for it. tests/site/test_manual.py types the same terms into the site's search."""

import re
import unittest

from harness import ROOT

DOCS = ROOT / "docs"
GUIDES = {
    "CDC": "data/feeds.md",
    "change data capture": "data/feeds.md",
    "full-text": "develop/search.md",
    "secondary index": "develop/search.md",
    "PITR": "operate/backup.md",
    "RBAC": "secure/users.md",
    "quorum": "concepts/how-it-works.md",
    "split brain": "concepts/how-it-works.md",
    "mTLS": "secure/tls.md",
    "resharding": "operate/sharding.md",
    "disaster recovery": "operate/recovery.md",
    "redis.conf": "operate/stand-in.md",
    "system requirements": "operate/sizing.md",
    "changelog": "reference/versions.md",
}


def first_sentence(page):
    paragraph = (DOCS / page).read_text().split("\n\n")[1]
    return re.split(r"\.\s", " ".join(paragraph.split()))[0]


class UsualTerms(unittest.TestCase):
    def test_each_is_in_the_first_sentence_of_its_guide(self):
        for term, guide in GUIDES.items():
            with self.subTest(term):
                self.assertIn(term, first_sentence(guide))
