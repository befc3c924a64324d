"""python3 -B -m commands DIR [--record] [PART...]: the command line of 0.7.0 still works.

Run it in .ci/compat. DIR has the programs ringfence, depot and harbour. The parts run commands and
routes of the manual, and compare exit codes, flags, JSON fields and metrics with recorded.json. New
ones are no change. Each part has its own ports, so they can run in separate processes at once.

--record rewrites the parts' entries; use it only with programs of the last release."""
import os
import sys
import tempfile
from pathlib import Path

from data.harness import ENV

from . import cluster, flags, flows, objects, previews, recovery, stores
from .suite import Suite

PARTS = {"flags": flags, "cluster": cluster, "objects": objects, "flows": flows, "stores": stores,
         "recovery": recovery, "previews": previews}


def main() -> None:
    programs, record = Path(sys.argv[1]).resolve(), "--record" in sys.argv
    clean = dict(ENV)
    for name in [arg for arg in sys.argv[2:] if arg != "--record"] or list(PARTS):
        with tempfile.TemporaryDirectory() as tmp:
            os.chdir(tmp)
            ENV.clear()
            ENV.update(clean, XDG_CONFIG_HOME=tmp, DUMP_TOKEN="only a test")
            suite = Suite(programs, name, record)
            PARTS[name].check(suite)
            suite.finish()


main()
