"""An endless script with the default budgets: clients get BUSY, and any node can kill it (docs/develop/scripts.md)."""

import redis

from harness import SANITIZER, ClusterTest, wait_until

ENDLESS = "for _, key in ipairs(KEYS) do redis.call('del', key) end while true do end"


def patient(node, **options):
    return node.client(retry=None, socket_timeout=300, **options)


def send(node, *commands):
    connection = patient(node).connection_pool.get_connection("EVAL")
    connection.send_packed_command(connection.pack_commands(commands))
    return connection


def error_of(node, *command, **options):
    try:
        patient(node, **options).execute_command(*command)
        return ""
    except redis.ResponseError as error:
        return str(error)


class ScriptKill(ClusterTest):
    def quick_cluster(self, count=3, shards=0, steps_at_once=1_000_000):
        cluster = self.cluster(count, ["--election-timeout", "2s"], shards=shards)
        if steps_at_once:
            patient(cluster[1]).config_set("script-steps-at-once", steps_at_once)
        for node in cluster.nodes:
            patient(node).config_set("busy-reply-threshold", 50)
        return cluster

    def wait_busy(self, node):
        wait_until(lambda: error_of(node, "PING").startswith("BUSY"), "BUSY")

    def kill(self, node, running, kind="SCRIPT"):
        wait_until(lambda: not error_of(node, kind, "KILL") or running.can_read(), "the kill")
        with self.assertRaisesRegex(redis.ResponseError, "Script killed by user"):
            running.read_response()

    def test_another_node_kills_it_and_a_restart_agrees(self):
        cluster = self.quick_cluster(steps_at_once=1_000_000 if SANITIZER else None)
        sender, other = cluster.followers()
        self.assertRegex(error_of(other, "SCRIPT", "KILL"), "^NOTBUSY")
        patient(sender).set("stock", 4)
        running = send(sender, ("EVAL", ENDLESS, 1, "stock"), ("INCR", "stock"))
        for node in cluster.nodes:
            self.wait_busy(node)
        self.assertRegex(error_of(other, "SET", "stock", 0), "^BUSY .* SCRIPT KILL")
        self.assertRegex(error_of(other, "FUNCTION", "KILL"), "^BUSY .* SCRIPT KILL")
        self.assertTrue(other.status()["leader"])
        self.kill(other, running)
        self.assertEqual(running.read_response(), 5)
        self.assertEqual(patient(other).get("stock"), "5")
        other.restart()
        cluster.wait_ready()
        cluster.wait_same_state()

    def test_a_function_is_killed_only_with_permission(self):
        node = self.quick_cluster(1)[1]
        patient(node).execute_command("ACL", "SETUSER", "app", "on", ">secret", "+@all", "-function|kill")
        patient(node).execute_command("FUNCTION", "LOAD", "#!lua name=spin\nredis.register_function('spin', function() while true do end end)")
        running = send(node, ("FCALL", "spin", 0))
        self.wait_busy(node)
        self.assertIn("no permissions", error_of(node, "FUNCTION", "KILL", username="app", password="secret"))
        self.assertRegex(error_of(node, "SCRIPT", "KILL"), "^BUSY .* FUNCTION KILL")
        self.kill(node, running, "FUNCTION")

    def test_function_stats_shows_a_long_function(self):
        node = self.quick_cluster(1)[1]

        def shown(**login):
            return patient(node, **login).execute_command("FUNCTION", "STATS")[1]

        patient(node).execute_command("ACL", "SETUSER", "app", "on", ">secret", "+@all", "~app:*")
        patient(node).execute_command("ACL", "SETUSER", "blind", "on", ">secret", "+@all", "-function|stats")
        library = "#!lua name=spin\nredis.register_function{function_name='spin', callback=function() while true do end end, flags={'no-writes'}}"
        patient(node).execute_command("FUNCTION", "LOAD", library)
        for command in ("fcall", "fcall_ro"):
            running = send(node, (command, "spin", 1, "key", "argument"))
            wait_until(shown, "the function to be long")
            self.assertEqual(shown()[:5], ["name", "spin", "command", [command, "spin", "1", "key", "argument"], "duration_ms"])
            wait_until(lambda: shown()[5] > 50, "the threshold of BUSY to pass")
            self.assertEqual(shown(username="app", password="secret")[3], [command, "spin"])
            self.assertIn("no permissions", error_of(node, "FUNCTION", "STATS", username="blind", password="secret"))
            self.kill(node, running, "FUNCTION")
            self.assertIsNone(shown())
        running = send(node, ("EVAL", ENDLESS, 0))
        self.wait_busy(node)
        self.assertRegex(error_of(node, "FUNCTION", "STATS"), "^BUSY .* SCRIPT KILL")
        self.kill(node, running)

    def test_a_reading_script_ends_with_its_client(self):
        node = self.quick_cluster(1)[1]
        running = send(node, ("EVALSHA_RO", patient(node).script_load(ENDLESS), 0))
        wait_until(lambda: error_of(node, "FUNCTION", "KILL").startswith("BUSY"), "the script to be long")
        self.assertTrue(patient(node).set("others", "go on"))
        patient(node).client_kill_filter(_type="normal")
        self.assertRegex(error_of(node, "SCRIPT", "KILL"), "^NOTBUSY")
        running.disconnect()

    def test_in_a_sharded_cluster(self):
        cluster = self.quick_cluster(shards=2)
        patient(cluster[1]).mset({"{a}": 1, "{b}": 2})
        reading = patient(cluster[1]).script_load("while true do end")
        for keys in (["{a}"], ["{a}", "{b}"]):
            running = send(cluster[1], ("EVAL", ENDLESS, len(keys), *keys))
            self.wait_busy(cluster[1])
            self.kill(cluster[2], running)
            self.kill(cluster[3], send(cluster[1], ("EVALSHA_RO", reading, len(keys), *keys)))
            self.assertEqual(patient(cluster[3]).mget("{a}", "{b}"), ["1", "2"])
