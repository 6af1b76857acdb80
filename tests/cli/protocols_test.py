#!/usr/bin/env python3
"""What RFC 9110 and 9112 ask of the HTTP server, and how it shares its port with inline commands of Redis."""
import email.utils
import json
import socket
import sys
import unittest

from program_case import ProgramCase

HOST = 'Host: 127.0.0.1\n'


class Protocols(ProgramCase):
    def setUp(self):
        super().setUp()
        self.server = self.member('data')
        self.write(self.server, 'k')

    def ask(self, text):
        """Returns the first head, and all that follows it."""
        with socket.create_connection(('127.0.0.1', self.server.port), 60) as link:
            link.sendall(text.replace('\n', '\r\n').encode())
            link.shutdown(socket.SHUT_WR)
            head, _, rest = link.makefile('rb').read().decode('latin-1').partition('\r\n\r\n')
        return head, rest

    def test_http_1_0_learns_whether_its_connection_stays_and_gets_no_chunks(self):
        self.assertIn(' 400 ', self.ask('PUT /tables/t/k HTTP/1.0\n\nwithout a length')[0])
        head, rest = self.ask('GET /tables/t/k HTTP/1.0\nConnection: keep-alive\n\n' * 2)
        self.assertIn('Connection: keep-alive', head)
        self.assertEqual(rest.count('value of k'), 2)
        head, rest = self.ask('GET /tables/t HTTP/1.0\nConnection: keep-alive\n\n')
        self.assertIn('Connection: close', head)
        self.assertEqual(json.loads(rest)['rows'], [{'key': 'k', 'value': 'value of k'}])
        head, rest = self.ask('GET /backup HTTP/1.0\n\n')
        self.assertIn(f'Content-Length: {len(rest)}\r', head)

    def test_each_answer_has_a_date(self):
        for request in f'GET /tables/t HTTP/1.1\n{HOST}\n', 'GET / HTTP/1.1\nbroken\n\n':
            date = self.ask(request)[0].split('Date: ')[1].split('\r')[0]
            self.assertEqual(email.utils.format_datetime(email.utils.parsedate_to_datetime(date), True), date)

    def test_the_host_in_a_target_counts_instead_of_the_header(self):
        self.assertEqual(self.ask('GET HTTP://127.0.0.1/tables/t/k HTTP/1.1\nHost: other.test\n\n')[1], 'value of k')
        self.assertRegex(self.ask(f'GET http://other.test/tables/t/k HTTP/1.1\n{HOST}\n')[0], '^HTTP/1.1 4')

    def test_only_http_1_1_is_told_to_continue(self):
        for version, status in ('1.1', ' 100 '), ('1.0', ' 204 '):
            head, _ = self.ask(f'PUT /tables/t/x HTTP/{version}\n{HOST}Expect: 100-Continue\nContent-Length: 1\n\nx')
            self.assertIn(status, head)

    def test_head_gets_no_body_and_no_wrong_length(self):
        for fields, status in (HOST, 200), ('Host: other.test\n', 4), (f'X: {"x" * 20_000}\n', 431):
            head, rest = self.ask(f'HEAD /tables/t HTTP/1.1\n{fields}\n')
            self.assertIn(f'HTTP/1.1 {status}', head)
            self.assertNotIn('Content-Length: 0', head)
            self.assertEqual(rest, '')

    def test_an_empty_line_may_follow_a_request(self):
        self.assertEqual(self.ask(f'GET /tables/t/k HTTP/1.1\n{HOST}\n\n' * 2)[1].count('value of k'), 2)

    def test_an_inline_command_reaches_redis_and_the_body_of_a_request_never_does(self):
        for path in '/', '/' + 'x' * 30_000:
            self.assertRegex(self.ask(f'POST {path} HTTP/1.1\n{HOST}\nSET k v\n')[0], '^HTTP/1.1 4')
        for line, reply in (('PING', '+PONG'), ('GET /', '$-1'), (f'HSET h f {"x" * 30_000}', ':1'),
                            ('DEL h\nDBSIZE', ':1\r\n:0')):
            self.assertEqual(self.ask(line + '\n')[0], reply + '\r\n')

    def test_an_error_in_json_has_its_place_and_cause(self):
        for path in '/batch', '/commands/put', '/members':
            for body, said in ((b'[\n"caf\xe9"]', 'line 2, column 6: .*UTF-8'), (b'[\n\n"C:\\U"]', 'line 3, .*escape'),
                               (b'["a",\n]', 'line 2, column 1: .*comma'), ('[]'.encode('utf-16'), 'UTF-16')):
                status, text, _ = self.server.http('POST', path, body)
                self.assertEqual(status, 400)
                self.assertRegex(text, said)
        self.server.http('POST', '/batch', r'[{"op":"put","table":"t","key":"a","value":{"base64":"aGVs\nbG8=\n"}}]')
        self.assertEqual(self.server.run('get', 't', 'a'), 'hello\n')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
