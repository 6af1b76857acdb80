#!/usr/bin/env python3
"""Validates the files in examples/containers with their own tools, and runs their command lines.

It needs no container engine: a container is a process with a loopback address, and a volume is a directory.
containers.sh starts it.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

root = Path(__file__).resolve().parents[2]
examples = root / "examples/containers"
image = (root / "packaging/Containerfile").read_text()
entrypoint = json.loads(re.search(r"(?m)^ENTRYPOINT (.*)", image)[1])
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))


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


def validate_for_kubernetes():
    """Returns the objects as a real API server stores them. It applies the strictest Pod Security Standard."""
    Path("users.csv").write_text("token,test,test,system:masters\n")
    run("openssl", "genrsa", "-out", "accounts.key", "2048")
    servers = [subprocess.Popen(line.split(), stderr=open(f"{line.split()[0]}.log", "w")) for line in [
        "etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379",
        "kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1"
        " --endpoint-reconciler-type none --cert-dir . --token-auth-file users.csv --service-account-issuer test"
        " --service-account-key-file accounts.key --service-account-signing-key-file accounts.key"]]
    kubectl = ["kubectl", "--server=https://127.0.0.1:6443", "--certificate-authority=apiserver.crt", "--token=token",
               "--kubeconfig=/dev/null", "--warnings-as-errors"]
    try:
        for path in "/readyz", "/api/v1/namespaces/default":
            ask = [*kubectl, "get", "--raw", path]
            wait_until(lambda: subprocess.run(ask, capture_output=True).returncode == 0, *servers)
        run(*kubectl, "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
        text = run(*kubectl, "apply", "--validate=strict", "--output=json", "--filename", examples / "kubernetes.yaml")
        members = next(item for item in json.loads(text)["items"] if item["kind"] == "StatefulSet")
        # The server checks less in the template of a StatefulSet than in a pod.
        pod = json.loads(json.dumps(members["spec"]["template"])) | {"apiVersion": "v1", "kind": "Pod"}
        pod["metadata"]["name"] = "pod"
        pod["spec"]["volumes"] += [{"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "claim"}}
                                   for claim in members["spec"]["volumeClaimTemplates"]]
        run(*kubectl, "create", "serviceaccount", "default")
        run(*kubectl, "create", "--dry-run=server", "--filename=-", input=json.dumps(pod))
        return {(item["kind"], item["metadata"]["name"]): item["spec"] for item in json.loads(text)["items"]}
    except AssertionError:
        sys.exit("".join(log.read_text()[-2000:] for log in work.glob("*.log")))
    finally:
        for server in servers:
            server.kill()
            server.wait()


def kubernetes():
    objects = validate_for_kubernetes()
    spec = objects["StatefulSet", "flotilla"]
    # Without these, the members would wait for each other forever.
    assert spec["podManagementPolicy"] == "Parallel"
    assert objects["Service", spec["serviceName"]]["publishNotReadyAddresses"]
    (main,), (volume,) = spec["template"]["spec"]["containers"], spec["template"]["spec"]["volumes"]
    given = work / "given"
    given.mkdir()
    for name in "cluster", "token":
        run("flotilla", "secret", given / name)
        (given / name).chmod(volume["secret"]["defaultMode"])

    members = []
    for pod in [f"flotilla-{number}" for number in range(spec["replicas"])]:
        def container(description):
            volumes = {mount["mountPath"]: given if mount["name"] == volume["name"] else work / pod / mount["name"]
                       for mount in description["volumeMounts"]}
            return Container(volumes, {one["name"]: one.get("value", pod) for one in description.get("env", [])})

        member = container(main)
        words = [re.sub(r"\$\((\w+)\)", lambda name: member.variables[name[1]], word) for word in main["args"]]
        member.serve(f"{pod}.{spec['serviceName']}", entrypoint + words)
        members.append(member)

    def is_ready(member):
        probe = main["readinessProbe"]["httpGet"]
        try:
            http.open(f"http://{member.address}:{probe['port']}{probe['path']}").close()
        except OSError:
            return False
        port = objects["Service", "flotilla"]["ports"][0]["targetPort"]
        headers = {"Host": f"flotilla:{port}", "Authorization": "Bearer " + (given / "token").read_text().strip()}
        http.open(urllib.request.Request(f"http://{member.address}:{port}/metrics", headers=headers)).close()
        return True

    try_cluster(members, is_ready)


if os.getpid() != 1:
    sys.exit("run containers.sh instead, because this program changes its network and its /etc/hosts")
os.environ["PATH"] = f"{Path(sys.argv[1]).resolve().parent}:{os.environ['PATH']}"
with tempfile.TemporaryDirectory() as folder:
    work = Path(folder)
    os.chdir(work)
    os.environ["HOME"] = folder
    run("ip", "link", "set", "lo", "up")
    Path("hosts").write_text("127.0.0.1 localhost\n")
    run("mount", "--bind", "hosts", "/etc/hosts")
    compose()
    kubernetes()
print("containers: ok")
