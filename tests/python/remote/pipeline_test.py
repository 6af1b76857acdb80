#!/usr/bin/env python3
"""The sessions of both clients, and the socket of flotilla.aio. usage: pipeline_test.py AUCTION DECLARED_TABLES"""
import asyncio
import json
import signal
import time
from unittest import mock

from flotilla import aio
from flotilla.remote import Client, Error, OutcomeUnknown
from remote_case import PATIENCE, RemoteCase, aio_client, auction, main, wait_until

TOKEN = 'the-token-of-these-members'


class Pipelines(RemoteCase):
    def cluster(self, count):
        (self.files / 'token').write_text(TOKEN)
        options = ['--election-timeout', '300', '--http-token', self.files / 'token']
        members = [self.start(auction(), 'first', *options)]
        members[0].wait()
        members += [self.start(auction(), str(at), '--join', members[0].address, *options) for at in range(1, count)]

        def all_vote():
            status = json.loads(members[0].http('GET', '/status', '', f'Authorization:Bearer {TOKEN}')[1])
            return [one['voter'] for one in status['members']] == [True] * count

        wait_until('all vote', all_vote)
        members[0].run('migrate')
        return members

    def prices(self, members, title):
        """Each lot gets the next key, so the prices show in which order, and how often, the calls have run."""
        rows = self.client(*members, token=TOKEN).rows('lots')
        return [row.value['price'] for row in rows if row.value['title'] == title]

    def test_calls_keep_their_order_while_their_member_dies_or_freezes(self):
        members = self.cluster(3)

        async def call_all(title, order):
            async with aio.Client([one.address for one in order], TOKEN, PATIENCE) as client:
                calls = [asyncio.ensure_future(client.call('open_lot', (title, price))) for price in range(1500)]
                await calls[20]
                order[0].process.send_signal(signal.SIGKILL if title == 'dies' else signal.SIGSTOP)
                await asyncio.gather(*calls)

        asyncio.run(call_all('freezes', members))
        members[0].process.send_signal(signal.SIGCONT)  # it now reads the calls that the client has given up
        members[0].wait()
        asyncio.run(call_all('dies', members[::-1]))
        for title in 'freezes', 'dies':
            self.assertEqual(self.prices(members[:2], title), list(range(1500)))

    def test_a_refusal_or_a_large_call_holds_up_no_later_one(self):
        members = self.cluster(1)

        async def call_all():
            async with aio.Client(members[0].address, TOKEN, PATIENCE) as client:
                return await asyncio.gather(
                    client.call('open_lot', ('mixed', 0)), client.call('open_lot', ('mixed', -1)),
                    client.call('open_lot', {'wrong': 1}), client.call('unknown'),
                    client.call('open_lot', ('mixed', 1), request_id='mine'),
                    client.call('open_lot', ('too large for a socket' * 5000, 0)),
                    client.call('open_lot', ('mixed', 1), request_id='mine'), client.call('open_lot', ('mixed', 2)),
                    return_exceptions=True)

        results = asyncio.run(call_all())
        self.assertEqual([one.status if isinstance(one, Error) else None for one in results],
                         [None, 422, 400, 404, None, 422, None, None])
        self.assertEqual(self.prices(members, 'mixed'), [0, 1, 2])

    def test_the_id_of_an_unknown_outcome_repeats_the_call_from_another_client(self):
        [member] = self.cluster(1)
        for kind in Client, aio_client:
            title = kind.__name__
            client = self.client(member, kind=kind, token=TOKEN)
            client.call('open_lot', (title, 0))
            member.process.send_signal(signal.SIGSTOP)
            unknown = self.raised(OutcomeUnknown, client.call, 'open_lot', (title, 1), timeout=0.5)
            member.process.send_signal(signal.SIGCONT)
            client.call('open_lot', (title, 2))
            others = [self.client(member, kind=other, token=TOKEN) for other in (Client, aio_client)]
            keys = {other.call('open_lot', (title, 1), request_id=unknown.request_id) for other in others}
            self.assertEqual([len(keys), sorted(self.prices([member], title))], [1, [0, 1, 2]])
        expired = self.raised(Error, client.call, 'open_lot', ('late', 0), request_id=f'flotilla.{0:032}.1')
        self.assertIn('no longer knows', str(expired))

    def test_a_wrong_clock_is_corrected(self):
        members = self.cluster(1)
        for price, (kind, days) in enumerate([(Client, -3), (Client, 400), (aio_client, -3), (aio_client, 400)]):
            with mock.patch('time.time', return_value=time.time() + days * 86400):
                self.client(*members, kind=kind, token=TOKEN).call('open_lot', ('clock', price))
        self.assertEqual(self.prices(members, 'clock'), [0, 1, 2, 3])

    def test_calls_use_http_if_the_member_takes_no_socket(self):
        [member] = self.cluster(1)
        refusal = b'HTTP/1.1 400 No sockets here\r\nContent-Length: 0\r\n\r\n', False
        proxy = self.relay(member, lambda request, piece: refusal if b'GET /live' in request else (piece, True))

        async def call_all():
            async with aio.Client(proxy.address, TOKEN, PATIENCE) as client:
                return await asyncio.gather(*(client.call('open_lot', ('plain', price)) for price in range(200)))

        self.assertEqual(len(set(asyncio.run(call_all()))), 200)


if __name__ == '__main__':
    main()
