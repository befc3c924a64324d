#!/usr/bin/env -S python3 -B
"""0a3b3656.py RINGFENCE [--make | CASE...]: the stock binary continues what 0.7.0 has left.

--make writes the files; use it only with a binary of 0a3b3656, and with openssl. The script uses
the ports 25060 to 25099. 0a3b3656.tar.xz has three clusters, each with a backup and an export:

  chart    the volumes and the Secret of the Helm chart. Three pods were killed at once, and a
           fourth had left. It has tokens, the Worker pontoon/quay, and Workers that own or share
           stores, two of them undeployed
  hidden   a node without setup. Its only Worker answers every host, despite workers_dev = false
  routed   a node without setup. Its first Worker answers every host, despite its route

Nothing here depends on today's date, from the day of --make until 2126. All keys and tokens were
made for these files, and protect nothing."""
import contextlib
import hashlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from harness import ENV, HERE, Process, Program

pods = [Program(sys.argv[1], port, "0a3b3656") for port in range(25060, 25100, 10)]
p = pods[0]
MAKING = "--make" in sys.argv
ARCHIVE, FACTS = Path(HERE, "0a3b3656.tar.xz"), Path(HERE, "0a3b3656.json")
facts: dict[str, Any] = {} if MAKING else json.loads(FACTS.read_text())
SMALL = "--disk-reserve=8MiB", "--fetch-allow=none"
KEY, QUAY = "--backup-key-file=chart/keys/backup.key", "quay.ops.test"

SLIP = """export default {
  async fetch(request, env) {
    const [, page, binding, value] = new URL(request.url).pathname.split("/");
    if (value) await env[binding].put("key", value);
    const apis = [typeof WorkerGlobalScope, String(BigInt.asUintN(64, -1n))];
    if (page === "kv") return Response.json(await env[binding].get("key"));
    return Response.json([env.NAME, env.WORD, ...apis]);
  },
};
"""


