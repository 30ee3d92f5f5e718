"""Serves an application on several nodes, and sends it requests through HAProxy; see make-messages.

traffic.py URL NUMBER... listens on port 8080 of each 127.0.0.NUMBER. An instance responds with status 500 while
the file mNUMBER.broken exists, or while its key shop/app contains "bad". It responds with status 302 while
that key contains "loop".
"""
import contextlib
import http.server
import pathlib
import sys
import threading
import time
import urllib.request


class Application(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        node = "m" + self.server.server_address[0].rsplit(".")[-1]
        key = pathlib.Path(node, "shop/app.json")
        value = key.read_text() if key.exists() else ""
        is_broken = pathlib.Path(node + ".broken").exists() or "bad" in value
        self.send_response(500 if is_broken else 302 if "loop" in value else 200)
        self.end_headers()


def main():
    for number in sys.argv[2:]:
        server = http.server.ThreadingHTTPServer(("127.0.0." + number, 8080), Application)
        threading.Thread(target=server.serve_forever, daemon=True).start()
    client = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        with contextlib.suppress(OSError):
            client.open(sys.argv[1], timeout=2).close()
        time.sleep(0.02)


main()
