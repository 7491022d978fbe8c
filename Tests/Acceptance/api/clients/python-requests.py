# Python's requests, which follows redirects: python-requests.py URL FOLDER
import json
import sys

import requests

from steps import SMALL, STREAMED, TOKEN, check, events, refusals, run

url, folder = sys.argv[1:]
session = requests.Session()
session.auth = ("any", TOKEN) if TOKEN else None


def write():
    session.put(f"{url}/kv/{folder}small", data=SMALL, timeout=20).raise_for_status()


def stream():
    session.put(f"{url}/kv/{folder}streamed", data=iter(STREAMED), timeout=20).raise_for_status()
    stored = session.get(f"{url}/kv/{folder}streamed", timeout=20).content
    check(stored == b"".join(STREAMED), f"{len(stored)} bytes were stored")


def read():
    check(session.get(f"{url}/kv/{folder}small", timeout=20).content == SMALL, "another value")


def list_keys():
    answer = session.get(f"{url}/kv", params={"prefix": folder, "keys": True}, timeout=20)
    answer.raise_for_status()
    found = [entry["key"] for entry in answer.json()["entries"]]
    check(f"{folder}small" in found, found)


def watch():
    with session.get(f"{url}/watch", params={"prefix": folder}, stream=True, timeout=20) as answer:
        answer.raise_for_status()
        # requests waits until it has `chunk_size` bytes.
        stream = events(answer.iter_lines(chunk_size=1))
        check(next(stream)[0] == "progress", "no first event")
        session.put(f"{url}/kv/{folder}watched", data="new", timeout=20).raise_for_status()
        value = next(json.loads(data)["value"] for name, data in stream if name == "put")
        check(value == "new", value)


def status_of(headers):
    return requests.get(f"{url}/kv/outside", headers=headers, timeout=20).status_code


run(write=write, stream=stream, read=read, list=list_keys, watch=watch, **refusals(status_of))
