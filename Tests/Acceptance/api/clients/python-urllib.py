# Python's urllib, which follows redirects only for reads: python-urllib.py URL FOLDER
import json
import sys
import urllib.error
import urllib.parse
import urllib.request

from steps import BEARER, SMALL, STREAMED, check, events, refusals, run

url, folder = sys.argv[1:]


def put(key, value, query=""):
    request = urllib.request.Request(f"{url}/kv/{folder}{key}{query}", value, BEARER, method="PUT")
    urllib.request.urlopen(request, timeout=20).close()


def opened(path, headers=BEARER):
    return urllib.request.urlopen(urllib.request.Request(url + path, headers=headers), timeout=20)


def get(path):
    with opened(path) as answer:
        return answer.read()


def write():
    put("small", SMALL, "?redirect=no")


def stream():
    # An iterator without a length is sent in chunks.
    put("streamed", iter(STREAMED))
    stored = get(f"/kv/{folder}streamed")
    check(stored == b"".join(STREAMED), f"{len(stored)} bytes were stored")


def read():
    check(get(f"/kv/{folder}small") == SMALL, "another value")


def list_keys():
    query = urllib.parse.urlencode({"prefix": folder, "keys": 1})
    found = [entry["key"] for entry in json.loads(get(f"/kv?{query}"))["entries"]]
    check(f"{folder}small" in found, found)


def watch():
    with opened(f"/watch?prefix={folder}") as answer:
        stream = events(answer)
        check(next(stream)[0].strip() == "progress", "no first event")
        put("watched", b"new", "?redirect=no")
        value = next(json.loads(data)["value"] for name, data in stream if name == "put")
        check(value == "new", value)


def status_of(headers):
    try:
        return opened("/kv/outside", headers).status
    except urllib.error.HTTPError as error:
        return error.code


run(write=write, stream=stream, read=read, list=list_keys, watch=watch, **refusals(status_of))
