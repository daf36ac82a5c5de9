"""Programs that make ids of TIME, or scan only once, on real nodes."""

from harness import ClusterTest, long_test, wait_until

NOW = "local time = redis.call('time') return time[1] * 1e6 + time[2]"


class OneGroup(ClusterTest):
    shards = 0

    def test_time_rises_in_pipelines_and_through_a_failover(self):
        cluster = self.cluster(shards=self.shards)
        leader, client = cluster.leader(), cluster.followers()[0].client()

        def stamps():
            pipeline = client.pipeline(transaction=False)
            for number in range(300):
                pipeline.eval(NOW, 1, f"key:{number}")
            return pipeline.execute()

        times = stamps()
        leader.kill()
        times += wait_until(stamps, "a new leader")
        self.assertEqual(sum(later <= earlier for earlier, later in zip(times, times[1:])), 0)

    def test_time_advances_for_readers_while_nothing_is_written(self):
        client = self.cluster(1, shards=self.shards)[1].client()
        digest, seen = client.script_load(NOW), set()
        wait_until(lambda: seen.add(client.execute_command("EVALSHA_RO", digest, 2, "a", "b")) or len(seen) > 50, "many different times")

    def test_one_scan_finds_all_of_a_small_database(self):
        client = self.cluster(1, shards=self.shards)[1].client()
        client.mset({f"key:{number}": "" for number in range(400)})
        cursor, keys = client.scan(count=401)
        self.assertEqual((cursor, len(keys)), (0, 400))


@long_test
class ThreeGroups(OneGroup):
    shards = 3
