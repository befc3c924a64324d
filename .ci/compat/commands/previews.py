"""Email, kept errors, previews and a paused move, in a container's volume. Ports 25350 to 25380."""
import gzip
import json
import os
import re
from pathlib import Path

from data.harness import ENV, find
from data.mail import deliver, relay

from .suite import SMALL, Suite, copy_project, save

QUAY, HOST, RELAY = "--config=quay/wrangler.jsonc", "quay.ops.test", 25380
ENGINE = "--engine=quickjs"


def check_email(s: Suite) -> None:
    s.equal("the addresses", s.fields("deploy", "quay", ENGINE)["email_addresses"],
            ["*@crew.test", "master@quay.test"])
    with relay(RELAY) as relayed:
        codes = [deliver(s.port + 4, "master@quay.test", x) // 100 for x in ("answer", "spam")]
        s.equal("two deliveries", codes, [2, 5])
        s.equal("the relay has one", [str(m["Subject"]) for m in relayed], ["größe"])
    for name in "sent", "accepted", "rejected":
        s.equal(name, s.metric(f"workers_email_{name}_total"), 1)

    os.mkdir("desk")
    save("desk/wrangler.json",
         '{"name": "desk", "main": "index.js", "compatibility_date": "2026-06-01"}')
    save("desk/index.js", "export default { email() {}, fetch: () => new Response() }")
    take = "deploy", "desk", ENGINE, "--email-address=*@crew.test"
    s.run(*take, code=1)
    s.equal("an address moves", s.json(*take, "--take-email-from=quay")["email_addresses"],
            ["*@crew.test"])


def check_objects(s: Suite) -> None:
    s.await_page("/fill/Aurora", None, HOST)
    s.await_page("/arm/99999999999", None, HOST)
    s.run("schedule", "run", "Bollard/north", code=2)
    s.fields("schedule run --alarm", "Bollard/north")
    s.await_page("/rang", 1, HOST)
    plain = s.run("storage", "Bollard/north", "--plain", "--remote")
    s.equal("storage --plain", '"crew":["Zoë"]' in plain, True)
    s.route("storage-plain", varying=r"\.value", object="Bollard/north", prefix="ship")
    s.run("objects", "Bollard", "--local", "--remote", code=2)

    s.await_page("/cached/high", "high", HOST)
    s.fields("cache purge", "--name=quay")
    s.await_page("/cached", None, HOST)
    s.run("queues", "purge", "post", "--yes")


def check_errors(s: Suite) -> None:
    s.equal("a request fails", s.get("/snap/hawser", host=HOST)[0], 500)
    s.run("tail", "--no-follow", code=2)
    search = "tail", "quay", "--since=1h", "--no-follow", "--search=/snap/hawser", "--json"
    s.becomes("it is found by its path", lambda: len(s.run(*search).splitlines()), 1)
    s.has_fields("a kept error", json.loads(s.run(*search)))

    s.await_page("/dock/unpaid", "unpaid", HOST)
    s.becomes("a run fails", lambda: [r["state"] for r in s.json("runs", "docking")["runs"]],
              ["failed"])
    s.fields("inspect", "docking/unpaid")

    s.fields("profile", "--duration=1s", "--out=profiles")
    profiles = [bool(gzip.decompress(f.read_bytes())) for f in Path("profiles").iterdir()]
    s.equal("two profiles for pprof", profiles, [True, True])


def check_previews(s: Suite) -> None:
    name, host, keeper = "--name=quay-pr-1", "quay-pr-1.ops.test", ENV["RINGFENCE_LOGIN"]
    ENV["RINGFENCE_LOGIN"] = s.fields("token create", "previews", "--role=deployer",
                                      "--worker=quay-pr-*", f"--address={s.address()}")["token"]
    s.run("secret", "bulk", name, "--preview", input="WORD=only a test\n")
    said = s.run("deploy", "quay", name, "--yes", ENGINE)
    s.equal("the line that the recipe reads", find(r"^Its URL is (\S+)$", said), "https://" + host)

    s.await_page("/fill/Borealis", None, host)
    for command in (("kv", "key", "get", "ship", "--binding=KV"),
                    ("d1", "execute", "DB", "--command=SELECT * FROM due"),
                    ("r2", "object", "get", "plans/ship", "--pipe")):
        s.equal(command[0] + " --name", "Borealis" in s.run(*command, name, QUAY), True)
    s.run("deploy", "quay", "--name=", code=2)
    s.run("objects", "Bollard", code=1)

    s.fields("undeploy --delete-data", "quay-pr-1")
    s.await_page("/get/ship", "Borealis", host)
    s.fields("undeploy --delete-data --yes", "quay-pr-1", "--preview")
    s.run("undeploy", "quay-pr-1", "--preview", "--delete-data", "--yes")
    ENV["RINGFENCE_LOGIN"] = keeper
    s.run("undeploy", "quay", "--preview", "--delete-data", "--yes", code=1)


def check_health(s: Suite) -> None:
    s.run("backup", "now")
    s.equal("the name", s.fields("status", varying="rivals")["cluster_name"], "quay")
    text = s.scrape()
    s.has_metrics("metrics", text)
    s.has("causes", re.findall(r'^ringfence_problems\{cause="(\S+)"', text, re.MULTILINE))
    s.fields("deployments")


def check_move(s: Suite) -> None:
    save("names.txt", "north")
    s.run("deploy", "quay", ENGINE, "--host=127.0.0.1")
    s.run("secret", "put", "DUMP_TOKEN", "--name=quay", input=ENV["DUMP_TOKEN"])
    del ENV["RINGFENCE_LOGIN"]

    new = s.other(25360)
    old, server = (f"http://{s.address(3)}", "download", QUAY), f"--server={new.address()}"
    with new.node("new", SMALL, "--fetch-allow=none", shards=2):
        s.run("move", "download", *old)
        s.fields("move pause", *old)
        s.fields("move pause --new", *old)
        s.equal("held", s.fields("move upload", "download", QUAY, server, "--hold")["held"], True)
        s.fields("move check", *old, server, "--accept-old-ids")
        s.fields("move resume", *old)
        s.fields("move release", QUAY, server, "--keep-objects")
        s.run("move", "upload", "download", QUAY, server, "--hold")
        new.run("deploy", "quay", ENGINE, "--allow-missing")
        s.fields("move finish", "download", QUAY, server)

        report = new.run("doctor").splitlines()
        s.equal("doctor", [report[0].split()[0], report[-1]], ["checked:", "nothing is wrong"])
        s.has_fields("doctor", new.json("doctor"), r"^\.findings")


def check(s: Suite) -> None:
    s.use(25350)
    copy_project("pontoon/quay")
    s.run("move", "init", QUAY)
    s.fields("init --test-kit", "quay")
    os.mkdir("backup")

    ENV["RINGFENCE_NAME"] = "ops.test"
    with s.serve("node", "--setup=volume", f"--listen={s.address()}", f"--web={s.address(3)}",
                 "--shards=2", SMALL, "--cluster-name=quay", "--trusted-proxies=127.0.0.1/32",
                 "--email-domains=quay.test,crew.test", f"--lmtp={s.address(4)}",
                 f"--email-relay=smtp://127.0.0.1:{RELAY}", "--email-bounces=bounce@quay.test",
                 "--backup", os.path.abspath("backup")):
        ENV["RINGFENCE_LOGIN"] = s.json("token", "create", "keeper", "--role=admin",
                                        "--tls=volume/tls", f"--address={s.address()}")["token"]
        for step in (check_email, check_objects, check_errors, check_previews, check_health,
                     check_move):
            step(s)
