"""The Coterie side of queues.py: adds jobs, works them off, and prints how long each took. Its argument is the load, as JSON."""

import asyncio
import json
import math
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "python"))

import coterie.asyncio  # noqa: E402


async def add(queue: coterie.asyncio.Queue, jobs: int, load: dict[str, int]) -> None:
    payload = b"x" * load["payload_bytes"]
    if load["batch"] > 1:
        for left in range(jobs, 0, -load["batch"]):
            await queue.put_many([payload] * min(left, load["batch"]))
        return
    turns = iter(range(jobs))

    async def produce() -> None:
        for _ in turns:
            await queue.put(payload)

    await asyncio.gather(*(produce() for _ in range(load["concurrency"])))


async def handle(job: coterie.asyncio.Job) -> bytes:
    return b"ok"


async def measure(queue: coterie.asyncio.Queue, jobs: int, load: dict[str, int]) -> dict[str, float]:
    await queue.configure(max_results=load["results"], attempts=5)
    start = time.monotonic()
    await add(queue, jobs, load)
    added = time.monotonic()
    await coterie.asyncio.Worker(queue, handle, concurrency=load["concurrency"], prefetch=load["prefetch"]).run(until_empty=True)
    end = time.monotonic()
    state = await queue.inspect()
    return {"add_s": added - start, "work_s": end - added, "left": state.waiting + state.delayed + state.running + state.dead, "results": state.done}


async def main(load: dict[str, int]) -> None:
    async with coterie.asyncio.Client(f"127.0.0.1:{load['port']}") as client:
        await measure(coterie.asyncio.Queue(client, "warm-up"), math.ceil(load["jobs"] / 4), load)
        print(json.dumps(await measure(coterie.asyncio.Queue(client, "measured"), load["jobs"], load)))


if __name__ == "__main__":
    asyncio.run(main(json.loads(sys.argv[1])))
