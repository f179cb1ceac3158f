#!/usr/bin/env python3
"""Builds the manual as a searchable site in target/site, and checks its links, its redirects and its search.

The pages are those of docs/SUMMARY.md. The reference of commands and errors comes from the binary.
"""

from __future__ import annotations

import argparse
import html
import json
import os
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parent.parent
SITE = ROOT / "target/site"
MDBOOK_VERSION = "0.5.2"

SUMMARY = "docs/SUMMARY.md"
COMMANDS = "docs/reference/commands.md"
ERRORS = "src/cli_shared/text/catalogue/errors.md"

# The laboratory's place in the site, and the pages that begin with a link to it.
LABORATORY = "laboratory.html"
LABORATORY_LINKED_FROM = ["docs/README.md", "docs/learn/README.md", "docs/learn/teaching.md", "docs/learn/view.md"]

# Prefixes of paths in the repository, and what replaces them in the site.
PLACES = {
    ERRORS: "reference/errors.md",
    "src/learn/pages/": "learn/",
    "src/learn/terms.md": "learn/terms.md",
    "docs/": "",
}

# The target of a Markdown link. Code is matched too, so that nothing in it is taken for a link.
LINK = re.compile(r"^ *```.*?^ *```|`[^`]*`|\]\((?P<target>[^)\s]+)\)", re.DOTALL | re.MULTILINE)

# A page of the manual, as help texts and errors name it.
NAMED_PAGE = re.compile(r"docs/[\w/-]+\.md")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--raftctl",
        type=Path,
        default=ROOT / "target/debug/raftctl",
        metavar="PATH",
        help="the binary to describe (default: target/debug/raftctl)",
    )
    parser.add_argument(
        "--laboratory",
        action="store_true",
        help=f"add {LABORATORY}; this needs a packaged binary, or RAFTCTL_LABORATORY_MODULE=$(packaging/laboratory.sh)",
    )
    arguments = parser.parse_args()
    raftctl = arguments.raftctl.resolve()
    if not raftctl.is_file():
        sys.exit(f"{raftctl} is missing. Build it with `cargo build`, or pass --raftctl PATH.")
    mdbook = find_mdbook()

    pages = read_pages()
    add_commands(pages, raftctl)
    pages[ERRORS] = errors_reference(raftctl, pages[ERRORS])
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(ROOT / "packaging/book", folder, dirs_exist_ok=True)
        if arguments.laboratory:
            add_laboratory(pages, raftctl, Path(folder, "src"))
        for page in pages:
            write_page(page, pages, Path(folder, "src"))
        subprocess.run([mdbook, "build", folder, "--dest-dir", SITE], check=True)

    if broken := sorted(set(broken_links())):
        sys.exit("\n  ".join(["broken links:", *broken]))
    print(f"{SITE / 'index.html'}: {len(pages) - 1} pages, no broken links")
    check_search()


def find_mdbook() -> Path:
    if installed := shutil.which("mdbook"):
        return Path(installed)
    prefix = ROOT / f"target/mdbook-{MDBOOK_VERSION}"
    if not (prefix / "bin/mdbook").exists():
        if not shutil.which("micromamba"):
            sys.exit(f"mdBook is missing. Install it: cargo install --locked mdbook@{MDBOOK_VERSION}")
        package = ["--override-channels", "--channel", "conda-forge", f"mdbook={MDBOOK_VERSION}"]
        subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", prefix, *package], check=True)
    return prefix / "bin/mdbook"


def read_pages() -> dict[str, str]:
    """The table of contents and its pages, by their paths in the repository."""
    links = LINK.findall((ROOT / SUMMARY).read_text("utf-8"))
    paths = [SUMMARY, *(resolve(SUMMARY, link) for link in links if link)]
    if missing := [path for path in paths if not (ROOT / path).is_file()]:
        sys.exit("\n  ".join([f"{SUMMARY} lists pages that do not exist:", *missing]))
    return {path: (ROOT / path).read_text("utf-8") for path in paths}


