#!/usr/bin/python3
"""The web application: sessions in Redis, and prices over a WebSocket."""

import os
import secrets
import socket

import redis.asyncio
from aiohttp import web

PRICE = {"price": int(os.environ["price"]), "server": socket.gethostname()}
sessions = redis.asyncio.Redis(host=os.environ["host"])


async def home(request):
    session = request.cookies.get("session") or secrets.token_hex()
    key = f"session:{session}"
    visits, _ = await sessions.pipeline().incr(key).expire(key, 3600).execute()
    response = web.json_response({"visits": visits, **PRICE})
    response.set_cookie("session", session, httponly=True)
    return response


async def quotes(request):
    websocket = web.WebSocketResponse()
    await websocket.prepare(request)
    async for _ in websocket:
        await websocket.send_json(PRICE)
    return websocket


async def health(request):
    return web.Response()


application = web.Application()
application.add_routes([web.get("/", home), web.get("/quotes", quotes), web.get("/health", health)])
web.run_app(application, port=8080)
