"""PHP with phpredis: sessions, and Laravel."""

from framework import FrameworkTest


class PHP(FrameworkTest):
    def test_concurrent_requests_of_a_session_lose_no_update(self):
        for process in [self.start("php", "php/session.php", str(node.resp_port)) for node in (self.node, self.other, self.node)]:
            self.assertEqual(process.wait(timeout=120), 0)
        self.assertEqual(self.redis.get("PHPREDIS_SESSION:visitor"), "visits|i:150;")
        self.assertGreater(self.redis.ttl("PHPREDIS_SESSION:visitor"), 1000)

    def test_laravel(self):
        self.check("php", "php/laravel.php")
        self.assert_each_ran_once(100)
