"""Reads /metrics."""

import re
import subprocess

from harness import BINARY, wait_until
from logins import get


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
