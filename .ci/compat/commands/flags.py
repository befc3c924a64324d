"""Every command and flag that --help shows."""
import re

from .suite import Suite


def check_flags(s: Suite, *command: str) -> None:
    text = s.run(*command, "--help")
    s.has(" ".join(["ringfence", *command]),
          re.findall(r"^\s+(?:-\w, )?--([a-z-]+)", text, re.MULTILINE)
          + re.findall(r"^\s+(-\w), --", text, re.MULTILINE))

    # An unknown subcommand prints its parent's help, which may have the same flags.
    usage = r"^  \S+ " + " ".join(command) + (r"\b" if command else "")
    s.equal(f"the usage of {command}", bool(re.search(usage, text, re.MULTILINE)), True)

    if s.record:
        for line in s.run("__complete", *command, "").splitlines():
            name = line.split("\t")[0]
            is_listed = re.search(rf"^  {re.escape(name)} ", text, re.MULTILINE)
            if "\t" in line and name != "help" and is_listed:
                check_flags(s, *command, name)


def check(s: Suite) -> None:
    commands = [name for name in s.recorded if name.startswith("ringfence")]
    for command in commands or ["ringfence"]:
        check_flags(s, *command.split()[1:])

    for args in ["help"], ["--version"], ["completion", "bash"]:
        s.run(*args)
    s.run("nope", code=2)
    s.run("status", "--nope", code=2)
    s.fields("version", varying="commit|modified")
    s.equal("version", s.run("version").split()[0], "ringfence")
