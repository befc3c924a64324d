"""Tokens, D1, KV, R2, queues and Workflows, on a server of setup. Ports 25250 to 25253."""
import json
from pathlib import Path
from typing import Any

from .suite import SMALL, Suite, copy_project, save

TOWER, HOST = "--config=tower/wrangler.jsonc", "tower.test"
KV = TOWER, "--binding=KV"


def check_tokens(s: Suite) -> None:
    address = f"--address={s.address()}"
    made = s.fields("token create", "ci", "--role=deployer", "--worker=other", "--expires=12h",
                    address)
    s.fields("token create --show-ids", "ann", "--role=reader", address)
    s.fields("token list")
    s.equal("login", s.fields("login", "--context=ci", input=made["token"])["role"], "deployer")
    s.run("deploy", "tower", "--context=ci", code=1)
    s.fields("token revoke", "ci")
    s.fields("logout")
    s.run("login", "rf1_cut", code=2)
    s.run("token", "create", "ci", code=2)
    s.equal("status", s.fields("status")["setup"], True)


def check_d1(s: Suite) -> None:
    made = s.fields("d1 migrations create", "DB", "add age", TOWER)
    s.equal("the migration", made["name"], "0002_add_age.sql")
    s.fields("d1 migrations list", "DB", TOWER)
    s.fields("d1 migrations apply", "DB", TOWER, "--remote")
    exported = s.fields("d1 export", "DB", TOWER, "--output=ship.sql", "--table=ship",
                        "--no-schema", "-y")
    s.equal("the exported rows", exported["rows"], 2)
    schema = s.run("d1", "export", "log", TOWER, "--no-data", "--output", "-")
    s.equal("the exported triggers", schema.count("CREATE TRIGGER"), 1)

    script = save("crew.sql", "CREATE TABLE crew (name); INSERT INTO crew VALUES ('a');")
    s.fields("d1 execute --file", script, "log", TOWER, "--yes")
    query, rows = "SELECT name FROM crew", [{"name": "a"}]
    s.equal("d1 execute", s.fields("d1 execute --command", query, "DB", TOWER)[0]["results"], rows)
    s.run("d1", "execute", "DB", TOWER, "--command=SELECT * FROM nowhere", code=1)

    first, = s.json("objects", "RingfenceD1")["objects"]
    s.run("export", "RingfenceD1/" + first["key"], "--db=log.db")
    s.fields("import --db", "log.db", "RingfenceD1/second")
    s.equal("export and import --db", s.json("sql", "RingfenceD1/second", query), rows)


def check_kv(s: Suite) -> None:
    s.fields("kv key put", "c", "one", *KV, "--ttl=3600", "--metadata", '{"n":1}')
    s.equal("kv key list", [k["name"] for k in s.fields("kv key list", *KV, "--prefix=c")], ["c"])
    s.equal("kv key get", s.run("kv", "key", "get", "c", *KV), "one")
    s.fields("kv key get", "c", *KV)
    s.fields("kv key delete", "c", *KV)
    s.run("kv", "key", "get", "c", *KV, code=1)

    pairs = [{"key": "a", "value": "dHdv", "base64": True}, {"key": "open", "value": "1"}]
    s.fields("kv bulk put", save("kv.json", json.dumps(pairs)), *KV)
    s.equal("--text", s.run("kv", "key", "get", "a", *KV, "--text"), "two\n")
    dump = s.fields("kv bulk dump", *KV, "--prefix=a", "--output=dump.json")
    s.equal("kv bulk dump", dump["dumped"], 1)
    s.run("kv", "bulk", "delete", "dump.json", *KV, code=2)  # it cannot ask
    s.fields("kv bulk delete", "dump.json", *KV, "--force")
    got = s.run("kv", "bulk", "get", save("names.json", '["a", "open"]'), *KV)
    s.equal("kv bulk get", json.loads(got), {"a": {"value": None}, "open": {"value": "1"}})


def check_r2(s: Suite) -> None:
    s.fields("r2 object put", "charts/c", TOWER, "--file", save("in.txt", "text"),
             "--content-type=text/plain", "--cache-control=no-store")
    s.fields("r2 object get", "charts/c", TOWER, "--file=out.txt")
    piped = s.run("r2", "object", "get", "FILES/c", TOWER, "--pipe")
    s.equal("r2 object get", [Path("out.txt").read_text(), piped], ["text"] * 2)
    s.fields("r2 object delete", "charts/c", TOWER)
    s.run("r2", "object", "get", "charts/c", TOWER, "--pipe", code=1)

    s.fields("r2 bulk put", "charts", TOWER, "--storage-class=InfrequentAccess",
             "--filename", save("list.json", '[{"key":"a/b","file":"in.txt"}]'))
    for want in 1, 0:
        got = s.fields("r2 bulk get", "charts/a", "folder", TOWER, "--concurrency=2")
        s.equal("r2 bulk get", got["copied"], want)
    s.run("r2", "bulk", "put", "FILES", "folder", TOWER)
    listed = s.fields("r2 object list", "charts", TOWER, "--delimiter=/")
    s.equal("r2 object list", [f.get("key") or f["prefix"] for f in listed], ["a/", "b"])


def check_queues(s: Suite) -> None:
    s.fields("deploy --dry-run", "tower")
    s.fields("deploy --routes", "tower", "--engine=quickjs", "--sockets=close",
             "--durable-objects-code-update-mode=immediate")
    s.fields("queues pause-delivery", "calm")
    s.await_page("/send/CALM", None, HOST)
    s.fields("queues list", "--page=1")
    s.json("queues", "set-aside", "list", "calm")
    s.fields("queues set-aside retry", "calm")
    s.fields("queues set-aside discard", "calm", "--force")
    s.run("queues", "purge", "calm", code=2)  # it cannot ask
    s.run("queues", "pause-delivery", "nothing", code=1)
    s.fields("queues purge", "calm", "--force")
    s.fields("queues resume-delivery", "calm")


def check_workflows(s: Suite) -> None:
    def list_waiting() -> object:
        return [r["key"] for r in s.json("runs", "night-shift", "--step=signal#1")["runs"]]

    def read_output() -> Any:
        return (s.page("/status/waiting", host=HOST).get("output") or [0])[-1]

    s.page("/start/waiting", host=HOST)
    s.page("/boom", host=HOST)
    s.becomes("a run", list_waiting, ["waiting"])
    s.fields("runs", "Shift")
    s.fields("runs check", TOWER)
    s.fields("deployments")
    s.has_fields("the run of inspect", s.json("inspect", "Workflow_night_shift/waiting")["run"])
    s.run("runs", "resolve", "night-shift/waiting", "--step=signal", "--value=7", "--yes")
    s.becomes("runs resolve", read_output, 7)
    s.route("errors?worker=tower")
    s.route("worker-day?worker=tower")


def check(s: Suite) -> None:
    s.use(25250)
    copy_project("lighthouse/tower")
    with s.serve(*s.set_up("localhost", "--", SMALL)):
        for step in check_tokens, check_d1, check_kv, check_r2, check_queues, check_workflows:
            step(s)
