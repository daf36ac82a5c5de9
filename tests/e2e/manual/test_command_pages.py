"""Each of Coterie's own commands has a page in docs/reference/commands, and the examples for applications give the replies that they show."""

import re

from harness import ROOT, ClusterTest, run_program

FOLDER = ROOT / "docs/reference/commands"
INDEX = (FOLDER / "README.md").read_text()
VARYING = re.compile(r"(?:1:)?\d{13}(?:-\d+)?|[0-9a-f]+-[0-9a-f]{16}|[0-9a-f]{16}-\d+")  # times and positions; views and read tokens; deferred writes


def listed_pages(text):
    return re.findall(r"^- \[.*\]\(([\w-]+\.md)\)", text, re.MULTILINE)


def own_commands(node):
    """Their names in capitals. Of a family such as FEED, each subcommand."""
    section = (FOLDER.parent / "commands.md").read_text().split("## Coterie's own\n")[1].split("\n## ")[0]
    own = {*re.findall(r"`(\w+)`", section), "FEED", "VIEW"}
    names = [name.upper().split("|") for name in say(node, ["COMMAND LIST"], "--raw").split()]
    families = {words[0] for words in names if len(words) > 1}
    return {" ".join(words) for words in names if words[0] in own and words[-1] not in {"HELP", *families}}


def say(node, commands, style="--no-raw"):
    """What redis-cli prints for these commands, on one connection."""
    return run_program("redis-cli", style, "-p", node.resp_port, input="\n".join(commands) + "\n", code=0).stdout


class CommandPages(ClusterTest):
    def test_the_index_lists_every_page(self):
        self.assertCountEqual(listed_pages(INDEX), {page.name for page in FOLDER.glob("*.md")} - {"README.md"})

    def test_every_own_command_has_its_syntax_on_a_page(self):
        names = own_commands(self.cluster(1)[1])
        self.assertLess({"ONCE", "FEED READ", "COTERIE STATUS"}, names)
        pages = "".join(page.read_text() for page in FOLDER.glob("*.md"))
        self.assertEqual({name for name in names if not re.search(rf"^    {name}\b", pages, re.MULTILINE)}, set())

    def test_the_examples_for_applications(self):
        pages = listed_pages(INDEX.split("## For operators")[0])
        self.assertIn("once.md", pages)
        for page in pages:
            with self.subTest(page):
                self.follow(page)

    def follow(self, page):
        """Each block gets a connection of its own. A command that quotes an id from an earlier reply gets the real one."""
        node, real = self.cluster(1)[1], {}
        blocks = [block for block in (FOLDER / page).read_text().split("\n\n") if block.startswith("    > ")]
        self.assertTrue(blocks)
        for block in blocks:
            lines = [line[4:] for line in block.splitlines()]
            shown = "".join(line + "\n" for line in lines if not line.startswith("> "))
            said = say(node, [VARYING.sub(lambda found: real[found[0]], line[2:]) for line in lines if line.startswith("> ")])
            self.assertEqual(VARYING.sub("*", said), VARYING.sub("*", shown))
            real.update(zip(VARYING.findall(shown), VARYING.findall(said)))
        node.kill()