def namespace_id(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()[:32]


def deploy_slip(name: str, *stores: str, **settings: object) -> None:
    """Deploys a small Worker that binds KV namespaces by their IDs."""
    Path(name).mkdir(exist_ok=True)
    Path(name, "index.js").write_text(SLIP)
    Path(name, "wrangler.json").write_text(json.dumps({
        "name": name, "main": "index.js", "compatibility_date": "2026-06-01",
        "kv_namespaces": [{"binding": store, "id": namespace_id(store)} for store in stores],
        "vars": {"NAME": name}, **settings}))
    p.run("deploy", name, "--engine=quickjs", "--yes")


def await_slip(host: str, name: str, word: str | None = None) -> None:
    p.await_page("/", [name, word, "function", str(2**64 - 1)], host)


def same(name: str, got: object) -> None:
    """Compares with what 0.7.0 has answered."""
    if MAKING:
        facts.setdefault(name, got)
    p.equal(name, got, facts[name])


def check_deployments(cluster: str) -> None:
    same("the Workers of " + cluster, {
        w["name"]: [w.get("hosts"), sorted(v["id"] for v in w["versions"])]
        for w in p.json("deployments")["workers"]})


def save_copies(cluster: str) -> None:
    p.run("backup", "now")
    p.run("export", "--out", f"{cluster}/export.jsonl")


def backup_flags(cluster: str) -> list[str]:
    """The path of a backup must be absolute, and this one is the same in every run."""
    return [f"--backup=/proc/self/cwd/{cluster}/backup", "--backup-keep=0"]


# chart


@contextlib.contextmanager
def pod(ordinal: int, size: int) -> Iterator[Process]:
    """Runs the containers of a pod with the chart's arguments, and this script's addresses."""
    at, tls = pods[ordinal], f"tls-{ordinal}"
    at.run("pod", "certificate", "node", f"shop-{ordinal}", "chart/keys", tls, "--lifetime=24h")
    Path(f"chart/data-shop-{ordinal}").mkdir(exist_ok=True)
    shared = [f"--pod=shop-{ordinal}", f"--data=chart/data-shop-{ordinal}/node", KEY,
              "--peers=" + ",".join(peer.address() for peer in pods[:size])]
    ENV["RINGFENCE_TLS"] = tls
    at.run("restore", "--if-empty", "--from=chart/backup", f"--bootstrap-expect={size}", *shared)

    seeds = ",".join(peer.address(1) for peer in pods[:size])
    with tempfile.TemporaryDirectory() as state, at.start(
            "pod", "node", *shared, f"--pods={size}", f"--pod-state={state}", f"--join={seeds}",
            f"--listen={at.address()}", f"--web={at.address(3)}", "--cluster-name=shop.default",
            "--console-host=ops.test", "--tls-lifetime=24h", "--stop-delay=10s",
            "--shards=4", "--timing=slow", *SMALL, *backup_flags("chart")) as process:
        yield process


def await_members(n: int) -> None:
    def describe() -> object:
        status = p.json("status")
        return [[node["state"] for node in status["nodes"]], status["tolerates"], status["moves"]]

    p.becomes("the members", describe, [["up"] * n, 1, []])


@contextlib.contextmanager
def chart() -> Iterator[None]:
    """Runs three pods. The first starts last, because on an empty volume it waits for the rest."""
    ENV["RINGFENCE_TOKEN"] = Path("chart/keys/token").read_text()
    with pod(2, 3) as third, pod(1, 3) as second, pod(0, 3) as first:
        for process in first, second, third:
            process.await_ready()
        await_members(3)
        yield


def make_secret() -> None:
    """Writes keys of the kinds that Helm draws. Its CA names no cluster."""
    Path("chart/keys").mkdir(parents=True)
    for command in ("ecparam -genkey -noout -name prime256v1 -out ca.key",
                    "req -x509 -key ca.key -subj /CN=shop -days 36500 -out ca.crt"):
        subprocess.run(["openssl", *command.split()], cwd="chart/keys", check=True)
    Path("chart/keys/token").write_text(secrets.token_hex(16))
    Path("chart/keys/backup.key").write_text(f"rfkey1-raw-{secrets.token_hex(32)}\n")


def make_chart() -> None:
    make_secret()
    Path("chart/backup").mkdir()
    with chart():
        with pod(3, 4) as fourth:
            fourth.await_ready()
            await_members(4)
            pods[3].run("leave")
            await_members(3)
            p.becomes("the pod stays out", lambda: pods[3].get("/left", 2)[0], 200)

        roles = {"keeper": ["--role=admin"], "plain": ["--role=reader"],
                 "curious": ["--role=reader", "--show-ids"],
                 "builder": ["--role=deployer", "--worker=owner"]}
        facts["tokens"] = {
            name: p.json("token", "create", name, f"--address={p.address()}", "--expires=never",
                         *flags)["token"] for name, flags in roles.items()}
        p.call("Counter/größe", "Increment", 7)
        p.run("deploy", "quay", "--engine=quickjs", "--allow-missing")
        p.await_page("/fill/Aurora", None, QUAY)
        p.await_page("/arm/3000000000000", None, QUAY)

        for name, *stores in ("owner", "own", "shared"), ("guest", "shared"), ("gone", "left"):
            deploy_slip(name, *stores)
            for store in stores:
                p.await_page(f"/kv/{store}/{name}", name, name + ".ops.test")
        p.run("secret", "put", "WORD", "--name=owner", input="only a test")
        p.run("undeploy", "guest")
        p.run("undeploy", "gone")

        same("the cluster", p.json("status")["cluster"])
        p.await_page("/kv/shared", "guest", "owner.ops.test")
        check_deployments("chart")
        save_copies("chart")


def list_namespaces() -> list[str]:
    keys = [o["key"] for o in p.json("objects", "RingfenceKV")["objects"]]
    return [name for name in ("left", "own", "shared") if namespace_id(name) in keys]


def check_workers() -> None:
    p.equal("a counter", p.call("Counter/größe", "Get"), 7)
    p.await_page("/read", ["Aurora"] * 4, QUAY)
    p.equal("the alarm", "alarm" in p.json("inspect", "Bollard/north"), True)
    p.await_page("/post/card", None, QUAY)
    p.await_page("/get/letter", "post: card", QUAY)
    await_slip("owner.ops.test", "owner", "only a test")
    p.await_page("/kv/shared", "guest", "owner.ops.test")
    check_deployments("chart")


def check_owners() -> None:
    """A Worker's removal deletes its own stores, and spares one that another has ever bound."""
    p.equal("the namespaces", list_namespaces(), ["left", "own", "shared"])
    p.run("undeploy", "gone", "--delete-data", "--yes")
    p.equal("after deleting an undeployed Worker", list_namespaces(), ["own", "shared"])
    p.run("undeploy", "owner", "--delete-data", "--yes")
    p.equal("after deleting the first owner", list_namespaces(), ["shared"])


def check_tokens() -> None:
    secret = "/reset/0123456789abcdef0123456789abcdef"
    p.get(secret, host="owner.ops.test")
    tls = ENV.pop("RINGFENCE_TLS")
    for name, shown in ("plain", "/reset/[hidden]"), ("curious", secret):
        def is_listed(shown: str = shown) -> bool:
            return shown in p.ask("/v1/admin/worker-requests?worker=owner")

        ENV["RINGFENCE_LOGIN"] = facts["tokens"][name]
        p.becomes(f"the reader {name} sees {shown}", is_listed, True)

    ENV["RINGFENCE_LOGIN"] = facts["tokens"]["builder"]
    p.run("secret", "list", "--name=owner")
    p.run("undeploy", "quay", code=1)
    ENV["RINGFENCE_LOGIN"] = facts["tokens"]["keeper"]
    p.run("token", "list")
    del ENV["RINGFENCE_LOGIN"]
    ENV["RINGFENCE_TLS"] = tls


def check_pods() -> None:
    p.equal("the mark of setup", p.json("status")["setup"], True)
    check_workers()
    check_tokens()
    check_owners()


def check_volumes() -> None:
    with chart():
        same("the cluster", p.json("status")["cluster"])
        check_pods()
        with pod(3, 4) as fourth:  # the volume of a node that has left
            fourth.await_ready()
            await_members(4)


def check_lost_volumes() -> None:
    for volume in Path("chart").glob("data-*"):
        shutil.rmtree(volume)
    p.run("backup", "verify", "chart/backup", KEY)
    with chart():
        check_pods()


def check_export() -> None:
    with p.node("imported", *SMALL, shards=3):
        p.run("import", "chart/export.jsonl")
        check_workers()
        check_owners()


# hidden and routed

FIRST: dict[str, dict[str, object]] = {"hidden": {"workers_dev": False},
                                       "routed": {"routes": ["first.test/*"]}}


def make_bare(cluster: str) -> None:
    with p.node(f"{cluster}/node", *SMALL, *backup_flags(cluster), shards=1):
        deploy_slip("first", "own", **FIRST[cluster])
        if cluster == "routed":
            deploy_slip("second", routes=["second.test/*"])
        p.await_page("/kv/own/kept", "kept", "any.test")
        check_addresses(cluster)
        save_copies(cluster)


def check_addresses(cluster: str) -> None:
    await_slip("any.test", "first")
    await_slip("first.test", "first")
    await_slip("second.test", "second" if cluster == "routed" else "first")
    p.await_page("/kv/own", "kept", "any.test")
    check_deployments(cluster)


def check_bare(cluster: str) -> None:
    """A stored Worker keeps its addresses until its next deployment."""
    p.run("restore", "--data=restored", f"--from={cluster}/backup", "--yes")
    for data in f"{cluster}/node", "restored", "imported":
        with p.node(data, *SMALL, shards=1):
            if data == "imported":
                p.run("import", f"{cluster}/export.jsonl")
            check_addresses(cluster)
            p.run("secret", "put", "WORD", "--name=first", input="only a test")
            await_slip("any.test", "first", "only a test")

            deploy_slip("first", "own", **FIRST[cluster])
            p.becomes("any host, afterwards", lambda: p.get("/", host="any.test")[0], 404)
            if cluster == "routed":
                p.await_page("/kv/own", "kept", "first.test")


def begin(case: str) -> None:
    for name in "RINGFENCE_TLS", "RINGFENCE_TOKEN":
        ENV.pop(name, None)
    for program in pods:
        program.case = case


def make() -> None:
    def anonymous(info: tarfile.TarInfo) -> tarfile.TarInfo | None:
        info.uid, info.gid, info.uname, info.gname = 0, 0, "", ""
        return None if info.name.endswith("/BALLAST") else info

    shutil.copytree(Path(HERE, "..", "pontoon", "quay"), "quay")
    p.run("move", "init", "--config=quay/wrangler.jsonc")  # the Worker imports what this writes
    begin("chart")
    make_chart()
    for cluster in "hidden", "routed":
        begin(cluster)
        make_bare(cluster)

    with tarfile.open(ARCHIVE, "w:xz") as tar:
        for name in "chart", "hidden", "routed":
            tar.add(name, filter=anonymous)
    FACTS.write_text(json.dumps(facts, indent=1) + "\n")


CASES: dict[str, Callable[[], None]] = {
    "volumes": check_volumes, "backup": check_lost_volumes, "export": check_export,
    "hidden": lambda: check_bare("hidden"), "routed": lambda: check_bare("routed")}


def check() -> None:
    for case in sys.argv[2:] or CASES:
        begin(case)
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            subprocess.run(["tar", "xJf", ARCHIVE], check=True)
            CASES[case]()
    print(f"0a3b3656: {p.checked} answers are right, from the chart's volumes, the owners of "
          "stores, and nodes without setup")


with tempfile.TemporaryDirectory() as tmp:
    os.chdir(tmp)
    ENV["HOME"] = ENV["XDG_CONFIG_HOME"] = tmp
    if MAKING:
        make()
    else:
        check()
