"""Runs the steps of workload.txt, which explains their syntax."""
import pathlib
import re
import shlex

from program import require


def as_text(reply):
    """Makes a reply fit for JSON: each byte becomes one character."""
    if isinstance(reply, list):
        return [as_text(part) for part in reply]
    return None if reply is None else reply.decode('latin-1')


def expand(word):
    if repeated := re.fullmatch(r'<(\d+) times (.*)>', word):
        return [repeated[2] * int(repeated[1])]
    if counted := re.fullmatch(r'<(\d+) of (.*)>', word):
        return [part for number in range(int(counted[1])) for part in counted[2].replace('#', str(number)).split()]
    return [re.sub(r'\\x(..)', lambda digits: chr(int(digits[1], 16)), word)]


def steps():
    for line in pathlib.Path(__file__).with_suffix('.txt').read_text().replace('\n  ', ' ').splitlines():
        if line and not line.startswith('#'):
            words = [part for word in shlex.split(line.lstrip('?!')) for part in expand(word)]
            yield {'words': words, 'varies': line[0] == '?', 'fails': line[0] == '!'}


def ask(member, client, words):
    """Returns whether the step has failed, and its answer. An error has no text here, because texts may change."""
    if words[0] == 'http':
        status, body, etag = member.http(*words[1:])
        return (True, status) if status >= 400 else (False, [status, body, etag])
    client.send(words)
    failed = client.file.peek(1).startswith(b'-')
    reply = as_text(client.read())
    return failed, reply.split()[0] if failed else reply


def run(member, wanted):
    """Returns the steps with their answers, and with whether they have failed."""
    done = []
    with member.redis() as client:
        for step in wanted:
            words = [done[-1]['answer'] if word == '<answer>' else word for word in step['words']]
            failed, answer = ask(member, client, words)
            done.append({**step, 'words': words, 'failed': failed, 'answer': None if step['varies'] else answer})
    return done


def check_outcomes(done):
    """A step that fails by mistake would cover nothing."""
    wrong = [f'{shlex.join(step["words"]):.100}: {step["answer"]!r:.100}' for step in done if step['failed'] != step['fails']]
    require(not wrong, 'these steps have not failed or succeeded as workload.txt says:\n' + '\n'.join(wrong))
