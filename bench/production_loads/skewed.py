"""Loads in which a few keys, or a few members of one key, get most of the requests."""

import asyncio
import collections

from production_loads.driver import CLIENTS, Client, Command, Load, Zipf, require


class Sessions(Load):
    """Of ten steps, seven read a session, two read it and extend its deadline, and one rewrites it and issues a token that soon expires."""

    title = "sessions with deadlines"
    SESSIONS, LIFE_S, TOKEN_LIFE_MS = 9_000, 7_200, 300

    def __init__(self) -> None:
        super().__init__()
        self.popularity = Zipf(self.SESSIONS, self.random)
        self.acknowledged = [0] * self.SESSIONS
        self.writes = 0

    def write(self, session: int, version: int) -> Command:
        return "SET", f"session:{session}", f"{session} {version} {self.random.randbytes(500).hex()}", "EX", self.LIFE_S

    async def prepare(self, client: Client) -> None:
        await client.in_batches([self.write(session, 0) for session in range(self.SESSIONS)])

    async def step(self, client: Client) -> None:
        session, kind = self.popularity.draw(), self.random.randrange(10)
        if kind == 0:
            session += client.number - session % CLIENTS  # one writer for each, so that its versions rise
            version = self.writes = self.writes + 1
            await client.pipeline([self.write(session, version), ("SET", f"token:{version}", session, "PX", self.TOKEN_LIFE_MS)])
            self.acknowledged[session] = version
            return
        least, key = self.acknowledged[session], f"session:{session}"
        value = await (client.call("GETEX", key, "EX", self.LIFE_S) if kind < 3 else client.call("GET", key))
        require(value is not None and value.startswith(f"{session} ") and int(value.split()[1]) >= least, f"{key} is missing or stale")

    async def check(self, client: Client) -> None:
        await asyncio.sleep(2 * self.TOKEN_LIFE_MS / 1000)
        require(not any(await client.in_batches([("EXISTS", f"token:{number}") for number in range(1, self.writes + 1)])), "a token outlives its deadline")
        lives = await client.in_batches([("TTL", f"session:{session}") for session in range(self.SESSIONS)])
        require(all(0 < life <= self.LIFE_S for life in lives), "a session has lost its deadline")


class RateLimiter(Load):
    """A step is a script that counts a request for its user and for the whole site."""

    title = "a rate limiter"
    USERS, LIMIT = 1_000, 20
    SCRIPT = """redis.call('INCR', KEYS[2])
                local used = redis.call('INCR', KEYS[1])
                if used == 1 then redis.call('EXPIRE', KEYS[1], 7200) end
                return used <= tonumber(ARGV[1]) and 1 or 0"""

    def __init__(self) -> None:
        super().__init__()
        self.popularity = Zipf(self.USERS, self.random)
        self.asked: collections.Counter[int] = collections.Counter()
        self.allowed: collections.Counter[int] = collections.Counter()
        self.digest = ""

    async def prepare(self, client: Client) -> None:
        self.digest = await client.call("SCRIPT", "LOAD", self.SCRIPT)

    async def step(self, client: Client) -> None:
        user = self.popularity.draw()
        allowed = await client.call("EVALSHA", self.digest, 2, f"limit:{user}", "limit:site", self.LIMIT)
        self.asked[user] += 1
        self.allowed[user] += allowed

    async def check(self, client: Client) -> None:
        require(max(self.allowed.values()) <= self.LIMIT, "a user got more than the limit")
        refused = sum(min(asked, self.LIMIT) - self.allowed[user] for user, asked in self.asked.items())
        require(refused <= len(self.errors), "a user was refused below the limit")
        require(0 <= int(await client.call("GET", "limit:site")) - self.asked.total() <= len(self.errors), "the site's count is wrong")


class Leaderboard(Load):
    """Of ten steps, seven give a player a point and ask for the new rank, and three read the top ten."""

    title = "a leaderboard"
    PLAYERS = 50_000

    def __init__(self) -> None:
        super().__init__()
        self.popularity = Zipf(self.PLAYERS, self.random)
        self.scores = {f"player:{number}": self.random.randrange(1000) for number in range(self.PLAYERS)}

    async def prepare(self, client: Client) -> None:
        words: list[str | int] = []
        for player, score in self.scores.items():
            words += score, player
        await client.in_batches([("ZADD", "board", *words[at:at + 1000]) for at in range(0, len(words), 1000)])

    async def step(self, client: Client) -> None:
        if self.random.randrange(10) < 3:
            top = [int(score) for score in (await client.call("ZREVRANGE", "board", 0, 9, "WITHSCORES"))[1::2]]
            return require(len(top) == 10 and top == sorted(top, reverse=True), "the top ten are out of order")
        player = f"player:{self.popularity.draw()}"
        before = self.scores[player]
        score, rank = await client.pipeline([("ZINCRBY", "board", 1, player), ("ZREVRANK", "board", player)])
        self.scores[player] += 1
        require(int(score) > before and rank is not None, f"{player} has lost points")

    async def check(self, client: Client) -> None:
        board = await client.call("ZRANGE", "board", 0, -1, "WITHSCORES")
        surplus = [int(score) - self.scores[player] for player, score in zip(board[::2], board[1::2])]
        require(len(surplus) == self.PLAYERS and min(surplus) >= 0 and sum(surplus) <= len(self.errors), "the scores are wrong")
