#!/usr/bin/env python3
"""`man-pages.py RAST FOLDER DATE` writes a man page for each command, from the help that the binary has."""
import json
import pathlib
import re
import subprocess
import sys
from typing import Any

FILES = {
    "/etc/rast/rast.json": "The options of rast.service.",
    "/var/lib/rast": "Its data directory.",
    "/usr/share/doc/rast": "The manual.",
}


def escape(text):
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga")
    text = text.replace("~", r"\(ti").replace("…", "...")
    return r"\&" + re.sub(r"[^\x00-\x7f]", lambda match: rf"\[u{ord(match[0]):04X}]", text)


def item(term, text):
    return [".TP", rf"\fB{escape(term)}\fR", escape(" ".join(text.split()))]


def usage(argument):
    dashes = {"long": "--"}
    names = ", ".join(dashes.get(name["kind"], "-") + name["name"] for name in argument.get("names", []))
    value = "" if argument["kind"] == "flag" else f"<{argument['valueName']}>"
    return f"{names} {value}".strip() + (" ..." if argument["isRepeating"] else "")


def synopsis(path, command, arguments):
    words = [*path, "<command>"] if subcommands(command) else [*path, "[options]"]
    for argument in arguments:
        dashes = "-- " if argument["parsingStrategy"] == "postTerminator" else ""
        if not argument["isOptional"]:
            words.append(dashes + usage(argument))
        elif argument["kind"] == "positional":
            words.append(f"{dashes}[{usage(argument)}]")
    return escape(" ".join(words))


def prose(text):
    """Indented lines are examples, some with a remark in a second column."""
    lines = []
    for line in filter(None, text.splitlines()):
        columns = re.split(r" {2,}", line.strip(), maxsplit=1)
        if not line.startswith("  "):
            lines += [".PP", escape(line)]
        elif len(columns) == 2:
            lines += item(*columns)
        else:
            lines += [".br" if line.startswith("   ") else ".PP", rf"\fB{escape(line[2:])}\fR"]
    return lines


def subcommands(command):
    return [each for each in command.get("subcommands", [])
            if each.get("shouldDisplay", True) and each["commandName"] != "help"]


def page(path, command, version, date):
    name = "-".join(path)
    arguments = [each for each in command.get("arguments", []) if each["shouldDisplay"]]
    description, *titled = re.split(r"^([A-Z][A-Z ]{5,}):\s", command.get("discussion", ""), flags=re.M)
    sections = {
        "NAME": [name + r" \- " + escape(command["abstract"].rstrip("."))],
        "SYNOPSIS": [synopsis(path, command, arguments)],
        "DESCRIPTION": [escape(command["abstract"]), *prose(description)],
    }
    for each in subcommands(command):
        sections.setdefault("COMMANDS", []).extend(item(f"{name}-{each['commandName']}(1)", each["abstract"]))
    for argument in arguments:
        text = f"{argument.get('abstract', '')} {argument.get('discussion', '')}"
        if argument["kind"] != "flag" and argument.get("defaultValue"):
            text += f" Default: {argument['defaultValue']}."
        title = f"{argument.get('sectionTitle', '')} options".strip().upper()
        sections.setdefault(title, []).extend(item(usage(argument), text))
    sections.update((title, prose(text)) for title, text in zip(titled[::2], titled[1::2]))
    if name in ("rast", "rast-serve"):
        sections["FILES"] = [line for file in FILES.items() for line in item(*file)]
    if len(path) > 1:
        sections["SEE ALSO"] = [f".BR {'-'.join(path[:-1])} (1)"]
    lines = [f'.TH {name.upper()} 1 {date} "rast {version}" "rast manual"', ".nh", ".ad l"]
    for title, content in sections.items():
        lines += [f".SH {title}", *content]
    return "\n".join(lines) + "\n"


def described(*command: str) -> Any:
    return json.loads(subprocess.check_output([*command, "--experimental-dump-help"]))["command"]


def main(rast, folder, date):
    version = subprocess.check_output([rast, "--version"], text=True).split()[0]
    waiting = [(["rast"], described(rast))]
    for path, command in waiting:
        if path == ["rast", "simulate"]:  # a program of its own, which alone knows its options
            command = described(rast, "simulate")
        pathlib.Path(folder, "-".join(path) + ".1").write_text(page(path, command, version, date))
        waiting += [([*path, each["commandName"]], each) for each in subcommands(command)]


if __name__ == "__main__":
    main(*sys.argv[1:])
