"""What `coterie lab run --json` prints is what docs/formats/lab.schema.json says, for every lab.

    test_json.py COTERIE SCHEMA
"""

import csv
import io
import json
import subprocess
import sys

import jsonschema

program, schema_path = sys.argv[1:3]
with open(schema_path, encoding="utf-8") as file:
    schema = json.load(file)
jsonschema.Draft7Validator.check_schema(schema)


def run(*words):
    done = subprocess.run([program, "lab", *words], capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL)
    return done.returncode, done.stdout


names = [line.split()[0] for line in run("list")[1].splitlines() if line[:2] == "  " and line[2:3].strip()]
assert names, "there are no labs"
for name in names:
    code, text = run("run", name, "--seed", "7", "--json")
    result = json.loads(text)
    jsonschema.validate(result, schema)
    assert (code == 0) == result["ok"] == all(row["ok"] for row in result["rows"]), name
    assert not result["break_unnoticed"], name
    assert result["lab"] == name and result["seed"] == 7
    rows = list(csv.DictReader(io.StringIO(run("run", name, "--seed", "7", "--csv")[1])))
    assert [row["name"] for row in rows] == [row["name"] for row in result["rows"]], name
    print(name, len(rows), "rows")
