#!/usr/bin/env python3
"""Both remote clients with one member. usage: calls_test.py AUCTION DECLARED_TABLES"""
import asyncio
import dataclasses
import itertools
import math
import pathlib
import pickle
import re
import ssl
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import flotilla
from flotilla import aio
from flotilla.remote import Change, Client, Denied, Error, OutcomeUnknown, Unavailable
from remote_case import PATIENCE, OnLoop, RemoteCase, aio_client, auction, main, program, shop, wait_until


@dataclasses.dataclass
class Place:
    floor: int
    room: str


def user(number, city='Oslo'):
    return {'email': f'{number:03}', 'city': city, 'tags': []}


class Blocking(RemoteCase):
    def test_a_holder_learns_what_becomes_of_its_lease(self):
        leases = program.Program(sys.argv[2], {'VERSION': 'leases'})
        member = self.serve(leases)
        client, told = self.client(member), []
        kept = client.keep_alive(client.call('grant', 3), told.append)
        self.assertEqual(told[0], 'held')
        self.raised(TypeError, client.keep_alive, kept.id, asyncio.sleep)
        member.kill()
        wait_until('the lease may be lost', lambda: told[-1] == 'uncertain')
        self.assertFalse(kept.is_held)
        member.start(leases)
        wait_until('it is held again', lambda: told[-1] == 'held')
        self.assertTrue(client.call('revoke', kept.id))
        wait_until('it has ended', lambda: told[-1] == 'ended')
        self.assertEqual(self.raised(Error, client.keep_alive, kept.id).code, 'not_found')
        other = client.keep_alive(client.call('grant', 3600))
        OnLoop(other).release() if isinstance(client, OnLoop) else other.release()
        wait_until('its call has run', lambda: client.get('expired', str(other.id)) == b'yes')
        self.assertGreater(getattr(client, 'target', client).index, 3)

    def test_values_arrive_as_they_are_or_are_refused(self):
        client = self.client(self.serve(shop()))
        thing = {'weight': 0.5, 'price': 0.1, 'serial': 2**64 - 1, 'labels': {-7: b'\xff\0'}, 'flags': {'ä': True},
                 'origin': [1, Place(3, '12')], 'part': {'name': '[1]', 'parts': []}, 'note': 'null'}
        self.assertIsNone(client.call('store', Place(1, '007'), thing))
        stored = {**thing, 'origin': [1, {'floor': 3, 'room': '12'}]}
        self.assertEqual(client.query('thing_at', {'floor': 1, 'room': '007'}), stored)
        self.assertEqual(client.get('things', Place(1, '007'), consistency='local'), stored)
        self.assertEqual([row.value for row in client.rows('things', key=1)], [stored])
        self.assertIsNone(client.get('things', (1, '7')))
        endless = []
        endless.append(endless)
        for wrong in 2**64, {'base64': 'AA=='}, {1: 'a', '1': 'b'}, endless:
            self.raised(ValueError, client.call, 'store', Place(1, ''), {**thing, 'price': wrong})
        for wrong in object(), {None: 1}, Place:
            self.raised(TypeError, client.call, 'store', wrong)
        for word in '', '007', '["a"]', '"', 'a/b?c=d&e +%', '..', '\U0001f6a2\n':
            client.call('define', word, word + '!')
            self.assertEqual(client.get('words', word), word + '!')
        error = self.raised(Error, client.call, 'buy', 7)
        self.assertEqual((error.code, error.name, error.data), ('command_failed', 'sold_out', [7, 'a "quoted" ]']))
        self.assertEqual(self.raised(Error, client.query, 'missing').code, 'unknown_command')
        self.assertEqual(self.raised(Error, next, client.live('missing')).code, 'unknown_command')

    def test_rows_come_in_pages(self):
        client = self.client(self.serve(shop()))
        client.call('fill', 35)
        self.assertEqual([key for key, _ in client.rows('users', start=3, stop=33, page_size=7)], list(range(3, 33)))
        found = client.rows('users', index='by_city', key='city3', reverse=True, page_size=3)
        self.assertEqual([row.value['email'] for row in found], ['mail33', 'mail23', 'mail13', 'mail3'])
        pairs = [(b'a', b''), (b'a\0', b'1'), (b'a/b', bytes(range(256)) * 4000), (b'a\xff', b'\xff'), (b'b', b'2')]
        for key, value in pairs:
            client.put('a plain/table', key, value)
            self.assertEqual(client.get('a plain/table', key), value)
        self.assertEqual(list(client.rows('a plain/table', page_size=1)), pairs)
        self.assertEqual(list(client.rows('a plain/table', prefix='a', reverse=True, page_size=3)), pairs[3::-1])
        self.assertEqual([client.remove('a plain/table', 'b') for _ in range(2)], [True, False])
        self.assertIsNone(client.get('a plain/table', 'b', typed=False))
        self.assertEqual(self.raised(Error, client.put, 'users', 'k', 'v').code, 'invalid_argument')
        self.assertEqual(self.raised(Error, client.put, 't', 'k', bytes(9 << 20)).status, 413)

    def test_a_token_has_its_name_and_only_its_rights(self):
        member = self.serve(shop())
        requests = []
        relay = self.relay(member, lambda request, piece: (requests.append(request) or piece, True))
        token = member.run('token', 'create', 'alice', '--query', 'caller', '--read', 'users')
        client = self.client(relay, relay, token=token)
        self.assertEqual(client.query('caller'), 'alice')
        self.assertEqual(self.raised(Denied, client.call, 'fill', 1).status, 403)
        # A refusal is not repeated. The asyncio client sends the call over its socket.
        posted = sum(b'/commands/fill' in request for request in requests)
        self.assertEqual(posted, 0 if isinstance(self, Asyncio) else 1)
        self.assertEqual(self.raised(Denied, client.get, 'things', (1, 'a')).status, 403)
        live, watch = client.live('caller'), client.watch('users')
        self.assertEqual([next(live).value, next(watch).kind, next(watch).kind], ['alice', 'reset', 'complete'])
        member.run('token', 'revoke', 'alice')
        for stream in live, watch:
            self.assertEqual(self.raised(Denied, next, stream).status, 401)
            self.assertEqual(list(stream), [])

    def test_a_write_whose_answer_is_lost_takes_effect_once_and_no_refusal_hides_it(self):
        member = self.serve(auction())
        token = member.run('token', 'create', 'alice', '--command', 'open_lot')
        losing = self.relay(member, lambda *_: (b'', False))
        self.assertEqual(self.client(losing, member).call('open_lot', ('vase', 1)), 1)
        self.assertEqual(self.raised(Error, self.client(losing, member).call, 'bid', (1, 1)).name, 'too_low')
        proxy = self.relay(member, lambda *_: (b'HTTP/1.1 503 Gone\r\n\r\n{"error":"reset"}', False))
        refusing = self.relay(member, lambda *_: (b'HTTP/1.1 400 Bad\r\n\r\n{"error":"too new"}', False))
        lost = self.raised(OutcomeUnknown, self.client(proxy, refusing).call, 'open_lot', ('lamp', 1))
        lost = pickle.loads(pickle.dumps(lost))
        self.assertRegex(lost.request_id, r'^flotilla\.[0-9a-f]{32}\.1$')  # the first call of a session
        self.assertEqual(self.client(member).call('open_lot', ('lamp', 1), request_id=lost.request_id), 2)

        def revoke_instead_of_result(_, piece):
            if b'"result"' not in piece:  # such as the handshake of a socket
                return piece, True
            member.run('token', 'revoke', 'alice')
            return b'', False

        client = self.client(self.relay(member, revoke_instead_of_result), member, token=token)
        lost = self.raised(OutcomeUnknown, client.call, 'open_lot', ('desk', 1), request_id='desk ä')
        self.assertEqual((lost.request_id, type(lost.__cause__)), ('desk ä', Denied))
        client = self.client(member)
        self.assertEqual([lot['title'] for lot in client.query('board')], ['vase', 'lamp', 'desk'])
        member.kill()  # the connection that the client has kept must not count as an attempt
        self.raised(Unavailable, client.call, 'open_lot', ('rug', 1), timeout=0.1)

    def test_a_slow_answer_is_awaited_while_its_member_is_ready(self):
        probes, queries = threading.Semaphore(0), []

        def delay(request, piece):
            if b'/readyz' in request:
                probes.release()
            else:
                queries.append([probes.acquire(timeout=PATIENCE) for _ in range(2)])
            return piece, True

        # Many addresses make the client impatient.
        self.assertEqual(self.client(*[self.relay(self.serve(auction()), delay)] * 50).query('board'), [])
        self.assertEqual(queries[0], [True, True])

    def test_streams_that_are_cut_repeat_nothing(self):
        member = self.serve(shop())
        direct = self.client(member)
        direct.call('save', 100, user(100))

        def cut(request, piece):
            if (end := piece.find(b'event: put\ndata: {"key":2,')) >= 0:
                return piece[:end], False  # in the middle of a command
            return piece, b'event: result' not in piece

        watch = self.client(self.relay(member, cut), member).watch('users')
        self.assertEqual(list(itertools.islice(watch, 3)),
                         [Change('reset'), Change('put', 100, user(100)), Change('complete')])
        direct.call('fill', 4)
        direct.call('erase', 1)
        self.assertEqual([(change.kind, change.key) for change in itertools.islice(watch, 5)],
                         [('put', 0), ('put', 1), ('put', 2), ('put', 3), ('remove', 1)])

        resumed = []

        def move(request, piece):
            if b'event: result' in piece and not resumed:
                resumed.append(request)
                direct.call('save', 100, user(100, 'Rome'))
            return piece, True

        live = self.client(self.relay(member, cut), self.relay(member, move)).live('users_in', 'Oslo')
        first = next(live)
        self.assertEqual([first.value.pop(), next(live).value], [user(100), []])
        self.assertIn(b'Last-Event-ID: %d\r\n' % first.index, resumed[0])
        direct.call('save', 7, {**user(7), 'tags': ['x' * 500] * 8500})
        self.assertIn('over the limit', str(self.raised(Error, next, live)))
        direct.call('erase', 7)
        self.assertEqual(next(live).value, [])
        with ThreadPoolExecutor() as pool:
            rest = pool.submit(list, live)
            direct.query('caller')
            live.close()
            self.assertEqual(rest.result(PATIENCE), [])

    def test_https_checks_the_certificate_and_a_redirect_is_not_followed(self):
        certificate, key = self.files / 'certificate', self.files / 'key'
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=member', '-addext',
                        'subjectAltName=IP:127.0.0.1', '-out', certificate, '-keyout', key], check=True,
                       capture_output=True)
        member = self.start(shop(), 'data', '--certificate', certificate, '--key', key)
        client = self.client(member, tls=ssl.create_default_context(cafile=certificate))
        client.put('t', 'k', bytes(1 << 20))
        self.assertEqual([len(client.get('t', 'k')), next(client.live('caller')).value], [1 << 20, ''])
        moved = f'HTTP/1.1 307 Moved\r\nLocation: http://{member.address}/queries/caller\r\n\r\n'.encode()
        redirecting = self.relay(member, lambda *_: (moved, False))
        untrusting = self.client(f'https://{member.address}', redirecting)
        self.assertEqual(self.raised(Error, untrusting.query, 'caller').status, 307)


