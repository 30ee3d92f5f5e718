#!/usr/bin/python3
"""The gRPC service of shop.proto."""

import os
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import grpc
import psycopg2
import shop_pb2
import shop_pb2_grpc

PRICE = shop_pb2.Price(price=int(os.environ["price"]), server=socket.gethostname())
# Debian does not package grpcio-health-checking. This is its response "status: SERVING".
SERVING = b"\x08\x01"


class Shop(shop_pb2_grpc.ShopServicer):
    def __init__(self):
        self.lock = threading.Lock()
        self.database = None

    def Order(self, item, context):
        with self.lock:
            # A failover ends the connection, and the next connection reaches the new primary.
            if self.database is None or self.database.closed:
                self.database = psycopg2.connect(host=os.environ["host"], user="shop")
            with self.database, self.database.cursor() as cursor:
                cursor.execute("insert into orders values (%s)", [item.name])
        return PRICE

    def Quote(self, items, context):
        for _ in items:
            yield PRICE


server = grpc.server(ThreadPoolExecutor(64))
shop_pb2_grpc.add_ShopServicer_to_server(Shop(), server)
health = {"Check": grpc.unary_unary_rpc_method_handler(lambda *_: SERVING)}
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("grpc.health.v1.Health", health)])
server.add_insecure_port("0.0.0.0:50051")
server.start()
signal.signal(signal.SIGTERM, lambda *_: server.stop(grace=60))
server.wait_for_termination()
