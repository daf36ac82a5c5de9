"""Raft (Ongaro & Ousterhout, 2014, figure 2). Reads go through the log too, and the leader replies to the client."""
import random
from typing import Any, Optional

from coterie_node import NO_SUCH_KEY, PRECONDITION_FAILED, UNAVAILABLE, Message, Node

node = Node()
HEARTBEAT_MS = 50
MAJORITY = len(node.nodes) // 2 + 1


class Raft:
    def __init__(self) -> None:
        self.term: int = node.stored.get("term", 0)
        self.vote: Optional[str] = node.stored.get("vote")
        # Entry 0 stands before the log, so that every entry has one before it.
        self.log: list[dict[str, Any]] = [{"term": 0}] + [node.stored[str(i)] for i in range(1, node.stored.get("length", 1))]
        self.leader: Optional[str] = None
        self.votes: set[str] = set()
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.applied = 0
        self.values: dict[int, int] = {}
        self.postpone_election()

    def postpone_election(self) -> None:
        self.election_at = node.now + random.randint(200, 400)

    def enter_term(self, term: int, vote: Optional[str]) -> None:
        self.term, self.vote, self.leader, self.votes = term, vote, None, set()
        node.store(term=term, vote=vote)

    def is_current(self, message: Message) -> bool:
        if message["term"] > self.term:
            self.enter_term(message["term"], None)
        return bool(message["term"] == self.term)

    def last(self) -> list[int]:
        return [self.log[-1]["term"], len(self.log) - 1]

    def put(self, index: int, entry: dict[str, Any]) -> None:
        self.log[index:] = [entry]
        node.store(length=len(self.log), **{str(index): entry})

    def tick(self) -> None:
        if self.leader == node.id:
            self.replicate()
        elif node.now >= self.election_at:
            self.enter_term(self.term + 1, node.id)
            self.postpone_election()
            for peer in node.peers:
                node.send(peer, "request_vote", term=self.term, last=self.last())

    def on_request_vote(self, message: Message) -> None:
        if self.is_current(message) and self.vote in (None, message.src) and message["last"] >= self.last():
            self.vote = message.src
            node.store(vote=self.vote)
            self.postpone_election()
            node.send(message.src, "vote", term=self.term)

    def on_vote(self, message: Message) -> None:
        if not self.is_current(message) or self.leader is not None:
            return
        self.votes.add(message.src)
        if len(self.votes) + 1 >= MAJORITY:
            node.note(f"leads in term {self.term}")
            self.leader = node.id
            self.next = {peer: len(self.log) for peer in node.peers}
            self.match = {peer: 0 for peer in node.peers}
            self.replicate()

    def replicate(self) -> None:
        for peer, first in self.next.items():
            node.send(peer, "append", term=self.term, first=first, before=self.log[first - 1]["term"], commit=self.applied,
                      entries=self.log[first:first + 20])

    def on_append(self, message: Message) -> None:
        first, current = message["first"], self.is_current(message)
        if current:
            self.leader = message.src
            self.postpone_election()
        if not current or first > len(self.log) or self.log[first - 1]["term"] != message["before"]:
            return node.send(message.src, "appended", term=self.term, match=self.applied)  # what is committed matches
        for index, entry in enumerate(message["entries"], first):
            if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                self.put(index, entry)
        match = first - 1 + len(message["entries"])
        self.apply_up_to(min(match, message["commit"]))
        node.send(message.src, "appended", term=self.term, match=match)

    def on_appended(self, message: Message) -> None:
        if not self.is_current(message) or self.leader != node.id:
            return
        self.match[message.src] = max(self.match[message.src], message["match"])
        self.next[message.src] = self.match[message.src] + 1
        at_majority = sorted([*self.match.values(), len(self.log) - 1])[-MAJORITY]
        if self.log[at_majority]["term"] == self.term:  # section 5.4.2
            self.apply_up_to(at_majority)

    def on_request(self, request: Message) -> None:
        if self.leader is None:
            return node.fail(request, UNAVAILABLE, "no leader is known")
        node.send(self.leader, "propose", client=request.src, request=request)

    def on_propose(self, message: Message) -> None:
        if self.leader == node.id:
            self.put(len(self.log), {"term": self.term, "client": message["client"], "request": message["request"]})

    def apply_up_to(self, index: int) -> None:
        while self.applied < index:
            self.applied += 1
            entry = self.log[self.applied]
            kind, fields = self.execute(entry["request"])
            if self.leader == node.id and entry["term"] == self.term:
                node.send(entry["client"], kind, in_reply_to=entry["request"]["msg_id"], **fields)

    def execute(self, request: dict[str, Any]) -> tuple[str, dict[str, int]]:
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return "error", {"code": NO_SUCH_KEY}
        if kind == "read":
            return "read_ok", {"value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return "error", {"code": PRECONDITION_FAILED}
        self.values[key] = request["to" if kind == "cas" else "value"]
        return kind + "_ok", {}


raft = Raft()
for name in "read", "write", "cas":
    node.on(name)(raft.on_request)
for name in "propose", "request_vote", "vote", "append", "appended":
    node.on(name)(getattr(raft, "on_" + name))
node.every(HEARTBEAT_MS, raft.tick)
node.run()
