#!/usr/bin/python3
"""Sends messages through both Redis layers of Django Channels. Each member of a group gets them once and in order.
usage: django_channels.py redis://HOST:PORT
"""
import asyncio
import sys

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer

from rounds import rounds


async def chat(kind):
    sender, *layers = (kind(hosts=[sys.argv[1]]) for _ in range(3))
    members = [(layer, await layer.new_channel()) for layer in layers]
    for layer, name in members:
        await layer.group_add('room', name)
        # A layer does not wait until its subscription is confirmed. It is once a later one has brought a message.
        later = await layer.new_channel()
        arrival = asyncio.create_task(layer.receive(later))
        while not arrival.done():
            await sender.send(later, {'type': 'hello'})
            await asyncio.wait([arrival], timeout=1)
    sent = 0
    for _ in rounds():
        messages = [{'type': 'chat', 'number': sent + n} for n in range(10)]
        sent += len(messages)
        for message in messages:
            await sender.group_send('room', message)
        for layer, name in members:
            assert [await asyncio.wait_for(layer.receive(name), 60) for _ in messages] == messages
    for layer in sender, *layers:
        await layer.flush()
    return sent


async def main():
    print(f'{sum(await asyncio.gather(chat(RedisChannelLayer), chat(RedisPubSubChannelLayer)))} messages: each arrived once')


asyncio.run(main())
