"""Replays a recorded Consul agent for from-consul, as the test class RecordedConsul does; see make-setup.

recorded-consul.py FOLDER NAME... applies the recordings FOLDER/NAME.json in this order. It writes their files to
the working directory, and serves their responses at 127.0.0.1:18080.
"""
import http.server
import json
import os
import pathlib
import sys

responses = {}


class Consul(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = responses.get(self.path.partition("?")[0], 404)
        self.send_response(body if isinstance(body, int) else 200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


def read(name):
    return pathlib.Path(sys.argv[1], name).read_text().replace("ROOT", os.getcwd())


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    pathlib.Path(path).write_text(text)


def main():
    write("consul.d/web.hcl", read("web.hcl"))
    for name in sys.argv[2:]:
        for path, body in json.loads(read(name + ".json")).items():
            if path.startswith("/"):
                responses[path] = body
            else:
                write(path, json.dumps(body))
    http.server.HTTPServer(("127.0.0.1", 18080), Consul).serve_forever()


main()