def add_commands(pages: dict[str, str], raftctl: Path) -> None:
    """Adds a page for each top-level command, and lists it in the overview and in the table of contents."""
    pages[COMMANDS] += "\n## All commands\n\n| command | purpose |\n| --- | --- |\n"
    entry = f"]({relative(SUMMARY, COMMANDS)})\n"
    children = ""
    for words in list_commands(raftctl):
        page = f"docs/reference/commands/{words[0]}.md"
        purpose, _, details = output(raftctl, *words, "--help").partition("\n\n")
        purpose = prose(page, purpose)
        if len(words) == 1:
            pages[page] = ""
            pages[COMMANDS] += f"| [`{words[0]}`]({relative(COMMANDS, page)}) | {purpose} |\n"
            children += f"  - [{words[0]}]({relative(SUMMARY, page)})\n"
        pages[page] += f"{'#' * len(words)} raftctl {' '.join(words)}\n\n{purpose}.\n\n```text\n{details}```\n\n"
        if named := sorted(set(NAMED_PAGE.findall(details))):
            pages[page] += f"See also {prose(page, ', '.join(named))}.\n\n"
    overview = output(raftctl, "--help")
    pages[COMMANDS] += f"\n## Global options\n\n```text\n{overview[overview.index('Options:') :]}```\n"
    pages[SUMMARY] = pages[SUMMARY].replace(entry, entry + children)


def add_laboratory(pages: dict[str, str], raftctl: Path, book: Path) -> None:
    """Saves the laboratory in mdBook's source folder, and links to it. The repository has no such file to link to."""
    book.mkdir(exist_ok=True)
    subprocess.run([raftctl, "view", "--quiet", "--laboratory", book / LABORATORY], check=True)
    for page in LABORATORY_LINKED_FROM:
        title, _, text = pages[page].partition("\n")
        link = f"[Open the laboratory]({relative(page, f'docs/{LABORATORY}')})"
        pages[page] = f"{title}\n\n> {link} to try Raft in your browser.\n{text}"


def list_commands(raftctl: Path) -> list[list[str]]:
    """The words of every command, each before its subcommands. Every command has a man page."""
    with tempfile.TemporaryDirectory() as folder:
        output(raftctl, "man", "--quiet", "--out", folder)
        names = sorted(page.stem for page in Path(folder).glob("raftctl-*.1"))
    # A hyphen can also be part of a word, as in `member allow-stop`.
    commands: dict[str, list[str]] = {"raftctl": []}
    for name in names:
        parent = max((known for known in commands if name.startswith(f"{known}-")), key=len)
        commands[name] = [*commands[parent], name.removeprefix(f"{parent}-")]
    return [commands[name] for name in names]


def errors_reference(raftctl: Path, catalogue: str) -> str:
    """The binary's errors, under the group headings of the catalogue."""
    groups = dict(re.findall(r"^## (E\d\d): (.*)", catalogue, re.MULTILINE))
    text = "# Error codes\n\n`raftctl explain CODE` prints the same texts. The meaning of a code never changes.\n"
    for error in json.loads(output(raftctl, "explain", "-o", "json"))["errors"]:
        group = error["code"][:3]
        if group in groups:
            text += f"\n## {group}: {groups.pop(group)}\n"
        text += f"\n### {error['code']}: {error['title']}\n\n{prose(ERRORS, error['meaning'])}\n"
        text += f"\n**What to do:** {prose(ERRORS, error['action'])}\n\nUsual exit code: {error['exit']}\n"
    return text


def prose(page: str, text: str) -> str:
    """A text of the binary as one line of Markdown, with links to the pages that it names."""
    parts = " ".join(text.split()).split("`")
    for index in range(0, len(parts), 2):
        escaped = html.escape(parts[index], quote=False)
        parts[index] = NAMED_PAGE.sub(lambda named: f"[{named[0]}]({relative(page, named[0])})", escaped)
    return "`".join(parts)


