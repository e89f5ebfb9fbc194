"""A shop of three services. They know nothing of Quorate: each runs behind a sidecar.

Usage: python3 shop.py products|stock|cart PORT
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import ProxyHandler, build_opener

PRICES = {"tea": 4, "cake": 6}
STOCK = {"tea": 12, "cake": 0}


def call(service: str, path: str) -> object:
    """Asks another service, at the address that the sidecar has set."""
    url = os.environ[f"{service.upper()}_URL"] + path
    with build_opener(ProxyHandler({})).open(url, timeout=10) as response:
        return json.load(response)


def answer(service: str, item: str) -> object:
    """The answer of a service about an item."""
    if service == "products":
        return PRICES
    if service == "stock":
        return STOCK.get(item, 0)
    return {"item": item, "in_stock": call("stock", f"/{item}")}


class Handler(BaseHTTPRequestHandler):
    """Answers GET /ITEM with JSON."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        service = sys.argv[1]
        try:
            body = json.dumps(answer(service, self.path.strip("/"))).encode() + b"\n"
        except OSError as error:
            self.send_error(503, explain=str(error))
            return
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "max-age=60" if service == "products" else "no-store")
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
