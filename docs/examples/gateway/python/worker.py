"""Does three steps of a job under a lock. The guard refuses a write if the lock was lost."""

import asyncio
import time

from gateway import call, connect


async def main():
    nc = await connect()
    held = await call(nc, "acquire", name="report", ttlMs=10_000, waitMs=60_000)
    try:
        for step in (1, 2, 3):
            sent = time.monotonic()
            held.update(await call(nc, "renew", lock=held["lock"]))
            # Work outside Quorate must end by this time, or pass held["token"] on as a fencing token.
            if time.monotonic() >= sent + held["validForMs"] / 1000:
                raise RuntimeError("the lock may have expired")
            await call(nc, "put", key="jobs/report", value=step, guard=held["lock"])
            print("step", step, "with token", held["token"])
    finally:
        await call(nc, "release", lock=held["lock"])
        await nc.close()


asyncio.run(main())
