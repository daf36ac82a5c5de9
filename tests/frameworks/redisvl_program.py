"""RedisVL's indexes, queries and extensions. It runs in an environment of its own (test_search_libraries.py)."""

import array
import os
import signal
import string

from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import MessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, CountQuery, FilterQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Num, Tag, Text
from redisvl.utils.vectorize import CustomVectorizer

URL = f"redis://127.0.0.1:{os.environ['PORT']}"
TEXTS = ["green tea", "green trees", "a black pot"]


def embed(text, **_):
    return [float(text.count(letter)) for letter in string.ascii_lowercase]


def use_index(storage):
    fields = [{"name": "text", "type": "text"}, {"name": "room", "type": "tag"}, {"name": "size", "type": "numeric", "attrs": {"sortable": True}},
              {"name": "v", "type": "vector", "attrs": {"dims": 26, "algorithm": "hnsw", "distance_metric": "cosine"}}]
    index = SearchIndex.from_dict({"index": {"name": storage, "prefix": storage, "storage_type": storage}, "fields": fields}, redis_url=URL)
    index.create()
    index.load([{"text": text, "room": f"room-{size % 2}", "size": size, "v": embed(text) if storage == "json" else array.array("f", embed(text)).tobytes()}
                for size, text in enumerate(TEXTS)])
    if storage == "hash":
        os.kill(int(os.environ["LEADER_PID"]), signal.SIGKILL)
    index = SearchIndex.from_existing(storage, redis_url=URL)
    near, sizes = embed("green tree"), {"return_fields": ["size"]}
    for query, expected in [(VectorQuery(near, "v", **sizes), "102"), (VectorQuery(near, "v", filter_expression=Tag("room") == "room-0", **sizes), "02"),
                            (VectorRangeQuery(near, "v", distance_threshold=0.3, filter_expression=Num("size") > 0, **sizes), "1"),
                            (FilterQuery((Text("text") % "tre*") | (Num("size") == 2), sort_by="size", **sizes), "12"),
                            (TextQuery("green teas", "text", stopwords=None, **sizes), "01"),
                            (AggregateHybridQuery("tea", "text", near, "v", stopwords=None, **sizes), "012")]:
        found = "".join(str(row["size"]) for row in index.query(query))
        assert found == expected, (str(query), found)
    assert index.query(CountQuery(Tag("room") != "room-1")) == 2
    assert index.clear() == 3
    index.delete()


def use_extensions():
    options = {"vectorizer": CustomVectorizer(embed), "redis_url": URL}
    SemanticCache("cache", **options).store("how is tea made", "with water")
    cache = SemanticCache("cache", **options)  # it compares the schema with its own
    assert [hit["response"] for hit in cache.check("how is a tea made")] == ["with water"] and cache.check("pots") == []
    router = SemanticRouter("router", [Route(name="plants", references=TEXTS[:2]), Route(name="dishes", references=TEXTS[2:])], **options)
    assert router("black pots").name == "dishes"
    history = MessageHistory("history", redis_url=URL)
    for text in TEXTS:
        history.add_message({"role": "user", "content": text})
    assert history.get_recent(top_k=2, as_text=True) == TEXTS[1:]


use_index("hash")
use_index("json")
use_extensions()
