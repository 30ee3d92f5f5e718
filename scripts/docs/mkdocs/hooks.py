"""MkDocs hooks that turn docs/, which is written for GitHub, into a site.

MkDocs' own Markdown parser disagrees with GitHub about nested lists, and about blocks without a blank line before
them. These hooks therefore render each page with GitHub's parser, cmark-gfm, and give the headings GitHub's anchors.
They also derive the navigation from docs/README.md, and point links that leave docs/ to the repository.
"""

import html
import json
import logging
import os
import pathlib
import re
import urllib.parse
import xml.etree.ElementTree

import cmarkgfm
import markdown.extensions.toc
import mkdocs.structure.toc
import pygments.formatters
import pygments.lexers
import pygments.util

ROOT = pathlib.Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
POM = xml.etree.ElementTree.parse(ROOT / "pom.xml")
REPOSITORY = POM.findtext("{*}url")
VERSION = POM.findtext("{*}version")
# The site of a release links to the files of that release. Only the workflow of a tag proves that GitHub has the tag.
REVISION = f"v{VERSION}" if os.environ.get("GITHUB_REF") == f"refs/tags/v{VERSION}" else "HEAD"

# A table row that begins with a name such as guard.hold or node_failed. Its first cell may also have an anchor and,
# on a second line, the option of a setting.
DEFINITION = re.compile(
    r'<tr>(\s*<td>(?:<a id="([^"]+)"></a>)?<code>([a-z]\w*[._][\w.-]+)</code>(<br>.*?)?</td>(.*?)</tr>)', re.S
)

# A warning fails the build.
log = logging.getLogger("mkdocs.hooks")
definitions = []


def on_config(config):
    config["repo_url"] = REPOSITORY
    config["repo_name"] = urllib.parse.urlsplit(REPOSITORY).path.strip("/")
    config["copyright"] = f"serf-handler {VERSION}"
    # scripts/docs/site adds the Javadoc after MkDocs has run.
    config["nav"] = [*navigation(), {"Java API (Javadoc)": os.environ["SITE_URL"] + "javadoc/"}]
    definitions.clear()
    return config


def on_page_markdown(text, **_):
    """Leaves only the title to MkDocs' parser."""
    return text.partition("\n")[0]


def on_page_content(_, page, files, **__):
    content = render(DOCS / page.file.src_uri)
    content = re.sub(
        r'(<(?:a|img)\b[^>]*? (?:href|src)=")([^"]*)',
        lambda link: link[1] + html.escape(site_link(html.unescape(link[2]), page, files)),
        content,
    )
    content = add_heading_anchors(content, page)
    if page.file.src_uri.startswith("reference/"):
        content = add_definitions(content, page)
    return re.sub(r'<pre(?: lang="([^"]*)")?><code>(.*?)</code></pre>', highlight, content, flags=re.S)


def on_post_build(config):
    path = pathlib.Path(config["site_dir"], "search", "search_index.json")
    index = json.loads(path.read_bytes())
    index["docs"] += definitions
    for entry in index["docs"]:
        # Most readers want the page for operators, not the design decision. Material 8 ignores this.
        if entry["location"].startswith("adr/"):
            entry["boost"] = 0.3
    path.write_text(json.dumps(index))


def render(path):
    # "Unsafe" keeps the HTML in a page, such as <a id> and <br>, as GitHub does.
    return cmarkgfm.github_flavored_markdown_to_html(path.read_text("utf-8"), cmarkgfm.Options.CMARK_OPT_UNSAFE)


def text_of(content):
    return html.unescape(re.sub(r"<[^>]*>", "", content))


def resolve(folder, path):
    """Returns the file that GitHub shows for a relative link: for a folder of the manual, its README.md."""
    target = pathlib.Path(os.path.normpath(folder / urllib.parse.unquote(path)))
    return target / "README.md" if DOCS in (target / "README.md").parents and (target / "README.md").exists() else target


