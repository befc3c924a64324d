"""Objects, deployments, rewinding and restoring, with the program depot. Ports 25210 to 25213."""
from pathlib import Path

from .suite import Suite, copy_project


def check_dev(s: Suite) -> None:
    s.run("init", "hello")
    s.run("deploy", "hello", "--dry-run")
    with s.serve("dev", "--config=worker/wrangler.jsonc", "--data=dev", f"--base-port={s.port}",
                 kill=False):
        s.becomes("dev", lambda: s.page("/env")[0], "one")
        s.equal("dev", s.page("/add"), 1)


def check_find(s: Suite) -> None:
    def find(*args: str) -> str:
        return "".join(e["object"][-1] for e in s.json("find", "Shelf", *args)["found"] or [])

    for n, key in enumerate("abc"):
        s.call("Shelf/" + key, "Label", {"Number": n, "Text": str(n),
                                         "Time": f"203{n}-01-01T00:00:00Z",
                                         "Expires": "2300-01-01T00:00:00Z"})
    cursor = s.fields("find", "Shelf", "number", "--limit=1")["cursor"]
    s.equal("--cursor", find("number", "--cursor", cursor), "bc")
    s.equal("--reverse", find("number", "--from=0", "--to=1", "--reverse"), "ba")
    s.equal("a text", find("text", "--from", '"2"'), "c")
    s.equal("a time", find("time", "--to=2031-01-01T00:00:00Z"), "ab")
    s.run("find", "Nothing", "number", code=1)
    s.run("find", "Shelf", code=2)


def check_work(s: Suite) -> None:
    def count_messages() -> object:
        found = s.json("inspect", "Shelf/a")
        return [found.get("message_count"), found.get("messages_failing")]

    s.call("Shelf/a", "Plan")
    s.call("Shelf/a", "Post", "b")
    s.becomes("messages that wait and fail", count_messages, [4, 1])
    last = s.fields("inspect", "Shelf/a", "--limit=10")["messages"][-1]["id"]
    s.fields("drop", "Shelf/a", "--message", last)
    s.run("drop", "Shelf/a", "--message", last, code=1)
    s.run("drop", "Shelf/a", code=2)
    s.fields("drop --to", "Shelf/b", "Shelf/a")

    s.fields("objects", "Shelf", "--long", "--limit=2")
    s.fields("storage", "Shelf/a", "--prefix=log")
    s.call("Shipment/x", "Start", "wait")
    s.has_fields("Status", s.call("Shipment/x", "Status"))


def check_deployments(s: Suite) -> None:
    def await_release(release: str, word: str | None) -> None:
        s.becomes("the release", lambda: s.page("/env", host="depot.test")[:2], [release, word])

    s.fields("deploy --dry-run", "worker")
    s.fields("deploy", "worker", "--message=first", "--host=depot.test", "--allow-missing")
    s.fields("secret put", "WORD", "--config=worker/wrangler.jsonc", "--message=a word",
             input="only a test\n")
    s.fields("secret list", "--name=depot")
    await_release("one", "only a test")

    code = Path("worker/src/index.js")
    code.write_bytes(code.read_bytes().replace(b'RELEASE = "one"', b'RELEASE = "two"'))
    s.fields("deploy --percent", "10", "worker")
    s.fields("deployments", "--name=depot")
    s.run("deploy", "worker")
    await_release("two", "only a test")

    s.fields("rollback", "--name=depot", "--message=back")
    s.fields("secret delete", "WORD", "--name=depot")
    await_release("one", None)
    s.run("deploy", "worker", "--percent=101", code=2)
    s.run("rollback", "--name=nothing", code=1)
    s.call("Box/x", "fill", "x")
    s.fields("sql", "Box/x", "SELECT id, name FROM item")


def check_rewind(s: Suite) -> str:
    """Returns a restore point at which the counter is 5."""
    s.run("call", "Counter/n", "Increment", "5", "--as=ann", "--as-role=user")
    moment = s.run("backup", "now").strip()
    s.call("Counter/n", "Increment", 1)
    s.run("rewind", "Counter/n", "--at", moment, "--as=copy")
    undo = s.fields("rewind", "Counter/n", "--at", moment, "--yes")["undo"]
    s.equal("rewind", [s.call("Counter/n", "Get"), s.call("Counter/copy", "Get")], [5, 5])
    s.run("rewind", "Counter/n", "--at", undo, "--yes")

    s.run("export", "Counter", "--out=counters.jsonl")
    s.fields("delete", "Counter/n", "--yes")
    s.fields("import", "counters.jsonl", "--skip-existing")
    s.run("import", "counters.jsonl", "--replace")
    s.equal("the undo, export and import", s.call("Counter/n", "Get"), 6)
    s.fields("backup now")
    return moment


def check_restore(s: Suite, cluster: str, moment: str) -> None:
    s.fields("backup list", "backup", "--cluster", cluster[:6])
    s.fields("backup verify", "backup")
    s.run("backup", "list", "worker", code=1)
    s.fields("restore --survivors", "node", "--data=new", "--dry-run", "--allow-missing",
             varying=r"^\.(overdue|notes)")
    s.fields("restore", "--data=new", "--from=backup", "--cluster", cluster[:6], "--at", moment,
             "--yes", "--no-alarms", "--shards=2", "--replicas=3", "--timing=lan")
    s.run("restore", "--data=node", "--from=backup", code=1)
    with s.node("new", shards=2):
        s.equal("the restored counter", s.call("Counter/n", "Get"), 5)
        s.equal("--no-alarms", s.json("inspect", "Shelf/a").get("schedule_count", 0), 0)


def check(s: Suite) -> None:
    copy_project("depot/worker")
    s.use(25210)
    check_dev(s)

    s.use(25210, "depot")
    with s.node("node", "--zone=a", "--backup=backup", "--backup-every=1s", "--backup-keep=2w",
                "--workers-memory=64MiB", "--sql-memory=64MiB", closed=True):
        for step in check_find, check_work, check_deployments:
            step(s)
        moment = check_rewind(s)
        cluster = s.fields("status", varying=r"rivals|^\.held")["cluster"]
        for route in "health", "checkup", "failing", "worker-list", "inspect?object=Shelf/a":
            s.admin(route)
        s.route("sql?object=Box/x&query=SELECT+1")
        s.route("tables?object=Box/x&table=item")
    check_restore(s, cluster, moment)
