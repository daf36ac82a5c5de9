"""Builds the manual and the course as a site that needs neither a network nor a web server. See docs/decisions/0071-manual.md."""

import argparse
import html
import json
import pathlib
import re
import shutil
import sys
import tempfile
from typing import Any

from mkdocs.commands.build import build
from mkdocs.config import load_config
from mkdocs.structure.toc import get_toc

from site_pages import Manual, Page

HERE = pathlib.Path(__file__).resolve().parent
SEARCH_INDEX = "assets/search-index.js"
SEARCH_PAGE = Page("Search", '<h1>Search</h1><p id="summary" role="status"></p><noscript>Search needs JavaScript.</noscript><div id="results"></div>'
                   f'<script defer src="{SEARCH_INDEX}"></script><script defer src="assets/search.js"></script>')


def markdown_name(address: str) -> str:
    return address.removesuffix(".html") + ".md"


def index_of(pages: dict[str, Page], folder: str) -> str | None:
    """The page that lists a folder's pages: its README.md, or else the page of the same name beside the folder."""
    return next((address for address in (folder + "index.html", folder[:-1] + ".html") if address in pages), None)


def navigation(pages: dict[str, Page], folder: str = "") -> list[dict[str, Any]]:
    """MkDocs' `nav` for a folder: what its index lists, then what the index mentions, then the remaining pages by name."""
    index = index_of(pages, folder)
    entries: list[dict[str, Any]] = [{"Overview": markdown_name(index)}] if index else []
    mentioned = [address for address in pages[index].listed + pages[index].links if folder or not address.startswith("repository/")] if index else []
    inside = [address for address in mentioned + sorted(pages) if address in pages and address.startswith(folder) and address != index]
    for name in dict.fromkeys(address.removeprefix(folder).split("/")[0].removesuffix(".html") for address in inside):
        below = f"{folder}{name}/"
        first = index_of(pages, below)
        alone = all(address == first for address in inside if address.startswith(below))
        title = html.escape(pages[first].title if first and (alone or not name.isalpha()) else name.capitalize())
        entries.append({title: markdown_name(first) if first and alone else navigation(pages, below)})
        if first != (beside := f"{folder}{name}.html") and beside in pages:
            entries.append({html.escape(pages[beside].title): markdown_name(beside)})
    return entries


def contents(page: Page) -> list[Any]:
    """The page's headings as a tree, in the form that MkDocs takes."""
    parents: list[dict[str, Any]] = [{"level": 0, "children": []}]
    for section in page.sections:
        while parents[-1]["level"] >= section.level:
            parents.pop()
        parents.append({"level": section.level, "id": section.anchor, "name": html.escape(section.heading), "children": []})
        parents[-2]["children"].append(parents[-1])
    return list(parents[0]["children"])


def write(path: pathlib.Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def run_mkdocs(pages: dict[str, Page], site: pathlib.Path) -> None:
    """MkDocs lays out an empty page for each of `pages`, and two hooks fill it."""

    def describe(_html: str, page: Any, **_: Any) -> str:
        ours = pages[page.file.dest_uri]
        page.meta["title"], page.toc = html.escape(ours.title), get_toc(contents(ours))
        page.meta["source"] = page.file.dest_uri.startswith("source/")
        return ""

    def fill(layout: str, page: Any, **_: Any) -> str:
        # The theme's indentation would make up most of the site's size.
        return re.sub(r"\n\s+", "\n", layout).replace("<!-- body -->", pages[page.file.dest_uri].body)

    with tempfile.TemporaryDirectory() as empty:
        for address in pages:
            write(pathlib.Path(empty, markdown_name(address)), b"")
        nav = navigation({address: page for address, page in pages.items() if page.sections})
        config: Any = load_config(str(HERE / "mkdocs.yml"), docs_dir=empty, site_dir=str(site), nav=nav)
        config.plugins.events["page_content"].append(describe)
        config.plugins.events["post_page"].append(fill)
        config.theme.static_templates.clear()  # 404.html and the sitemap need the address of a server
        build(config)
    for unused in "lunr", "workers":  # the theme's own search
        shutil.rmtree(site / "assets/javascripts" / unused, ignore_errors=True)


def write_site(manual: Manual, site: pathlib.Path) -> None:
    run_mkdocs({**manual.pages, "search.html": SEARCH_PAGE}, site)
    for address, picture in manual.pictures.items():
        write(site / address, picture.read_bytes())
    index = [{"address": address, "title": page.title, "sections": [[part.anchor, part.heading, " ".join(part.text.split())] for part in page.sections]}
             for address, page in sorted(manual.pages.items()) if page.sections]
    write(site / SEARCH_INDEX, f"const searchIndex = {json.dumps(index)};\n".encode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("site", type=pathlib.Path, help="the folder to write; an earlier site in it is replaced")
    parser.add_argument("--source", type=pathlib.Path, default=HERE.parents[1], help="the repository to read")
    options = parser.parse_args()
    site = options.site.resolve()
    if site.exists() and not (site / SEARCH_INDEX).exists() and (site.is_file() or any(site.iterdir())):
        sys.exit(f"{site} holds something other than the site: remove it, or name another folder")
    manual = Manual(options.source.resolve())
    if manual.faults:
        sys.exit("\n".join([*sorted(manual.faults), "The site was not built. Correct the pages above."]))
    site.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=site.parent) as work:
        write_site(manual, pathlib.Path(work, "new"))
        site.rename(pathlib.Path(work, "old"))
        pathlib.Path(work, "new").rename(site)
    print(f"The manual is at {(site / 'index.html').as_uri()}")


if __name__ == "__main__":
    main()
