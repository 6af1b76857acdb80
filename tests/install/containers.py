#!/usr/bin/env python3
"""Validates the files in examples/containers and packaging/helm with their own tools, and runs their command lines.

It needs no container engine: a container is a process with a loopback address, and a volume is a directory.
containers.sh starts it.
"""
import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

root = Path(__file__).resolve().parents[2]
examples = root / "examples/containers"
chart = root / "packaging/helm"
image = (root / "packaging/Containerfile").read_text()
entrypoint = json.loads(re.search(r"(?m)^ENTRYPOINT (.*)", image)[1])
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
kubectl = ["kubectl", "--server=https://127.0.0.1:6443", "--certificate-authority=apiserver.crt", "--token=token",
           "--kubeconfig=/dev/null", "--warnings-as-errors"]
helm = ["helm", "--kube-apiserver=https://127.0.0.1:6443", "--kube-ca-file=apiserver.crt", "--kube-token=token",
        "--kubeconfig=/dev/null", "--namespace=default"]


def run(*command, **options):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, **options).stdout


def wait_until(condition, *processes):
    while not condition():
        assert all(process.poll() is None for process in processes), "a process has ended"
        time.sleep(0.1)


class Container:
    count = 0

    def __init__(self, volumes, variables):
        Container.count += 1
        self.address = f"127.0.1.{Container.count}"
        self.volumes = volumes
        self.variables = {"PATH": os.environ["PATH"], "FLOTILLA": f"{self.address}:7481"}
        self.variables |= {name: self.translate(value) for name, value in variables.items()}
        for directory in volumes.values():
            directory.mkdir(parents=True, exist_ok=True)

    def translate(self, word):
        word = re.sub(r"(?<![\w/])/\w+", lambda top: str(self.volumes[top[0]]), word)  # fails if it is in no volume
        return word.replace("0.0.0.0", self.address)

    def start(self, words):
        return subprocess.Popen([self.translate(word) for word in words], env=self.variables, stdout=subprocess.DEVNULL)

    def run(self, *words):
        return run(*map(self.translate, words), env=self.variables)

    def serve(self, name, words):
        """Its name resolves only from now on, so the earlier members have started without it."""
        with open("/etc/hosts", "a") as hosts:
            print(self.address, name, file=hosts)
        self.words = words
        self.process = self.start(words)


def try_cluster(members, is_ready):
    """The members get ready and share their data. One of them loses its volume, and gets the data back."""
    def answer(member, *words):
        return subprocess.run(["flotilla", *words], env=member.variables, capture_output=True, text=True).stdout

    def expect(condition):
        wait_until(condition, *(member.process for member in members))

    def all_work():
        return all(is_ready(member) and "3 of 3 voters work" in answer(member, "status") for member in members)

    def stop(member):
        member.process.terminate()
        assert member.process.wait() == 0

    expect(all_work)
    members[0].run("flotilla", "put", "greetings", "world", "hello")
    stop(members[2])
    assert not is_ready(members[2])
    shutil.rmtree(members[2].volumes["/data"] / "member")
    members[2].process = members[2].start(members[2].words)
    expect(all_work)
    expect(lambda: answer(members[2], "get", "--local", "greetings", "world") == "hello\n")
    for member in members:
        stop(member)


def compose():
    text = run("docker-compose", "--file", examples / "compose.yaml", "config", "--format", "json")
    services = json.loads(text.replace("$$", "$"))["services"]

    def container(service):
        for volume in service["volumes"]:  # a new volume gets the owner of this directory in the image
            assert re.search(rf"install -d .* {volume['target']}\b", image)
        volumes = {volume["target"]: work / "compose" / volume["source"] for volume in service["volumes"]}
        return Container(volumes, service.get("environment", {}))

    secret = services.pop("secret")
    assert Path(secret["build"]["context"], secret["build"]["dockerfile"]).read_text() == image
    for _ in range(2):  # every `up` runs it
        container(secret).run(*secret["entrypoint"])
    checks = {}
    for name, service in services.items():
        member = container(service)
        member.serve(name, entrypoint + service["command"])
        checks[member] = service["healthcheck"]["test"][1]
    try_cluster(list(checks), lambda member: member.start(["sh", "-c", checks[member]]).wait() == 0)


