"""HOTKEYS, busy slots and a rebalance by load (docs/operate/hot-keys.md). COTERIE_REDIS_8 names a server to compare HOTKEYS with."""

import json
import os

import redis

from harness import Background, ClusterTest, as_dict, long_test, wait_until

BAD_STARTS = ["", "a b", "METRICS 1", "METRICS 0 CPU", "METRICS 3 CPU NET x", "METRICS 2 CPU CPU", "METRICS 2 NET NET", "METRICS 1 x"] + [
    f"METRICS 1 CPU {option}" for option in ("COUNT 0", "COUNT 65", "COUNT", "DURATION 0", "SAMPLE 0", "SAMPLE 2147483648", "SLOTS", "x y")]
LOAD = ["SET a 1", "GET a", "LPUSH a x", "MSET b 1 cc 22", "MGET b cc a", "MULTI", "INCR d", "GET b", "EXEC", "PING", "PUBLISH channel x",
        "EVAL return(redis.call('get','a')) 1 script", "XINFO GROUPS cc"]


def answer(client, line):
    try:
        return client.execute_command(*line.split())
    except redis.ResponseError as error:
        return str(error)


def report_of(client):
    report = as_dict(client.execute_command("HOTKEYS", "GET")[0])
    return {name: as_dict(value) if name.startswith("by-") else value for name, value in report.items()}


def conversation(operator, user):
    """All that does not depend on a clock. Redis counts the traffic of a queued command before it has its reply, so MULTI is left out of that."""
    said = [answer(operator, f"HOTKEYS {line}") for line in (
        "GET", "STOP", "RESET", *(f"START {bad}" for bad in BAD_STARTS), "START METRICS 2 CPU NET", "START METRICS 1 CPU", "RESET")]
    for line in LOAD:
        answer(user, line)
    said += [answer(operator, "HOTKEYS STOP"), answer(operator, "HOTKEYS STOP"), operator.info("hotkeys")["hotkeys-tracking-active"]]
    said.append(sorted(operator.execute_command("COMMAND INFO", "hotkeys")[0][9]))
    report = report_of(operator)
    said += [list(report), report["selected-slots"], sorted(report["by-cpu-time-us"]), answer(operator, "HOTKEYS RESET"), answer(operator, "HOTKEYS GET")]
    return said, {key: size for key, size in report["by-net-bytes"].items() if key not in "bd"}


class HotKeys(ClusterTest):
    def test_sharded_and_unsharded_answer_alike(self):
        nodes = self.cluster(3)
        operator, user = nodes[1].client(), nodes[2].client()
        said, traffic = conversation(operator, user)
        self.assertEqual(sorted(traffic), ["a", "cc", "script"])
        if program := os.environ.get("COTERIE_REDIS_8"):
            server = self.start_redis(program=program)
            client = redis.Redis(port=server.port, decode_responses=True)
            self.assertEqual((said, traffic), conversation(client, client))
        self.assertEqual(nodes.shard("add", 3, "--copies", 1).returncode, 0)
        self.assertEqual(conversation(operator, user), (said, traffic))
        answer(operator, "HOTKEYS START METRICS 1 NET SLOTS 1 15495")
        for node in nodes.nodes:
            node.client().get("a")
            node.client().get("b")
        self.assertEqual(report_of(user)["by-net-bytes"], {"a": 3 * 27})

    @long_test
    def test_busy_slots_are_listed_and_separated(self):
        nodes = self.cluster(3, shards=2)
        client = nodes[3].client()

        def read(stop):
            while not stop.wait(0.02):
                client.mget(["b", "c"] * 300)

        def busy():
            return [sorted(one["slot"] for one in group["busy_slots"] if one["load"] > 400) for group in nodes[1].shard_list()["groups"]]

        with Background(read):
            wait_until(lambda: busy() == [[3300, 7365], []], "two busy slots", step_s=0.2)
            self.assertRegex(nodes.shard("list").stdout, r"Group 2 has a load of \d+ a second. Busy slots: 3300 \((49|50)%\), 7365")
            self.assertIn("group 2 goes from 100% to 50% of the requests", nodes.shard("rebalance", "--dry-run").stdout)
            self.assertEqual(nodes.shard("rebalance").returncode, 0)
            self.assertEqual(json.loads(nodes.shard("rebalance", "--json").stdout)["moves"], [])
            wait_until(lambda: sorted(busy()) == [[3300], [7365]], "one busy slot in each group")
