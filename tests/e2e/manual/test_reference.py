"""The pages of docs/reference that are generated from the program: subcommands, settings, exit codes and metrics. A test fails if its page is stale, and
rewrites the page if COTERIE_REWRITE=1. In the tables of settings and metrics, the explanations are edited in the page; a new row gets the program's text."""

import difflib
import functools
import os
import re

from harness import ROOT, ClusterTest, coterie, every_metric, serve_mutual_tls

HELP_COLUMN = 34  # where --help begins the description of a flag
SHARED_FROM = 6  # a flag that so many subcommands describe in the same words is listed once
TOOLS_PAGE = "../internals/tools.md"
TOOLS = ("sim", "torture", "check", "lab", "exercise", "algorithm")  # on that page; all other subcommands are in subcommands.md
PLACEHOLDERS = ("ACTION", "FIRST", "SECOND", "THIRD")  # operands that a list of actions explains


def read_page(name):
    return (ROOT / "docs/reference" / name).read_text()


def help_of(*words):
    """The help text, or None if this build lacks the subcommand."""
    environment = {name: value for name, value in os.environ.items() if name != "TMPDIR"}  # it changes a default
    done = coterie(*words, "--help", env=environment)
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


def flag_list(flags):
    items = (f"- {code(syntax)}{f' ({default})' if default else ''}: {prose(description)}" for syntax, default, description in flags)
    return "\n".join(items)


def flags_of(text):
    """The arguments and flags of a help text. `--name` is left out where it only repeats the argument NAME."""
    arguments = list(entries(text, "Positionals"))
    repeated = [("--name", "", description) for syntax, _, description in arguments if syntax == "NAME"]
    return [*(argument for argument in arguments if "\nActions:" not in text or argument[0].upper() not in PLACEHOLDERS),
            *(flag for flag in entries(text, "Options") if flag not in repeated)]


@functools.cache
def helps_of(name):
    """The help texts of a subcommand and of its verbs, by their words. There are none if this build lacks the subcommand."""
    if (text := help_of(name)) is None:
        return {}
    verbs = {f"{name} {verb}": help_of(name, verb) for verb in re.findall(rf"^(?:Usage:|Also:)? +coterie {name} ([a-z]+) .*\[", text, re.M)}
    if name == "serve":  # the settings, which follow below their own headings, have another page
        text = text[:text.index("\n\n", text.index("Options:")) + 1]
    return {name: text, **{words: below for words, below in verbs.items() if below != text}}


def takers_of(flag, name):
    """The subcommand if it takes this flag with all its verbs, and otherwise the verbs that do."""
    with_flags = [words for words, text in helps_of(name).items() if "\nOptions:" in text]
    takers = [words for words in with_flags if flag in flags_of(helps_of(name)[words])]
    return [name] if takers and takers == with_flags else takers


def shared_flags(names):
    """The flags that many of these subcommands have, by the subcommands that take them."""
    shared = {}
    for flag in dict.fromkeys(flag for name in names for text in helps_of(name).values() for flag in flags_of(text)):
        if len(takers := [found for name in names if (found := takers_of(flag, name))]) >= SHARED_FROM:
            shared.setdefault(tuple(sum(takers, [])), []).append(flag)
    return shared


def describe(words, text, listed_above):
    """The paragraphs for one subcommand or verb, without the flags that are listed above it. Exit codes have a page of their own."""
    yield f"{'#' * (len(words.split()) + 1)} {words}"
    for block in re.findall(r"^\S.*\n(?: .*\n)*", text, re.M):
        if block.startswith("Options:"):
            yield flag_list(flag for flag in flags_of(text) if flag not in listed_above)
        elif block.startswith("Usage:") and block.count("\n") == 1:
            syntax = block.removeprefix("Usage:").replace(" [OPTIONS]", "").strip()
            is_shown_elsewhere = " " in words or "\nActions:" in text or f": {syntax} " in text.split("\n")[0]
            if syntax != f"coterie {words}" and not is_shown_elsewhere:
                yield f"Usage: `{syntax}`"
        elif block.startswith("Usage:") or block.count("\n") > 1 and not block.startswith("Positionals:"):
            yield f"```text\n{block}```"
        elif not re.match(r"Positionals:|\d+: |coterie .* --help ", block):
            yield wrapped(prose(re.sub(r"Exit codes?(:| \d).*", "", block).strip()))
    if words == "serve":
        yield "Every [setting](configuration.md#settings) is a flag too."


def subcommand_section(name, shared):
    (_, text), *verbs = helps_of(name).items()
    paragraphs = list(describe(name, text, shared))
    of_all_verbs = []
    if len(verbs) > 1 and "\nOptions:" not in text:
        of_all_verbs = [flag for flag in flags_of(verbs[0][1]) if takers_of(flag, name) == [name] and flag not in shared]
        paragraphs += ["Each verb below takes:", flag_list(of_all_verbs)] if of_all_verbs else []
    for words, below in verbs:
        paragraphs += describe(words, below, shared + of_all_verbs)
    return "\n\n".join(filter(None, paragraphs)) + "\n"


