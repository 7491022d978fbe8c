# Requests through the proxies while nodes restart, for Tests/Acceptance/api/try-clients.
import collections
import http.client
import ssl
import threading
import time
import urllib.parse


class Load:
    """Writes and reads at each URL until it is stopped, and counts the responses."""

    def __init__(self, urls, certificate):
        self.context = ssl.create_default_context(cafile=certificate)
        self.results = {way: collections.Counter() for way in urls}
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=each) for each in urls.items() for _ in range(3)]
        for thread in self.threads:
            thread.start()

    def run(self, way, url):
        host, connection = urllib.parse.urlsplit(url).netloc, None
        while not self.is_over.is_set():
            for method, body in [("PUT", b"x"), ("GET", None)]:
                try:
                    connection = connection or http.client.HTTPSConnection(host, context=self.context, timeout=20)
                    connection.request(method, f"/kv/load/{way}", body)
                    answer = connection.getresponse()
                    answer.read()
                    code = answer.status
                except (OSError, http.client.HTTPException) as error:
                    code, connection = type(error).__name__, None
                self.results[way][f"{method} {code}"] += 1
                time.sleep(0.02)

    def stop(self):
        """Returns the failures and the number of requests of each way."""
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        good = {"PUT 200", "PUT 201", "GET 200"}
        return {way: ({name: count for name, count in results.items() if name not in good}, results.total())
                for way, results in self.results.items()}
