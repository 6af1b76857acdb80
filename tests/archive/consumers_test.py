#!/usr/bin/env python3
"""Durable consumers, with the verbs `consumer` and `follow` and over HTTP.

usage: consumers_test.py PROGRAM DECLARED_TABLES
"""
import base64
import concurrent.futures
import json
import re
import subprocess
import sys
import unittest

from archive_case import PATIENCE, QUICK, ArchiveCase, application, wait_until


def keys_of(events):
    return [event['key'] for event in events]


def content_of(events):
    return [{name: value for name, value in event.items() if name not in ('id', 'index', 'time_us')}
            for event in events]


class ConsumerCase(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.verb('consumer', 'create', 'reader', '--table', 't')

    def tearDown(self):
        self.served.close()

    def start(self):
        self.served, = self.cluster(application(), ['data'], *QUICK)

    def verb(self, *words):
        return self.ask(self.served, *words)

    def refused(self, status, verb, *words):
        done = self.program.attempt(verb, '-c', self.served.address, *words)
        self.assertEqual((done.returncode, done.stdout), (status, ''), done.stderr)
        return ' '.join(done.stderr.split())

    def follow(self, name='reader', *words):
        return [json.loads(line) for line in self.verb('follow', name, '--once', *words, '--', 'cat').splitlines()]

    def wait_for_status(self, pattern):
        wait_until(f'the status is like {pattern}', lambda: re.search(
            pattern, ' '.join(self.program.attempt('status', '-c', self.served.address).stdout.split())))

    def listed(self):
        return {one['name']: one for one in json.loads(self.verb('consumer', 'list', '--json'))}

    def http(self, expected, method, path, body='', token=None):
        bearer = [f'Authorization:Bearer {token.read_text().strip()}'] if token else []
        status, text, _ = self.served.http(method, path, body, *bearer)
        self.assertEqual(status, expected, f'{method} {path[:100]} {body[:100]}: {text}')
        return json.loads(text.encode('latin-1')) if text else None

    def page(self, query=''):
        return self.http(200, 'GET', f'/consumers/reader/events?{query}')

    def unread(self):
        """Returns all unread events as one page, and acknowledges nothing."""
        pages = [self.page()]
        while not pages[-1]['last']:
            pages.append(self.page(f'after={pages[-1]["position"]}'))
        return pages[-1] | {'events': [event for page in pages for event in page['events']]}

    def acknowledge(self, position, expected=204, token=None):
        self.http(expected, 'POST', f'/consumers/reader/acknowledge?position={position}', token=token)


class Verbs(ConsumerCase):
    def follow_into(self, path, *words):
        with open(path, 'ab') as output:
            process = self.enterContext(subprocess.Popen(
                [self.program.path, 'follow', 'reader', '-c', self.served.address, *words],
                env=self.program.environment, stdout=output, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_a_consumer_gets_its_tables_and_topics_from_its_creation_on(self):
        self.write(self.served, 'early')
        self.verb('consumer', 'create', 'reader', '--table', 't')
        self.verb('consumer', 'create', 'all')
        self.verb('consumer', 'create', 'news', '--topic', 'redis:messages')
        self.verb('put', 'other', 'key', 'value')
        self.verb('del', 't', 'early')
        with self.served.redis() as redis:
            redis.ask('PUBLISH', 'channel', 'hello')
        self.assertRegex(self.verb('consumer', 'list'), r'all .*everything\s+news .*topic redis:messages\s+reader ')
        self.assertGreaterEqual(self.listed()['reader']['behind'], 4)
        removal = {'operation': 'remove', 'table': 't', 'key': 'early'}
        self.assertEqual(content_of(self.follow()),
                         [removal | {'operation': 'put', 'value': 'value of early'}, removal])
        self.assertEqual(self.follow(), [])
        message, = content_of(self.follow('news'))
        self.assertEqual((message['operation'], message['topic']), ('notify', 'redis:messages'))
        self.assertIn('hello', message['message'])
        self.assertEqual(content_of(self.follow('all')),
                         [{'operation': 'put', 'table': 'other', 'key': 'key', 'value': 'value'}, removal, message])
        self.verb('consumer', 'remove', 'all')
        self.assertEqual(list(self.listed()), ['news', 'reader'])
        self.assertIn('no consumer named', self.refused(1, 'follow', 'all'))

    def test_wrong_words_change_nothing(self):
        for words in ([], ['make', 'x'], ['create'], ['list', 'x'], ['remove', 'reader', '--table', 't'],
                      ['create', 'x', '--json']):
            self.refused(64, 'consumer', *words)
        self.refused(64, 'follow')
        self.assertIn('1 to 64', self.refused(1, 'consumer', 'create', 'x' * 65))
        self.assertIn('other tables', self.refused(1, 'consumer', 'create', 'reader'))
        self.assertIn('no consumer named', self.refused(1, 'consumer', 'remove', 'x'))
        self.assertEqual([one['tables'] for one in self.listed().values()], [['t']])
        self.assertIn('--journal', self.refusal('consumer', 'create', 'x', '-c', self.member('plain').address))

    def test_events_that_were_not_written_whole_come_again(self):
        self.write(self.served, 'a', 'b')
        events, position = self.unread()['events'], self.listed()['reader']['index']
        self.assertEqual(keys_of(events), ['a', 'b'])
        for words in (['--once'], []):
            self.assertEqual(self.follow_into('/dev/full', *words).wait(PATIENCE), 74)
            self.assertEqual(self.listed()['reader']['index'], position)
        output, torn = self.files / 'events', json.dumps(events[0])[:30]
        output.write_text(torn)
        for warns in (True, False):
            process = self.follow_into(output, '--once')
            self.assertEqual((process.wait(PATIENCE), 'incomplete' in process.stderr.read()), (0, warns))
            first, *others = output.read_text().splitlines()
            self.assertEqual((first, list(map(json.loads, others))), (torn, events))

    def test_follow_outlasts_a_crash_of_its_member_and_ends_with_its_consumer(self):
        output = self.files / 'events'
        process = self.follow_into(output)
        self.write(self.served, 'a')
        wait_until('the event has come', lambda: 'value of a' in output.read_text())
        self.served.kill()
        self.served.start(application())
        self.served.wait()
        self.write(self.served, 'b')
        wait_until('the event has come', lambda: 'value of b' in output.read_text())
        self.verb('consumer', 'remove', 'reader')
        self.assertEqual(process.wait(PATIENCE), 1)
        self.assertEqual(keys_of(map(json.loads, output.read_text().splitlines())), ['a', 'b'])


class Http(ConsumerCase):
    def test_only_an_acknowledgement_moves_a_consumer_and_never_back(self):
        self.http(204, 'POST', '/batch', json.dumps([{'op': 'put', 'table': 't', 'key': key, 'value': ''}
                                                     for key in 'abc']))
        self.write(self.served, 'd', 'e')
        whole = self.unread()
        self.assertEqual(keys_of(whole['events']), list('abcde'))
        self.assertEqual(len({event['id'] for event in whole['events']}), 5)
        first = self.page('limit=2')
        self.assertEqual((first['events'], first['last']), (whole['events'][:3], False))
        second = self.page(f'limit=1&after={first["position"]}')
        self.assertEqual(second['events'], whole['events'][3:4])
        self.acknowledge(second['position'])
        self.acknowledge(first['position'])
        self.assertEqual(self.follow(), whole['events'][4:])
        self.assertEqual(self.page('wait=0.1')['events'], [])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.page, 'wait=300')
            self.verb('put', 'other', 'key', 'value')
            self.write(self.served, 'f')
            self.assertEqual(keys_of(waiting.result()['events']), ['f'])

    def test_any_bytes_arrive_unchanged(self):
        value = bytes(range(256))
        self.http(204, 'PUT', '/tables/t/%FF%00', value)
        self.http(204, 'PUT', '/tables/t/a%0A%22%00%5C', 'one\ntwo')
        self.http(204, 'DELETE', '/tables/t/%FF%00')
        events = self.unread()['events']
        self.assertEqual([(event['key'], event.get('value')) for event in events],
                         [({'base64': '/wA='}, {'base64': base64.b64encode(value).decode()}),
                          ('a\n"\0\\', 'one\ntwo'), ({'base64': '/wA='}, None)])
        self.assertEqual(self.follow(), events)

    def test_bad_requests_change_nothing(self):
        self.write(self.served, 'a')
        cluster = self.served.status()['cluster_id']
        position = self.unread()['position']
        requests = [(400, 'PUT', '/x', body) for body in (
            '{', '[]', 'null', '{"table":["t"]}', '{"tables":"t"}', '{"tables":[1]}', '{"tables":[["t"]]}',
            '{"topics":[{"a":"b"}]}', '{"tables":[""]}', '{"tables":["flotilla:consumers"]}', b'{"tables":["\xff"]}',
            '{"tables":' + '[' * 20000 + ']' * 20000 + '}')]
        requests += [(413, 'PUT', '/x', json.dumps({'tables': ['t' * 70000]}))]
        requests += [(400, 'PUT', path) for path in ('/reader', '/a%20b', '/%FF', '/' + 'x' * 65, '/x?table=t')]
        requests += [(400, 'GET', f'/reader/events?{query}') for query in (
            'limit=0', 'limit=-1', 'limit=x', f'limit={2**64}', 'wait=301', 'wait=-1', 'wait=x', f'wait={2**63}',
            f'position={position}')]
        for status, wrong in ((400, '5'), (400, cluster), (400, f'{position}x'), (400, f'{cluster}-1000000'),
                              (400, f'{cluster}-{2**64 - 1}'), (400, f'{cluster}--1'), (409, '1' * 32 + '-5')):
            requests += [(status, 'GET', f'/reader/events?after={wrong}'),
                         (status, 'POST', f'/reader/acknowledge?position={wrong}')]
        requests += [(400, 'POST', '/reader/acknowledge'), (400, 'POST', '/reader/acknowledge?position='),
                     (400, 'GET', '?limit=1'), (400, 'DELETE', '/reader?force'), (404, 'DELETE', '/x'),
                     (404, 'GET', '/x/events'), (404, 'POST', f'/x/acknowledge?position={position}'),
                     (404, 'GET', '/reader/other'), (405, 'DELETE', ''), (405, 'POST', '/reader'),
                     (405, 'DELETE', '/reader/events'), (405, 'GET', f'/reader/acknowledge?position={position}')]
        for status, method, path, *body in requests:
            with self.subTest(method=method, path=path):
                self.assertTrue(self.http(status, method, f'/consumers{path}', *body)['error'])
        for method, path in (('PUT', '/'), ('DELETE', '/'), ('GET', '//events'),
                             ('POST', f'//acknowledge?position={position}')):
            with self.subTest(method=method, path=path):
                self.assertIn(self.served.http(method, f'/consumers{path}')[0], (400, 404, 405))
        self.assertEqual([one['name'] for one in self.http(200, 'GET', '/consumers')], ['reader'])
        self.assertEqual(keys_of(self.follow()), ['a'])

    def token(self, name, *rights):
        file = self.files / f'{name}.token'
        file.write_text(self.verb('token', 'create', name, *rights))
        return file

    def test_a_token_needs_the_consumer_and_all_that_it_gets(self):
        self.http(204, 'PUT', '/consumers/all')
        self.http(204, 'PUT', '/consumers/both', '{"tables": ["t"], "topics": ["mail"]}')
        self.write(self.served, 'a')
        position = self.unread()['position']
        for number, (name, rights) in enumerate((
                ('reader', '--read t'), ('reader', '--write consumer:reader'), ('reader', '--administer'),
                ('reader', '--read t --read consumer:reader'), ('reader', '--read t --write consumer:both'),
                ('both', '--read t --write consumer:both'), ('all', '--read * --write consumer:all'),
                ('all', '--administer --read t --write consumer:all'))):
            with self.subTest(name=name, rights=rights):
                token = self.token(f'weak{number}', *rights.split())
                self.http(403, 'GET', f'/consumers/{name}/events', token=token)
                self.http(403, 'POST', f'/consumers/{name}/acknowledge?position={position}', token=token)
                self.refused(1, 'follow', name, '--once', '--token', token)
        for name, rights in (('all', '--read * --administer'), ('both', '--read t --read mail'),
                             ('reader', '--read t')):
            token = self.token(name, '--write', f'consumer:{name}', *rights.split())
            self.http(200, 'GET', f'/consumers/{name}/events', token=token)
            self.assertEqual(keys_of(self.follow(name, '--token', token)), ['a'])
        self.acknowledge(position, token=token)
        for words in (['list'], ['create', 'x'], ['remove', 'reader']):
            self.refused(1, 'consumer', *words, '--token', token)
        for status, method, path in ((200, 'GET', ''), (204, 'PUT', '/x'), (204, 'DELETE', '/both')):
            self.http(403, method, f'/consumers{path}', token=token)
            self.http(status, method, f'/consumers{path}', token=self.files / 'all.token')
        self.assertEqual(list(self.listed()), ['all', 'reader', 'x'])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.http, 401, 'GET', '/consumers/reader/events?wait=300', token=token)
            self.verb('token', 'revoke', 'reader')
            self.write(self.served, 'secret')
            waiting.result()


class Away(ConsumerCase):
    def migrate_to(self, version):
        self.restart(self.served, application(version))
        self.verb('migrate')

    def save(self, key):
        """Returns the event that this causes."""
        user = {'email': f'mail{key}', 'city': 'Oslo', 'tags': ['tag']}
        self.call(self.served, 'save', key, user)
        return {'operation': 'put', 'table': 'users', 'typed': True, 'key': key, 'value': user}

    def erase(self, key):
        self.call(self.served, 'erase', key)
        return {'operation': 'remove', 'table': 'users', 'typed': True, 'key': key}

    def test_each_row_has_the_layout_of_its_time(self):
        self.verb('migrate')
        self.verb('consumer', 'create', 'all')
        old = [self.save(1), self.save(2)]
        self.migrate_to('layout')
        new = [event | {'value': event['value'] | {'rank': 0}} for event in [*old, self.save(3)]]
        expected = [*old, *new, self.erase(1)]
        self.assertEqual(content_of(self.follow('all')), expected)

    def test_indexes_cause_no_events_while_they_are_built_used_or_dropped(self):
        self.verb('consumer', 'create', 'all')
        self.verb('migrate')
        expected = [self.save(1), self.save(2)]
        for key, version, status in ((3, 'indexes', 200), (4, 'dropped', 400)):
            self.migrate_to(version)
            self.http(status, 'GET', '/tables/users?typed&index=by_email')
            expected += [self.save(key), self.erase(key - 2)]
        self.assertEqual(content_of(self.follow('all')), expected)

    def restore_to(self, index):
        cluster = self.served.status()['cluster_id']
        self.served.close()
        self.restore(self.served.archive, '--cluster-id', cluster, '--index', index, name='data')
        self.start_restored()

    def start_restored(self):
        self.start()
        self.http(409, 'GET', '/consumers/reader/events')
        self.verb('consumer', 'reset', 'reader')

    def test_restores_keep_unread_events_and_drop_the_abandoned_future(self):
        self.write(self.served, 'read')
        self.follow()
        self.write(self.served, 'a', 'b', *(f'abandoned{number}' for number in range(20)))
        before = self.unread()
        self.acknowledge(before['position'])
        self.restore_to(before['events'][1]['index'])
        self.write(self.served, 'c', 'abandoned')
        events = self.unread()['events']
        self.assertEqual(keys_of(events), ['a', 'b', 'c', 'abandoned'])
        self.assertEqual(events[:2], before['events'][:2])
        self.assertNotIn(events[2]['id'], [event['id'] for event in before['events']])
        self.http(409, 'GET', f'/consumers/reader/events?after={before["position"]}')
        self.acknowledge(before['position'], 409)
        self.restore_to(events[2]['index'])
        self.write(self.served, 'd')
        self.assertEqual(keys_of(self.follow()), list('abcd'))

    def test_a_second_restore_of_the_first_cluster_has_no_events_of_the_second(self):
        self.write(self.served, 'a', *(f'kept{number}' for number in range(10)))
        events = self.unread()['events']
        self.restore_to(events[0]['index'])
        second = self.served.status()['cluster_id']
        self.write(self.served, *(f'abandoned{number}' for number in range(20)))
        self.served.close()
        first, = {folder.name for folder in self.served.archive.iterdir()} - {second}
        self.restore(self.served.archive, '--cluster-id', first, name='data')
        self.start_restored()
        self.assertEqual(self.follow(), events)

    def test_a_member_with_consumers_ends_its_journal_only_on_purpose(self):
        member = self.served
        for end, key in (member.kill, 'a'), (member.close, 'b'):
            self.write(member, key)
            end()
            done = application().attempt('serve', member.directory, '--listen', member.address)
            self.assertIn('the consumer reader can lose events', ' '.join(done.stderr.split()))
            member.start(application())
            member.wait()
        self.assertEqual(keys_of(self.follow()), ['a', 'b'])
        (member.directory / 'journaled').unlink()
        member.options = ()
        self.restart(member, application())
        self.wait_for_status('degraded.*no member that answers writes a journal')
        self.verb('consumer', 'remove', 'reader')
        self.wait_for_status('^healthy')

    def test_lost_events_fail_the_read_until_their_files_are_back(self):
        self.write(self.served, 'a')
        old = self.served.archive / self.served.status()['cluster_id']
        self.served.close()
        self.restore(self.served.archive, name='data')
        elsewhere = old.rename(self.files / 'elsewhere')
        self.start_restored()
        self.write(self.served, 'b')
        self.http(410, 'GET', '/consumers/reader/events')
        self.assertIn('Nothing was skipped', self.refused(1, 'follow', 'reader'))
        self.wait_for_status('degraded.*the consumer reader cannot go on')
        elsewhere.rename(old)
        self.assertEqual(keys_of(self.follow()), ['a', 'b'])


unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
