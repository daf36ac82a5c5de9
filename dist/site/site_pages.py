"""The site's pages: the repository's Markdown, rendered by GitHub's rules, and the files and folders that it links to."""

import dataclasses
import html
import os
import pathlib
import posixpath
import re
import urllib.parse
from collections.abc import Iterator

import pygments
from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments.formatters.html import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

# The folders whose pages make up the manual, and their places in the site. Everything else goes below repository/.
PLACES = {"docs/": "", "coterie/course/labs/": "course/labs/", "coterie/course/exercises/": "course/exercises/"}
PICTURES = (".png", ".svg")
# The only HTML that pages may use. Anything else in angle brackets, such as <key>, is text.
MARKUP = re.compile(r"(<!--.*?-->|</?(?:details|summary|br|sub|sup|kbd) ?/?>)", re.DOTALL)


@dataclasses.dataclass
class Section:
    level: int
    anchor: str
    heading: str
    text: str = ""


@dataclasses.dataclass
class Page:
    title: str
    body: str = ""
    sections: list[Section] = dataclasses.field(default_factory=list)  # empty for a source file or a folder
    listed: list[str] = dataclasses.field(default_factory=list)  # the first link of each heading, list item and table row
    links: list[str] = dataclasses.field(default_factory=list)  # its other links


def relative(address: str, origin: str) -> str:
    return urllib.parse.quote(posixpath.relpath("/" + address, "/" + posixpath.dirname(origin)))


def highlight(code: str, language: str, _attributes: str) -> str:
    try:
        return str(pygments.highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True))) if language else ""
    except ClassNotFound:
        return ""


def text_of(token: Token) -> str:
    if token.children:
        return "".join(text_of(child) for child in token.children)
    if token.type.startswith("html_"):
        return MARKUP.sub(" ", token.content)
    return " " if token.type.endswith("break") else token.content


def anchor_of(heading: str, earlier: list[Section]) -> str:
    anchor = plain = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
    repeats = 0
    while any(section.anchor == anchor for section in earlier):
        repeats += 1
        anchor = f"{plain}-{repeats}"
    return anchor


class Manual:
    """Reads the repository at `root`. An address is a path in the site. `faults` has a line for each broken link."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.pages: dict[str, Page] = {}
        self.pictures: dict[str, pathlib.Path] = {}
        self.faults: list[str] = []
        self._markdown = MarkdownIt("commonmark", {"highlight": highlight}).enable(["table", "strikethrough"])
        self._anchors: list[tuple[str, pathlib.Path, str]] = []
        self._waiting = [path for folder in PLACES for path in sorted((root / folder).rglob("*.md"))]
        while self._waiting:
            self._read(self._waiting.pop())
        for place, path, anchor in self._anchors:
            if all(section.anchor != anchor for section in self.pages[self._address(path)].sections):
                self.faults.append(f"{place}: {self._name(path)} has no heading #{anchor}")

    def _name(self, path: pathlib.Path) -> str:
        return os.path.relpath(path, self.root)

    def _address(self, path: pathlib.Path) -> str:
        name = self._name(path)
        if path.suffix not in (".md", *PICTURES):
            return f"source/{name}.html".replace("/.", "/_")  # MkDocs leaves out hidden files
        placed = next((place + name.removeprefix(folder) for folder, place in PLACES.items() if name.startswith(folder)), "repository/" + name)
        return re.sub(r"\.md$", ".html", re.sub(r"\bREADME\.md$", "index.md", placed))

    def _follow(self, link: str, origin: pathlib.Path, place: str) -> tuple[str, str]:
        """The address that a link leads to, and its #anchor if it has one. The target becomes a part of the site."""
        name, _, anchor = urllib.parse.unquote(link).partition("#")
        path = (origin.parent / name).resolve() if name else origin
        if (path / "README.md").exists():
            path /= "README.md"
        if not path.is_relative_to(self.root) or not path.exists():
            self.faults.append(f"{place}: the repository has no {self._name(path)}")
        else:
            self._waiting.append(path)
            if anchor and path.suffix == ".md":
                self._anchors.append((place, path, anchor))
                return self._address(path), "#" + anchor
        return self._address(path), ""

    def _read(self, path: pathlib.Path) -> None:
        address = self._address(path)
        if path.suffix in PICTURES:
            self.pictures[address] = path
        elif address not in self.pages:
            self.pages[address] = self._page(path) if path.suffix == ".md" else self._source(path)

    def _source(self, path: pathlib.Path) -> Page:
        if path.is_dir():
            body = f"<ul>{''.join(self._entries(path))}</ul>"
        else:
            text = path.read_text("utf-8", "replace")
            body = "<p>This is a binary file.</p>" if "\0" in text else f"<pre><code>{html.escape(text, quote=False)}</code></pre>"
        return Page(self._name(path), f"<h1>{html.escape(self._name(path))}</h1>{body}")

    def _entries(self, folder: pathlib.Path) -> Iterator[str]:
        for path in sorted(folder.iterdir()):
            if not (path.name.startswith((".", "__pycache__", "node_modules")) or path.is_symlink()):
                self._waiting.append(path)
                yield f'<li><a href="{relative(self._address(path), self._address(folder))}">{html.escape(path.name)}{"/" * path.is_dir()}</a></li>'

    def _page(self, path: pathlib.Path) -> Page:
        tokens = self._markdown.parse(path.read_text("utf-8"))
        page = Page("")
        line, begins_item = 1, False
        for index, token in enumerate(tokens):
            line = token.map[0] + 1 if token.map else line
            if token.tag in ("li", "tr", "h2", "h3"):
                begins_item = token.nesting == 1
            if token.type == "heading_open":
                heading = text_of(tokens[index + 1])
                page.sections.append(Section(int(token.tag[1]), anchor_of(heading, page.sections), heading))
                token.attrs["id"] = page.sections[-1].anchor
            elif page.sections and token.content and tokens[index - 1].type != "heading_open":
                page.sections[-1].text += text_of(token) + " "
            for part in token.children or [token]:
                if part.type.startswith("html_"):
                    part.content = "".join(piece if MARKUP.fullmatch(piece) else html.escape(piece) for piece in MARKUP.split(part.content))
                elif part.type in ("link_open", "image") and (address := self._rewrite(part, path, line)):
                    (page.listed if begins_item else page.links).append(address)
                    begins_item = False
        if page.sections:
            page.title = page.sections[0].heading
        else:
            self.faults.append(f"{self._name(path)}:1: the page has no title")
        page.body = self._markdown.renderer.render(tokens, self._markdown.options, {})
        page.body = page.body.replace("<pre>", '<div class="highlight"><pre>').replace("</pre>", "</pre></div>")
        return page

    def _rewrite(self, token: Token, origin: pathlib.Path, line: int) -> str | None:
        """Points a link or a picture into the site, and returns its address. None: it leads to another site."""
        attribute, place = "src" if token.type == "image" else "href", f"{self._name(origin)}:{line}"
        link = str(token.attrs[attribute])
        if urllib.parse.urlsplit(link).scheme:
            if token.type == "image":
                self.faults.append(f"{place}: the picture {link} needs a network; put it into the repository")
            return None
        address, anchor = self._follow(link, origin, place)
        token.attrs[attribute] = relative(address, self._address(origin)) + anchor
        return address
