"""The requests of the console's key browser, as its page sends them, and a key of every type."""

import http.client
import json
import urllib.parse

from harness import PATIENCE_S, wait_until

LOCAL, WITH_LOGIN = ["--key-browser", "local"], ["--key-browser", "yes"]
MARKUP = "<img src=x onerror=document.title='run'><b>"


def request(node, what, login=None, headers=(), method="GET", context=None, query=None, **parameters):
    """Sends it, and returns the connection. A header whose value is None is left out."""
    place = {"host": "127.0.0.1", "port": node.http_port, "timeout": PATIENCE_S}
    connection = http.client.HTTPSConnection(**place, context=context) if context else http.client.HTTPConnection(**place)
    headers = {"X-Requested-With": "test", "Authorization": login, **dict(headers)}
    connection.request(method, f"/console/keys/{what}.json?{query or urllib.parse.urlencode(parameters)}",
                       headers={name: value for name, value in headers.items() if value is not None})
    return connection


def ask(node, what, *arguments, **options):
    """The status and the body, which is parsed if the status is 200."""
    connection = request(node, what, *arguments, **options)
    try:
        answer = connection.getresponse()
        text = answer.read().decode()
        return answer.status, json.loads(text) if answer.status == 200 else text
    finally:
        connection.close()


def answer(node, what, **options):
    status, body = ask(node, what, **options)
    assert status == 200, (status, body)
    return body


def wait_for_users(node, **options):
    wait_until(lambda: ask(node, "session", **options)[0] != 503, f"node {node.number} to know the users")
    return node


def steps(node, **options):
    """Those of a whole scan."""
    found = [answer(node, "scan", **options)]
    while found[-1]["cursor"] != "0":
        found.append(answer(node, "scan", cursor=found[-1]["cursor"], **options))
    return found


def listing(node, **options):
    """The name of each prefix and key of a level, with its keys and bytes."""
    sums = {}
    for step in steps(node, **options):
        for entry in step["prefixes"] + step["keys"]:
            keys, size = sums.get(entry["text"], (0, 0))
            sums[entry["text"]] = (keys + entry["keys"], size + entry["bytes"])
    return sums


def pages(node, key, **options):
    found = [answer(node, "value", key=key, **options)]
    while found[-1]["next"]:
        found.append(answer(node, "value", key=key, at=urllib.parse.unquote_to_bytes(found[-1]["next"]), **options))
    return found


def rows(node, key, **options):
    return [[cell.get("text", cell.get("note", cell)) for cell in row] for page in pages(node, key, **options) for row in page["rows"]]


def set_all(client, keys, value="v"):
    keys = list(keys)
    for first in range(0, len(keys), 1000):
        client.mset(dict.fromkeys(keys[first:first + 1000], value))


def write_every_type(client, count=250):
    """Keys below `type:`. Each collection has `count` elements."""
    names = [f"e{i:03}" for i in range(count)]
    pipeline = client.pipeline(transaction=False)
    pipeline.set("type:string", "one\ntwo", ex=7200)
    pipeline.rpush("type:list", *names)
    pipeline.hset("type:hash", mapping={name: name.upper() + "." * 70 for name in names})
    pipeline.sadd("type:set", *names)
    pipeline.zadd("type:zset", {name: i / 2 for i, name in enumerate(names)})
    for i, name in enumerate(names):
        pipeline.xadd("type:stream", {"name": name}, id=f"{i + 1}-0")
        pipeline.execute_command("VADD", "type:vectors", "VALUES", 8, *range(1, 9), name, "NOQUANT", "SETATTR", '{"year":1}')
    pipeline.execute_command("JSON.SET", "type:json", "$", '{"a":[1,"two\\n"]}')
    pipeline.execute_command("BF.MADD", "type:bloom", *names[:3])
    pipeline.execute()
    return names
