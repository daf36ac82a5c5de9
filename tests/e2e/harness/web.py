"""Requests to the HTTP port of a node."""

import base64
import re
import subprocess
import urllib.error
import urllib.request


from .settings import BINARY, PATIENCE_S
from .waiting import wait_until


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def get(node, path, authorization=None, context=None):
    """The status, the body and the headers."""
    url = f"{'https' if context else 'http'}://127.0.0.1:{node.http_port}{path}"
    request = urllib.request.Request(url, headers={"Authorization": authorization} if authorization else {})
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S, context=context) as answer:
            return answer.status, answer.read().decode(), answer.headers
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode(), error.headers


def metrics_text(node, authorization=None):
    status, text, _ = get(node, "/metrics", authorization, node.cluster.https)
    assert status == 200, (status, text)
    return text


def every_metric(node):
    """The text, after adding a queue and a group, which have metrics of their own."""
    node.client().execute_command("FUNCTION LOAD", subprocess.check_output([BINARY, "recipes", "source", "queue"]))
    node.client().execute_command("FCALL", "coterie_queue_v1_put", 1, "coterie:queue:{mail}", "PAYLOAD", "x")
    node.client().execute_command("COTERIE SHARD ADD")
    return wait_until(lambda: "coterie_queue_jobs" in (text := metrics_text(node)) and text, "the queue to be counted")


def metrics(node, authorization=None):
    """The value of each series, by its name and labels as they are written, without the common prefix."""
    return {name: float(value) for name, value in re.findall(r"^coterie_(.+) (\S+)$", metrics_text(node, authorization), re.M)}
