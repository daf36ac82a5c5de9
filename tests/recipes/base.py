"""What the tests of the Python client and of the recipes share."""

import atexit
import contextlib
import functools
import itertools

import coterie
import coterie.asyncio
import harness
from tap import Tap

_numbers = itertools.count(1)


@functools.lru_cache(maxsize=None)
def shared_node():
    """A cluster of one node for all tests of this process that harm no node."""
    cluster = harness.Cluster(1)
    atexit.register(cluster.close)
    return cluster.start()[1]


class RecipeTest(harness.ClusterTest):
    """Tests use the shared node, unless they start `self.cluster()` and pass its nodes."""

    @property
    def node(self):
        return shared_node()

    def name(self):
        """A name that no other test uses."""
        return f"{self._testMethodName}-{next(_numbers)}"

    def client(self, nodes=None, **options):
        return self._connect(coterie.Client, nodes, options)

    def async_client(self, nodes=None, **options):
        """It works in any event loop, so a test may create it before asyncio.run()."""
        return self._connect(coterie.asyncio.Client, nodes, options)

    def new_tap(self, node=None):
        return self.enterContext(contextlib.closing(Tap(node or self.node)))

    def _connect(self, kind, nodes, options):
        client = kind([node.url() for node in nodes or [self.node]], **{"timeout": harness.PATIENCE_S, **options})
        self.addCleanup(client.calls.close)
        return client
