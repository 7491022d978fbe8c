"""Reads the blocks of code in the manual, so that scripts can run them as they stand there."""
import re
import textwrap

from lib.cluster import ROOT


def code_blocks(page: str, heading: str) -> list[str]:
    """The blocks between a heading of this page in docs/, and the next heading."""
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", (ROOT / "docs" / page).read_text(), re.M | re.S)
    if not section:
        raise SystemExit(f"{page} has no heading '{heading}'")
    return [textwrap.dedent(block) for block in re.findall(r"^ *```\w*\n(.*?)^ *```$", section[1], re.M | re.S)]
