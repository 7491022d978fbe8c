# For try-containers: opens idle watches at a local node, keeps the accepted ones, and prints the sequence of answers.
import http.client
import itertools
import json
import resource
import ssl
import sys

port, ca, count = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
context = ssl.create_default_context(cafile=ca)
watches, answers = [], []
for _ in range(count):
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=30)
    connection.request("GET", "/watch?prefix=app/")
    response = connection.getresponse()
    if response.status == 200:
        watches.append((connection, response))
        answers.append("200")
    else:
        answers.append(f"{response.status} {json.load(response)['code']}")
        connection.close()
print(", then ".join(answer for answer, _ in itertools.groupby(answers)))
