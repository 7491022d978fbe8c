"""Prints the examples in the documentation of the Swift products as one Swift file, for scripts/test-products.

It fails if a public declaration has no documentation, or lacks an example. Properties, cases, operators and the
initializers of RaftCore are covered by the example of their type.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
PRODUCTS = ["RaftCore", "RastClient", "RastNode"]
PAGES = ["README.md", "docs/guide/swift.md", "docs/guide/raft-core.md"]
# The names that an example may use without declaring them.
GIVEN = "client: RastClient, node: RastNode, lease: RastLease, raft: inout Raft, message: Message"


def declarations(lines):
    """Yields the number and the documentation of each line with a public declaration or a case of one."""
    comment, enums = [], []
    for number, line in enumerate(lines, 1):
        text = line.lstrip()
        depth = len(line) - len(text)
        if text.startswith("///"):
            comment.append(text)
        elif text and not re.fullmatch(r"@\S+", text):
            enums = [outer for outer in enums if outer < depth]
            is_case = depth - 4 in enums and re.match(r"(indirect )?case ", text)
            if is_case or re.match(r"(@\S+ )*public (?!import)", text):
                yield number, text, comment
            if text.startswith("public enum "):
                enums.append(depth)
            comment = []


def problems(path, product):
    needs_example = r" (struct|enum|class|actor|func) \w" + ("" if product == "RaftCore" else r"| init\(")
    for number, text, comment in declarations(path.read_text().splitlines()):
        if not comment:
            yield f"{path.relative_to(ROOT)}:{number}: no documentation: {text}"
        elif re.search(needs_example, text) and "/// ```swift" not in comment:
            yield f"{path.relative_to(ROOT)}:{number}: no example: {text}"


def examples(path):
    text = re.sub(r"^ */// ?", "", path.read_text(), flags=re.M)
    for match in re.finditer(r"^```swift\n(.*?)^```", text, flags=re.M | re.S):
        if ".package(" not in match[1]:
            line = text.count("\n", 0, match.start(1)) + 1
            code = re.sub(r"^import .*", "", match[1], flags=re.M)
            yield f'#sourceLocation(file: "{path}", line: {line})\n{code}#sourceLocation()'


def main():
    sources = {path: name for name in PRODUCTS for path in sorted((ROOT / "Sources" / name).rglob("*.swift"))}
    found = [problem for path, product in sources.items() for problem in problems(path, product)]
    if found:
        sys.exit("\n".join(found))
    for product in PRODUCTS:
        print(f"import {product}")
    blocks = [block for path in [*sources, *(ROOT / page for page in PAGES)] for block in examples(path)]
    for number, block in enumerate(blocks):
        print(f"func example{number}({GIVEN}) async throws {{\n{block}\n}}")


if __name__ == "__main__":
    main()
