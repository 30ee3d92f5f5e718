#!/usr/bin/python3
"""The web server of the tutorial. It uses only Consul's HTTP API, at the node that has its address.

  examples/tutorial/server.py HOST:PORT
"""

import http.server
import json
import os
import sys
import urllib.request

GREETINGS = {"en": "Hello", "fr": "Bonjour"}

if len(sys.argv) != 2 or ":" not in sys.argv[1]:
    sys.exit(__doc__)
HOST, PORT = sys.argv[1].split(":")
# All development nodes serve the API on the same port.
API = HOST + ":" + os.environ.get("SERF_HANDLER_API_LISTEN", "8500").split(":")[-1]


def call(method, path, body=None):
    request = urllib.request.Request(f"http://{API}/v1/{path}", body and json.dumps(body).encode(), method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return json.loads(response.read() or "null")


class Greeter(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            language = call("GET", "kv/shop/greeter?raw").get("language")
        except OSError as error:
            return self.respond(503, f"cannot read the key shop/greeter: {error}")
        if language not in GREETINGS:
            return self.respond(500, f"unknown language {language}")
        return self.respond(200, f"{GREETINGS[language]} from {HOST}")

    def respond(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(f"{text}\n".encode())

    def log_message(self, *_):
        pass  # The health check would fill the terminal.


try:
    server = http.server.ThreadingHTTPServer((HOST, int(PORT)), Greeter)
    check = {"HTTP": f"http://{HOST}:{PORT}/", "Interval": "10s", "Timeout": "10s"}
    call("PUT", "agent/service/register", {"Name": "web", "Port": int(PORT), "Check": check})
except OSError as error:
    sys.exit(f"cannot listen at {HOST}:{PORT} and register at {API}: {error}")
server.serve_forever()
