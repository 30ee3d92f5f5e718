"""Records the messages of serf-handler nodes in a private network namespace; see make-messages.

capture.py FOLDER [NAME...] runs until SIGTERM, then writes a file to FOLDER for each message name, or only for
the given ones. Of the messages that differ only in numbers, hashes and node names, it keeps the first.
"""
import base64
import collections
import json
import pathlib
import re
import signal
import socket
import struct
import sys

RPC_PORT, SERF_PORT, PEER_PORT = 7373, 7946, 7947
ETHERNET_HEADER = 14
ALL_PROTOCOLS, IPV4 = 0x0003, 0x0800
SOL_PACKET, PACKET_STATISTICS = 263, 6
MAX_PER_KIND = 80


def unpack(data, i):
    """Returns the MessagePack value at index i, with strings as bytes, and the index after it."""
    first, i = data[i], i + 1
    if first < 0x80 or first >= 0xE0:
        return first, i
    if first in (0xC0, 0xC2, 0xC3):
        return {0xC0: None, 0xC2: False, 0xC3: True}[first], i
    if 0xCA <= first <= 0xD3:
        end = i + (4, 8, 1, 2, 4, 8, 1, 2, 4, 8)[first - 0xCA]
        return int.from_bytes(data[i:end], "big"), end
    if first < 0xC0:
        kind = "map" if first < 0x90 else "array" if first < 0xA0 else "bytes"
        count = first & (0x1F if kind == "bytes" else 0x0F)
    else:
        kind, width = {
            0xC4: ("bytes", 1), 0xC5: ("bytes", 2), 0xC6: ("bytes", 4),
            0xD9: ("bytes", 1), 0xDA: ("bytes", 2), 0xDB: ("bytes", 4),
            0xDC: ("array", 2), 0xDD: ("array", 4), 0xDE: ("map", 2), 0xDF: ("map", 4),
        }[first]
        count, i = int.from_bytes(data[i:i + width], "big"), i + width
    if kind == "bytes":
        if i + count > len(data):
            raise IndexError("the capture ends within a value")
        return bytes(data[i:i + count]), i + count
    items = []
    for _ in range(2 * count if kind == "map" else count):
        item, i = unpack(data, i)
        items.append(item)
    return (items if kind == "array" else dict(zip((k.decode() for k in items[::2]), items[1::2]))), i


def rpc_bodies(data):
    """Yields the header and the body of each RPC message that has a body."""
    header, i = None, 0
    try:
        while i < len(data):
            value, i = unpack(data, i)
            if "Seq" in value:
                header = value
            else:
                yield header, value
    except IndexError:
        return


def capture():
    """Returns the bytes of each TCP connection by direction, and the direct UDP packets."""
    streams, next_byte, packets = collections.defaultdict(bytearray), {}, []
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 26)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print("ready", flush=True)
    try:
        while True:
            frame, (device, protocol, direction, *_) = sock.recvfrom(1 << 17)
            if protocol != IPV4 or (device, direction) == ("lo", socket.PACKET_OUTGOING):
                continue
            ip = frame[ETHERNET_HEADER:]
            segment = ip[(ip[0] & 15) * 4:]
            source, target, sequence = struct.unpack("!HHI", segment[:8])
            if ip[9] == socket.IPPROTO_UDP and target == SERF_PORT and source != SERF_PORT:
                packets.append(segment[8:])
            elif ip[9] == socket.IPPROTO_TCP:
                key = (socket.inet_ntoa(ip[12:16]), source), (socket.inet_ntoa(ip[16:20]), target)
                data = segment[(segment[12] >> 4) * 4:]
                if data and next_byte.get(key, sequence) == sequence:
                    next_byte[key] = (sequence + len(data)) % (1 << 32)
                    streams[key] += data
    except KeyboardInterrupt:
        _, dropped = struct.unpack("II", sock.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
        if dropped:
            print(f"warning: the kernel dropped {dropped} packets, so messages may be missing; repeat the capture")
        return streams, packets


def messages(streams, packets):
    """Yields the name, kind, node and payload of each message."""
    for (client, server), sent in list(streams.items()):
        received, node = streams.get((server, client), b""), "m" + server[0].rsplit(".")[-1]
        if server[1] == PEER_PORT:
            name = "join" if sent.startswith(b"POST /join ") else "peer_port"
            yield name, "request", node, bytes(sent)
            yield name, "response", node, bytes(received)
        elif server[1] == SERF_PORT and not received:  # Serf's own connections get a response.
            yield "serf_port", "stream", node, bytes(sent)
        elif server[1] == RPC_PORT:
            queries = {}
            for header, body in rpc_bodies(sent):
                if header["Command"] in (b"event", b"query"):
                    queries[header["Seq"]] = name = body["Name"].decode()
                    yield name, header["Command"].decode(), node, body.get("Payload") or b""
            for header, body in rpc_bodies(received):
                if header["Seq"] in queries and body.get("Type") == b"response" and body["From"]:
                    yield queries[header["Seq"]], "response", body["From"].decode(), body["Payload"] or b""
                elif body.get("Name") == b"node_record":
                    name = "node_peer" if body["Payload"].startswith(b"node_peer ") else "node_record"
                    yield name, "direct", node, body["Payload"]
    for packet in packets:
        yield "serf_port", "packet", "-", packet


def shape(name, payload):
    """Returns what remains of a payload without numbers, hashes and node names."""
    if name in ("node_record", "peer_port", "join"):  # Each one is needed to understand the next.
        return payload if not payload.startswith(b"node_test") else b"node_test"
    if name == "serf_port":
        return len(payload) // 32
    return re.sub(rb"\d+", b"1", re.sub(rb'"[\w-]{8}"|"[\w-]{11,}"|\b[01][\w-]{6}\b', b"#", payload))


def field(name, payload):
    if name not in ("node_record", "peer_port", "join", "serf_port"):
        text = payload.decode()
        if re.fullmatch(r"[^\n]*\S", text):
            return "text " + text
        return "json " + json.dumps(text)
    return "base64 " + base64.b64encode(payload).decode()


def main():
    lines, seen, counts = collections.defaultdict(list), set(), collections.Counter()
    for name, kind, node, payload in messages(*capture()):
        key = name, kind, shape(name, payload)
        if key not in seen and counts[name, kind] < MAX_PER_KIND:
            seen.add(key)
            counts[name, kind] += 1
            lines[name].append(f"{kind} {node} {field(name, payload)}\n")
    for name, found in lines.items():
        if name in (sys.argv[2:] or lines):
            pathlib.Path(sys.argv[1], name + ".txt").write_text("".join(found))


main()
