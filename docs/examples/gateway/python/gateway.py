"""The part that the three programs share. It needs the package nats-py."""

import asyncio
import json
import os

import nats
import nats.errors

CLUSTER = os.environ.get("QUORATE_CLUSTER", "demo")
USER = os.environ.get("QUORATE_USER", "any")


class QuorateError(Exception):
    def __init__(self, error):
        super().__init__(f"{error['code']}: {error['message']}")
        self.code = error["code"]


async def connect():
    url = os.environ.get("NATS_URL", "nats://127.0.0.1:4222")
    return await nats.connect(url, inbox_prefix=f"quorate.{CLUSTER}.inbox.{USER}")


async def call(nc, name, /, **fields):
    """Repeats a request that was certainly not applied, as happens while nodes or gateways restart."""
    for _ in range(20):
        try:
            return await send(nc, name, fields)
        except nats.errors.NoRespondersError:
            pass
        except QuorateError as error:
            if error.code != "UNAVAILABLE":
                raise
        await asyncio.sleep(0.5)
    return await send(nc, name, fields)


async def send(nc, name, fields):
    """Sends one request to the ensemble "demo", and returns the reply."""
    body = json.dumps({"ensemble": "demo", "timeoutMs": 5000, **fields}).encode()
    timeout = fields.get("waitMs", 0) / 1000 + 6
    reply = json.loads((await nc.request(f"quorate.{CLUSTER}.api.{USER}.{name}", body, timeout)).data)
    if "error" in reply:
        raise QuorateError(reply["error"])
    return reply
