# Python's httpx, which follows redirects only if asked: python-httpx.py URL FOLDER
import json
import sys

import httpx

from steps import BEARER, SMALL, STREAMED, check, events, refusals, run

url, folder = sys.argv[1:]
client = httpx.Client(base_url=url, headers=BEARER, follow_redirects=True, timeout=20)


def write():
    client.put(f"/kv/{folder}small", content=SMALL).raise_for_status()


def stream():
    client.put(f"/kv/{folder}streamed", content=iter(STREAMED)).raise_for_status()
    stored = client.get(f"/kv/{folder}streamed").content
    check(stored == b"".join(STREAMED), f"{len(stored)} bytes were stored")


def read():
    check(client.get(f"/kv/{folder}small").content == SMALL, "another value")


def list_keys():
    answer = client.get("/kv", params={"prefix": folder, "keys": ""}).raise_for_status()
    found = [entry["key"] for entry in answer.json()["entries"]]
    check(f"{folder}small" in found, found)


def watch():
    with client.stream("GET", "/watch", params={"prefix": folder}) as answer:
        answer.raise_for_status()
        stream = events(answer.iter_lines())
        check(next(stream)[0] == "progress", "no first event")
        client.put(f"/kv/{folder}watched", content="new").raise_for_status()
        value = next(json.loads(data)["value"] for name, data in stream if name == "put")
        check(value == "new", value)


def status_of(headers):
    return httpx.get(f"{url}/kv/outside", headers=headers, timeout=20).status_code


run(write=write, stream=stream, read=read, list=list_keys, watch=watch, **refusals(status_of))