@contextlib.contextmanager
def api_server():
    """Runs a real API server. It applies the strictest Pod Security Standard."""
    Path("users.csv").write_text("token,test,test,system:masters\n")
    run("openssl", "genrsa", "-out", "accounts.key", "2048")
    servers = [subprocess.Popen(line.split(), stderr=open(f"{line.split()[0]}.log", "w")) for line in [
        "etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379",
        "kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1"
        " --endpoint-reconciler-type none --cert-dir . --token-auth-file users.csv --service-account-issuer test"
        " --service-account-key-file accounts.key --service-account-signing-key-file accounts.key"]]
    try:
        for path in "/readyz", "/api/v1/namespaces/default":
            ask = [*kubectl, "get", "--raw", path]
            wait_until(lambda: subprocess.run(ask, capture_output=True).returncode == 0, *servers)
        run(*kubectl, "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
        run(*kubectl, "create", "serviceaccount", "default")
        yield
    finally:
        if any(server.poll() is not None for server in servers):
            print("".join(log.read_text()[-2000:] for log in work.glob("*.log")))
        for server in servers:
            server.kill()
            server.wait()


def get(*words):
    return json.loads(run(*kubectl, "get", "--output=json", *words))


class StatefulSet:
    """Does the work of the controller and the nodes, from the objects as the API server stores them."""

    def __init__(self, name):
        self.name = name
        self.members = []
        self.read()
        # Without these, the members would wait for each other forever.
        assert self.spec["podManagementPolicy"] == "Parallel"
        assert get("service", self.spec["serviceName"])["spec"]["publishNotReadyAddresses"]
        self.port = get("service", name)["spec"]["ports"][0]["targetPort"]
        # The server checks less in the template of a StatefulSet than in a pod.
        pod = json.loads(json.dumps(self.spec["template"])) | {"apiVersion": "v1", "kind": "Pod"}
        pod["metadata"]["name"] = name
        pod["spec"]["volumes"] += [{"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "claim"}}
                                   for claim in self.spec["volumeClaimTemplates"]]
        run(*kubectl, "create", "--filename=-", input=json.dumps(pod))

        (self.secret,) = (volume for volume in pod["spec"]["volumes"] if "secret" in volume)
        self.given = work / name
        self.given.mkdir()
        for file, content in get("secret", self.secret["secret"]["secretName"])["data"].items():
            (self.given / file).write_bytes(base64.b64decode(content))
            (self.given / file).chmod(self.secret["secret"]["defaultMode"])

    def read(self):
        self.spec = get("statefulset", self.name)["spec"]
        (self.main,) = self.spec["template"]["spec"]["containers"]

    def container(self, pod):
        shared = {self.secret["name"]: self.given, "flotilla-archive": work / f"{self.name}-archive"}
        volumes = {one["mountPath"]: shared.get(one["name"], work / pod / one["name"])
                   for one in self.main["volumeMounts"]}
        return Container(volumes, {one["name"]: one.get("value", pod) for one in self.main["env"]})

    def words(self, member):
        return [re.sub(r"\$\((\w+)\)", lambda name: member.variables[name[1]], word)
                for word in self.main.get("command", entrypoint) + self.main["args"]]

    def add_pods(self):
        for number in range(len(self.members), self.spec["replicas"]):
            pod = f"{self.name}-{number}"
            for claim in self.spec["volumeClaimTemplates"]:
                run(*kubectl, "create", "--filename=-", input=json.dumps({
                    "apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": claim["spec"],
                    "metadata": {"name": f"{claim['metadata']['name']}-{pod}"}}))
            member = self.container(pod)
            member.serve(f"{pod}.{self.spec['serviceName']}", self.words(member))
            self.members.append(member)

    def request(self, member, path, host=None):
        token = (self.given / "token").read_text().strip()
        headers = {"Host": f"{host or self.name}:{self.port}", "Authorization": f"Bearer {token}"}
        try:
            return http.open(urllib.request.Request(f"http://{member.address}:{self.port}{path}", headers=headers))
        except urllib.error.HTTPError as refusal:
            return refusal

    def is_ready(self, member):
        probe = self.main["readinessProbe"]["httpGet"]
        try:
            http.open(f"http://{member.address}:{probe['port']}{probe['path']}").close()
        except OSError:
            return False
        assert self.request(member, "/metrics").status == 200
        return True

    def pre_stop(self, member):
        return member.start(self.main["lifecycle"]["preStop"]["exec"]["command"])

    def wait(self):
        wait_until(lambda: all(map(self.is_ready, self.members)), *(member.process for member in self.members))

    def stop(self):
        for member in self.members:
            member.process.kill()
            member.process.wait()


def stopping_waits_for_a_member_that_is_down(cluster):
    down, _, last = cluster.members
    cluster.wait()
    down.process.kill()
    down.process.wait()
    hook = cluster.pre_stop(last)
    wait_until(lambda: json.load(cluster.request(last, "/status"))["waits_to_stop"], hook)
    time.sleep(6)  # longer than its drain
    assert hook.poll() is None and cluster.is_ready(last)
    down.process = down.start(down.words)
    assert hook.wait() == 0 and cluster.is_ready(down)
    last.process.terminate()
    last.process.wait()
    last.process = last.start(last.words)


def kubernetes():
    for name in "cluster", "token":
        run("flotilla", "secret", name)
    run(*kubectl, "create", "secret", "generic", "flotilla", "--from-file=cluster", "--from-file=token")
    run(*kubectl, "apply", "--validate=strict", "--filename", examples / "kubernetes.yaml")
    cluster = StatefulSet("flotilla")
    cluster.add_pods()
    stopping_waits_for_a_member_that_is_down(cluster)
    try_cluster(cluster.members, cluster.is_ready)


def refusal(*command, **options):
    done = subprocess.run(command, text=True, capture_output=True, **options)
    assert done.returncode != 0, f"{command} has succeeded"
    return done.stdout + done.stderr


def deploy(release, *values):
    return [*helm, "upgrade", "--install", release, chart, "--set=image=example", *(f"--set={one}" for one in values)]


def roll_back(release, revision):
    """Runs the job of the hook as a kubelet would, and returns whether Helm has succeeded."""
    name = f"{release}-rollback-check"
    run(*kubectl, "delete", "job", name, "--ignore-not-found")
    process = subprocess.Popen([*helm, "rollback", release, str(revision)], stdout=subprocess.DEVNULL)
    wait_until(lambda: run(*kubectl, "get", "job", name, "--ignore-not-found"), process)
    pod = get("job", name)["spec"]["template"]
    assert "app.kubernetes.io/name" not in pod["metadata"]["labels"]  # or clients would be sent to it
    (main,) = pod["spec"]["containers"]
    container = Container({"/secret": work / "shop-flotilla"},
                          {one["name"]: one.get("value", name) for one in main["env"]})
    has_passed = container.start(main["command"] + main["args"]).wait() == 0
    now = "2030-01-01T00:00:00Z"
    kinds = ("SuccessCriteriaMet", "Complete") if has_passed else ("FailureTarget", "Failed")
    status = {"startTime": now, "conditions": [{"type": kind, "status": "True"} for kind in kinds]}
    status |= {"succeeded": 1, "completionTime": now} if has_passed else {"failed": 1}
    run(*kubectl, "patch", "job", name, "--subresource=status", "--type=merge",
        "--patch", json.dumps({"status": status}))
    return process.wait() == 0


def bad_values_are_refused():
    run(*helm, "lint", "--strict", chart, "--set=image=example")
    for value in ("image=", "program=a b", "replicas=1", "replicas=4", "replica=3", "storage=20", "spread=no",
                  "hosts={example:80}", "resources.requests.memory=512m", "args={--cluster=a:1}", "args={--join,a:1}"):
        assert re.match(r"\w+", value)[0] in refusal(*deploy("bad", value)), value
    render = [*helm, "template", chart, "--set=image=example"]
    assert "at least the request, 1Gi" in refusal(*render, "--set=resources.limits.memory=1G")
    run(*render, "--set=resources.limits.memory=1024Mi")
    assert "--listen=[::]:7481" in run(*render, "--set=ipv6=true")
    for release in "1st", "a.b", "a" * 44:
        assert "the name of a release" in refusal(*deploy(release))


def tenants_stay_apart(one):
    """The second tenant has a program of its own, and is named like a Service of the first."""
    Path("values.yaml").write_text("""
        program: auction
        hosts: [shop.example]
        settings: {check_bytes_per_second: 10000000, rejoin_if_damaged: true}
        args: [--priority=$(PRIORITY), --http-origins=https://shop.example]
        env: [{name: PRIORITY, value: "1"}]
        volumes: [{name: archive, persistentVolumeClaim: {claimName: archive}}]
        volumeMounts: [{name: archive, mountPath: /archive}]
        tolerations: [{key: database, operator: Exists}]
        topologySpreadConstraints:
          [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
        podAnnotations: {example.com/team: shop}
    """)
    notes = run(*deploy("shop-members"), "--values=values.yaml")
    other = StatefulSet("shop-members-flotilla")
    pod = other.spec["template"]
    assert pod["spec"]["topologySpreadConstraints"][0]["labelSelector"] == other.spec["selector"]
    assert pod["spec"]["tolerations"] and pod["metadata"]["annotations"] == {"example.com/team": "shop"}
    other.add_pods()
    other.wait()
    assert "3 of 3 voters work" in other.members[0].run(*re.search(r" -- (.*)", notes)[1].split())
    assert other.request(other.members[0], "/tables/lots", "shop.example").status == 200

    pods = [pod["metadata"] for pod in get("pods")["items"]]
    for item in get("services,pdb,statefulsets", "--selector=app.kubernetes.io/name=flotilla")["items"]:
        selector = item["spec"]["selector"].get("matchLabels", item["spec"]["selector"])
        chosen = [pod["name"] for pod in pods if selector.items() <= pod["labels"].items()]
        assert chosen == [item["metadata"]["annotations"]["meta.helm.sh/release-name"] + "-flotilla"]
    assert one.request(other.members[0], "/metrics", other.name).status == 401
    stranger = f"--connect={other.members[0].address}:7481"
    assert "secret" in refusal("flotilla", "ls", stranger, env=one.members[0].variables)
    other.stop()


def secrets_survive():
    def secret():
        return get("secret", "kept-flotilla")["data"]

    run(*deploy("kept"))
    first = secret()
    run(*deploy("kept", "image=newer"))
    assert secret() == first
    run(*kubectl, "patch", "secret", "kept-flotilla", "--patch", json.dumps({"stringData": {"token": "rotated"}}))
    rotated = secret()
    assert roll_back("kept", 1) and secret() == rotated  # although none of its members runs
    for command in deploy("kept"), [*helm, "uninstall", "kept"], deploy("kept"):
        run(*command)
        assert secret() == rotated, command
    assert "kind: Secret" not in run(*helm, "template", "kept", chart, "--set=image=example")


def resizing_keeps_one_cluster(shop):
    def restart(members):
        for member in members:
            member.process = member.start(shop.words(member))
        shop.wait()
        count = shop.spec["replicas"]
        for member in shop.members:
            assert member.run("flotilla", "get", "greetings", "world") == "hello\n"
            assert len(json.load(shop.request(member, "/status"))["members"]) == count

    extra = shop.container("shop-flotilla-3")  # as after `kubectl scale`
    assert "own address" in refusal(*map(extra.translate, shop.words(extra)))

    # The new members are a majority, and start while all that have the data are down.
    run(*deploy("shop", "replicas=7"))
    shop.read()
    shop.add_pods()
    for member in shop.members[3:]:
        wait_until(lambda: "shop-flotilla-0" in refusal("flotilla", "status", env=member.variables), member.process)
    restart(shop.members[:3])

    assert not roll_back("shop", 1)
    assert get("statefulset", shop.name)["spec"]["replicas"] == 7
    shop.members[6].process.kill()
    assert roll_back("shop", 2)  # a member that is down is no obstacle
    shop.members[6].process.wait()
    restart(shop.members[6:])

    for _ in range(4):
        remove, delete = re.findall(r"`(.*?)`", refusal(*deploy("shop")))
        shop.members[0].run(*remove.split(), "--yes")
        run(*kubectl, *delete.split()[1:])
    run(*deploy("shop"))
    shop.read()
    shop.stop()
    del shop.members[3:]
    restart(shop.members)
    shop.stop()


def scaling_is_guarded():
    def scale(count):
        return [*kubectl, "scale", "statefulset", "guarded-flotilla", f"--replicas={count}"]

    run(*deploy("guarded", "guardScaling=true"))
    wait_until(lambda: subprocess.run([*scale(1), "--dry-run=server"], capture_output=True).returncode != 0)
    assert "has 3 voters" in refusal(*scale(2))
    run(*scale(0))
    assert "has 3 voters" in refusal(*scale(1))
    run(*scale(3))
    run(*kubectl, "scale", "statefulset", "kept-flotilla", "--replicas=1", "--dry-run=server")


def older_release_is_upgraded():
    """With --reuse-values, the new templates get only the values that the chart of 1.2 had."""
    files = subprocess.run(["git", "-C", root, "archive", "--prefix=older/", "0fe8a8b1:packaging/helm"],
                           capture_output=True)
    if files.returncode != 0:
        return print("containers: the upgrade from 1.2 is skipped, because it needs the history of the repository")
    subprocess.run(["tar", "--extract", "--no-same-owner"], input=files.stdout, check=True)
    run(*helm, "install", "older", "./older", "--set=image=example")
    before = get("statefulset", "older-flotilla")["metadata"]["uid"]
    run(*helm, "upgrade", "older", chart, "--reuse-values", "--set=image=newer")
    after = get("statefulset", "older-flotilla")
    assert after["metadata"]["uid"] == before and "--timeout=3600s" in json.dumps(after["spec"])


def maintenance_follows_the_manual():
    page = (root / "docs/kubernetes.md").read_text().replace("conduit", "flotilla")
    section = re.search(r"(?s)## Restore or repair\n(.*?)\n## ", page)[1]
    enter, _, set_aside, restore, recover, leave = re.findall(r"(?m)^    (.*)", section)

    def switch(line):
        run(*helm, *line.replace("packaging/helm", str(chart)).split()[1:])
        acme.read()

    def execute(line):
        name, command = re.search(r"kubectl exec (\S+) -- ([^;]*)", line).groups()
        spec = get(name)["spec"]["template"]["spec"]
        (claim,) = (one["persistentVolumeClaim"]["claimName"] for one in spec["volumes"] if one["name"] == "data")
        volumes = acme.members[int(claim.removeprefix("data-acme-flotilla-"))].volumes
        Container({one["mountPath"]: volumes[one["mountPath"]] for one in spec["containers"][0]["volumeMounts"]},
                  {}).run(*command.split())

    @contextlib.contextmanager
    def maintenance(key):
        acme.members[0].run("flotilla", "put", "t", key, "acknowledged")
        acme.members[0].run("flotilla", "status", "--wait")
        switch(enter)
        assert acme.spec["replicas"] == 0
        assert [hook.wait() for hook in [acme.pre_stop(member) for member in acme.members]] == [0, 0, 0]
        for member in acme.members:
            member.process.terminate()
        assert [member.process.wait() for member in acme.members] == [0, 0, 0]
        yield
        switch(leave)
        assert acme.spec["replicas"] == 3
        for member in acme.members:
            member.process = member.start(acme.words(member))
        acme.wait()
        assert acme.members[2].run("flotilla", "get", "t", key) == "acknowledged\n"

    run(*deploy("acme", "archiveClaim=shared"))
    acme = StatefulSet("acme-flotilla")
    acme.add_pods()
    acme.wait()
    for count in 4, 3:  # now kubectl owns the field `replicas`
        run(*kubectl, "scale", "statefulset", acme.name, f"--replicas={count}")
    with maintenance("restored"):
        switch(enter + " --set resources.requests.memory=2Gi")
        for number in "012":
            execute(set_aside.replace("$n", number))
        execute(restore)
    with maintenance("recovered"):
        for member in acme.members[0], acme.members[2]:
            shutil.rmtree(member.volumes["/data"] / "member")
        execute(recover)
    acme.stop()


def helm_chart():
    bad_values_are_refused()
    run(*deploy("shop"))
    shop = StatefulSet("shop-flotilla")
    shop.add_pods()
    tenants_stay_apart(shop)
    stopping_waits_for_a_member_that_is_down(shop)
    try_cluster(shop.members, shop.is_ready)
    resizing_keeps_one_cluster(shop)
    secrets_survive()
    scaling_is_guarded()
    older_release_is_upgraded()
    maintenance_follows_the_manual()


if os.getpid() != 1:
    sys.exit("run containers.sh instead, because this program changes its network and its /etc/hosts")
os.environ["PATH"] = ":".join([*(str(Path(program).resolve().parent) for program in sys.argv[1:]), os.environ["PATH"]])
with tempfile.TemporaryDirectory() as folder:
    work = Path(folder)
    os.chdir(work)
    os.environ["HOME"] = folder
    run("ip", "link", "set", "lo", "up")
    Path("hosts").write_text("127.0.0.1 localhost\n")
    run("mount", "--bind", "hosts", "/etc/hosts")
    compose()
    with api_server():
        kubernetes()
        helm_chart()
print("containers: ok")
