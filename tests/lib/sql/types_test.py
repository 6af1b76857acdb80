#!/usr/bin/env python3
"""SQL is exact about decimals, times and large integers, whichever plan it takes. ledger_case.py has the usage."""
import datetime
import json

from ledger_case import TABLES, LedgerCase, Refused, Row, main

LARGE = 14695981039346656037


def part(item: str, price: str, **more: object) -> Row:
    return {'item': item, 'price': price, 'at': '2026-01-31T10:30:00Z', 'hash': 0, 'state': 'open', 'wait': 'PT9S',
            **more}


class Types(LedgerCase):
    def check(self, statement: str, right: str, *args: object) -> None:
        """Runs the statement on both tables, for which @ stands. Spaces separate the rows of `right`."""
        for table in TABLES:
            with self.subTest(statement=statement[:300], table=table):
                rows = self.result(statement.replace('@', table), *args)['rows']
                self.assertEqual(' '.join(','.join(map(str, row)) for row in rows), right)

    def keys(self, condition: str, right: str, *args: object) -> None:
        self.check(f'SELECT key FROM @ WHERE {condition} ORDER BY key', right, *args)
        self.check(f'SELECT key FROM @ GROUP BY key HAVING count(*) FILTER (WHERE {condition})', right, *args)

    def refused(self, statement: str, words: str, *args: object) -> None:
        for table in TABLES:
            with self.subTest(statement=statement[:300], table=table), self.assertRaisesRegex(Refused, words):
                self.result(statement.replace('@', table), *args)

    def test_no_price_differs_from_the_average_of_equal_prices(self) -> None:
        self.fill({'album': album, 'price': '0.99'} for album in range(1, 31) for _ in range(album))
        self.check('SELECT count(*) FILTER (WHERE price <> mean), sum(price - mean) FROM '
                   '(SELECT price, avg(price) OVER (PARTITION BY album) AS mean FROM @)', '0,0.0')
        self.check('SELECT count(*) FROM @ t WHERE price <> (SELECT avg(price) FROM @ WHERE album = t.album)', '0')

    def test_decimals_are_calculated_and_rounded_exactly(self) -> None:
        self.fill([{'price': '85.00', 'rebate': '4.25', 'rate': '0.1000'},
                   {'price': '100.05', 'rebate': '95.00', 'rate': '0.1000'}])
        for expression, right in {
                'round((price - rebate) * rate, 2)': '8.08 0.51', 'round(-(price - rebate) * rate, 2)': '-8.08 -0.51',
                "printf('%.2f', (price - rebate) * rate)": '8.08 0.51', 'round((price - rebate) / 10, 2)': '8.08 0.51',
                'abs(rebate - price)': '80.75 5.05', 'price % 0.1': '0.00 0.05', 'mod(price, 2)': '1.00 0.05',
                'CAST((price - 100) * 100 AS INTEGER)': '-1500 5', 'coalesce(refund, 5) / 2': '2.5 2.5',
                'coalesce(refund, 0) + 1': '1.00 1.00', 'price / 0': 'None None', 'price + refund': 'None None',
                'quantity / 2': '0 0', 'price * 0.000001': '0.00008500 0.00010005',
                ' + '.join(['rate'] * 900): '90.0000 90.0000'}.items():
            self.check(f'SELECT {expression} FROM @ ORDER BY key', right)
        self.check('SELECT price * ? FROM @ ORDER BY key', '101.15 119.0595', 1.19)
        self.check('SELECT round(avg(price), 2), sum(DISTINCT rate * 3), total(rate + 0.2) FROM @', '92.53,0.3000,0.6')
        self.check('SELECT "price - rebate" FROM (SELECT price - rebate FROM @) ORDER BY 1', '5.05 80.75')
        self.check('SELECT price - rebate FROM @ UNION SELECT 5.05 ORDER BY price - rebate', '5.05 80.75')
        self.check('WITH RECURSIVE t(n, due) AS (SELECT 0, 0 UNION ALL SELECT n + 1, due + rate FROM t, @ '
                   'WHERE n < 3 AND key = 1) SELECT due * 3 FROM t', '0 0.3 0.6 0.9')
        self.check('WITH RECURSIVE t(n, a, b) AS (SELECT 0, 0, 0 UNION ALL SELECT n + 1, rate, a * 3 FROM t, @ '
                   'WHERE n < 2 AND key = 1) SELECT b FROM t', '0 0 0.3')
        self.assertEqual(self.result('SELECT price  - rebate FROM lines')['columns'], ['price  - rebate'])

    def test_an_inner_result_with_more_than_15_digits_is_refused_unless_it_is_rounded_or_compared(self) -> None:
        self.fill([{'price': '123456789012.34', 'rate': '1.0001'}])
        self.refused('SELECT max(price * rate) FROM @', r'round\(')
        self.refused('SELECT (SELECT sum(price * rate) FROM @)', r'round\(')
        self.check('SELECT round(sum(price * rate), 2) FROM @', '123469134691.24')
        self.keys('price + 0.000001 > price', '1')
        self.keys('price * rate + 0.000001 > price * rate', '1')
        self.refused('SELECT key FROM @ WHERE rate = 1.00010000000000000001', 'quotes')
        self.refused('SELECT sum(key) OVER (ORDER BY price RANGE 0.1 PRECEDING) FROM @', '_units')

    def test_a_long_result_keeps_all_its_digits(self) -> None:
        self.fill([{'price': '123456789012.34', 'rate': '1.0001', 'rebate': '0.01'},
                   {'price': '123456789012.34', 'rate': '1.0001', 'album': 1}, {'refund': '0.00'}, {}])
        charge = 'price * rate + rebate * 0.0001'
        more, less = '123469134691.241235', '123469134691.241234'  # they have the same double
        self.check(f'SELECT sum({charge}), -sum({charge}) FROM @', '246938269382.482469,-246938269382.482469')
        for order in 'charge', '1', charge, '1 COLLATE BINARY', '(charge) COLLATE NOCASE', '-charge DESC':
            self.check(f'SELECT {charge} AS charge FROM @ ORDER BY {order}', f'0.000000 0.000000 {less} {more}')
        self.check(f'SELECT key FROM @ ORDER BY {charge} DESC, key DESC', '1 2 4 3')
        self.check(f'SELECT {charge} AS c, count(*) FROM @ GROUP BY c HAVING c > 0 ORDER BY 1', f'{less},1 {more},1')
        self.check(f'SELECT {charge} AS c FROM @ WHERE c - price = 12345678.901234', less)
        self.check(f"SELECT DISTINCT {charge} AS c FROM @ WHERE printf('%.0f', c) < '1'", '0.000000')
        # These texts look like packed numbers, which are in the other order.
        self.check(f"SELECT {charge} AS c FROM @ WHERE printf('%.0s', round(c)) || ? < ?", '',
                   '\2baaaaaaa', '\2abaaaaaa')
        self.check('SELECT DISTINCT coalesce(refund, 0) + 1 FROM @ WHERE key > 2', '1.00')
        for order in '1', '1 COLLATE BINARY':
            self.check(f'SELECT NULL UNION SELECT {charge} FROM @ UNION SELECT -{charge} FROM @ WHERE key = 2 '
                       f'ORDER BY {order}', f'None -{less} 0.000000 {less} {more}')
        # These would need the decimal as a double.
        self.refused('SELECT charge - price FROM (SELECT price, price * rate AS charge FROM @)', r'round\(')
        self.refused("SELECT price * rate FROM @ UNION ALL SELECT 'none'", r'round\(')
        self.refused('SELECT price * price * price * price FROM @', r'round\(')
        self.refused("SELECT (hash + '1.0') / 11 * price FROM @", r'round\(')

    def test_a_long_stored_decimal_is_refused_only_where_a_double_must_hold_it(self) -> None:
        self.fill([{'rebate': '1234567890123456.78', 'extra': part('a', '1234567890123456.78')}, {'rebate': '0.10'}])
        self.check('SELECT round(sum(rebate) / 1000, 2), round(avg(rebate)) FROM @',
                   '1234567890123.46,617283945061728')
        self.check("SELECT rebate - 1234567890123456, round(rebate, 1), CAST(rebate AS REAL) > 1e15, extra->>'price' "
                   'FROM @ WHERE key = 1', '0.78,1234567890123456.8,1,1234567890123456.78')
        self.assertIsInstance(self.result("SELECT extra->>'price' FROM lines")['rows'][0][0], str)
        self.assertEqual(self.result('SELECT rebate, sum(rebate) OVER () FROM lines')['rows'][0],
                         ['1234567890123456.78', '1234567890123456.88'])
        for statement in ('SELECT count(*), max(rebate) FROM @',
                          'SELECT rebate + 0 FROM @ WHERE -rebate < 0', 'SELECT count(DISTINCT rebate) FROM @',
                          'SELECT sum(DISTINCT rebate) > 0 FROM @', 'SELECT count(*) FROM (SELECT DISTINCT * FROM @)',
                          'SELECT count(x) FROM @ LEFT JOIN (SELECT 0.1 AS rebate, 1 AS x) USING (rebate)'):
            self.refused(statement, '_units')
        self.assertEqual(self.verb('sql', '--format', 'plain-csv', 'SELECT rebate, sum(rebate) OVER () s FROM lines'),
                         '"rebate",s\n1234567890123456.78,1234567890123456.88\n0.10,1234567890123456.88\n')
        for statement in ('SELECT key, rebate FROM lines ORDER BY 2', 'SELECT rebate FROM lines ORDER BY +1',
                          'SELECT DISTINCT rebate FROM lines', 'SELECT rebate FROM lines UNION SELECT 1'):
            self.assertIn('rebate_units', self.verb('sql', '--format', 'csv', statement, status=1))

    def test_a_decimal_keeps_its_digits_and_its_scale_in_results_texts_and_json(self) -> None:
        rates = '12.5000', '8914858720.8691', '-0.0001', '0.0000', '922337203685477.5807'
        self.fill({'rate': rate, 'note': rate} for rate in rates)
        for expression, form in {
                'rate': '#', 'rate + 0': '#', 'CAST(rate AS TEXT)': '#', "'$' || rate": '$#', 'quote(rate)': '#',
                'group_concat(rate) OVER (PARTITION BY key)': '#', "replace(rate, 'x', '')": '#',
                'substr(rate, 1)': '#',
                "printf('%s|%.4f|%f', rate, rate, rate)": '#|#|#00', "printf('%' || 's', rate)": '#',
                'json_array(rate, rate * 1.0)': '[#,#0]', 'json_object(rate, rate)': '{"#":#}', 'json_quote(rate)': '#',
                "json_set('{}', '$.a', rate)": '{"a":#}', 'json_group_array(rate) OVER (PARTITION BY key)': '[#]',
                'json(rate)': '#'}.items():
            self.check(f'SELECT {expression} FROM @ ORDER BY key', ' '.join(form.replace('#', rate) for rate in rates))
        self.check('SELECT sum(rate LIKE note), sum(rate GLOB note), sum(length(rate) = length(note)) FROM @', '5,5,5')
        self.check("SELECT json_group_object(key, rate), json_array(sum(rate), min(refund)), quote(min(refund)), "
                   "coalesce(min(refund), 0) || '' FROM @ WHERE key = 1", '{"1":12.5000},[12.5000,null],NULL,0.00')
        self.keys('note = 8914858720.8691', '2')
        self.assertEqual(self.result('SELECT json(rate) FROM lines')['types'], ['text'])
        self.check("SELECT printf('%,.2f|%+08.1f|%-6.0f|%6.1f|%.1f|%*s', "
                   "-1234567.125, 2.25, 2.5, -0.04, NULL, 5, 1.50)",
                   '-1,234,567.13|+00002.3|3     |   0.0|0.0| 1.50')

    def test_a_double_is_spelled_with_the_digits_that_identify_it(self) -> None:
        self.fill({'weight': weight} for weight in (8914858720.8691, 0.1 + 0.2, 1e20, 3))
        right = '8914858720.8691 0.30000000000000004 1.0e+20 3.0'
        for expression in "weight || ''", 'json_quote(weight)', "json_quote(json_array(weight)->>0)":
            self.check(f'SELECT {expression} FROM @ ORDER BY key', right)
        self.check("SELECT json_array(json_extract('[[1]]', '$[0]'), json_extract('[\"a\"]', '$[0]'))", '[[1],"a"]')
        self.check("SELECT json_group_array(value) FROM json_each('[{}, 0.5, \"[]\", null]')", '[{},0.5,"[]",null]')

    def test_a_decimal_that_no_double_equals_is_a_string(self) -> None:
        self.fill([{'rebate': '90000000000000100.00'}])
        self.assertEqual(self.result(f'SELECT rebate, max(rebate), {2**53 + 1} * 0.01 FROM lines')['rows'],
                         [['90000000000000100.00', '90000000000000100.00', '90071992547409.93']])
        self.refused(f'SELECT max({2**53 + 1} * 0.01)', 'more than 15 digits')

    def test_a_number_or_a_time_keeps_its_value_after_a_single_arrow(self) -> None:
        self.fill([{'extra': part('a', '9.00', hash=str(LARGE))}, {'extra': part('b', '100.10', hash=1)}, {}])
        self.check("SELECT sum(extra->'price'), sum(coalesce(extra->'price', 1) * 2), max(extra->'price'), "
                   "sum(extra->'hash'), max(date(extra->'at')), max(printf('%.1f', extra->'price')) FROM @",
                   f'109.10,220.20,"100.10",{LARGE + 1},2026-01-31,9.0')
        self.check("SELECT extra->'price' FROM @ ORDER BY 1", 'None "9.00" "100.10"')
        for condition in ("extra->'price' > 100", "CAST(extra->'price' AS NUMERIC) > 100", "extra->'price' = '100.10'",
                          "extra->'price' = '\"100.10\"'", "extra->'hash' = '1'",
                          "extra->'at' > '2026-01-31' AND key > 1"):
            self.keys(condition, '2')

    def test_a_conversion_that_would_spoil_a_value_is_refused(self) -> None:
        self.fill([{'price': '411.06', 'rate': '0.1950', 'hash': str(LARGE), 'extra': part('a', '1.00')}])
        for expression, words in {
                'CAST(price * rate AS NUMERIC(10, 2))': r'round\(..., 2\)', 'CAST(price AS DECIMAL(10))': '0 places',
                'CAST(payment AS UUID)': 'no type uuid', "CAST(extra AS JSONB)->>'price'": 'no type jsonb',
                'round(price, -1)': 'negative', 'round(price * rate, -quantity)': 'negative',
                "printf('%s %d', 1, hash)": 'too large', "printf('%x', hash + 1)": 'too large',
                "strftime(day, '%Y')": r"strftime\('%Y', day\)", "extra->>'at' > 1": 'in UTC$'}.items():
            self.refused(f'SELECT {expression} FROM @', words)
        self.check("SELECT CAST(price AS NUMERIC(10, 2)), CAST(7 AS DECIMAL(10, 1)) / 2, "
                   "printf('%s %d', hash, hash % 10) FROM @", f'411.06,3.5,{LARGE} 7')

    def test_a_text_is_a_number_only_as_a_whole(self) -> None:
        uses = ['CAST(note AS NUMERIC)', 'CAST(note AS INTEGER)', 'CAST(note AS REAL)', 'CAST(note AS BOOLEAN)',
                'note + 0', '-note', 'note * (weight + 1)', 'note % 1000', 'note | 0', '~note', 'abs(note)',
                'round(note)', 'ceil(note)', 'pow(note, 1)', 'sum(note)', 'avg(note)', "printf('%d', note)",
                "printf('%.1f', note)", "printf('%g', note)", "json_array(note)->>0 + 0"]
        self.fill({'note': note} for note in (' 3e2 ', '1,250.00', '', '3rd', '0x10', '1e999', 'NaN', '1 2'))
        row = self.result(f'SELECT {", ".join(uses)} FROM lines WHERE key = 1')['rows'][0]
        self.assertEqual([float(value) for value in row], [300] * 5 + [-300, 300, 300, 300, -301] + [300] * 10)
        for use in uses:
            self.refused(f'SELECT {use} FROM @ WHERE key = 2', "'1,250.00' is not a number")
        for key in range(3, 9):
            self.refused(f'SELECT CAST(note AS REAL) FROM @ WHERE key = {key}', 'nullif'
                         if key == 3 else 'not a number')
        self.check("SELECT CAST(nullif(note, '') AS NUMERIC) FROM @ WHERE key = 3", 'None')

    def test_a_cast_keeps_the_number_or_is_refused(self) -> None:
        self.fill([{'weight': 1e19, 'rebate': '1234567890123456.78', 'extra': part('a', '-2.50')}])
        for expression, right in {
                "CAST('12.00' AS INTEGER)": '12', 'CAST(-3.7 AS INTEGER)': '-3', "CAST(extra->>'price' AS INT)": '-2',
                'CAST(rebate AS INTEGER)': '1234567890123456', f'CAST(CAST({-2**63} AS REAL) AS INTEGER)': str(-2**63),
                f"CAST('{2**63 - 1}' AS NUMERIC)": str(2**63 - 1), "CAST('7.0' AS NUMERIC) / 2": '3.5',
                "CAST('0.30000000000000004' AS NUMERIC)": '0.30000000000000004', "CAST('+1e300' AS NUMERIC)": '1E+300',
                "CAST('0.10000000000000001' AS REAL)": '0.1', 'CAST(NULL AS INTEGER)': 'None'}.items():
            self.check(f'SELECT {expression} FROM @', right)
        for expression, words in {
                'CAST(weight AS INTEGER)': 'too large', 'CAST(-weight AS INTEGER)': 'too large',
                'weight & 1': 'too large',
                'CAST(9e999 AS INTEGER)': 'too large', f'CAST(CAST({2**63 - 1} AS REAL) AS INTEGER)': 'too large',
                f"CAST('{2**63}' AS INTEGER)": 'too large', f"CAST('{2**63}' AS NUMERIC)": 'too large',
                "printf('%d', weight)": 'too large', 'CAST(rebate * 10000 AS INTEGER)': 'too large',
                "CAST('12.50' AS INTEGER)": 'not an integer', "CAST('1234567890123456.78' AS NUMERIC)": 'more digits',
                f"CAST('{'1' * 40}' AS NUMERIC)": 'more digits', 'CAST(day AS INTEGER)': 'not a number',
                "CAST('1.005' AS DECIMAL(10, 2))": '2 places', "CAST(x'31' AS INTEGER)": 'blob',
                f"CAST('{2**63 - 1}' + 1 AS INTEGER)": 'too large', "sign('1,250')": 'not a number',
                'round(1234, -2)': 'negative'}.items():
            self.refused(f'SELECT {expression} FROM @', words)

    def test_an_integer_that_overflows_is_refused(self) -> None:
        self.fill([{}, {}])
        most, least = 2**63 - 1, -2**63
        # The types of the first are known before the statement runs, and those of the second are not.
        for numbers in (f'(SELECT {most} AS most, {least} AS least FROM @)',
                        f"(SELECT '{most}'->>'$' AS most, '[{least}]'->>0 AS least FROM @)"):
            for expression in ('most + 1', 'least - 1', 'most * 2', 'least / -1', '-least', 'abs(least)', 'sum(most)',
                               'most * most * most * most', 'sum(most) OVER ()', 'most + 1 > 0', 'max(most + 1)',
                               'CAST(most + 1 AS TEXT)', '(most + 1) * CAST(1 AS REAL)'):
                self.refused(f'SELECT {expression} FROM {numbers}', 'integer overflow')
            self.check(f'SELECT (most + most) / 2, least % -1, -7 / 2, -7 % 2, round(most), mod(most, 10), '
                       f'CAST(most AS REAL) * 2 > most FROM {numbers} LIMIT 1', f'{most},0,-3,-1,{most},7,1')
        self.refused('SELECT ? + 1', 'integer overflow', most)
        self.refused('WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i * 2 FROM n) SELECT i FROM n LIMIT 70',
                     'overflow')
        self.check('SELECT 5.5 % 2, CAST(1e30 AS REAL) % 8, CAST(5.5 AS REAL) % 0', '1.5,0.0,None')

    def test_functions_of_times_take_the_spellings_that_comparisons_take(self) -> None:
        self.check("SELECT date('2026-1-5'), datetime(?), date('2026-12-31T23:59:59.9996Z', '+1 day'), "
                   "date('12:00'), date('none')", '2026-01-05,2026-06-01 00:00:00,2027-01-01,2000-01-01,None',
                   '2026-06-01 02:00:00+02')

    def test_a_join_finds_each_spelling_through_the_key_or_an_index_of_a_text(self) -> None:
        uuid = 'ab0c4567-e89b-12d3-a456-42661417400f'
        self.fill([{'day': '2026-01-01', 'placed': '2026-01-01T00:00:00Z', 'payment': uuid},
                   {'day': '2027-01-10', 'placed': '2025-12-31T23:00:00Z'}])
        days = ['2026-01-01', '2026-1-1', '2026-01-1 0:00', '2026-1-01T00:00Z', ' 2026-01-01', '\t2026-1-1',
                '2025-12-31 23:00-01']
        uuids = [uuid, uuid.upper(), uuid.replace('-', ''), 'aB' + uuid[2:-1] + 'F']
        others = ['2026-1-10', '2026-01-01x', '2026-01-02', uuid[:-1], uuid[:-1] + 'e', uuid + '0', 'ab1', '']
        texts = [*days, *uuids, *others, *(f'other {number}' for number in range(300))]
        self.verb('import', 'words', '-', given=''.join(json.dumps({'key': text}) + '\n' for text in texts))
        self.verb('import', 'labels', '-', given=''.join(
            json.dumps({'id': key, 'album': key % 2, 'text': text}) + '\n'
            for key, text in enumerate(text for text in [*texts, None] for _ in range(4))))
        for column, right in ('day', len(days)), ('placed', len(days)), ('payment', len(uuids)):
            for join, count, plan in [(f'words w ON w.key = {column}', right, 'search by key (key = ?)'),
                                      (f'labels l ON l.album = 1 AND {column} = text', 2 * right, 'text = ?)')]:
                self.check(f'SELECT count(*) FROM @ t LEFT JOIN {join} WHERE t.key = 1', str(count))
                self.assertIn(plan, str(self.result('EXPLAIN QUERY PLAN SELECT * FROM lines LEFT JOIN ' + join)))
        for column, text in ('placed', '2026-01-01 00:00+01'), ('day', '2027-1-10'):
            self.verb('import', 'words', '-', given=f'key\n{text}\n')
            self.check(f'SELECT w.key FROM @ t LEFT JOIN words w ON w.key = {column} WHERE t.key = 2', text)

    def test_a_cast_to_a_date_is_refused_only_if_it_would_cut_a_text(self) -> None:
        self.fill([{'note': '1769855400'}, {'note': '2026-01-31'}])
        self.check('SELECT CAST(note AS TIMESTAMP), CAST(? AS DATE) FROM @ WHERE key = 1', '1769855400,None', None)
        self.check('SELECT day FROM @ UNION SELECT CAST(NULL AS DATE) ORDER BY 1', 'None 2026-01-31')
        self.refused('SELECT CAST(note AS DATE) FROM @', r'date\(note\)')
        self.refused("SELECT CAST('2026-01-31' AS DATE)", 'first number')

    def test_a_join_of_dates_and_texts_finds_each_spelling_without_a_scan_for_each_row(self) -> None:
        count = 20000  # a scan for each row would exceed the time limit
        days = [str(datetime.date(2000, 1, 1) + datetime.timedelta(number)) for number in range(count)]
        self.fill({'day': day} for day in days)
        keys = ['none', *days[2::2], *(day + ' 00:00' for day in days[1::2]), days[1] + 'T01:00+01:00']
        self.verb('import', 'notes', '-', given=''.join(json.dumps({'key': key, 'value': ''}) + '\n' for key in keys))
        for condition in 'n.key = day', 'day = n.key', "(n.key = day AND n.value = '') AND n.key > '1'":
            self.check(f'SELECT count(*), count(n.key) FROM @ LEFT JOIN notes n ON {condition}', f'{count + 1},{count}')
            self.check(f'SELECT count(*) FROM notes n CROSS JOIN @ ON {condition}', str(count))
        self.check('SELECT sum(EXISTS (SELECT 1 FROM notes WHERE key = day)) FROM @', str(count - 1))
        self.check("SELECT count(*) FROM @ CROSS JOIN notes n ON n.key = day AND n.key = day || ' 00:00'",
                   str(count // 2))
        for join, plan in [('notes n LEFT JOIN indexed_lines ON n.key = day', 'search by index by_day'),
                           ('lines LEFT JOIN notes n ON n.key = day COLLATE BINARY', 'search by key')]:
            self.assertIn(plan, str(self.result('EXPLAIN QUERY PLAN SELECT price, value FROM ' + join)['rows']))

    def test_a_scan_has_no_tolerance(self) -> None:
        self.fill([{'price': '0.30', 'rebate': '0.10', 'refund': '0.20', 'rate': '0.0700', 'weight': 0.1},
                   {'price': '0.30', 'rebate': '0.15', 'refund': '0.15', 'rate': '0.0500', 'weight': 0.15}])
        self.check('SELECT count(*), sum(price) FROM @ WHERE price IN (SELECT rebate + refund FROM @)', '2,0.60')
        self.keys('price = 0.1 + 0.2', '1 2')
        self.keys('rate BETWEEN .06 - 0.01 AND .06 + 0.01', '1 2')
        self.keys('price = ?', '', 0.1 + 0.2)
        self.keys('price < ?', '1 2', 0.1 + 0.2)

    def test_a_sum_of_doubles_does_not_depend_on_their_order(self) -> None:
        self.fill({'weight': weight} for weight in (1e100, 1, -1e100, 0.5))
        self.check('SELECT sum(weight), avg(weight), total(-weight) FROM @', '1.5,0.375,-1.5')
        self.check('SELECT sum(weight) OVER (ORDER BY key ROWS 2 PRECEDING) FROM @ LIMIT 1 OFFSET 2', '1.0')
        self.check('SELECT round(CAST(2.675 AS REAL), 2), round(CAST(1.005 AS REAL), 2), round(-2.5)', '2.68,1.01,-3')

    def test_values_in_containers_keep_their_types_and_their_spelling(self) -> None:
        self.fill([{'parts': [part('pen', '9.00'), part('cap', '0.20', at='2026-01-31T10:30:00.5Z', state='paid'),
                              part('desk', '250.00', hash=str(LARGE), wait='PT1M', state='cancelled')],
                    'extra': part('a', '0.10')},
                   {'extra': part('b', '0.20')}, {'extra': part('c', '-100.00')}, {}])
        each = 'FROM @, json_each(parts) p'
        for condition, right in {"price' > 100": 'desk', "price' = '9.00'": 'pen', "price' IN (9, 0.2)": 'cap pen',
                                 "at' > '2026-01-31 10:30:00'": 'cap', "state' > 'open'": 'cap desk',
                                 "wait' > 10": 'desk',
                                 f"hash' = '{LARGE}'": 'desk'}.items():
            self.check(f"SELECT p.value->>'item' {each} WHERE p.value->>'{condition} ORDER BY 1", right)
        self.check(f"SELECT max(p.value->>'price'), max(p.value->>'at'), max(p.value->>'wait') {each}",
                   '250.00,2026-01-31T10:30:00.5Z,60')
        self.check(f"SELECT p.value->>'price' {each} ORDER BY 1", '0.20 9.00 250.00')
        self.check("SELECT sum(extra->>'price') FROM @ WHERE extra->>'price' > 0", '0.30')
        self.check("SELECT key FROM @ ORDER BY coalesce(json_extract(extra, '$.price'), 0)", '3 4 1 2')
        self.keys("parts->>'$[2].price' > parts->0->>'price'", '1')
        self.refused('SELECT key FROM @ WHERE extra->>? > 0', 'CAST', 'price')
        self.refused('SELECT max(atom) FROM @, json_tree(parts)', 'CAST')

    def test_times_are_compared_by_their_values_in_either_order(self) -> None:
        self.fill([{'note': '2026-01-31 10:30'}, {'placed': '2026-02-01T23:59:59.999999Z', 'note': 'none'}])
        shift = ("WITH shift(begins, ends) AS (VALUES ('2026-01-31 06:00:00', '2026-01-31 14:00:00')) "
                 'SELECT key FROM shift JOIN @ ON ')
        for condition in ('placed >= begins AND placed < ends', 'begins <= placed AND ends > placed',
                          '(ends, 1) > (placed, 1)', '+ends > coalesce(sent, placed)'):
            self.check(shift + condition, '1')
        self.check("WITH n(at) AS (SELECT min(placed) FROM @) SELECT at < datetime('2026-01-31 12:00') FROM n", '1')
        self.check("SELECT placed < '2026-01-31 12:00:00' FROM (SELECT min(placed) AS placed FROM @)", '1')
        self.check("SELECT count(*) FROM (SELECT '2026-01-31 10:30' UNION SELECT min(placed) FROM @)", '1')
        self.check("SELECT strftime('%d', max(coalesce(sent, '2026-01-31 11:00'), placed)) = '31' FROM @", '1 0')
        self.check('SELECT date(placed), unixepoch(placed) % 60 FROM @ WHERE key = 2', '2026-02-01,59')
        self.check("WITH @ AS (SELECT * FROM main.@) SELECT '2026-02-01 23:59:59.999999' IN "
                   '((SELECT coalesce(sent, placed) FROM @))', '1')
        for condition in ('note = placed', 'placed = note', "datetime(placed) < '2026-01-31T10:31:00Z'",
                          "date(placed) < '2026-02'", "datetime(placed) IN (SELECT min(placed) FROM @)",
                          "'2026-01-31 10:30' IN (sent, placed)"):
            self.keys(condition, '1')
        self.refused('SELECT CAST(placed AS DATE), count(*) FROM @ GROUP BY 1', r'date\(placed\)')
        self.refused("SELECT key FROM @ WHERE placed >= date('2026-02-03', '-1 week')", 'no modifier')
        self.refused("SELECT date(placed, '-' || ? || ' weeks') FROM @", 'no modifier', 2)
        self.refused('SELECT count(*) OVER (ORDER BY day RANGE 7 PRECEDING) FROM @', 'unixepoch')
        self.refused('SELECT datetime(placed) - 1 FROM @', 'unixepoch')
        self.refused("SELECT strftime('%Q', placed) FROM @", 'no %Q')
        self.refused("SELECT count(*) FILTER (WHERE gift = 'true') FROM @", 'TRUE or FALSE')
        self.refused("SELECT 1 FROM (SELECT '2026-01-31 10:30' AS placed) JOIN @ USING (placed)", 'with ON')

    def test_large_unsigned_integers_are_exact_or_refused(self) -> None:
        self.fill({'hash': str(number)} for number in (7, LARGE, 9))
        listed = 'hash IN (SELECT value FROM json_each(?))'
        self.keys(listed, '1 2', [7, str(LARGE)])
        self.refused('SELECT key FROM @ WHERE ' + listed, '20 digits', [7, LARGE])
        self.keys("hash = '7'", '1')
        self.check('SELECT hash % 10, hash + 1 FROM @ WHERE key = 2', f'7,{LARGE + 1}')
        self.check('SELECT sum(hash) FROM @', str(LARGE + 16))
        self.refused('SELECT hash * 2 FROM @', '64 bits')
        self.refused(f'SELECT sum({2**63 - 1}) FROM @', 'integer overflow')
        self.refused('SELECT hash & 1 FROM @', 'too large')

    def test_extremes_nulls_and_counts_need_no_scan(self) -> None:
        self.fill([{'refund': '2.00', 'weight': 'NaN'}, {'sent': '2026-01-01T00:00:00Z', 'weight': 2},
                   {'refund': '1.00', 'weight': 1}])
        for statement, right, plan in [
                ('SELECT min(price) FROM @', '0.00', 'by_price'),
                ('SELECT min(refund) FROM @', '1.00', 'by_refund'),
                ('SELECT min(weight) FROM @ t WHERE t.gift <> 1 OR key > 9', '1.0', 'by_weight'),
                ('SELECT max(sent) FROM @', '2026-01-01T00:00:00Z', 'by_sent'),
                ('SELECT key FROM @ WHERE refund IS NULL', '2', 'search by index by_refund'),
                ('SELECT key FROM @ WHERE weight IS NULL', '1', 'search by index by_weight'),
                ('SELECT key FROM @ WHERE refund IS 1', '3', 'search by index by_refund'),
                ('SELECT key FROM @ ORDER BY refund NULLS LAST', '3 1 2', 'by_refund'),
                ('SELECT key FROM @ ORDER BY refund DESC NULLS FIRST', '2 1 3', 'by_refund'),
                ('SELECT key FROM @ ORDER BY weight NULLS LAST', '3 2 1', 'by_weight'),
                ('SELECT day FROM @ ORDER BY 1 NULLS LAST LIMIT 1', '2026-01-31', 'by_day'),
                ('SELECT count(*) FROM @', '3', 'CONSTANT ROW')]:
            self.check(statement, right)
            with self.subTest(statement=statement):
                steps = str(self.result('EXPLAIN QUERY PLAN ' + statement.replace('@', TABLES[1]))['rows'])
                self.assertIn(plan, steps)
                self.assertNotIn('TEMP B-TREE', steps)
        self.keys('sent IS NULL', '1 3')  # its index lacks those rows
        self.keys('refund IS ?', '2', None)

    def test_what_the_present_sqlite_offers_can_be_used(self) -> None:
        self.fill([{'parts': [part('a', '9.00'), part('b', '10.00')]}])
        version = tuple(map(int, self.result('SELECT sqlite_version()')['rows'][0][0].split('.')))
        for since, statement, right in [
                ((3, 40), 'SELECT key FROM @ WHERE likelihood(price < 1, 0.001)', '1'),
                ((3, 40), "SELECT date('0001-01-01', '+9000 years'), date('9001-01-01', '-9000 years')",
                 '9001-01-01,0001-01-01'),
                ((3, 45), "SELECT json(jsonb_set(jsonb('[1]'), '$[0]', jsonb_array(2)))", '[[2]]'),
                ((3, 45), "SELECT jsonb_extract(parts, '$[0].price') < jsonb_extract(parts, '$[1].price') FROM @", '1'),
                ((3, 46), "SELECT strftime('%G-%V', day) FROM @", '2026-05'),
                ((3, 51), "SELECT sum(p.value->>'price') FROM @, jsonb_each(parts) p", '19.00'),
                ((3, 53), "SELECT json_array_insert('[1]', '$[0]', 2)", '[2,1]'),
                ((3, 54), "SELECT date('2026-02-10', 'end of month'), date(day, 'weekday ' || -1) FROM @",
                 '2026-02-28,2026-01-26')]:
            if version >= since:
                self.check(statement, right)
            else:
                self.refused(statement, 'no such|in this SQLite')

    def test_results_name_their_types(self) -> None:
        self.assertEqual(self.result('SELECT key, price * rate, avg(price), max(placed), day, hash, gift, note, parts, '
                                     'NULL FROM lines')['types'],
                         ['integer', 'decimal(6)', 'real', 'time', 'date', 'unsigned', 'boolean', 'text', 'json',
                          'any'])

    def test_a_statement_is_typed_again_for_other_parameters(self) -> None:
        for given, right in (3, '9'), (0.1, '0.3'), (3, '9'):
            self.check('SELECT ? * 3', right, given)

    def test_a_blob_cannot_pass_for_a_number_without_a_denominator(self) -> None:
        self.fill([{'price': '1.50'}])
        for blob in 'zeroblob(48)', f"x'03{'00' * 48}'":
            self.refused(f'SELECT price + iif(gift, 0, {blob}) FROM @', 'a blob is not a number')

    def test_a_statement_cannot_call_internal_functions_or_nest_without_limit(self) -> None:
        self.refused("SELECT flotilla_count('@')", 'not allowed')
        self.refused('SELECT ' + '(' * 300 + '1' + ')' * 300, 'nesting|stack overflow')
        chain = ''.join(f', t{n + 1} AS (SELECT x FROM t{n})' for n in range(1500))
        self.refused(f'WITH t0(x) AS (SELECT 1){chain} SELECT x FROM t1500', 'nesting|nested too deep')


if __name__ == '__main__':
    main()
