"""Sends a receipt for each new order, after its commit. It needs nothing but binraft.proto.

    pip install grpcio grpcio-tools
    python examples/receipts.py [DATA-DIRECTORY] [HOST:PORT...]

It keeps its cursor in the file receipts.cursor, so it misses no order while it is stopped.
"""

import base64
import itertools
import json
import os
import sys
import time
from pathlib import Path

import grpc

directory = Path(sys.argv[1] if len(sys.argv) > 1 else "data")
nodes = sys.argv[2:] or ["localhost:7110", "localhost:7210", "localhost:7310"]
cursor_file = Path("receipts.cursor")

sys.path.append(str(Path(__file__).resolve().parent.parent / "changes"))
messages, services = grpc.protos_and_services("binraft.proto")

password = (directory / "binlog.password").read_text().strip()
login = base64.b64encode(f"binlog:{password}".encode()).decode()
tls = grpc.ssl_channel_credentials((directory / "ca.pem").read_bytes())

# Calling again does not help after these.
FINAL = {
    grpc.StatusCode.ALREADY_EXISTS,
    grpc.StatusCode.FAILED_PRECONDITION,
    grpc.StatusCode.INVALID_ARGUMENT,
    grpc.StatusCode.OUT_OF_RANGE,
    grpc.StatusCode.UNAUTHENTICATED,
}


def send_receipt(order, idempotency_key):
    """A real mail service takes the key, and ignores a request that repeats it."""
    print(f"receipt for order {order['id']} ({idempotency_key})", flush=True)


def save_cursor(cursor):
    draft = cursor_file.with_suffix(".new")
    draft.write_text(cursor)
    os.replace(draft, cursor_file)


def follow(address):
    request = messages.FollowRequest(
        name="receipts",
        tables=["shop.orders"],
        after=cursor_file.read_text() if cursor_file.exists() else "",
    )
    # Without pings, a node whose host has died would look like a shop without orders.
    with grpc.secure_channel(address, tls, [("grpc.keepalive_time_ms", 10_000)]) as channel:
        metadata = [("authorization", f"Basic {login}")]
        for batch in services.ChangesStub(channel).Follow(request, metadata=metadata):
            for event in json.loads(batch.events):
                if event.get("op") == "c":
                    source = event["source"]
                    send_receipt(event["after"], f"{source['gtid']}/{source['row']}")
            # The cursor is saved after the work, so a crash repeats work and never skips any.
            if batch.cursor:
                save_cursor(batch.cursor)


for address in itertools.cycle(nodes):
    try:
        follow(address)
    except grpc.RpcError as error:
        if error.code() in FINAL:
            sys.exit(error.details())
        print(f"{address}: {error.details()}", file=sys.stderr)
        time.sleep(0.25)