def subcommand_page(name, opening_end, names, shared):
    """Keeps the page's first paragraph, and the section of each subcommand that this build lacks."""
    opening, *sections = re.split(r"\n(?=## )", read_page(name))
    old = {section.split()[1]: section for section in sections}
    parts = ["\n\n".join(opening.strip().split("\n\n")[:2]) + "\n", *opening_end]
    for one in names:
        parts.append(subcommand_section(one, shared) if helps_of(one) else old.get(one, f"## {one}\n\nSee `coterie {one} --help`.\n"))
    return "\n".join(parts)


def index_of_subcommands():
    def link(name):
        return f"[`{name}`]({TOOLS_PAGE if name in TOOLS else ''}#{name})"

    groups = re.findall(r"^(\w.*):\n((?:  .*\n)+)", help_of(), re.M)
    return "".join(f"- {title}: {', '.join(link(line.split()[0]) for line in lines.splitlines())}\n" for title, lines in groups)


class Reference(ClusterTest):
    def expect_page(self, name, expected):
        if os.environ.get("COTERIE_REWRITE"):
            (ROOT / "docs/reference" / name).write_text(expected)
        if difference := "".join(difflib.unified_diff(read_page(name).splitlines(True), expected.splitlines(True), "page", "program", n=0)):
            self.fail(f"{name} is stale: run this test with COTERIE_REWRITE=1\n{difference}")

    def test_subcommands(self):
        names = [name for name in subcommands() if name not in TOOLS]
        shared = shared_flags(names)
        lists = (wrapped(f"For {', '.join(map(code, takers))}:") + f"\n\n{flag_list(flags)}\n" for takers, flags in shared.items())
        opening_end = [index_of_subcommands(), "## Shared flags\n", *lists]
        self.expect_page("subcommands.md", subcommand_page("subcommands.md", opening_end, names, sum(shared.values(), [])))
        self.expect_page(TOOLS_PAGE, subcommand_page(TOOLS_PAGE, [], TOOLS, []))

    def test_settings(self):
        page = read_page("configuration.md")
        meanings = dict(re.findall(r"^\| `([\w-]+)` \| .*? \| (.*) \|$", page, re.M))
        running = self.cluster(1)[1].client(decode_responses=True).config_get("*")
        of_cluster, of_node = (re.findall(r"`([\w-]+)`", " ".join(re.findall(r"^\| (`.*?`) \|", section, re.M)))
                               for section in read_page("parameters.md").split("\n## ")[1:3])
        rows, node_flags = [], []
        for syntax, default, description in entries(help_of("serve"), r"\w.*"):
            name = syntax.split()[0].removeprefix("--")
            if name in of_node:
                node_flags.append(code(name))
            if name in ("config", "check-config", *of_cluster, *of_node):
                continue
            if not default and running.get(name):
                default = f"`{running[name]}`"
            rows.append((f"`{name}`", default or ("none" if " " in syntax else "`false`"), meanings.get(name, prose(description))))
        page = re.sub(r"(?<=#node-parameters\):\n)(?:.+\n)+", wrapped(", ".join(node_flags) + ".") + "\n", page)
        self.expect_page("configuration.md", with_table(page, ("setting", "default", "meaning"), rows))

    def test_exit_codes(self):
        page = read_page("exit-codes.md")
        meanings = dict(re.findall(r"^\| \d+ \| `(\w+)` \| (.*) \|$", page, re.M))
        codes = re.findall(r"int exit_(\w+) = (\d+);(?: *// (.*))?", (ROOT / "cli/common/exit_codes.h").read_text())
        rows = [(number, f"`{name}`", meanings.get(name, comment)) for name, number, comment in codes]
        self.expect_page("exit-codes.md", with_table(page, ("code", "name", "meaning"), rows))

    def test_every_exit_code_in_a_help_text_is_explained(self):
        """The first table will do, except for code 1, whose meaning depends on the subcommand."""
        page = read_page("exit-codes.md")
        general = set(re.findall(r"^\| (\d+) \| `", page, re.M)) - {"1"}
        sections = dict(re.findall(r"^#+ (.*)\n((?:(?!#).*\n)*)", page.lower(), re.M))
        for name in subcommands():
            section = sections.get(name) or " ".join(re.findall(rf"^\| .*`{name}`.* \|.*\|$", page, re.M))
            named = re.findall(r"\b(\d+)\b(?! MiB)", " ".join(re.findall(r"Exit(?: code|s with).*", help_of(name) or "")))
            self.assertEqual(set(named) - general - set(re.findall(r"\d+", section)), set(), f"exit-codes.md#{name}")

    def test_metrics(self):
        cluster = self.cluster(1, start=False)  # with TLS and shards, so that the node has every metric
        serve_mutual_tls(cluster)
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
