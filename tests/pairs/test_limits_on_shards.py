"""The slower tests of memory and eviction, on a sharded cluster."""

from memory import test_memory
from commands import test_settings
from sharded.limits_across_groups import on_shards

Memory = on_shards(test_memory.Memory, "test_a_reply_that_is_too_large_is_refused_in_the_log_and_outside",
                   "test_without_maxmemory_the_smallest_node_sets_the_ceiling", in_pipelines=True)
Eviction = on_shards(test_settings.Settings, "test_keys_that_are_read_at_a_follower_are_not_evicted")
