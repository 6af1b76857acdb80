#!/usr/bin/env python3
"""Follows the runbooks of the manual, with the commands that their pages have.

Each begins with members that have a journal, and with a consumer that has read nothing. At the end, the data must equal
the record of acknowledged writes, and the consumer must get exactly these, in order.

usage: runbooks.py FLOTILLA CLOCK_LIBRARY
"""
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / 'archive'))
from archive_case import PATIENCE, QUICK, ROOT, ArchiveCase, Member, archived, free_ports, repeating  # noqa: E402

TABLE = 'accounts'


def section(page: str, heading: str) -> str:
    text = (ROOT / 'docs' / page).read_text()
    return re.search(rf'^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)', text, re.M | re.S)[1]


def commands(page: str, heading: str) -> list[str]:
    """Returns the lines after a prompt, or else all lines of the section's indented blocks."""
    text = section(page, heading)
    return re.findall(r'^ *\$ (.*)', text, re.M) or re.findall(r'^ {4,}(\S.*)', text, re.M)


class Runbook(ArchiveCase):
    def setUp(self) -> None:
        super().setUp()
        self.acknowledged: list[tuple[str, str | None]] = []
        self.archive = self.files / 'archive'

    def start(self, names: list[str]) -> list[Member]:
        """The members share one archive."""
        ports = free_ports(len(names))
        listed = ','.join(f'127.0.0.1:{port}' for port in ports)
        options = '--cluster', listed, '--journal', self.archive, *QUICK
        members = [self.enterContext(Member(self.program, self.files / name, *options, port=port))
                   for name, port in zip(names, ports, strict=True)]
        for member in members:
            member.wait()
            self.wait_for_voters(member, len(names))
        self.members = members
        return members

    def begin(self, *names: str) -> list[Member]:
        members = self.start(list(names))
        for member in members:
            archived(member)
        members[0].run('consumer', 'create', 'feed')
        self.store('alice', 'bob')
        return members

    def change(self, key: str, value: str | None) -> None:
        everywhere = ','.join(member.address for member in self.members)
        self.program.run('del' if value is None else 'put', '-c', everywhere, TABLE, key, *([value] if value else []))
        self.acknowledged.append((key, value))

    def store(self, *keys: str) -> None:
        for key in keys:
            self.change(key, str(len(self.acknowledged)))

    def environment(self) -> dict[str, str]:
        return self.program.environment | {'PATH': f'{pathlib.Path(self.program.path).parent}:{os.environ["PATH"]}',
                                           'FLOTILLA': self.members[0].address}

    def type(self, *lines: str, answer: str = '', status: int = 0) -> str:
        done = subprocess.run(['bash', '-e', '-c', '\n'.join(lines)], cwd=self.files, env=self.environment(),
                              input=answer, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, status, f'{lines}: {done.stdout}')
        return ' '.join(done.stdout.split())

    def lose(self, *members: Member) -> None:
        for member in members:
            member.kill()
            shutil.rmtree(member.directory)

    def check(self) -> None:
        self.store('afterwards')
        member = self.members[-1]
        self.assertEqual(self.rows(member, TABLE),
                         {key: value for key, value in dict(self.acknowledged).items() if value})
        events = map(json.loads, member.run('follow', 'feed', '--once').splitlines())
        self.assertEqual([(event['key'], event.get('value')) for event in events if event['table'] == TABLE],
                         self.acknowledged)
        self.members[0].run('compare')

    def start_the_new_cluster(self, first: str) -> None:
        self.start([first, 'empty1', 'empty2'])
        refusal = self.type('flotilla follow feed --once', status=1)
        self.type(re.search(r'`(flotilla consumer reset .*?)`', refusal)[1])
        self.check()

    def test_restore_a_backup(self) -> None:
        old = self.begin('a', 'b', 'c')
        self.type(re.search(r'`(flotilla backup .*?)`', section('recovery.md', 'Make a backup'))[1],
                  *commands('recovery.md', 'Make a backup'))
        saved = list(self.acknowledged)
        self.store('too late')
        archived(old[0])
        self.lose(*old)
        self.acknowledged = saved
        self.type(*commands('recovery.md', 'Restore a backup'))
        self.start_the_new_cluster('n1')

    def test_go_back_to_before_a_mistake(self) -> None:
        old = self.begin('a', 'b', 'c')
        saved = list(self.acknowledged)
        self.change('alice', None)
        self.store('too late')
        old[0].run('status', '--wait')
        old[0].kill()
        page = 'recovery.md', 'Go back to before a mistake'
        search, explain, replay = commands(*page)
        found = self.type(re.search(r'`(cp -a .*?)`', section(*page))[1].replace('DIR', 'a'), search)
        entry = int(re.search(r'(\d+) \S+ \S+ UTC remove', found)[1])
        self.assertIn('remove "alice"', self.type(explain.replace('25', str(entry))))
        self.type(replay.replace('24', str(entry - 1)))
        self.lose(*old)
        self.acknowledged = saved
        self.start_the_new_cluster('before')

    def lose_a_majority(self, survivors_lag: bool) -> str:
        """Returns the command of the page."""
        n1, n2, n3, n4, n5 = self.begin('n1', 'n2', 'n3', 'n4', 'n5')
        n1.run('status', '--wait')
        for survivor in n2, n4:
            archived(survivor)
        if survivors_lag:
            n2.kill()
            n4.kill()
            self.store('carol', 'alice')
            archived(n1)
        else:
            for member in n1, n3, n5:
                member.process.send_signal(signal.SIGSTOP)  # so that they log nothing more
        for survivor in n2, n4:
            survivor.kill()
        self.lose(n1, n3, n5)
        recover, = commands('recovery.md', 'After a majority was lost')
        return recover

    def test_after_a_majority_was_lost(self) -> None:
        said = self.type(self.lose_a_majority(survivors_lag=False), answer='y\n')
        self.start_the_new_cluster(re.search(r'Start the member of (\w+) first', said)[1])

    def test_after_a_majority_was_lost_and_the_archive_has_more(self) -> None:
        recover = self.lose_a_majority(survivors_lag=True)
        self.assertIn('WARNING: the archive has later entries', self.type('flotilla replay n2 shorter'))
        self.type('mv archive elsewhere')
        self.assertIn('may have later commands', self.type(recover, answer='n\n', status=1))
        self.assertIn('has later entries', self.type(recover + ' --archive elsewhere', answer='y\n', status=1))
        self.assertIn('cannot be read', self.type(recover + ' --yes --archive misspelt', status=1))
        self.type('cp -a elsewhere archive',
                  'for folder in archive/*/*/; do truncate -s 50 "$(ls "$folder"*.journal | tail -n 1)"; done')
        self.assertIn('--ignore-archive', self.type(recover + ' --yes', status=1))
        self.type('rm -r archive', 'mv elsewhere archive', 'cp -a n2 copy')
        self.type('flotilla recover --yes --ignore-archive copy')
        said = self.type(recover, answer='y\n', status=1)
        self.type(re.search(r'`(flotilla restore .*?)`', said)[1])
        self.start_the_new_cluster('NEW')

    def test_a_directory_stands_for_its_archive(self) -> None:
        old, = self.begin('old')
        last = archived(old)
        old.close()
        self.assertIn(f'archive {self.archive}', self.type('flotilla doctor old'))
        self.assertIn(f'to entry {last}', self.type('flotilla verify old'))
        entry = re.search(r'(\d+) \S+ \S+ UTC "accounts": put "bob"', self.type('flotilla log old --table accounts'))[1]
        self.assertIn('put "bob"', self.type('rm -r old/log', f'flotilla explain old {entry}'))
        self.type('flotilla restore old new')
        self.start_the_new_cluster('new')

    def test_putting_the_rows_back(self) -> None:
        member, = self.begin('a')
        self.store('carol')
        before = dict(self.acknowledged)
        for key in 'alice', 'bob', 'carol':
            self.change(key, None)
        self.store('bob')
        archived(member)
        lines = [line.replace('orders', TABLE) for line in commands('journal.md', 'Putting the rows back')]
        said = self.type('yesterday=2000-01-01T00:00Z', *lines)
        self.assertRegex(said, f'left out.* "bob" is now "{dict(self.acknowledged)["bob"]}"')
        self.acknowledged += [(key, before[key]) for key in ('alice', 'carol')]
        self.check()

    def test_undoing_a_wrong_update(self) -> None:
        def now() -> str:
            return datetime.datetime.now(datetime.UTC).isoformat()

        def after_the_last_change() -> str:
            found = member.program.run('log', self.archive, '--table', TABLE, '--last', '1', '--json')
            return str(json.loads(found)['index'])
        member, = self.begin('a')
        self.store('carol', 'dave')
        before, since = dict(self.acknowledged), now()
        for key in before:
            self.change(key, 'wrong')
        archived(member)
        end = after_the_last_change()
        for key, value in ('bob', 'right'), ('carol', None), ('dave', 'other'), ('dave', 'wrong'):
            self.change(key, value)
        archived(member)
        search, _, store, _ = (line.replace('orders', TABLE).replace('--removals', f'--to {end}')
                               for line in commands('journal.md', 'Putting the rows back'))
        self.type(f'yesterday={since}', search + ' --include-changed', '[ $(wc -l <lost.jsonl) = 4 ]')
        said = self.type(f'yesterday={since}', search, store + ' --replace')
        self.assertRegex(said, 'left out.* "bob" is now "right" "carol" is now removed The archive')
        self.acknowledged += [(key, before[key]) for key in ('alice', 'dave')]
        self.check()

    def test_rebuild_the_data_from_the_log(self) -> None:
        old, = self.begin('DIR')
        old.run('backup', self.files / 'FILE')
        self.store('carol', 'alice')
        old.kill()
        (old.directory / 'state/data.mdb').unlink()
        self.type(*commands('disasters.md', 'Rebuild the data from the log'))
        self.start_the_new_cluster('NEW')

    def test_old_files_were_copied_back(self) -> None:
        old, = self.begin('DIR')
        archived(old)
        old.close()
        (old.directory / 'state').resolve().rename(old.directory / 'state.N.kept')
        self.type(*commands('disasters.md', 'Old files were copied back'), answer='y\n')
        self.start_the_new_cluster('NEW')

    def test_clocks_were_wrong(self) -> None:
        old, = self.begin('old')
        for program in self.program.at(int(time.time()) + 10 * 86400, sys.argv[2], self.files), self.program:
            old.close()
            old.start(program)
            old.wait()
            self.store('carol')
        old.run('backup', self.files / 'BACKUP')
        old.close()
        self.assertIn('Its time was set back', self.type(*commands('disasters.md', 'Clocks were wrong')))
        self.start_the_new_cluster('NEW')

    def test_restart_all_members(self) -> None:
        """The members start only after the next one has been asked for, so only `may-stop` keeps the majority."""
        members = {str(member.port): member for member in self.begin('a', 'b', 'c')}
        loop = '\n'.join(commands('operate.md', 'Restart all members'))
        loop = loop.replace('db1 db2 db3', ' '.join(members)).replace('$host:7481', '127.0.0.1:$host')
        script = 'ssh() { echo "restart $1"; read -r; }\n' + loop
        with repeating(lambda: self.store(f'key{len(self.acknowledged)}')), subprocess.Popen(
                ['bash', '-c', script], env=self.environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                text=True, bufsize=1) as shell:
            for line in shell.stdout:
                if line.startswith('restart'):
                    member = members.pop(line.split()[1])
                    others = [one for one in self.members if one is not member]
                    self.assertEqual([one.http('GET', '/readyz')[0] for one in others], [200, 200])
                    member.close()
                    print(file=shell.stdin)
                    time.sleep(1)
                    member.start(self.program)
        self.assertEqual((shell.returncode, members), (0, {}))
        self.check()


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
