"""Mistakes that students make. Each is a small edit of the good solution of its exercise."""
from judging import solution


class Mistake:
    """`edits` alternates between a text of the good solution and its replacement. `rule` matches the rules that may refuse the result."""

    def __init__(self, exercise, name, rule, *edits):
        self.exercise, self.name, self.rule = exercise, name, rule
        self.edits = list(zip(edits[::2], edits[1::2], strict=True))

    def program(self):
        text = solution(self.exercise, "good")
        for right, wrong in self.edits:
            if text.count(right) != 1:
                raise LookupError(f"the good solution of {self.exercise} must contain {right!r} exactly once")
            text = text.replace(right, wrong)
        return text


MISTAKES = [
    Mistake("echo", "takes 0 and false for a missing value", "wrong-reply", 'request["echo"]', 'request["echo"] or None'),
    Mistake("echo", "turns every number into an integer", "wrong-reply",
            'request["echo"]', 'int(request["echo"]) if type(request["echo"]) is float else request["echo"]'),

    Mistake("unique-ids", "joins the node's name and the wall clock", "duplicate", "{start}-{next(counter)}", "{node.wall}"),
    Mistake("unique-ids", "numbers its starts by the second of the wall clock", "duplicate", 'node.stored.get("start", 0) + 1', "node.wall // 1000"),
    Mistake("unique-ids", "stores the start number after its first reply", "duplicate",
            "node.store(start=start)\n", "",
            '{next(counter)}")', '{(count := next(counter))}")\n    if count == 0:\n        node.store(start=start)'),
    Mistake("unique-ids", "reserves 50 numbers for each start, and uses more", "duplicate",
            "itertools.count()", "itertools.count(50 * start)", "{start}-", ""),

    Mistake("durable-store", "stores 10 ms after the reply", "linearizability", "node.store(**change)", "node.after(10, lambda: node.store(**change))"),
    Mistake("durable-store", "stores a key only when it is new", "linearizability",
            "    values.update(change)\n    node.store(**change)",
            "    if change.keys() - values.keys():\n        node.store(**change)\n    values.update(change)"),
    Mistake("durable-store", "takes the value 0 for a missing key", "linearizability", 'str(request["key"]) in values', 'values.get(str(request["key"]))'),
    Mistake("durable-store", "delays the store and the reply, but lets reads see the value", "linearizability",
            "node.store(**change)\n    node.reply(request)", "node.after(50, lambda: (node.store(**change), node.reply(request)))"),

    Mistake("exactly-once", "stores the balance and the request separately", "linearizability",
            "store(balance=balance, sessions=sessions)", "store(balance=balance); node.store(sessions=sessions)"),
    Mistake("exactly-once", "does not answer a repeated request", "availability", '["msg_id"] < last_id', '["msg_id"] <= last_id'),
    Mistake("exactly-once", "books a late copy of an older request", "linearizability",
            'request["msg_id"] < last_id', "False", '["msg_id"] > last_id', '["msg_id"] != last_id'),
    Mistake("exactly-once", "answers a repeated request with the current balance", "linearizability", "request, balance=result", "request, balance=balance"),

    Mistake("broadcast", "lets an acknowledgement cover messages that came later", "lost", ' -= set(reply["messages"])', ".clear()"),
    Mistake("broadcast", "stops sending when any one peer has acknowledged", "lost",
            "unacknowledged[reply.src] -=", "for peer in node.peers:\n        unacknowledged[peer] -="),
    Mistake("broadcast", "gives up on a message after 3 s", "lost",
            '        waiting.add(request["message"])',
            '        waiting.add(request["message"])\n        node.after(3000, lambda waiting=waiting: waiting.discard(request["message"]))'),
    Mistake("broadcast", "sends everything it knows, but only when a client broadcasts", "lost",
            'waiting.add(request["message"])', "waiting.update(messages)\n    resend()", "node.every(200, resend)\n", ""),

    Mistake("counter", "lets a late message overwrite newer totals", "lost", "max(totals[name], total)", "total"),
    Mistake("counter", "keeps whichever totals have the larger sum", "lost",
            '    for name, total in message["totals"].items():\n        totals[name] = max(totals[name], total)',
            '    if sum(message["totals"].values()) > sum(totals.values()):\n        totals.update(message["totals"])'),
    Mistake("counter", "gossips only after an addition", "lost", '+= request["delta"]', '+= request["delta"]\n    gossip()', "node.every(200, gossip)\n", ""),
    Mistake("counter", "repeats its gossip for only a second after an addition", "lost",
            '+= request["delta"]', '+= request["delta"]\n    for ms in 1, 500, 1000:\n        node.after(ms, gossip)', "node.every(200, gossip)\n", ""),

    Mistake("causal-chat", "keeps only the posts of each sender in order", "causality",
            'in shared["past"].items()', 'in shared["past"].items() if name == shared.src'),
    Mistake("causal-chat", "is off by one for the posts of third nodes", "causality", "count <= clock[name]", "count <= clock[name] + (name != shared.src)"),
    Mistake("causal-chat", "counts a copy as another post", "causality", 'ready["past"][ready.src] == clock[ready.src]', "True"),
    Mistake("causal-chat", "shows at most one waiting post for each that arrives", "lost", "while ready :=", "if ready :="),

    Mistake("lock", "waits only half a lease after a crash", "linearizability", 'node.stored["lease_ms"]', 'node.stored["lease_ms"] / 2'),
    Mistake("lock", "does not store a release", "linearizability", "        node.store(owner=None)\n", ""),
    Mistake("lock", "stores the length of the previous lease", "linearizability",
            'lease_ms=request["lease_ms"])', 'lease_ms=node.stored.get("lease_ms", request["lease_ms"]))\n    node.stored["lease_ms"] = request["lease_ms"]'),
    Mistake("lock", "lets anybody release", "linearizability", 'owner != request["owner"]', "owner is None"),
    Mistake("lock", "lets the timer of an old lease end the next one", "linearizability", "of_token == token and ", ""),

    Mistake("log", "creates a log with a plain write", "duplicate|lost",
            '"cas", appended,', '"cas" if log else "write", appended, value=change["to"],'),
    Mistake("log", "replies with the offset of its first attempt", "duplicate",
            "        def appended(", '        request.setdefault("offset", len(log))\n\n        def appended(', "offset=len(log)", 'offset=request["offset"]'),
    Mistake("log", "answers polls from the logs as it last wrote them", "lost",
            "node = Node()", "node = Node()\ncache = {}",
            "            node.reply(request, offset", '            cache[request["key"]] = change["to"]\n            node.reply(request, offset',
            'read_all("log", list(starts), lambda logs:', "(lambda then: then(cache))(lambda logs:"),
    Mistake("log", "keeps committed offsets separately for each node", "lost",
            'key=["committed", key]', "key=[node.id, key]", 'read_all("committed"', "read_all(node.id"),

    Mistake("versioned-put", "says maybe to every put that it forwards", "availability",
            'if reply["type"] == "error"', 'if request["type"] == "put" and (sent := 2)'),
    Mistake("versioned-put", "says no after a single repetition", "linearizability", "sent > 1", "sent > 2"),
    Mistake("versioned-put", "takes the refusal of a repetition for success", "linearizability",
            'if reply["type"] == "error"', 'if reply["type"] == "error" and sent == 1'),
    Mistake("versioned-put", "refuses only versions that are too low", "linearizability", '!= entry["version"]', '< entry["version"]'),

    Mistake("register", "stores nothing", "linearizability", "node.store(**copies)", "pass"),
    Mistake("register", "waits for all nodes", "progress", "len(node.nodes) // 2 + 1", "len(node.nodes)"),
    Mistake("register", "does not write back what it has read", "linearizability",
            'ask_majority("update", lambda _: answer(request, value),', "answer(request, value); dict("),
    Mistake("register", "breaks ties by the node's name", "linearizability", 'request.src, request["msg_id"]]', "node.id]"),
    Mistake("register", "acknowledges an update before it stores it", "linearizability",
            '    if request["stamp"] >', '    node.reply(request)\n    if request["stamp"] >', "(**copies)\n    node.reply(request)", "(**copies)"),
    Mistake("register", "lets a late update overwrite a newer one", "linearizability", 'request["stamp"] >', 'request["stamp"] !='),

    Mistake("consensus", "lets only the first node stand for election", "progress",
            "elif node.now >= self.election_at", 'elif node.now >= self.election_at and node.id == "n1"'),
    Mistake("consensus", "loses its log in a crash", "linearizability", "node.store(length=len(self.log), ", "node.store("),
    Mistake("consensus", "lets the leader answer reads without the log", "linearizability",
            "        if self.leader == node.id:\n            self.put(",
            '        if self.leader == node.id and message["request"]["type"] == "read":\n'
            '            kind, fields = self.execute(message["request"])\n'
            '            node.send(message["client"], kind, in_reply_to=message["request"]["msg_id"], **fields)\n'
            "        elif self.leader == node.id:\n            self.put("),
    Mistake("consensus", "votes for a candidate whose log is behind", "linearizability|ended", ' and message["last"] >= self.last()', ""),
    Mistake("consensus", "keeps entries that conflict with the leader's", "linearizability|progress",
            ' or self.log[index]["term"] != entry["term"]', "", ' or self.log[first - 1]["term"] != message["before"]', ""),
]
