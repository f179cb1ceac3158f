"""Runs moto on port 9000, with roles whose credentials last four seconds.

moto itself lets no credentials expire. Each line of the output is the id of an access key that it has issued.
"""

import io
import logging
import re
import time
from collections.abc import Iterable
from typing import Any

from moto.server import DomainDispatcherApplication, create_backend_app
from werkzeug.serving import run_simple
from werkzeug.test import Client

LIFE_SECONDS = 4
moto = DomainDispatcherApplication(create_backend_app)
expiry: dict[str, float] = {}


def assume_role(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
    query = re.sub(r"DurationSeconds=\d+", f"DurationSeconds={LIFE_SECONDS}", environ["QUERY_STRING"])
    headers = {"Content-Type": "application/x-www-form-urlencoded", "Host": "sts.amazonaws.com"}
    answer = Client(create_backend_app("sts")).post("/", data=query, headers=headers)
    for key in re.findall(r"<AccessKeyId>(\w+)", answer.text):
        expiry[key] = time.time() + LIFE_SECONDS
        print(key, flush=True)
    start_response(answer.status, [])
    return io.BytesIO(answer.data)


def serve(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
    if "AssumeRoleWithWebIdentity" in environ["QUERY_STRING"]:
        return assume_role(environ, start_response)
    key = re.search(r"Credential=(\w+)", environ.get("HTTP_AUTHORIZATION", ""))
    if key and key[1] != "admin" and expiry.get(key[1], 0) < time.time():
        start_response("400 Bad Request", [])
        return [b"<Error><Code>ExpiredToken</Code></Error>"]
    answer: Iterable[bytes] = moto(environ, start_response)
    return answer


logging.getLogger("werkzeug").setLevel(logging.ERROR)
run_simple("127.0.0.1", 9000, serve, threaded=True)
