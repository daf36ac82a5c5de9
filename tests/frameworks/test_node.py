"""Libraries from npm. Each scenario of the programs in node/ is a test, with a cluster of its own."""

from framework import FrameworkTest

SCENARIOS = {
    "clients": ["ioredis", "ioredisCluster", "ioredisSentinel", "nodeRedis", "nodeRedisCluster", "nodeRedisSentinel", "redlock"],
    "glide": ["cluster", "fixed"],
    "json": ["resp2", "resp3"],
    "queues": ["bullmq", "bullmqStalled", "bullmqSentinel", "resque"],
    "socket_io": ["classic", "sharded", "streams"],
}


class Scenarios(FrameworkTest):
    @classmethod
    def add(cls, program, scenario):
        setattr(cls, f"test_{program}_{scenario}", lambda self: self.check("node", f"node/{program}.js", scenario))


class Node(Scenarios):
    pass


class NodeWithRoles(Scenarios):
    flags = ("--personality", "sentinel")


class NodeWhileTheLeaderStops(Scenarios):
    flags = NodeWithRoles.flags
    leader_exit = 0


for program, scenarios in SCENARIOS.items():
    for scenario in scenarios:
        Node.add(program, scenario)
NodeWithRoles.add("glide", "roles")
for scenario in ("cache", "timeouts", "moving"):
    NodeWhileTheLeaderStops.add("stopping", scenario)
