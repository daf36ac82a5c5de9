"""A search over prose: the paragraphs of this project's manual and course."""

import collections
import functools
import pathlib
import re

from production_loads.driver import Client, Load, require

ROOT = pathlib.Path(__file__).resolve().parents[2]


@functools.cache
def passages() -> list[list[str]]:
    """As words in lower case, so that the model need not know the server's rules for punctuation."""
    pages = sorted([*ROOT.glob("docs/**/*.md"), *ROOT.glob("coterie/course/**/*.md")])
    paragraphs = (one for page in pages for one in page.read_text().split("\n\n") if one[:1].isalpha())
    return [words for one in paragraphs if len(words := re.findall(r"[a-z]{2,}", one.lower())) >= 20]


class Prose(Load):
    """Of ten steps, four search for a word, three for two words, two for any of eight, and one counts a view of a passage."""

    title = "a search over prose"
    needs = "FT._LIST"

    def __init__(self) -> None:
        super().__init__()
        self.holders: dict[str, set[str]] = collections.defaultdict(set)
        self.views = 0

    async def prepare(self, client: Client) -> None:
        await client.call("FT.CREATE", "manual", "ON", "HASH", "PREFIX", 1, "passage:", "STOPWORDS", 0, "SCHEMA", "text", "TEXT", "NOSTEM")
        await client.in_batches([("HSET", f"passage:{number}", "text", " ".join(words), "views", 0) for number, words in enumerate(passages())])
        for number, words in enumerate(passages()):
            for word in words:
                self.holders[word].add(f"passage:{number}")

    async def step(self, client: Client) -> None:
        number, kind = self.random.randrange(len(passages())), self.random.randrange(10)
        if kind == 9:
            await client.call("HINCRBY", f"passage:{number}", "views", 1)
            self.views += 1
            return
        words = self.random.sample(passages()[number], 1 if kind < 4 else 2 if kind < 7 else 8)
        holders = [self.holders[word] for word in words]
        query, expected = (" ".join(words), set.intersection(*holders)) if kind < 7 else ("|".join(words), set.union(*holders))
        count, *best = await client.call("FT.SEARCH", "manual", query, "NOCONTENT", "LIMIT", 0, 10)
        require(count == len(expected) and len(set(best) & expected) == min(count, 10), f"'{query}' finds {count} passages instead of {len(expected)}")

    async def check(self, client: Client) -> None:
        views = await client.in_batches([("HGET", f"passage:{number}", "views") for number in range(len(passages()))])
        require(0 <= sum(map(int, views)) - self.views <= len(self.errors), "views were lost")
