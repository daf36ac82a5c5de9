"""Runs the tests of an unsharded cluster's limits on a sharded one."""

import redis

# Those that the tests send one by one, and that a limit may refuse.
WRAPPED = {"SET", "MSET", "SETRANGE", "SADD", "SRANDMEMBER", "GET", "DEL"}


def on_shards(tests, *names, in_pipelines=False):
    """A test case with those of `tests`. With `in_pipelines`, single commands are sent amid writes to other groups."""

    def cluster(self, count=3, flags=(), start=True, shards=0, **options):
        made = tests.cluster(self, count, flags, start=False, shards=3, **options)
        for node in made.nodes if in_pipelines else []:
            node.client = lambda plain=node.client, **options: Pipelining(connection_pool=plain(**options).connection_pool)
        return made.start() if start else made

    assert all(hasattr(tests, name) for name in names)
    others = {name: None for name in dir(tests) if name.startswith("test_") and name not in names}
    return type(tests.__name__ + ("InPipelines" if in_pipelines else "OnShards"), (tests,), {"cluster": cluster, **others})


class Pipelining(redis.Redis):
    def execute_command(self, *words, **options):
        if words[0] not in WRAPPED:
            return super().execute_command(*words, **options)
        pipeline = self.pipeline(transaction=False)
        for tag in "abcab":
            pipeline.delete(f"{{{tag}}}absent")
        return pipeline.execute_command(*words, **options).execute()[-1]
