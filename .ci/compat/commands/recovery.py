"""Dead letters, Wrangler's API, moves, mirrors and standbys. Ports 25290 to 25297."""
import contextlib
import json
import os
import sqlite3
from pathlib import Path

from data.harness import ENV

from .suite import SMALL, Suite, copy_project, list_paths, save

PIER = "--config=pier/wrangler.jsonc"
BACKUP = "--from=backup", "--backup-key-file=server/backup.key"
TABLES = ("_objects", "_messages", "_mirror", "_mirror_classes", "_mirror_views", "_tables",
          "_columns", "Locker._storage", "Locker._plain", "Locker.bag", "RingfenceD1.fare",
          "RingfenceKV.entries")


def check_repairs(s: Suite) -> None:
    s.fields("move init", PIER)
    url = s.fields("deploy", "pier", "--engine=quickjs")["url"]
    s.equal("its own address", "//pier.ops.test" in url, True)
    s.route("worker-secret", worker="pier", name="DUMP_TOKEN", value=ENV["DUMP_TOKEN"])
    s.await_page("/start/again", "again")
    save("ids.txt", s.page("/fill"))
    save("names.txt", "named")

    s.run("runs", "restart", "boarding/again", "--yes", code=1)  # it has not failed
    s.page("/weather/storm")
    s.await_page("/status/again", "errored")
    s.run("runs", "restart", "boarding", code=2)  # it cannot ask
    restarted = s.fields("runs restart", "boarding", "--from=pay", "--drop-events", "--yes")
    s.equal("runs restart", restarted["accepted"], 1)

    s.becomes("a dead letter", lambda: "a card" in s.run("queues", "dead-letters", "list", "post"),
              True)
    s.fields("queues dead-letters list", "post")
    s.fields("queues dead-letters resend", "lost", "--to=post")
    s.run("kv", "key", "get", "id", PIER, "--binding=KV", "--preview", "false")


def check_routes(s: Suite) -> None:
    s.route("token-create", name="ci", role="deployer", workers=["pier"], expires="90d")
    s.route("token-list")
    s.route("token-revoke", name="ci")
    s.route("servers")
    requests = "worker-requests?worker=pier"
    s.becomes("a request is listed", lambda: "/fill" in s.ask("/v1/admin/" + requests), True)
    s.route(requests)
    s.equal("a week", s.admin("worker-day?worker=pier&period=week")["step_ms"], 3_600_000)

    for path, name, key in (("d1/database", "name", "uuid"), ("r2/buckets", "name", "name"),
                            ("storage/kv/namespaces", "title", "id"),
                            ("queues", "queue_name", "queue_name")):
        answer = s.ask("/client/v4/accounts/0/" + path, {name: "spare"}, 3, "ops.test")
        made = json.loads(answer)["result"]
        s.has("Wrangler's " + path, [*list_paths(made), made[key]])  # projects keep the ID

    result = s.run("bench", "call", "Counter", "Increment", "1", f"--server={s.address()}",
                   "--objects=2", "--callers=1", "--duration=200ms", "--warmup=0s", "--json")
    s.equal("bench call", "Counter.Increment" in result, True)


def check_move(s: Suite) -> None:
    web, new = f"http://{s.address(3)}", s.other(25294)
    s.fields("move download", web, "download", PIER, "--concurrency=2")
    s.fields("move download --again", web, "download", PIER)
    s.run("backup", "now")

    del ENV["RINGFENCE_LOGIN"]
    server = f"--server={new.address()}"
    with new.node("new", SMALL, "--fetch-allow=none", shards=2):
        s.fields("move check", web, PIER, server, code=1)
        s.fields("move upload", "download", PIER, server, "--replace")
        s.run("move", "check", web, "download", PIER, server)


def check_mirror(s: Suite) -> None:
    s.fields("mirror", "--out=all.db", *BACKUP)
    with contextlib.closing(sqlite3.connect("all.db")) as db:
        rows = db.execute("SELECT t.name, c.name FROM sqlite_master t, pragma_table_info(t.name) c")
        s.has("columns of a mirror", [f"{table}/{c}" for table, c in rows if table in TABLES])
    s.run("mirror", "--out=all.db", "--follow", "--at=1d", *BACKUP, code=2)


def check_standby(s: Suite) -> None:
    standby = s.other(25294)
    with standby.serve("restore", "--data=standby", "--follow", "--every=1s",
                       f"--http={standby.address(2)}", *BACKUP, kill=False):
        s.has_metrics("metrics of a standby", standby.ask("/metrics"))
    s.fields("restore --replace", "--data=standby", "--yes", *BACKUP, varying=r"^\.(overdue|notes)")


def check(s: Suite) -> None:
    s.use(25290)
    copy_project("ferry/pier")
    os.mkdir("backup")
    node = s.set_up("ops.test", "--backup", os.path.abspath("backup"), "--", SMALL,
                    "--scrub-every=1d")
    with s.serve(*node):
        for step in check_repairs, check_routes, check_move:
            step(s)
    check_mirror(s)
    check_standby(s)

    s.run("setup", "ops.test", "--dir=server", "--backup=off")
    s.equal("--backup=off", "--backup " in Path("server/ringfence.service").read_text(), False)
