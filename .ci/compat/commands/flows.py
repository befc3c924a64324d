"""Runs, bindings, archives and holds, with the program harbour. Ports 25230 to 25233."""
import json
from typing import Any

from data.harness import ENV

from .suite import Suite, copy_project, save

KEY = "--backup-key-file=key"


def check_bindings(s: Suite) -> None:
    s.run("d1", "migrations", "apply", "DB", "--config=front/wrangler.jsonc")
    s.run("deploy", "front", code=1)  # the class that it binds is not there yet
    s.fields("deploy --host", "none", "yard")
    s.fields("deploy", "front", "--yes")
    s.fields("secret bulk", save("secrets.json", '{"WORD": "only a test"}'), "--name=yard")
    s.await_page("/bound", ["one", "only a test", "office hours", 0])
    s.equal("/send", s.page("/send"), True)
    s.becomes("a batch", lambda: len(s.page("/seen")) > 0, True)
    s.fields("deployments")
    s.becomes("traffic", lambda: bool(s.admin("worker-traffic").get("rows")), True)
    s.route("worker-traffic", varying="p50_ms|p99_ms")
    s.run("undeploy", "yard", code=1)


def list_runs(s: Suite, *args: str) -> Any:
    return s.json("runs", "Voyage", *args)["runs"]


def check_runs(s: Suite) -> None:
    for key in "wait", "sleep", "stuck", "ended":
        s.run("call", "Voyage/" + key, "Start", json.dumps(key), "--trace", "0123456789abcdef" * 2)
    s.becomes("the runs", lambda: sorted(r["state"] + r.get("step", "") for r in list_runs(s)),
              ["done", "runningcleared", "runningwinter", "stuckunload"])
    s.fields("runs", "Voyage", "--version=2")
    s.route("runs?class=Voyage&state=done")
    s.has_fields("the run of inspect", s.json("inspect", "Voyage/stuck")["run"])
    s.has_fields("Result", s.call("Voyage/ended", "Result"))

    s.fields("runs check")
    ENV["HARBOUR_BROKEN"] = "1"
    s.fields("runs check --allow-renamed", "Voyage", code=1)
    del ENV["HARBOUR_BROKEN"]


def check_repairs(s: Suite) -> None:
    s.equal("--dry-run", s.fields("runs cancel --dry-run", "Voyage")["count"], 3)
    s.run("runs", "cancel", "Voyage", code=2)  # it cannot ask
    s.run("runs", "retry", "Voyage/ended", "--yes", code=1)
    s.run("runs", "Voyage", "--state=lost", code=2)
    for name, *args in (("runs wake", "Voyage/wait"), ("runs cancel", "Voyage/sleep"),
                        ("runs resolve", "Voyage/stuck", "--step=unload")):
        s.equal(name, s.fields(name, *args, "--yes")["accepted"], 1)
    s.becomes("a canceled run",
              lambda: [(r["key"], r.get("canceled")) for r in list_runs(s, "--state=stuck")],
              [("sleep", True)])
    s.fields("runs retry", "Voyage/sleep", "--yes")

    s.call("Berth/a", "Plan")
    s.call("Berth/a", "Rent", 3600)
    s.fields("schedule run", "Berth/a", "seldom")
    s.run("schedule", "run", "Berth/a", "nothing", code=1)


def check_archive(s: Suite) -> None:
    s.fields("backup list", "backup", KEY)
    s.run("backup", "list", "backup", code=1)
    for existed in False, True:
        copied = s.fields("backup copy", "backup", "archive", KEY)
        s.equal("backup copy", copied["existed"], existed)
    s.fields("backup prune", "archive", KEY, "--keep=30d", "--copies", "--dry-run")


def check_hold(s: Suite) -> None:
    source = "--data=new", "--from=archive"
    s.becomes("a retry is overdue",
              lambda: bool(s.json("restore", *source, "--dry-run", KEY).get("overdue")), True)
    s.fields("restore --hold", *source, "--if-empty", KEY)
    s.equal("--if-empty", s.fields("restore --if-empty", *source)["skipped"], "not-empty")
    with s.node("new", "--fetch-allow=none"):
        s.fields("resume --dry-run", "--shift")
        s.run("resume", code=2)  # it cannot ask
        s.equal("resume", s.fields("resume", "--shift", "--yes")["held"], True)
        s.equal("resume again", s.json("resume", "--yes")["held"], False)


def check(s: Suite) -> None:
    s.use(25230, "harbour")
    copy_project("harbour/front")
    copy_project("harbour/yard")
    save("key", s.fields("backup keygen")["key"])
    with s.node("node", "--backup=backup", KEY, "--fetch-allow=none", "--workers-budget=512MiB",
                "--move-pause=1s", "--trusted-proxies=127.0.0.1", closed=True):
        for step in check_bindings, check_runs, check_repairs:
            step(s)
        s.fields("backup now --full")
        s.fields("undeploy", "front")
    check_archive(s)
    check_hold(s)
