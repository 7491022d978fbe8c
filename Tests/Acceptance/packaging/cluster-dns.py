# The DNS server of try-chart: answers A queries for services, and for the pods of headless ones.
import json
import socket
import sys
import time
import urllib.request

address, api = sys.argv[1:]


def read_names() -> dict[str, list[str]]:
    def items(path: str) -> list[dict]:
        with urllib.request.urlopen(api + path) as response:
            return json.load(response)["items"]

    names: dict[str, list[str]] = {}
    for service in items("/api/v1/services"):
        if service["spec"]["clusterIP"] != "None":
            names["{name}.{namespace}".format(**service["metadata"])] = [service["spec"]["clusterIP"]]
    for part in items("/apis/discovery.k8s.io/v1/endpointslices?labelSelector=service.kubernetes.io/headless"):
        name = part["metadata"]["labels"]["kubernetes.io/service-name"] + "." + part["metadata"]["namespace"]
        for pod in part["endpoints"] or []:
            if pod["conditions"]["ready"]:
                if "hostname" in pod:
                    names[f"{pod['hostname']}.{name}"] = pod["addresses"]
                names.setdefault(name, []).extend(pod["addresses"])
    return {f"{name}.svc.cluster.local": addresses for name, addresses in names.items()}


server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((address, 53))
known, expiry = read_names(), 0.0
while True:
    query, client = server.recvfrom(4096)
    # Like a real server, this one lags behind the pods.
    if time.monotonic() > expiry:
        known, expiry = read_names(), time.monotonic() + 2
    # RFC 1035 §4.1: a header of 12 bytes, labels up to an empty one, type and class.
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1:at + 1 + query[at]].decode())
        at += 1 + query[at]
    found = known.get(".".join(labels).lower(), [])
    answers = [b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(each) for each in found if query[at + 2] == 1]
    head = query[:2] + (b"\x85\x80" if found else b"\x85\x83") + bytes([0, 1, 0, len(answers), 0, 0, 0, 0])
    server.sendto(head + query[12:at + 5] + b"".join(answers), client)
