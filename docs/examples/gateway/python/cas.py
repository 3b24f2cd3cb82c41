"""Adds 10 to a balance with a compare-and-swap."""

import asyncio

from gateway import QuorateError, call, connect


async def main():
    nc = await connect()
    while True:
        entry = (await call(nc, "get", key="balance"))["entry"]
        value = 10 if entry is None else entry["value"] + 10
        try:
            if entry is None:
                await call(nc, "create", key="balance", value=value)
            else:
                # The whole entry goes back: its type keeps dates and maps, and its ttlMs the expiry.
                await call(nc, "update", **{**entry, "value": value})
            break
        except QuorateError as error:
            # Only PRECONDITION_FAILED starts over. After a timeout, the write may have been applied.
            if error.code != "PRECONDITION_FAILED":
                raise
    print("balance", value)
    await nc.close()


asyncio.run(main())
