"""Compares what the commands print with what the last release has printed."""
import json
import re
import shlex
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from data.harness import ENV, Program, find

COMPAT = Path(__file__).resolve().parent.parent
RECORDED = COMPAT / "commands" / "recorded.json"
SMALL = "--disk-reserve=8MiB"

# What was removed on purpose since the recording. The changelog names each.
REMOVED = {
    "ringfence node": {"tls-renew"},
    "causes": {"downgrade", "workers-queue-dropped"},
    "metrics": {"ringfence_workers_queue_dropped_total"},
}


def list_paths(value: object, at: str = "") -> list[str]:
    """Returns the path and the type of each value that is not null."""
    if isinstance(value, dict):
        return [path for k, v in value.items() for path in list_paths(v, f"{at}.{k}")]
    if isinstance(value, list):
        return [path for v in value for path in list_paths(v, at + "[]")]
    kind = "text" if isinstance(value, str) else "bool" if isinstance(value, bool) else "number"
    return [] if value is None else [f"{at}:{kind}"]


class Suite(Program):
    """One part of the suite, and the program that its commands run."""

    def __init__(self, programs: Path, part: str, record: bool) -> None:
        super().__init__(str(programs / "ringfence"), 0, "commands")
        self.programs, self.case, self.record = programs, part, record
        self.recorded: dict[str, str] = {} if record else json.loads(RECORDED.read_text())[part]

    def use(self, port: int, program: str = "ringfence") -> None:
        self.port, self.binary = port, str(self.programs / program)

    def other(self, port: int) -> Program:
        """Returns the stock program at another port."""
        program = Program(str(self.programs / "ringfence"), port, self.release)
        program.case = self.case
        return program

    def has(self, what: str, names: Iterable[str]) -> None:
        found = set(names)
        if self.record:
            self.recorded[what] = " ".join(sorted(found))
        gone = set(self.recorded[what].split()) - found - REMOVED.get(what, set())
        self.equal(f"gone from {what}", sorted(gone), [])

    def has_fields(self, what: str, value: object, varying: str = "") -> None:
        """varying is a pattern for the fields that depend on timing or on the machine."""
        pattern = re.compile(r"\.last_error\." + (varying and "|" + varying))
        self.has(what, [path for path in list_paths(value) if not pattern.search(path)])

    def fields(self, name: str, *args: str, code: int = 0, input: str = "",
               varying: str = "") -> Any:
        """Runs a command with --json. The words of name start its arguments."""
        value = self.json(*name.split(), *args, code=code, input=input)
        self.has_fields(name, value, varying)
        return value

    def route(self, route: str, /, varying: str = "", **body: object) -> Any:
        value = self.admin(route, **body)
        self.has_fields("/v1/admin/" + route, value, varying)
        return value

    def has_metrics(self, what: str, text: str) -> None:
        self.has(what, re.findall(r"^# TYPE (ringfence_\S+)", text, re.MULTILINE))

    def set_up(self, name: str, *args: str) -> list[str]:
        """Runs setup for the folder server, logs in, and returns the node's arguments."""
        said = self.run("setup", name, "--dir=server", f"--listen={self.address()}",
                        f"--web={self.address(3)}", "--acme=off", "--shards=2", *args)
        ENV["RINGFENCE_LOGIN"] = find(r"login (rf1_\S+)", said)
        return shlex.split(find(r"^  \S+ (node .*)", said))

    def finish(self) -> None:
        if self.record:
            parts = json.loads(RECORDED.read_text()) if RECORDED.exists() else {}
            parts[self.case] = self.recorded
            RECORDED.write_text(json.dumps(parts, indent=1, sort_keys=True) + "\n")
        count = sum(len(names.split()) for names in self.recorded.values())
        print(f"commands, {self.case}: {count} flags, fields and metrics are as they were")


def copy_project(path: str) -> None:
    """Copies a Workers project of .ci/compat into the current folder."""
    shutil.copytree(COMPAT / path, Path(path).name)


def save(name: str, text: str) -> str:
    Path(name).write_text(text)
    return name
