"""Keeps a copy of the keys below "jobs/", and prints it whenever it has changed."""

import asyncio

import nats.errors

from gateway import QuorateError, call, connect


async def main():
    nc = await connect()
    jobs, synced, cursor = {}, False, None
    while True:
        try:
            reply = await call(nc, "changes", prefix="jobs/", cursor=cursor, waitMs=10_000)
        except (nats.errors.TimeoutError, nats.errors.NoRespondersError, QuorateError) as error:
            if isinstance(error, QuorateError) and error.code not in ("UNAVAILABLE", "TIMEOUT"):
                raise
            await asyncio.sleep(1)
            continue
        for event in reply["events"]:
            if event["type"] == "put":
                jobs[event["entry"]["key"]] = event["entry"]["value"]
            elif event["type"] == "delete":
                jobs.pop(event["key"], None)
            elif event["type"] == "synced":
                synced = True
            elif event["type"] == "reset":
                jobs, synced = {}, False
        cursor = reply["cursor"]
        if synced and reply["events"]:
            print(jobs, flush=True)


asyncio.run(main())
