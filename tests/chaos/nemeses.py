"""What ./dev chaos does to members. The text of each function is its line in ./dev chaos --list.

Each nemesis disturbs for some seconds. Cluster.recover() then ends all that is still disturbed.
"""

import itertools
import os
import random
import re
import resource
import shutil
import time

from cluster import removed, rolled_back


def kill_leader(cluster):
    """end the leader by kill -9"""
    cluster.leader().kill()
    cluster.sleep(1, 3)


def kill_follower(cluster):
    """end a follower by kill -9"""
    cluster.follower().kill()
    cluster.sleep(0, 2)


def kill_majority(cluster):
    """end a majority by kill -9, and restart it after some seconds"""
    for member in cluster.random.sample(cluster.members, len(cluster.members) // 2 + 1):
        member.kill()
    cluster.sleep(0, 2)


def kill_all(cluster):
    """end all members by kill -9 at the same time"""
    cluster.each(lambda member: member.kill())


def stop_leader(cluster):
    """close the leader while it has work to do"""
    cluster.expect(cluster.leader().stop(), "a leader did not close within 30 s")


def pause_leader(cluster):
    """stop the leader by SIGSTOP, and let it continue after others have elected a new one"""
    leader = cluster.leader()
    leader.pause()
    cluster.sleep(1, 4)
    leader.go_on()
    cluster.sleep(0.5, 1)


def pause_followers(cluster):
    """stop all followers by SIGSTOP for some seconds"""
    for member in cluster.followers():
        member.pause()
    cluster.sleep(0.5, 3)


def cut(cluster, links):
    cluster.network.cut([(a.host, b.host) for a, b in links if a is not b])
    cluster.sleep(2, 5)


def isolate_leader(cluster):
    """cut all links of the leader, in both directions"""
    leader = cluster.leader()
    cut(cluster, [link for one in cluster.members for link in ((leader, one), (one, leader))])


def deafen_leader(cluster):
    """cut all links to the leader: it can only send"""
    leader = cluster.leader()
    cut(cluster, [(one, leader) for one in cluster.members])


def mute_leader(cluster):
    """cut all links from the leader: it can only receive"""
    leader = cluster.leader()
    cut(cluster, [(leader, one) for one in cluster.members])


def split(cluster):
    """cut the network into two parts, with the leader in the smaller one"""
    leader = cluster.leader()
    others = cluster.others(leader)
    cluster.random.shuffle(others)
    few = [leader, *others[:len(others) // 2 - 1]]
    cut(cluster, [(a, b) for a in cluster.members for b in cluster.members if (a in few) != (b in few)])


def bridge(cluster):
    """cut the network into two parts that only one member connects"""
    one, *others = cluster.random.sample(cluster.members, len(cluster.members))
    half = others[:len(others) // 2]
    cut(cluster, [(a, b) for a in others for b in others if (a in half) != (b in half)])


def cut_some(cluster):
    """cut half of all links, each in one direction"""
    links = [(a, b) for a in cluster.members for b in cluster.members if a is not b]
    cut(cluster, cluster.random.sample(links, len(links) // 2))


def lose_packets(cluster):
    """lose 5 to 30 percent of all packets between members"""
    links = [(a.host, b.host) for a in cluster.members for b in cluster.members if a is not b]
    cluster.network.cut(links, cluster.random.choice((5, 15, 30)))
    cluster.sleep(2, 5)


def change_proxies(cluster, how):
    for member in cluster.members:
        member.ask(f"proxy {how}")
    cluster.sleep(2, 4)
    for member in cluster.members:
        member.ask("proxy pass")


def delay(cluster):
    """delay what members send each other through a proxy, by 100 ms"""
    change_proxies(cluster, "delay")


def stall(cluster):
    """let the proxies between members pass nothing on, without closing any connection"""
    change_proxies(cluster, "stall")


def dribble(cluster):
    """let the proxies between members pass on a few bytes at a time"""
    change_proxies(cluster, "dribble")


def fill_disk(cluster):
    """fill the disks of one, two or all members, and free them again"""
    files = []
    for member in cluster.random.sample(cluster.members, cluster.random.choice((1, 2, len(cluster.members)))):
        files.append(member.place / "other")
        with open(files[-1], "wb", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 20))
            except OSError:
                pass  # no space left
    cluster.sleep(2, 5)
    for file in files:
        file.unlink()


def take_files(cluster):
    """leave one member no more file descriptors than it has open"""
    pid = cluster.random.choice(cluster.members).process.pid
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")), before[1]))
    cluster.sleep(2, 4)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


def transfer(cluster):
    """transfer leadership three times"""
    for _ in range(3):
        cluster.random.choice(cluster.members).ask("transfer")
        cluster.sleep(0, 0.5)


def remove(cluster):
    """remove a member, which must stop, and let it join again with an empty directory"""
    member = cluster.random.choice(cluster.members)
    change(cluster, member, f"remove {member.id}")
    wait_for_fault(cluster, member, removed, "a removed member did not stop")
    member.kill()
    member.wipe()


def change(cluster, member, request):
    """Repeats a change of the members until one of the others says that it is done."""
    for _ in range(10):
        if cluster.random.choice(cluster.others(member)).ask(request, 30) is not None:
            return
        time.sleep(0.5)
    cluster.problems.append(f"no member carried out \"{request}\"")


def wait_for_fault(cluster, member, fault, problem):
    end = time.monotonic() + 60
    status = None
    while time.monotonic() < end:
        status = member.status()
        if status and status["fault"] == fault:
            return
        time.sleep(0.05)
    cluster.problems.append(f"{problem}: {status}")


def replace(cluster):
    """replace a killed member by a new one with another address, in one step"""
    member = cluster.random.choice(cluster.members)
    old = member.id
    member.kill()
    member.wipe()
    member.port = sum(cluster.ports) - member.port
    cluster.expect(member.start("--learner") is None, "a new member did not start")
    change(cluster, member, f"replace {old} {member.id} {member.address}")


def wipe(cluster):
    """kill a member and restart it with an empty directory"""
    member = cluster.random.choice(cluster.members)
    member.kill()
    member.wipe()


def roll_back(cluster):
    """restart a follower with an older copy of its directory, which the others must refuse"""
    member = cluster.follower()
    member.kill()
    copy = member.place / "copy"
    shutil.copytree(member.data, copy, symlinks=True)
    cluster.recover("a restart")
    cluster.sleep(0.5, 2)
    member.kill()
    member.wipe()
    copy.rename(member.data)
    refused = member.start()
    if refused is None:
        wait_for_fault(cluster, member, rolled_back, "an older copy of a directory was accepted")
    else:
        cluster.expect(refused.startswith(f"failed {rolled_back}"), f"an older copy of a directory: {refused}")
    member.kill()
    member.wipe()


def minority(cluster):
    return cluster.random.sample(cluster.members, len(cluster.members) // 2)


def flip_bits(cluster):
    """kill a minority, flip bits in any of its files, and restart it whenever it stops, as systemd would"""
    damaged = minority(cluster)
    dice = random.Random(cluster.random.random())  # apart, because the files depend on timing
    for member in damaged:
        member.kill()
        pattern = dice.choice(("log/*.seg", "log/*.seg", "log/synced", "state/*.mdb", "state/*.mdb", "state/checkpoint", "node"))
        for path in member.data.glob(pattern):
            content = bytearray(path.read_bytes())
            for _ in range(dice.choice((1, 1, 20))):
                content[dice.randrange(len(content.rstrip(b"\0")) or 1)] ^= 1 << dice.randrange(8)
            path.write_bytes(content)
    end, why = time.monotonic() + 60, None
    while time.monotonic() < end:
        for member in damaged:
            if (member.status(20) or {}).get("fault") != "0":
                member.kill()
                why = member.start("--rejoin")
        if all(member.ask("command 1000 - write unread 1") is not None for member in damaged):
            return
        time.sleep(0.1)
    cluster.problems.append(f"a member with flipped bits did not come back: {why}")


def rot(cluster):
    """flip a bit of a value that nobody reads, in a minority that runs, whose background check must find it"""
    value = f"rotting-{cluster.random.getrandbits(64):x}"
    change(cluster, None, f"command 20000 - write {value[8:]} {value}")
    damaged = minority(cluster)
    for member in damaged:
        member.ask("read linearizable register unread")
        member.ask("checkpoint", 30)  # empties the write buffer
        member.pause()
        with open(member.data / "state/data.mdb", "r+b") as file:
            for place in re.finditer(value.encode(), file.read()):
                os.pwrite(file.fileno(), b"s", place.start())
        member.go_on()
    end = time.monotonic() + 60
    for member in damaged:
        while member.ask(f"read local register {value[8:]}") != [value] and time.monotonic() < end:
            time.sleep(0.1)
        # A write may have copied the page just before the flip. The old page is then still in the checkpoint, and in the
        # snapshot of a running check, which must not find it during the next nemesis.
        member.ask("checkpoint", 30)
        checks = int(member.status(20)["checks"])
        while int(member.status(20)["checks"]) < checks + 2 and time.monotonic() < end:
            time.sleep(0.1)
    cluster.expect(time.monotonic() < end, "a flipped bit was not repaired")


def lag(cluster):
    """kill a follower until the leader's log no longer has what it needs, so that it gets a snapshot"""
    member = cluster.follower()
    last = int(member.status(20)["last"])
    member.kill()
    end = time.monotonic() + 20
    while time.monotonic() < end:
        leader = cluster.leader().status()
        if leader and int(leader["first"]) > last + 1:
            return
        time.sleep(0.1)


def step_clocks(cluster):
    """set the wall clocks of some members forward or back by up to an hour, and later right again"""
    some = cluster.random.sample(cluster.members, cluster.random.randint(1, len(cluster.members)))
    for _ in range(3):
        for member in some:
            set_clock(member, cluster.random.choice((-3600, -30, -1, 1, 30, 3600)))
        cluster.sleep(0.5, 1)
    for member in some:
        set_clock(member, 0)


def set_clock(member, seconds):
    with open(member.clock, "r+b") as file:
        file.write(seconds.to_bytes(8, "little", signed=True))


def change_speed(cluster):
    """isolate a leader whose clock runs at half or twice the right speed"""
    member = cluster.follower()
    member.kill()
    why = member.start(speed=cluster.random.choice((0.5, 2)))
    cluster.expect(why is None, f"a member with a wrong clock did not start: {why}")
    cluster.sleep(1, 3)
    cluster.random.choice(cluster.others(member)).ask(f"transfer {member.id}")
    isolate_leader(cluster)
    member.kill()


def compact(cluster):
    """compact the databases of all members at the same time"""
    cluster.each(lambda member: member.ask("compact", 30))


def checkpoint(cluster):
    """take checkpoints on all members, and kill one of them on the way"""
    killed = cluster.random.choice(cluster.members)
    for _ in range(3):
        cluster.each(lambda member: member.ask("checkpoint", 30), cluster.others(killed))
    killed.kill()


def backup(cluster):
    """make a backup of each member, and verify it"""
    for member in cluster.members:
        file = member.place / "backup"
        if member.ask(f"backup {file}", 30) is not None:
            cluster.examine("verify", file)
        file.unlink(missing_ok=True)


def upgrade(cluster):
    """give the members a program with a new version of each command, one after the other"""
    cluster.version += 1
    for member in cluster.random.sample(cluster.members, len(cluster.members)):
        cluster.expect(member.stop(), "a member did not close for an upgrade")
        cluster.recover("the upgrade of a member")


def edit(cluster):
    """restart members with builds in which a command was edited without a new version, also while one is cut off"""
    cluster.has_run_edits = True
    before = cluster.count_lines("has computed something else than the majority")
    for _ in range(2):
        for member, build in zip(cluster.random.sample(cluster.members, len(cluster.members)), itertools.cycle((1, 2, 0))):
            restart(cluster, member, build)
            cluster.sleep(0.3, 1)
    if cluster.random.random() < 0.5:
        isolate_leader(cluster)
        cluster.network.heal()
    for member in cluster.members:
        restart(cluster, member, 0)
    # A member answers a call only once a majority has its data, so every difference is settled after this.
    end = time.monotonic() + 60
    for member in cluster.members:
        while member.ask("command 1000 - write unread 1") is None and time.monotonic() < end:
            time.sleep(0.1)
    cluster.expect(time.monotonic() < end, "calls did not succeed again after edited builds had run")
    cluster.sleep(2, 2)  # members compare their data once more each second, and log what they find
    cluster.expected_differences += cluster.count_lines("has computed something else than the majority") - before


def slow_commands(cluster):
    """make commands slow on one, two or all members, and kill a quick one; calls and timers must go on"""
    slow, quick = delay_commands(cluster, 20)
    cluster.sleep(2, 4)
    if len(quick) > len(slow):
        for member in quick[1:1 + len(cluster.members) // 2]:
            member.kill()
        expect_progress(cluster, quick[0], "a slow member was needed for a majority")
    end_delays(cluster, slow)


def hang_commands(cluster):
    """make commands hang on one, two or all members; with a healthy majority, calls and timers must go on"""
    hung, healthy = delay_commands(cluster, 10**9)
    if len(healthy) > len(hung):
        expect_progress(cluster, healthy[0], "commands hung on a minority")
    cluster.sleep(1, 3)
    end_delays(cluster, hung)


def delay_commands(cluster, milliseconds):
    """Returns the delayed members and the others. The leader is often among the first."""
    members = cluster.random.sample(cluster.members, len(cluster.members))
    if cluster.random.random() < 0.5:
        leader = cluster.leader()
        members.sort(key=lambda member: member is not leader)
    count = cluster.random.choice((1, 1, 2, len(members)))
    for member in members[:count]:
        member.ask(f"delay {milliseconds}")
    return members[:count], members[count:]


def end_delays(cluster, delayed):
    for member in delayed:
        member.ask("delay 0")
    expect_progress(cluster, delayed[0], "commands were quick again")


def expect_progress(cluster, member, situation):
    """A call and its timer must succeed within ten election timeouts."""
    key = f"timer{cluster.random.getrandbits(64):x}"
    end = time.monotonic() + 5
    has_started = member.ask(f"command 5000 - write_later {key} 1") is not None
    while has_started and time.monotonic() < end:
        if member.ask(f"read local register {key}") == ["1"]:
            return
        time.sleep(0.05)
    cluster.problems.append(f"{'a timer' if has_started else 'a call'} on member {member.host} waited too long when {situation}")


def restart(cluster, member, build):
    member.kill()
    member.edit = build
    why = member.start()
    cluster.expect(why is None, f"member {member.host} did not start with the build {build}: {why}")


nemeses = {
    function.__name__.replace("_", "-"): function
    for function in (kill_leader, kill_follower, kill_majority, kill_all, stop_leader, pause_leader, pause_followers,
                     isolate_leader, deafen_leader, mute_leader, split, bridge, cut_some, lose_packets, delay, stall,
                     dribble, fill_disk, take_files, transfer, remove, replace, wipe, roll_back, lag, step_clocks,
                     change_speed, compact, checkpoint, backup, upgrade, edit, flip_bits, rot, slow_commands,
                     hang_commands)
}
