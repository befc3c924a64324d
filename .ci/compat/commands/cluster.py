"""Running a cluster: up, calls, members, gateways, certificates and gen. Ports 25000 to 25059."""
import contextlib
import os
import shutil
import signal
import tempfile
from pathlib import Path

from data.harness import Process, Program

from .suite import COMPAT, SMALL, Suite


def check_calls(s: Suite) -> None:
    s.equal("Increment", s.call("Counter/a", "Increment", 2), 2)
    for _ in range(2):
        s.equal("--idempotency-key",
                s.run("call", "Counter/a", "Increment", "3", "--idempotency-key", "k"), "5\n")
    s.equal("Put", s.call("Map/m", "Put", {"a": [1, "b", None]}), 1)
    s.equal("Get", s.call("Map/m", "Get", ["a"]), {"a": [1, "b", None]})
    s.equal("Push", s.call("Queue/q", "Push", "x"), 1)
    s.has_fields("Pop", s.call("Queue/q", "Pop", {"max": 1}))
    s.has_fields("Acquire", s.call("Lock/l", "Acquire", {"holder": "h"}))
    s.equal("Take", s.call("RateLimiter/r", "Take", {"per_second": 1, "burst": 2}),
            {"allowed": True, "left": 1})

    for code, *args in ((1, "Counter/a", "Nope"), (1, "Nope/a", "Get"), (2, "Counter", "Get"),
                        (1, "Counter/a", "Increment", '"x"'), (2, "Counter/a", "Increment", "{")):
        r = s.attempt("call", *map(str, args))
        s.equal(f"call {args}", [r.returncode, r.stderr.startswith("ringfence:")], [code, True])


def check_shards(s: Suite) -> None:
    """Scripts loop over the shards of the status, so all commands must agree on their number."""
    s.becomes("tolerates", lambda: s.json("status")["tolerates"], 1)
    n = s.json("status")["shards"]
    s.becomes("the owned shards", lambda: sum(x["owned"] for x in s.admin("status")["nodes"]), n)
    s.equal("their metrics", [s.metric("ring_shards"), s.metric("shards_replicated")], [n, n])

    keys = [f"Counter/k{i:02}" for i in range(50)]
    for key in keys:
        s.admin("call", object=key, method="Increment", argument=1)
    found = [(line["object"], shard) for shard in range(n)
             for line in s.admin("export", shard=shard, **{"class": "Counter"})["objects"] or []]
    s.equal("an export shard by shard", sorted(key for key, _ in found), ["Counter/a", *keys])
    s.equal("where", s.fields("where", "Counter/k07")["shard"], dict(found)["Counter/k07"])
    s.run("where", "Counter", code=2)

    verdict = s.fields("verify", varying="unchecked")
    s.equal("verify", [verdict["ok"], sorted(g["group"] for g in verdict["groups"])],
            [True, sorted(["system", *(f"shard-{i}" for i in range(n))])])


def check_monitoring(s: Suite) -> None:
    s.equal("/healthz", s.get("/healthz", 2), (200, "ok\n"))
    s.equal("/readyz?serving", s.get("/readyz?serving", 2)[0], 200)
    s.has_metrics("metrics", s.scrape())
    s.fields("status", varying=r"^\.(moves|warnings|problems)")
    s.run("status")
    s.route("classes", varying=r"\.methods\[\]\.(?!name)")
    s.route("objects?class=Counter&limit=1")
    s.route("summaries", objects=["Counter/a"])
    s.route("call", object="Counter/a", method="Get")
    s.route("storage?object=Counter/a")

    s.fields("bench counter", f"--server={s.address()}", "--callers=4", "--conns=1", "--objects=10",
             "--duration=200ms", "--warmup=50ms", "--plot=plot.svg",
             varying=r"commit|modified|\.errors\.|\.figures")
    s.equal("bench --plot", Path("plot.svg").exists(), True)


