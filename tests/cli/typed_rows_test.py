#!/usr/bin/env python3
"""The rows of recorded tables as JSON, in the program and over HTTP.

usage: typed_rows_test.py PROGRAM DECLARED_TABLES
"""
import base64
import http.client
import itertools
import json
import subprocess
import sys
import unittest
import urllib.parse

from schema_case import USERS, SchemaCase, application

THING = [0.1, 2.5, 2**64 - 1, {'-7': 'x'}, {'on': True}, [1, [3, 'hall']], ['top', [['inner', []]]]]
SHOWN = {'weight': 0.1, 'price': 2.5, 'serial': str(2**64 - 1), 'labels': {'-7': 'x'}, 'flags': {'on': True},
         'origin': [1, {'floor': 3, 'room': 'hall'}],
         'part': {'name': 'top', 'parts': [{'name': 'inner', 'parts': []}]}, 'note': None}


def user(number, **more):
    return {'email': f'mail{number}', 'city': f'city{number % 10}', 'tags': [f'tag{number}'], **more}


def as_bytes(data):
    return {'base64': base64.b64encode(data).decode()}


def parsed(text):
    def refuse(word):
        raise ValueError(f'{word} is no JSON')
    return json.loads(text.encode('latin-1'), parse_constant=refuse)


class TypedRows(SchemaCase):
    def page(self, member, table, **parameters):
        status, body, _ = member.http('GET', f'/tables/{table}?typed&{urllib.parse.urlencode(parameters)}')
        self.assertEqual(status, 200, body)
        return parsed(body)

    def rows(self, member, table, key=None, index=None):
        """Returns the rows that both `ls` and HTTP select."""
        words = ['--index', index] if index else []
        listed = self.ask(member, 'ls', '--json', *words, '--', table, *([] if key is None else [key]))
        wanted = {name: value for name, value in (('key', key), ('index', index)) if value is not None}
        rows = self.page(member, table, **wanted)['rows']
        self.assertEqual([parsed(line) for line in listed.split('\n')[:-1]], rows)
        return rows

    def keys_of(self, *selection, **named):
        return [row['key'] for row in self.rows(*selection, **named)]

    def test_rows_have_the_names_of_their_fields(self):
        member = self.filled()
        self.call(member, 'store', [1, 'a'], THING)
        row = {'key': {'floor': 1, 'room': 'a'}, 'value': SHOWN}
        self.assertEqual(self.rows(member, 'things'), [row])
        self.assertEqual(parsed(member.http('GET', '/tables/things/[1,"a"]?typed')[1]), row)
        self.assertEqual(parsed(self.ask(member, 'get', 'things', '{"room": "a", "floor": 1}')), SHOWN)
        self.assertEqual(self.ask(member, 'ls', 'users', '7'), '7  {"email":"mail7","city":"city7","tags":["tag7"]}\n')
        self.assertEqual(member.http('GET', '/tables/users/-1?typed')[0], 404)
        self.assertIn('has no key', self.refusal('get', '-c', member.address, 'users', '5000'))

    def test_what_json_cannot_carry_is_given_as_bytes(self):
        member = self.filled()
        self.call(member, 'store', [1, as_bytes(b'\xff\0')], THING + ['priceless'])
        self.call(member, 'store', [2, '\u00fc\x1b\u009b"'], THING + [as_bytes(b'\xfe')])
        first, second = self.rows(member, 'things')
        self.assertEqual(first['key']['room'], as_bytes(b'\xff\0'))
        self.assertEqual(first['value']['price'], 'Infinity')
        self.assertEqual((second['key']['room'], second['value']['note']), ('\u00fc\x1b\u009b"', as_bytes(b'\xfe')))
        self.assertNotRegex(self.ask(member, 'ls', 'things'), '[\x1b\x9b]')
        for row in first, second:
            self.assertEqual(self.rows(member, 'things', json.dumps(row['key'])), [row])

    def test_text_stays_text(self):
        member = self.filled('indexes')
        for word in '', '12', '123', '[1]', 'null':
            self.call(member, 'define', word, '4.50')
        self.assertEqual(self.keys_of(member, 'words'), ['', '12', '123', '[1]', 'null'])
        for word in '', '12', '[1]', 'null':
            self.assertEqual(self.ask(member, 'get', 'words', word), '4.50\n')
            self.assertEqual(self.page(member, 'words', key=word)['rows'], [{'key': word, 'value': '4.50'}])
        self.assertEqual(self.ask(member, 'ls', 'words', '1'), '"12"  "4.50"\n"123"  "4.50"\n')
        self.assertEqual(len(self.page(member, 'words', prefix='1')['rows']), 2)
        self.call(member, 'save', -5, ['007', '', []])
        self.assertEqual(self.keys_of(member, 'users', '007', 'by_email'), [-5])
        self.assertEqual(self.keys_of(member, 'users', '', 'by_city'), [-5])

    def test_rows_are_selected_by_the_first_parts_of_a_key_or_by_an_index(self):
        member = self.filled('indexes')
        for place in [1, 'a'], [1, 'ab'], [2, 'a'], [255, 'z']:
            self.call(member, 'store', place, THING)
        cases = {'1': ['a', 'ab'], '[1]': ['a', 'ab'], '{"floor":255}': ['z'], '[1,"a"]': ['a'], '3': []}
        for key, rooms in cases.items():
            self.assertEqual([found['room'] for found in self.keys_of(member, 'things', key)], rooms)
        self.assertEqual(self.keys_of(member, 'users', 'city3', 'by_city'), list(range(3, USERS, 10)))
        self.assertEqual(self.rows(member, 'users', 'mail4', 'by_email'), [{'key': 4, 'value': user(4)}])
        self.assertEqual(self.keys_of(member, 'users', 'tag4', 'by_tag'), [4])
        self.assertEqual([row['key'] for row in self.page(member, 'users', **{'from': -3, 'to': 2})['rows']], [0, 1])

    def test_pages_continue_in_both_directions(self):
        member = self.filled('indexes')
        for reverse in False, True:
            found, more = [], {}
            while True:
                page = self.page(member, 'users', index='by_city', key='city3', limit=30, reverse=int(reverse), **more)
                found += [row['key'] for row in page['rows']]
                if not page['more']:
                    break
                more = {'next': page['next']}
            self.assertEqual(found, sorted(range(3, USERS, 10), reverse=reverse))
            self.assertEqual(member.http('GET', f"/tables/users?typed&next={more['next']}")[0], 400)

    def listed(self, member, target):
        status, body, _ = member.http('GET', f'/tables/{target}')
        self.assertEqual(status, 200, body)
        return parsed(body)

    def test_pages_from_either_end_have_each_row_once_and_lead_back(self):
        member = self.filled('indexes')
        pairs = [f'{key},{value}\n' for key in ('a', 'ab', 'b' * 511, 'c') for value in ('1', '11', '2' * 511, '3')]
        (self.files / 'tags.csv').write_text('key,value\n' + ''.join(pairs))
        self.ask(member, 'import', '--duplicates', 'tags', self.files / 'tags.csv')
        for key in 'a', 'a%00', 'a%00%00', 'b' * 511, '%ff', '%ff%ff':
            member.http('PUT', f'/tables/t/{key}', 'v')
        selections = ('t?typed=0', 't?prefix=a', 't?from=z&to=a', 't?to=', 'absent?typed=0', 'tags?typed=0',
                      'tags?from=ab&to=c', 'users?typed&from=5&to=12', 'users?typed&index=by_email&from=mail993')
        ends = ('first', 'next', 'previous'), ('last', 'previous', 'next')
        for selection, reverse, limit, (at, onward, back) in itertools.product(selections, (0, 1), (1, 3), ends):
            target, pages = f'{selection}&reverse={reverse}', []
            wanted = self.listed(member, target)['rows']
            while at and len(pages) <= len(wanted):
                page = self.listed(member, f'{target}&limit={limit}&page={at}')
                self.assertLessEqual(len(page['rows']), limit)
                self.assertEqual((back in page, 'next' in page), (bool(pages), page['more']))
                if pages:
                    behind = self.listed(member, f'{target}&limit={limit}&page={page[back]}')
                    self.assertEqual(behind['rows'], pages[-1], target)
                pages.append(page['rows'])
                at = page.get(onward)
            self.assertEqual(sum(pages if onward == 'next' else reversed(pages), []), wanted, target)

    def test_a_page_is_small_and_stays_within_its_selection(self):
        member = self.serve(application())
        for key in 'abc':
            member.http('PUT', f'/tables/t/{key}', '\u20ac'.encode() * 200_000)
        first = self.listed(member, 't?page=first')
        self.assertEqual([row['key'] for row in first['rows']], ['a'])
        self.assertEqual(self.listed(member, f't?page={first["next"]}&from=c&shorten=5')['rows'],
                         [{'key': 'c', 'value': '\u20ac', 'bytes': 600_000}])
        for key in 'bc':
            member.http('DELETE', f'/tables/t/{key}')
        emptied = self.listed(member, f't?page={first["next"]}')
        self.assertEqual(emptied['rows'], [])
        self.assertEqual(self.listed(member, f't?page={emptied["previous"]}')['rows'], first['rows'])
        for query in 'page', 'page=2', 'page=.', 'page=a6.', 'page=first&shorten=x', 'shorten=1', 'page=first&watch':
            self.assertEqual(member.http('GET', f'/tables/t?{query}')[0], 400, query)

    def test_a_wrong_selection_is_refused(self):
        member = self.filled('indexes')
        self.write(member, 'k')
        for key in '256', '-1', '1.5', 'a', '[1,2]', '[1,"a",3]', '{"room":"a"}', '{"flor":1}', '[1,':
            self.assertIn('stored as struct(floor:u8,room:text)',
                          self.refusal('ls', '-c', member.address, '--', 'things', key))
        self.assertIn('is no key of users', self.refusal('get', '-c', member.address, 'users', 2**31))
        self.assertIn('lacks parts', self.refusal('get', '-c', member.address, 'things', '1'))
        self.assertIn('has no index "by_age"', self.refusal('ls', '-c', member.address, '--index', 'by_age', 'users'))
        self.assertIn('no stored schema', self.refusal('ls', '-c', member.address, '--index', 'by_age', 't'))
        for target in ('t?typed', 't/k?typed', 't?typed&watch', 'things/1?typed', 'users?typed&key=a', 'users?key=1',
                       'users?typed&index=', 'users?typed&index=by_age', 'users?typed&next=zz', 'users?typed&prefix=1',
                       'users?typed&watch&index=by_city', 'users?typed=yes', 'words?typed&key=%00'):
            self.assertEqual(member.http('GET', f'/tables/{target}')[0], 400, target)

    def test_requests_without_types_keep_their_answers(self):
        member = self.serve(application())
        self.call(member, 'fill', 3)
        self.write(member, 'k')

        def answers():
            return ([member.http('GET', f'/tables/{target}')[1].partition('"rows"')[2] for target in ('users', 't')],
                    member.http('GET', '/tables/users/%80%00%00%01'), self.ask(member, 'ls', 't'),
                    self.ask(member, 'ls', '--key-type', 'i32', '--typed', 'users'))
        before = answers()
        self.assertEqual(parsed(member.http('GET', '/schema')[1])['tables'], [])
        self.ask(member, 'migrate')
        self.assertEqual(answers(), before)
        self.restart(member, application('layout'))
        self.ask(member, 'migrate')
        self.assertEqual(self.ask(member, 'get', '--key-type', 'i32', '--typed', 'users', '1'),
                         '["mail1","city1",["tag1"],0]\n')

    def test_the_schema_has_types_and_an_index_is_not_read_while_it_is_built(self):
        member = self.filled()
        self.restart(member, application('indexes'))
        self.begin_slow_step(member)
        tables = parsed(member.http('GET', '/schema')[1])['tables']
        self.assertEqual([table['name'] for table in tables], ['things', 'users', 'words'])
        self.assertEqual(tables[1], {'name': 'users', 'key': 'i32',
                                     'row': 'struct(email:text,city:text,tags:list(text))',
                                     'layout': None, 'previous_row': None,
                                     'indexes': [{'name': 'by_email', 'key': 'text', 'unique': True, 'ready': False}]})
        self.assertIn('that is ready', self.refusal('ls', '-c', member.address, '--index', 'by_email', 'users'))

    def test_both_layouts_are_shown_during_a_step(self):
        member = self.filled()
        self.restart(member, application('layout'))
        self.begin_slow_step(member)
        self.assertEqual(self.rows(member, 'users', '0'), [{'key': 0, 'value': user(0, rank=0)}])
        self.assertEqual(self.rows(member, 'users', '998'), [{'key': 998, 'value': user(998), 'previous_layout': True}])
        self.finish_step(member)
        self.assertEqual(self.rows(member, 'users', '998'), [{'key': 998, 'value': user(998, rank=0)}])

    def watches(self, member, table, key):
        """Returns what the program and HTTP report, each as pairs of an operation and a row."""
        words = [self.program.path, 'watch', '--json', '-c', member.address, table, key]
        program = self.enterContext(subprocess.Popen(words, env=self.program.environment, stdout=subprocess.PIPE))
        self.addCleanup(program.kill)
        connection = http.client.HTTPConnection('127.0.0.1', member.port, timeout=60)
        self.addCleanup(connection.close)
        connection.request('GET', f'/tables/{table}?typed&watch&{urllib.parse.urlencode({"key": key})}')
        stream = connection.getresponse()
        self.addCleanup(stream.close)

        def of_program():
            for change in map(json.loads, program.stdout):
                if 'key' in change:
                    del change['index'], change['table']
                    yield change.pop('operation'), change

        def of_http():
            for line in stream:
                if line.startswith(b'event: '):
                    name = line.split()[1].decode()
                if line.startswith(b'data: {"key"'):
                    yield name, json.loads(line.removeprefix(b'data: '))
        return zip(of_program(), of_http())

    def test_a_watch_follows_a_change_of_the_layout(self):
        member = self.filled()
        self.restart(member, application('layout'))
        changes = self.watches(member, 'users', '7')
        self.assertEqual(next(changes), (('put', {'key': 7, 'value': user(7)}),) * 2)
        self.ask(member, 'migrate')
        self.assertEqual(next(changes), (('put', {'key': 7, 'value': user(7, rank=0)}),) * 2)
        self.call(member, 'erase', 7)
        self.assertEqual(next(changes), (('remove', {'key': 7}),) * 2)

    def test_a_watch_of_one_key_leaves_out_longer_ones(self):
        member = self.filled()
        for room in 'a', 'ab':
            self.call(member, 'store', [1, room], THING)
        changes = self.watches(member, 'things', '[1,"a"]')
        wanted = (('put', {'key': {'floor': 1, 'room': 'a'}, 'value': SHOWN}),) * 2
        self.assertEqual(next(changes), wanted)
        self.call(member, 'store', [1, 'ab'], THING + ['other'])
        self.call(member, 'store', [1, 'a'], THING + ['mine'])
        self.assertEqual([row['value']['note'] for _, row in next(changes)], ['mine'] * 2)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