class Asyncio(Blocking):
    kind = aio_client

    def test_many_tasks_need_no_threads_and_may_be_cancelled(self):
        member = self.serve(shop())

        async def work():
            async with aio.Client(member.address, timeout=PATIENCE) as client:
                async def save(number):
                    await client.call('save', number, user(number, str(number)))
                    self.assertEqual(await client.query('users_in', str(number)), [user(number, str(number))])

                threads = set(threading.enumerate())
                live = client.live('users_in', '299')
                self.assertEqual((await anext(live)).value, [])
                for turns in range(200):
                    tasks = [asyncio.create_task(client.query('caller')), asyncio.ensure_future(anext(live))]
                    for _ in range(turns % 20):
                        await asyncio.sleep(0)
                    for task in tasks:
                        task.cancel()
                await asyncio.gather(*map(save, range(300)))
                self.assertEqual((await anext(live)).value, [user(299, '299')])
                self.assertLessEqual(set(threading.enumerate()), threads)
            self.assertEqual([answer async for answer in live], [])
            self.assertEqual(len(asyncio.all_tasks()), 1)

        asyncio.run(work())


class Package(RemoteCase):
    def test_only_a_member_needs_the_library(self):
        self.assertIn('FLOTILLA_LIBRARY', str(self.raised(ImportError, getattr, flotilla, 'DB')))

    def test_wrong_options_are_refused_at_once(self):
        for addresses in [], '', 'localhost', 'localhost:x', 'ftp://localhost:1', 'localhost:1/a', 'a:b@localhost:1':
            self.raised(ValueError, Client, addresses)
        for options in {'token': ''}, {'token': 'a\r\nb: c'}, {'timeout': math.nan}, {'timeout': 0}:
            self.raised(ValueError, Client, '127.0.0.1:1', **options)
        self.raised(ValueError, Client, 'http://127.0.0.1:1', tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        self.raised(ValueError, Client('127.0.0.1:1').call, 'noop', request_id='a\nb')
        self.raised(ValueError, Client('127.0.0.1:1').query, 'caller', consistency='strong')

    def test_the_code_in_the_documentation_runs(self):
        member = self.serve(auction())
        token = member.run('token', 'create', 'alice', '--command', '*', '--query', '*', '--read', '*')
        (self.files / 'alice.token').write_text(token)
        page = (pathlib.Path(__file__).resolve().parents[3] / 'docs/python.md').read_text()
        blocks = re.findall(r'```python\n(.*?)```', page.split('## Remote clients')[1], re.DOTALL)
        self.assertTrue(blocks)
        code = re.sub(r'127\.0\.0\.1:748\d', member.address, ''.join(blocks))
        ran = subprocess.run([sys.executable, '-X', 'dev', '-c', code], cwd=self.files, timeout=PATIENCE,
                             capture_output=True, text=True)
        self.assertEqual((ran.returncode, ran.stderr), (0, ''))


if __name__ == '__main__':
    main()