def output(raftctl: Path, *arguments: str) -> str:
    # Help shows the values of variables, and adapts to the terminal. Neither belongs in the site.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("RAFTCTL_")}
    environment.update(NO_COLOR="1", COLUMNS="100")
    command = [str(raftctl), *arguments]
    ran = subprocess.run(command, env=environment, input="", capture_output=True, encoding="utf-8", check=False)
    if ran.returncode != 0:
        sys.exit(f"{' '.join(command)} failed:\n{ran.stderr}")
    return ran.stdout


def write_page(page: str, pages: dict[str, str], book: Path) -> None:
    """Writes a page into mdBook's source folder, together with the pictures and source files that it links to."""

    def write(path: str, content: bytes) -> None:
        (book / path).parent.mkdir(parents=True, exist_ok=True)
        (book / path).write_bytes(content)

    def adapt(link: re.Match[str]) -> str:
        url = urlsplit(link["target"] or "")
        if url.scheme or not url.path:
            return link[0]
        target = resolve(page, url.path)
        destination = place(target)
        # A missing file is left to the check of the finished site, which reports all broken links at once.
        if target not in pages and (ROOT / target).is_file():
            # Browsers show a text file, but would download a source file.
            destination += "" if target.endswith((".svg", ".png")) else ".txt"
            write(destination, (ROOT / target).read_bytes())
        return f"]({url._replace(path=relative(place(page), destination)).geturl()})"

    write(place(page), LINK.sub(adapt, pages[page]).encode())


def place(path: str) -> str:
    """Where a file of the repository lies in mdBook's source folder."""
    path = re.sub(r"README\.md$", "index.md", path)
    for prefix, replacement in PLACES.items():
        if path.startswith(prefix):
            return replacement + path.removeprefix(prefix)
    return f"repository/{path}"


def resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def relative(page: str, target: str) -> str:
    return posixpath.relpath(target, posixpath.dirname(page) or ".")


class HtmlPage(HTMLParser):
    """The anchors and links of a finished page."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.add(value)


def broken_links() -> Iterator[str]:
    redirects = read_redirects()
    files = {path.relative_to(SITE).as_posix() for path in SITE.rglob("*") if path.is_file()}
    pages = {path: HtmlPage(SITE / path) for path in files if path.endswith(".html")}
    links = [(path, link) for path, page in pages.items() for link in page.links]
    links += [(urlsplit(old).path, new) for old, new in redirects.items()]
    for path, link in links:
        url = urlsplit(link)
        if url.scheme:
            continue
        target = resolve(path, unquote(url.path)) if url.path else path
        if target not in files:
            yield f"{path}: {link}: no such file"
        elif target in redirects:
            # The link would work on the site, but not in the repository.
            yield f"{path}: {link}: this page has moved to {redirects[target]}"
        elif url.fragment and (target not in pages or unquote(url.fragment) not in pages[target].anchors):
            yield f"{path}: {link}: no such heading"


def read_redirects() -> dict[str, str]:
    """Old addresses of pages and headings, each with the link that leads from there to the new address."""
    settings = tomllib.loads((ROOT / "packaging/book/book.toml").read_text("utf-8"))
    return {old.removeprefix("/"): new for old, new in settings["output"]["html"].get("redirect", {}).items()}


def check_search() -> None:
    """Fails unless each question of packaging/questions.txt finds its page first."""
    if shutil.which("node"):
        sys.stdout.flush()
        if subprocess.run(["node", ROOT / "packaging/search.js", "--check"], check=False).returncode != 0:
            sys.exit('See "The search" in docs/internals/manual.md for what to change.')
    elif "RAFTCTL_NO_SKIPPING" in os.environ:
        sys.exit("RAFTCTL_NO_SKIPPING is set, but node is not installed")
    else:
        print("skipped the check of the search: node is not installed")


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))
