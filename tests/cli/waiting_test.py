#!/usr/bin/env python3
"""What may take long still answers and ends. The first argument is the program of fatal_commands.cpp."""
import http.client
import json
import ssl
import subprocess
import sys
import unittest

from program_case import ProgramCase, wait_until


class Waiting(ProgramCase):
    def test_a_comparison_ends_if_a_member_never_reaches_its_entry(self):
        self.program.environment['REPAIRED'] = '1'
        first = self.member('first')
        del self.program.environment['REPAIRED']
        self.member('second', '--join', first.address, '--learner')
        first.run('call', 'hang', 'key')
        self.assertIn('has come no closer to entry', self.refusal('compare', '-c', first.address, '--timeout', 1))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