def navigation():
    """Returns the pages that docs/README.md links to, in sections: one for each heading and each table row."""
    top = [{"Overview": "README.md"}]
    sections = {1: top}
    level = 1
    listed = {DOCS / "README.md"}
    parts = r'<h([2-6])>(.*?)</h\1>|<tr>\s*<td>([^<]+)</td>|(</tr>)|<a href="([^"#:]+)[^":]*">(.*?)</a>'
    current = top
    for heading_level, heading, row, row_end, path, label in re.findall(parts, render(DOCS / "README.md"), re.S):
        if heading:
            level = int(heading_level)
            current = sections[level] = []
            sections[level - 1].append({title(heading): current})
        elif row:
            current = []
            sections[level].append({title(row): current})
        elif row_end:
            current = sections[level]
        elif (target := resolve(DOCS, path)) not in listed:
            listed.add(target)
            current.append({title(label): navigation_entry(target)})
    return top


def navigation_entry(target):
    if DOCS not in target.parents or not target.is_file():
        return repository_link(target)
    if target.name != "README.md":
        return str(target.relative_to(DOCS))
    # A folder with an index of its own, such as adr/.
    others = [str(page.relative_to(DOCS)) for page in sorted(target.parent.glob("*.md")) if page != target]
    return [str(target.relative_to(DOCS)), *others]


def title(label):
    text = text_of(label)
    return text if text.startswith(("serf-handler", "etcd", "nginx", "systemd")) else text[0].upper() + text[1:]


def repository_link(target):
    kind = "tree" if target.is_dir() else "blob"
    return f"{REPOSITORY}/{kind}/{REVISION}/{urllib.parse.quote(os.path.relpath(target, ROOT))}"


def site_link(link, page, files):
    url = urllib.parse.urlsplit(link)
    if url.scheme or url.netloc or not url.path:
        return link
    target = resolve((DOCS / page.file.src_uri).parent, url.path)
    if not target.exists() or ROOT not in (target, *target.parents):
        log.warning(f"docs/{page.file.src_uri} links to {link}, which does not exist in the repository")
        return link
    file = files.get_file_from_path(os.path.relpath(target, DOCS))
    return url._replace(path=file.url_relative_to(page.file) if file else repository_link(target)).geturl()


def add_heading_anchors(content, page):
    """Gives the headings GitHub's anchors, and sets the page's table of contents."""
    headings = []

    def add_anchor(heading):
        level, label = heading.groups()
        anchor = slug = re.sub(r"[^\w -]", "", text_of(label).lower()).replace(" ", "-")
        repetition = 0
        while any(other["id"] == anchor for other in headings):
            repetition += 1
            anchor = f"{slug}-{repetition}"
        headings.append({"level": int(level), "id": anchor, "name": html.escape(text_of(label), quote=False)})
        link = f'<a class="headerlink" href="#{anchor}" title="Permanent link">&para;</a>'
        return f'<h{level} id="{anchor}">{label}{link}</h{level}>'

    content = re.sub(r"<h([1-6])>(.*?)</h\1>", add_anchor, content)
    page.toc = mkdocs.structure.toc.get_toc(markdown.extensions.toc.nest_toc_tokens(headings))
    return content


def add_definitions(content, page):
    """Makes each row that defines a name a search result of its own, which ranks above mere mentions of the name."""
    anchors = set(re.findall(r' id="([^"]+)"', content))

    def add_definition(row):
        rest, anchor, name, option, description = row.groups()
        if not anchor and name in anchors:
            return row[0]
        anchors.add(name)
        text = " ".join(text_of(description.replace("<br>", " ")).split())
        # Material 9 reads the index as HTML.
        text = text.replace("<", "").replace(">", "")
        names = f"{name} {text_of(option or '')}".strip()
        # With a higher boost, the setting dns.bridge would rank above the page on DNS in a search for "dns".
        definitions.append({"location": f"{page.url}#{anchor or name}", "title": names, "text": text, "boost": 2})
        return row[0] if anchor else f'<tr id="{name}">{rest}'

    return DEFINITION.sub(add_definition, content)


def highlight(block):
    language, code = block.groups()
    try:
        lexer = pygments.lexers.get_lexer_by_name(language or "text", stripnl=False)
    except pygments.util.ClassNotFound:
        lexer = pygments.lexers.TextLexer(stripnl=False)
    return pygments.highlight(html.unescape(code), lexer, pygments.formatters.HtmlFormatter(wrapcode=True))
