"""The pages of docs/reference that are generated from the program: subcommands, settings, exit codes and metrics. A test fails if its page is stale, and
rewrites the page if COTERIE_REWRITE=1. In the tables of settings and metrics, the explanations are edited in the page; a new row gets the program's text."""

import difflib
import os
import pathlib
import re
import subprocess
import unittest

from certificates import Authority
from harness import BINARY, ClusterTest
from metrics_page import every_metric

ROOT = pathlib.Path(__file__).resolve().parents[2]
HELP_COLUMN = 34  # where --help begins the description of a flag
# Most subcommands have these flags. The page describes them once, in the words of `coterie lock`.
CONNECTION_FLAGS = ("--url", "--user", "--password-file", "--cacert", "--cert", "--key", "--zone", "--no-discovery")


def read_page(name):
    return (ROOT / "docs/reference" / name).read_text()


def help_of(*words):
    """The help text, or None if this build lacks the subcommand."""
    environment = {name: value for name, value in os.environ.items() if name != "TMPDIR"}  # it changes a default
    done = subprocess.run([BINARY, *words, "--help"], env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0 and re.search("this build has no|needs the program coterie-tools", done.stderr):
        return None
    assert done.returncode == 0, (words, done.stderr)
    return done.stdout


def subcommands():
    return dict(re.findall(r"^  ([a-z-]+) +(.*)", help_of(), re.M))


def entries(text, title):
    """The lists below the headings that match `title` in a help text, as (syntax, default, description)."""
    found = re.findall(rf"^{title}:\n((?:  .*\n)+)", text, re.M)
    for line, more in re.findall(r"^(  \S.*)\n((?:   .*\n)*)", "".join(found), re.M):
        split = len(line) if more and "  " not in line.strip() else HELP_COLUMN
        syntax, description = line[:split].strip(), " ".join((line[split:] + more).split())
        default = ""
        # CLI11 prints --flag VALUE=DEFAULT, but a VALUE such as NAME=VALUE or [NODE=]HOST has an equals sign of its own.
        if given := re.fullmatch(r"(.*?)=(?!VALUE|\]?HOST)(.*?)( \.\.\.)?", syntax):
            syntax, default = given[1] + (given[3] or ""), f"`{given[2]}`"
        elif given := re.fullmatch(r"(.*) (?:\[([^]]*)\]|\(default: (.*)\))", description):
            description, default = given[1], given[2] or given[3]
            default = prose(default) if " " in default or default == "both" else f"`{default}`"
        if syntax != "-h,--help":
            yield syntax, default, description


def prose(text):
    """Plain text as Markdown: flags and a closing example become code, and nothing else becomes markup."""
    parts = re.sub(r": ((?:coterie |--command )[^`]*)$", r": `\1`", text).split("`")
    parts[::2] = [re.sub(r"(?<![\w-])(--[a-z][a-z0-9-]*|\$[A-Z_]+)", r"`\1`", re.sub(r"([\\*])", r"\\\1", part)).replace("<", "&lt;") for part in parts[::2]]
    return "`".join(parts)


def code(syntax):
    """Alternatives become separate spans, because GitHub and MkDocs disagree about a bar inside code in a table."""
    return " or ".join(f"`{part}`" for part in syntax.replace(",-", ", -").split("|"))


def wrapped(text):
    return "\n".join(line.strip() for line in re.findall(r"\S.{0,158}(?: |$)", text))


def row(*cells):
    return "| " + " | ".join(cell.replace("|", "&#124;") for cell in cells) + " |\n"


def table(head, rows):
    return row(*head) + "|---" * len(head) + "|\n" + "".join(row(*cells) for cells in rows)


def with_table(page, head, rows):
    old = re.search(re.escape(row(*head)) + r"(?:\|.*\n)+", page)
    return page[:old.start()] + table(head, rows) + page[old.end():]


def flag_table(flags):
    return table(("argument", "default", "meaning"), [(code(syntax), default, prose(description)) for syntax, default, description in flags]).rstrip()


def describe(words, text, connection):
    """The paragraphs for one subcommand or verb."""
    flags = [*entries(text, "Positionals"), *entries(text, "Options")]
    if words == ["serve"]:  # the settings, which follow below their own headings, have another page
        text = text[:text.index("\n\n", text.index("Options:")) + 1]
    yield f"{'#' * (len(words) + 1)} {' '.join(words)}"
    for block in re.findall(r"^\S.*\n(?: .*\n)*", text, re.M):
        if block.startswith("Options:"):
            if own := [flag for flag in flags if flag not in connection]:
                yield flag_table(own)
            if shared := [code(flag[0].split()[0]) for flag in flags if flag in connection]:
                yield f"[Connection flags](#connection-flags): {', '.join(shared)}."
        elif not block.startswith("Positionals:"):
            yield f"```text\n{block}```" if block.startswith("Usage:") or block.count("\n") > 1 else wrapped(prose(block.strip()))
    if words == ["serve"]:
        yield "Every [setting](configuration.md#settings) is a flag too."


def subcommand_section(name, connection):
    text = help_of(name)
    if text is None:
        return None
    paragraphs = list(describe([name], text, connection))
    for verb in dict.fromkeys(re.findall(rf"^(?:Usage:|Also:)? +coterie {name} ([a-z]+) .*\[", text, re.M)):
        if (below := help_of(name, verb)) != text:
            paragraphs += describe([name, verb], below, connection)
    return "\n\n".join(paragraphs) + "\n"


class Reference(ClusterTest):
    def expect_page(self, name, expected):
        if os.environ.get("COTERIE_REWRITE"):
            (ROOT / "docs/reference" / name).write_text(expected)
        if difference := "".join(difflib.unified_diff(read_page(name).splitlines(True), expected.splitlines(True), "page", "program", n=0)):
            self.fail(f"{name} is stale: run this test with COTERIE_REWRITE=1\n{difference}")

    def test_subcommands(self):
        opening, *sections = re.split(r"\n(?=## )", read_page("subcommands.md"))
        old = {section.split()[1]: section for section in sections}
        connection = [flag for flag in entries(help_of("lock"), "Options") if flag[0].split()[0] in CONNECTION_FLAGS]
        parts = [with_table(opening, ("subcommand", "purpose"), [(f"[`{name}`](#{name})", prose(purpose)) for name, purpose in subcommands().items()]),
                 f"## Connection flags\n\nEach subcommand below names the ones that it accepts.\n\n{flag_table(connection)}\n"]
        for name in subcommands():
            parts.append(subcommand_section(name, connection) or old.get(name, f"## {name}\n\nSee `coterie {name} --help`.\n"))
        self.expect_page("subcommands.md", "\n".join(parts))

    def test_settings(self):
        page = read_page("configuration.md")
        meanings = dict(re.findall(r"^\| `([\w-]+)` \| .*? \| (.*) \|$", page, re.M))
        running = self.cluster(1)[1].client(decode_responses=True).config_get("*")
        rows = []
        for syntax, default, description in entries(help_of("serve"), r"\w.*"):
            name = syntax.split()[0].removeprefix("--")
            if name in ("config", "check-config"):
                continue
            if not default and running.get(name):
                default = f"`{running[name]}`"
            meaning = "a [cluster parameter](parameters.md#cluster-parameters)" if "as with CONFIG SET" in description else prose(description)
            rows.append((f"`{name}`", default or ("none" if " " in syntax else "`false`"), meanings.get(name, meaning)))
        self.expect_page("configuration.md", with_table(page, ("setting", "default", "meaning"), rows))

    def test_exit_codes(self):
        page = read_page("exit-codes.md")
        meanings = dict(re.findall(r"^\| \d+ \| `(\w+)` \| (.*) \|$", page, re.M))
        codes = re.findall(r"int exit_(\w+) = (\d+);(?: *// (.*))?", (ROOT / "cli/common/exit_codes.h").read_text())
        rows = [(number, f"`{name}`", meanings.get(name, comment)) for name, number, comment in codes]
        self.expect_page("exit-codes.md", with_table(page, ("code", "name", "meaning"), rows))

    def test_every_exit_code_in_a_help_text_is_explained(self):
        sections = dict(re.findall(r"^#+ (.*)\n((?:(?!#).*\n)*)", read_page("exit-codes.md").lower(), re.M))
        for name in subcommands():
            section = sections.get(name, "")
            if "(#recipes)" in section:
                section += sections["recipes"]
            named = re.findall(r"\b(\d+)\b(?! MiB)", " ".join(re.findall(r"Exit(?: code|s with).*", help_of(name) or "")))
            self.assertEqual(set(named) - {"0"} - set(re.findall(r"\d+", section)), set(), f"exit-codes.md#{name}")

    def test_metrics(self):
        cluster = self.cluster(1, start=False)  # with TLS and shards, so that the node has every metric
        authority = Authority(cluster.directory)
        identity = authority.issue("node")
        cluster.flags += [*identity.flags(), "--tls-ca-cert-file", str(authority.certificate)]
        cluster.connect_with_tls(authority, identity)
        node = cluster.start()[1]
        node.client().set("k", "v")
        served = every_metric(node)
        unlisted = dict(re.findall(r"^# TYPE coterie_(\w+) (\w+)$", served, re.M))

        def with_labels(name, documented=""):
            if not (sample := re.search(rf"^coterie_{name}(?:_count)?(\{{.*\}})? ", served, re.M)):
                return f"`{name}{documented}`"
            labels = ",".join(re.findall(r'(\w+)="', sample[1] or ""))
            return f"`{name}{{{labels}}}`" if labels else f"`{name}`"

        def renewed(old):
            by_type = {}
            for name, labels in re.findall(r"`(\w+)(.*?)`", old[1]):
                if name in unlisted:
                    by_type.setdefault(unlisted.pop(name), []).append(with_labels(name, labels))
            return "".join(row(", ".join(names), kind, old[2]) for kind, names in by_type.items())

        page = re.sub(r"^\| (`.*?`) \| (?:gauge|counter|histogram) \| (.*) \|\n", renewed, read_page("metrics.md"), flags=re.M)
        if unlisted:
            meanings = dict(re.findall(r"^# HELP coterie_(\w+) (.*)", served, re.M))
            rows = [(with_labels(name), kind, prose(meanings[name])) for name, kind in unlisted.items()]
            page += "\n### Other metrics\n\n" + table(("name", "type", "meaning"), rows)
        self.expect_page("metrics.md", page)


if __name__ == "__main__":
    unittest.main(verbosity=2)
