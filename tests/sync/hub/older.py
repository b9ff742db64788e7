#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""older.py LISTEN_PORT ETCD_PORT FROM TO : an etcd that gives itself another version of the same length."""
import asyncio
import sys

port, target = int(sys.argv[1]), int(sys.argv[2])
real, said = sys.argv[3].encode(), sys.argv[4].encode()


async def pump(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(65536):
        writer.write(data.replace(real, said))
        await writer.drain()
    writer.close()


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    there, here = await asyncio.open_connection("127.0.0.1", target)
    await asyncio.gather(pump(reader, here), pump(there, writer), return_exceptions=True)


async def main() -> None:
    async with await asyncio.start_server(serve, "127.0.0.1", port) as server:
        await server.serve_forever()


asyncio.run(main())
