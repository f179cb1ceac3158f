"""A user's replicated program. A call stores a value and counts its writes, as a put does. A read returns all of them."""

import json
import sys
from pathlib import Path
from typing import Any

items: dict[str, Any] = {}

for line in sys.stdin:
    request = json.loads(line)
    answer = None
    if "call" in request:
        item = items.setdefault(request["call"]["key"], {"version": 0})
        item.update(value=request["call"]["value"], version=item["version"] + 1)
    elif "read" in request:
        answer = items
    elif "save" in request:
        Path(request["save"]).write_text(json.dumps(items))
    elif "load" in request:
        items = json.loads(Path(request["load"]).read_text())
    print(json.dumps({"id": request["id"], "answer": answer}), flush=True)