def join(s: Suite, at: Program, *args: str) -> contextlib.AbstractContextManager[Process]:
    return at.serve(
        "node", f"--data={at.port}", f"--listen={at.address()}", f"--gossip={at.address(1)}",
        f"--http={at.address(2)}", f"--advertise-listen={at.address()}",
        f"--advertise-gossip={at.address(1)}", f"--join={s.address(1)},{s.address(11)}",
        "--workers", "--lease=clock", "--max-activations=1000", "--replace-after=5m",
        "--replicas=3", "--snapshot-rate=67108864", *args)


def check_members(s: Suite) -> None:
    def list_members() -> dict[str, str]:
        return {node["addr"]: node["id"] for node in s.json("status")["nodes"]}

    fourth, fifth = s.other(25030), s.other(25040)
    s.run("remove", list_members()[s.address()], code=1)  # it is alive
    with join(s, fourth) as node:
        fourth.run("leave", "--timeout=2m")
        node.await_exit(0)
    with join(s, fourth, "--leave-on-stop", "--stop-delay=1s") as node:
        node.child.terminate()
        node.await_exit(0)
    s.becomes("the members", lambda: len(list_members()), 3)

    with join(s, fifth):
        dead = list_members()[fifth.address()]
    s.becomes("remove", lambda: s.attempt("remove", dead).returncode, 0)


def check_gateway(s: Suite) -> None:
    gateway = s.other(25050)
    with gateway.serve("gateway", f"--server={s.address()}", f"--web={gateway.address(3)}",
                       f"--http={gateway.address(2)}", "--web-open"):
        s.equal("a call over HTTP", gateway.ask("/v1/objects/Counter/web/Increment", 4, 3).strip(),
                "4")
        s.equal("the client and the schema",
                [gateway.get(f"/v1/{name}")[0] for name in ("ringfence.js", "openapi.json")],
                [200, 200])
        s.has_metrics("metrics of a gateway", gateway.ask("/metrics"))


def check_certificates(s: Suite) -> None:
    s.run("cert", "init", "shop")
    node, admin = (s.run("cert", "issue", role, "a").strip() for role in ("node", "admin"))
    s.equal("the folder of a certificate", admin, "certs/admin/a")
    with s.serve("node", "--data=secure", f"--listen={s.address()}", f"--tls={node}", SMALL,
                 "--bootstrap-expect=1", "--timing=lan", "--shards=2") as process:
        s.run("status", f"--tls={admin}")
        s.run("status", "--timeout=2s", code=1)

        process.child.send_signal(signal.SIGSTOP)
        s.run("call", "Counter/a", "Increment", "1", f"--tls={admin}", "--timeout=1s", code=1)
        process.child.send_signal(signal.SIGCONT)
        process.child.terminate()
        process.await_exit(0)


def check_gen(s: Suite) -> None:
    with tempfile.TemporaryDirectory(prefix=".gen", dir=COMPAT) as package:
        shutil.copy(COMPAT / "shop" / "shop.go", package)
        out = Path(package, "refs.go")
        s.run("gen", "--package", package, "--type", "Stock,Account,Order", "--out", str(out))
        for part in "func NewStockRef(from actor.Objects, key string) StockRef", ") StartLevel(":
            s.equal("gen writes " + part, part in out.read_text(), True)

        out.unlink()
        s.run("gen", "--package", package)
        s.equal("the files of gen", sorted(os.listdir(package)),
                ["account_ref.go", "order_ref.go", "shop.go", "stock_ref.go"])


def check(s: Suite) -> None:
    s.use(25000)
    with s.serve("up", f"--base-port={s.port}", "--nodes=3", "--data=up", kill=False) as up:
        for step in check_calls, check_shards, check_monitoring, check_gateway, check_members:
            step(s)
        up.child.send_signal(signal.SIGINT)
        up.await_exit(0)
    verdict = s.json("verify", "--data=up/node1,up/node2,up/node3")
    s.equal("verify --data", verdict["ok"], True)

    check_certificates(s)
    check_gen(s)
