# Assembles the dashboard page, and updates the hashes of its Content-Security-Policy in CRastAssets.c.
import base64
import hashlib
import pathlib
import re

ASSETS = pathlib.Path(__file__).resolve().parents[2] / "Sources/CRastAssets"
SOURCE = ASSETS / "CRastAssets.c"


def page():
    """The page, as CRastAssets.c embeds it: its files, one after the other."""
    names = re.findall(r'^#embed "(dashboard/.*?)"', SOURCE.read_text(), re.M)
    return "".join((ASSETS / name).read_text() for name in names)


def policy(page):
    """The Content-Security-Policy in CRastAssets.c, with the hashes of this page."""
    text = "".join(re.findall(r'^    "(.*?)"', SOURCE.read_text(), re.M))
    for tag in ["script", "style"]:
        inside = re.search(f"<{tag}>(.*?)</{tag}>", page, re.S).group(1).encode()
        found = base64.b64encode(hashlib.sha256(inside).digest()).decode()
        text = re.sub(f"({tag}-src 'sha256-)[^']*'", rf"\g<1>{found}'", text)
    return text


def update():
    text = SOURCE.read_text()
    for directive in re.findall(r"\w+-src 'sha256-[^']*'", policy(page())):
        text = re.sub(re.escape(directive.split()[0]) + r" 'sha256-[^']*'", lambda _: directive, text)
    SOURCE.write_text(text)


if __name__ == "__main__":
    update()
