"""Runs other projects' test suites for JSON against a node of its own. The suites are not part of Coterie: docs/internals/testing/json.md.

    json_suites.py jsonpath FOLDER            a checkout of jsonpath-standard/jsonpath-compliance-test-suite
    json_suites.py redis-py FOLDER PYTHON     a checkout of redis/redis-py, and a Python that has pytest, pytest-asyncio and ujson

COTERIE_BINARY names the program. The exit code is 1 if a test fails that is not known to.
"""

import json
import pathlib
import subprocess
import sys

import redis

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from harness import Cluster  # noqa: E402

# Queries that the RFC refuses and that users of Redis write.
ACCEPTED_BY_REDIS = {"$.1"}


def canonical(value):
    """Unlike ==, this tells true from 1."""
    return json.dumps(value, sort_keys=True)


def passes(client, case):
    client.execute_command("JSON.SET", "document", "$", json.dumps(case.get("document")))
    try:
        selected = json.loads(client.execute_command("JSON.GET", "document", case["selector"]))
    except redis.ResponseError as error:
        return case.get("invalid_selector", False) and "invalid path" in str(error)
    return not case.get("invalid_selector") and canonical(selected) in map(canonical, case.get("results") or [case["result"]])


def jsonpath(node, folder):
    cases = json.loads((pathlib.Path(folder) / "cts.json").read_bytes())["tests"]
    client = node.client()
    failed = [case for case in cases if not passes(client, case)]
    for case in failed:
        print(f"fails: {case['name']}: {case['selector']!r}")
    print(f"{len(cases) - len(failed)} of {len(cases)} cases pass")
    return all(case["selector"] in ACCEPTED_BY_REDIS for case in failed)


def redis_py(node, folder, python):
    # Without both addresses the suite would empty a server on its default ports.
    command = [python, "-m", "pytest", "-q", "-rfEs", "--tb=short", "--disable-warnings", "-p", "no:cacheprovider",
               f"--redis-url={node.url()}", f"--redis-mod-url={node.url()}"]
    runs = [subprocess.run([*command, f"--protocol={protocol}", tests], cwd=folder, check=False)
            for tests in ("tests/test_json.py", "tests/test_asyncio/test_json.py") for protocol in (2, 3)]
    return all(run.returncode == 0 for run in runs)


def main(suite=None, *arguments):
    run = {("jsonpath", 1): jsonpath, ("redis-py", 2): redis_py}.get((suite, len(arguments)))
    if run is None:
        return __doc__
    cluster = Cluster(1, ["--fsync", "never"])
    try:
        return 0 if run(cluster.start()[1], *arguments) else 1
    finally:
        cluster.close()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
