"""The features that watch every write: quotas, eviction, feeds, search and tiering."""

import itertools

import redis

from feature import Feature
from harness import as_dict, wait_until


class Quotas(Feature):
    UPLOADS = "shop:{uploads}:"  # with a hash tag, because each group allows the whole quota

    def set_up(self):
        """sets a wide quota on all keys, and fills a narrow one"""
        self.uploads = 0
        self.stage.admin().execute_command("COTERIE", "SETQUOTA", "shop", "64mb", "PREFIX", "shop:")
        self._make_room_and_fill()

    def exercise(self):
        """raises the narrow quota, and fills it again"""
        self._make_room_and_fill()

    def check(self):
        """each node enforces the narrow quota, and counts exactly the keys that exist"""
        for node in self.stage.nodes:
            self.test.assertRaisesRegex(redis.ResponseError, "the quota 'uploads'", self.stage.app(node).set, self.UPLOADS + "more", "x")
        for node in self.stage.nodes:
            client = node.client()
            wait_until(lambda: self._counts_exactly(client), f"node {node.number} to count the keys that exist", step_s=0.3)

    def _make_room_and_fill(self):
        self.uploads += 1
        self.stage.admin().execute_command("COTERIE", "SETQUOTA", "uploads", self.uploads * 8192, "PREFIX", self.UPLOADS)
        self.stage.app().set(f"{self.UPLOADS}{self.uploads}", self.stage.marker.ljust(8150))  # a little more by either estimate

    def _counts_exactly(self, client):
        [quota] = [quota for quota in map(as_dict, client.execute_command("COTERIE", "QUOTAS")) if quota["name"] == "shop"]
        self.test.assertTrue(quota["used"] or quota["status"] == "counting", "the quota shows no use")
        sizes = client.pipeline(transaction=False)
        for key in client.keys("shop:*"):
            sizes.memory_usage(key)
        credit = client.info("limits")["quota_shop"].get("credit", 0)  # after an upgrade
        return quota["used"] + credit == sum(filter(None, sizes.execute()))


class Eviction(Feature):
    LIMIT_BYTES, VALUE_BYTES = 2 << 20, 15_000

    def set_up(self):
        """sets `maxmemory`, and overfills it with keys that may be evicted"""
        self.numbers = itertools.count()
        self.stage.admin().execute_command("CONFIG", "SET", "maxmemory", self.LIMIT_BYTES, "maxmemory-policy", "volatile-lru")
        self._cache(self.LIMIT_BYTES * 5 // 4)

    def exercise(self):
        """overfills it again"""
        self._cache(self.LIMIT_BYTES * 5 // 4)

    def check(self):
        """each node has the limit, and further writes evict some keys but not all"""
        for node in self.stage.nodes:
            self.test.assertEqual(node.client().config_get("maxmemory"), {"maxmemory": str(self.LIMIT_BYTES)})
        self._cache(self.LIMIT_BYTES // 4)
        client = self.stage.admin()
        wait_until(lambda: 0 < len(client.keys("shop:cache:*")) * self.VALUE_BYTES <= self.LIMIT_BYTES, "the cache to fit the limit")

    def _cache(self, size):
        client = self.stage.app()
        for _ in range(size // self.VALUE_BYTES // 5):
            batch = client.pipeline(transaction=False)
            for number in itertools.islice(self.numbers, 5):
                batch.set(f"shop:cache:{number}", self.stage.marker.ljust(self.VALUE_BYTES), ex=86400)
            batch.execute()
            self.stage.keys_written()


class Feeds(Feature):
    FEED = "feeds:shop"

    def set_up(self):
        """creates a feed, and copies the existing keys from a view"""
        self.stage.app().execute_command("FEED", "CREATE", self.FEED, "PREFIX", "shop:")
        self._copy_view()

    def exercise(self):
        """changes the feed's limit, and renames and deletes keys"""
        client = self.stage.app()
        client.execute_command("FEED", "CREATE", self.FEED, "PREFIX", "shop:", "MAXBYTES", 8 << 20)
        client.mset({f"shop:cart:{i}": self.stage.marker for i in range(8)})
        for i in range(4):
            client.rename(f"shop:cart:{i}", f"shop:paid:{i}")
        client.delete("shop:cart:4", "shop:cart:5", "shop:paid:0")

    def check(self):
        """the copy, which follows the feed from its stored position, equals the keys"""

        def equal():
            self.keys_written()
            return self.copy == self.stage.content()

        wait_until(equal, "the copy to equal the keys", step_s=0.3)

    def keys_written(self):
        client, left = self.stage.app(self.stage.nodes[-1]), True
        while left:
            self.position, left, entries = client.execute_command("FEED", "READ", self.FEED, self.position)
            for entry in (as_dict(fields) for _, fields in entries):
                self.test.assertIn(entry["op"], ("put", "delete"))
                if entry["op"] == "put":
                    self.copy[entry["key"]] = entry["value"]
                else:
                    self.copy.pop(entry["key"], None)

    def _copy_view(self):
        client = self.stage.app()
        view = as_dict(client.execute_command("VIEW", "OPEN", "FEED", self.FEED))
        self.copy, self.position, cursor = {}, view["position"], None
        while cursor != "0":
            cursor, records = client.execute_command("VIEW", "SCAN", view["id"], cursor or "0")
            self.copy |= {record["key"]: record["value"] for record in map(as_dict, records)}
        client.execute_command("VIEW", "CLOSE", view["id"])


class Search(Feature):
    def set_up(self):
        """creates an index over existing hashes"""
        self.prices = {}
        self._set_prices(range(30), 0)
        self.stage.app().execute_command(*"FT.CREATE goods PREFIX 1 goods: SCHEMA price NUMERIC note TAG".split())

    def exercise(self):
        """adds a field to the index, and changes and deletes hashes"""
        self.stage.app().execute_command(*"FT.ALTER goods SCHEMA ADD note AS words TEXT".split())
        self._set_prices(range(20, 40), 100)
        self.stage.app().delete("goods:15")
        del self.prices["goods:15"]

    def check(self):
        """each node finds exactly the hashes in a range, in order"""
        keys = [key for key in sorted(self.prices, key=self.prices.get) if 10 <= self.prices[key] <= 130]
        for node in self.stage.nodes:
            found = self.stage.app(node).execute_command("FT.SEARCH", "goods", "@price:[10 130]", "SORTBY", "price", "LIMIT", 0, 100)
            self.test.assertEqual(found[1::2], keys)
            self.test.assertEqual([int(as_dict(fields)["price"]) for fields in found[2::2]], [self.prices[key] for key in keys])

    def _set_prices(self, numbers, rise):
        client = self.stage.app()
        for number in numbers:
            client.hset(f"goods:{number}", mapping={"price": number + rise, "note": self.stage.marker.ljust(400, "-")})
            self.prices[f"goods:{number}"] = number + rise


class Tiering(Feature):
    def set_up(self):
        """puts every value on the disk, in a rolling restart"""
        self.without = None
        self.stage.restart_in_turn()

    def exercise(self):
        """switches it off on one node, and on again"""
        node = self.stage.nodes[0]
        for self.without in node, None:
            self.stage.restart_in_turn([node])

    def check(self):
        """it is in force, and each node has stored values and no damaged ones"""
        for node in self.stage.nodes:
            wait_until(lambda: all(node.client().info("tiering")[f"tiering_{name}"] for name in ("in_force", "stored_values")), "values to be stored")
            self.test.assertEqual(node.client().info("tiering")["tiering_damaged_values"], 0)

    def node_flags(self, node):
        return [] if node is self.without else ["--tiering", "yes", "--tiering-cache", 0]
