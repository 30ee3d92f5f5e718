"""The arguments and output of a part, which ./bench runs as root: PART.py FOLDER quick|full"""

import json
import pathlib
import sys

FOLDER = pathlib.Path(sys.argv[1])


def rounds(quick: int, full: int) -> int:
    return quick if sys.argv[2] == "quick" else full


def report(what: str, values: list[float], unit: str, goal: float | None = None) -> None:
    print(json.dumps({"what": what, "unit": unit, "values": values} | ({"limit": goal} if goal else {})), flush=True)
