"""Serves fixed containers through the parts of Docker's API that serf-handler uses.

fake-docker.py SOCKET FILE listens at a Unix socket. FILE has the format of `docker inspect`.
"""
import http.server
import json
import pathlib
import re
import socketserver
import sys

CONTAINERS = json.loads(pathlib.Path(sys.argv[2]).read_text())
RESPONSES = {
    "/_ping": "OK",
    "/networks/backend": {"Driver": "bridge"},
    "/containers/json": [{"Id": one["Id"], "Names": [one["Name"]]} for one in CONTAINERS],
    **{f"/containers/{one['Id']}/json": one for one in CONTAINERS},
}


class Handler(http.server.BaseHTTPRequestHandler):
    def address_string(self) -> str:
        return "local"

    def do_GET(self) -> None:
        path = re.sub(r"^/v1\.\d+|\?.*", "", self.path)
        self.send_response(200 if path in RESPONSES or path == "/events" else 404)
        self.send_header("Api-Version", "1.41")
        self.end_headers()
        if path == "/events":
            self.rfile.read()  # The stream stays empty until the client closes it.
        else:
            self.wfile.write(json.dumps(RESPONSES.get(path)).encode())


socketserver.ThreadingUnixStreamServer(sys.argv[1], Handler).serve_forever()
