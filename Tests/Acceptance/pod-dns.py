# A DNS server for the pods of scripts/try-containers: answers A queries from a folder with a file for each name.
import os
import socket
import sys

server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("192.0.2.53", 53))
while True:
    query, client = server.recvfrom(4096)
    # RFC 1035 §4.1: a header of 12 bytes, labels up to an empty one, type and class.
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1:at + 1 + query[at]].decode())
        at += 1 + query[at]
    query_type, end = query[at + 2], at + 5
    try:
        with open(os.path.join(sys.argv[1], ".".join(labels).lower())) as file:
            address = socket.inet_aton(file.read().strip())
    except OSError:
        address = None
    answers = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + address if address and query_type == 1 else b""
    flags = b"\x85\x80" if address else b"\x85\x83"
    counts = b"\0\1" + (b"\0\1" if answers else b"\0\0") + b"\0\0\0\0"
    server.sendto(query[:2] + flags + counts + query[12:end] + answers, client)
