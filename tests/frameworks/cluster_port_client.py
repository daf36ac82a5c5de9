"""redis-py as a Cluster client for test_cluster_port.py. It does what node/cluster_port.js does."""

import logging
import os
import sys

import redis
from harness import wait_until

KEYS = [f"{{{number}}}redis-py" for number in range(30)]


def connect():
    seeds = [redis.cluster.ClusterNode("127.0.0.1", int(port)) for port in os.environ["CLUSTER_PORTS"].split(",")]
    return redis.RedisCluster(startup_nodes=seeds, decode_responses=True)


def write_and_read(value):
    for key in KEYS:
        client.set(key, value)
    assert client.mget_nonatomic(KEYS) == [value] * len(KEYS)
    return True


def write_and_read_anew(value):
    global client
    try:
        return write_and_read(value)
    except TypeError:  # version 4.3 does not survive the death of a primary, of Redis either
        client = connect()


logging.disable()  # version 4.3 logs every error that it handles
client = connect()
for line in map(str.strip, sys.stdin):
    if line.startswith("killed"):
        wait_until(lambda: write_and_read_anew(line), "the keys to be served")
    else:
        write_and_read(line)
    print(line, flush=True)
