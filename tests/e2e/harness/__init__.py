"""The harness for all tests and benchmarks with real processes: nodes, Redis, etcd, subcommands, and the links between them.

Everything waits on conditions, with a deadline that only a defect reaches; nothing sleeps for luck. What a test starts it
ends, by pid, also when it fails; on failure the nodes' logs are shown. docs/internals/testing/real-time.md lists the modules.
"""

# flake8: noqa: F401

from .case import ClusterTest, long_test, usual_elections
from .certificates import Authority, Identity, new_key_file, openssl, serve_mutual_tls, serve_tls, use_tls
from .cluster import Cluster
from .cluster_ports import open_cluster_ports, primaries_at, routed, start_redis_cluster, wait_for_primaries
from .etcd_cluster import EtcdCluster
from .forwarder import Forwarder, ReplyDroppingProxy, forward_peers
from .jobs import job_of, job_processes, wait_for_job
from .node import Node, resident_bytes
from .ports import free_ports, free_ports_for_up
from .programs import coterie, environment_with_coterie, kill_group, run_program
from .redis_server import RedisServer
from .resp import Wire, as_dict, bulk, encode, fencing_token
from .settings import BINARY, CLOCK_SHIM, EXIT_REMOVED, LONGER_THAN_SILENCE_S, MIB, PATIENCE_S, ROOT, SANITIZER, SHIM, TOLERANT
from .up import UpTest
from .waiting import Background, Counting, files_below, in_threads, wait_for_growth, wait_until
from .web import basic, every_metric, get, metrics, metrics_text
