"""Lists what a Redis server has been asked to do and Coterie would not do.

    python3 examples/check_commands.py 127.0.0.1:6379 127.0.0.1:7379

It compares the commands and subcommands in the first server's INFO commandstats with those of the second, and changes nothing on either. The exit
code is 1 if one of them would fail. Redis does not count options, so those that Coterie does not list are only named for you to check.
"""

import sys
from collections.abc import Iterator
from typing import Any

import redis

# Commands that a node refuses or serves depending on its flags, each with a harmless way to find out.
PROBES = {"debug": "DEBUG HELP", "cluster": "CLUSTER MYID", "asking": "ASKING", "sentinel": "SENTINEL MYID"}
UNITS = {"M", "KM", "FT", "MI"}  # Coterie has them, and lists them as one argument


def connect(address: str) -> Any:
    password, _, place = address.rpartition("@")
    host, _, port = place.rpartition(":")
    client = redis.Redis(host=host.strip("[]"), port=int(port), password=password.removeprefix(":") or None, decode_responses=True)
    client.response_callbacks.clear()  # the replies as they are sent
    return client


def as_dict(pairs: list[Any]) -> dict[str, Any]:
    return dict(zip(pairs[::2], pairs[1::2]))


def executed(source: Any) -> list[str]:
    lines = source.execute_command("INFO", "commandstats").splitlines()
    return sorted(line.removeprefix("cmdstat_").rpartition(":")[0].lower() for line in lines if line.startswith("cmdstat_"))


def documentation(server: Any, name: str) -> dict[str, Any]:
    """Empty if the server has no such command, or is too old to tell."""
    try:
        found = server.execute_command("COMMAND", "DOCS", name)
    except redis.ResponseError:
        return {}
    return as_dict(found[1]) if found else {}


def keywords(documented: dict[str, Any]) -> Iterator[str]:
    for argument in map(as_dict, documented.get("arguments", [])):
        if argument.get("token"):
            yield argument["token"].upper()
        yield from keywords(argument)


def refusal(target: Any, name: str, documented: dict[str, Any]) -> str:
    """Why the command would fail. Empty: it would not."""
    if not documented:
        return "Unknown."
    if documented["summary"].startswith("Refused"):
        return str(documented["summary"])
    try:
        if probe := PROBES.get(name.partition("|")[0]):
            target.execute_command(*probe.split())
    except redis.ResponseError as error:
        return f"Refused: {error}"
    return ""


def doubt(source: Any, name: str, documented: dict[str, Any]) -> str:
    """What may fail of a command that Coterie has. Empty: nothing is known to."""
    if name == "debug":
        return "Coterie has only the subcommands that DEBUG HELP lists."
    if name == "config|set":
        return "Coterie takes only the parameters that CONFIG GET * lists."
    if "subcommands" in documented:
        return "This Redis does not count subcommands, and Coterie may lack or refuse some."
    if "|" in name:
        return ""  # the options of subcommands are not listed in full
    lacking = sorted(set(keywords(documentation(source, name))) - set(keywords(documented)) - UNITS)
    return f"Coterie does not list the options {', '.join(lacking)}." if lacking else ""


def main(source_address: str, target_address: str) -> int:
    source, target = connect(source_address), connect(target_address)
    target.ping()  # a missing password must not look like a missing command
    names = executed(source)
    failing = 0
    for name in names:
        documented = documentation(target, name)
        shown = name.upper().replace("|", " ")
        if reason := refusal(target, name, documented):
            failing += 1
            print(f"fails  {shown}: {reason}")
        elif reason := doubt(source, name, documented):
            print(f"check  {shown}: {reason}")
    print(f"{failing} of {len(names)} commands would fail")
    return 1 if failing else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        sys.exit(main(sys.argv[1], sys.argv[2]))
    except (redis.RedisError, ValueError) as failure:
        print(f"cannot compare the two servers: {failure}", file=sys.stderr)
        sys.exit(2)
