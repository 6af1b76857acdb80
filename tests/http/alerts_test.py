#!/usr/bin/env python3
"""Puts real members into bad states, and lets promtool evaluate docs/monitoring/alerts.yml on their metrics.

usage: alerts_test.py FLOTILLA
"""
import json
import math
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / 'archive'))
from archive_case import QUICK, ROOT, ArchiveCase, ListedMember, Member, archived, free_ports, wait_until  # noqa: E402


def samples(member: Member) -> dict[str, float]:
    lines = member.http('GET', '/metrics')[1].splitlines()
    return {line.rpartition(' ')[0]: float(line.rpartition(' ')[2]) for line in lines if not line.startswith('#')}


class Alerts(ArchiveCase):
    def firing(self, members: list[Member], changed: dict[str, float] | None = None) -> set[str]:
        """Returns the alerts, with their kinds, that fire if these metrics stay as they are for two hours."""
        series = []
        for member in members:
            for name, value in ({'up': 1} | samples(member) | (changed or {})).items():
                metric, _, labels = name.rstrip('}').partition('{')
                series.append({'series': f'{metric}{{job="flotilla",instance="{member.address}",{labels}}}',
                               'values': 'NaN ' * 25 if math.isnan(value) else f'{value:f}x24'})
        test = {'rule_files': [str(ROOT / 'docs/monitoring/alerts.yml')], 'evaluation_interval': '5m', 'tests': [{
            'interval': '5m', 'input_series': series,
            'promql_expr_test': [{'expr': 'count by (alertname, kind) (ALERTS{alertstate="firing"})',
                                  'eval_time': '2h'}]}]}
        (self.files / 'test.yml').write_text(json.dumps(test))
        # The test expects no alert, so promtool lists those that fire.
        done = subprocess.run(['promtool', 'test', 'rules', self.files / 'test.yml'], capture_output=True, text=True,
                              check=False)
        found = re.findall(r'alertname="(\w+)"(?:, kind="(\w+)")?', (done.stdout + done.stderr).partition('got:')[2])
        self.assertEqual(bool(found), done.returncode != 0, done.stdout + done.stderr)
        return {' '.join(alert).strip() for alert in found}

    def wait_for_verdict(self, members: list[Member], condition: int) -> None:
        """The metrics must say the same as `flotilla status`."""
        def agrees(member: Member) -> bool:
            status = json.loads(self.program.attempt('status', '--json', '-c', member.address).stdout)
            metrics = samples(member)
            problems = {f'flotilla_problem{{kind="{one["kind"]}",member="{one["member"] or ""}"}}'
                        for one in status['problems']}
            return (['healthy', 'degraded', 'unavailable'].index(status['condition']) == condition ==
                    metrics['flotilla_condition'] and metrics['flotilla_may_fail'] == status['may_fail'] and
                    problems == {name for name in metrics if name.startswith('flotilla_problem')})
        wait_until(f'all have the verdict {condition}', lambda: all(map(agrees, members)))

    def test_members_die_and_their_targets_vanish(self) -> None:
        members = self.cluster(self.program, 'abc', *QUICK)
        self.wait_for_verdict(members, 0)
        self.assertEqual(self.firing(members), set())
        members.pop().kill()
        self.wait_for_verdict(members, 1)
        self.assertEqual(self.firing(members), {'FlotillaProblem member_silent', 'FlotillaNoneMayFail'})
        members.pop().kill()
        self.wait_for_verdict(members, 2)
        self.assertLess({'FlotillaUnavailable', 'FlotillaProblem no_majority'}, self.firing(members))
        self.assertEqual(self.firing([]), {'FlotillaUnavailable'})

    def test_each_member_leads_a_cluster_of_its_own(self) -> None:
        ports = free_ports(3)
        for name, port in zip('abc', ports, strict=True):
            with Member(self.program, self.files / name, port=port) as alone:
                alone.wait()
                self.write(alone, name)
                alone.close()
        members = [self.enterContext(ListedMember(self.program, self.files / name, port, ports))
                   for name, port in zip('abc', ports, strict=True)]
        wait_until('all serve', lambda: all(member.serves() for member in members))
        self.wait_for_verdict(members, 2)
        self.assertLessEqual({'FlotillaUnavailable', 'FlotillaSevereProblem second_cluster'}, self.firing(members))

    def test_a_token_is_about_to_expire(self) -> None:
        member, = self.cluster(self.program, 'a', *QUICK)
        member.run('token', 'create', 'later', '--monitor', '--lifetime', '1d')
        member.run('token', 'create', 'soon', '--monitor', '--lifetime', '30s')
        self.assertEqual(self.firing([member]), set())
        wait_until('the member warns', lambda: any(name.startswith('flotilla_note') for name in samples(member)))
        self.assertEqual(re.findall(r'The token (\w+) expires', member.run('status')), ['soon'])
        self.assertEqual(self.firing([member]), {'FlotillaNeedsAttention token_expires'})

    def test_the_archive_is_gone_or_its_backup_is_old(self) -> None:
        member, = self.cluster(self.program, 'a', *QUICK)
        self.write(member, 'key')
        archived(member)
        age = wait_until('the backup ages', lambda: samples(member)['flotilla_backup_age_seconds'])
        self.assertLess(age, 100)
        self.assertEqual(self.firing([member], {'flotilla_backup_age_seconds': age + 3 * 86400}), {'FlotillaBackupOld'})
        member.archive.rename(self.files / 'elsewhere')
        self.write(member, 'other')
        self.wait_for_verdict([member], 1)
        self.assertEqual(self.firing([member]), {'FlotillaProblem journal'})


if __name__ == '__main__':
    if not shutil.which('promtool'):
        print('Skipped: this needs promtool, from the package prometheus.')
        sys.exit(77)
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
