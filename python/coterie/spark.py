"""Reads a view as a Spark data frame, follows a feed or a stream as a streaming one, and stores frames. See docs/data/spark.md."""

from __future__ import annotations

import json
import weakref
from collections.abc import Iterator
from typing import Any

try:
    import pyarrow as pa
    from pyspark.sql.datasource import DataSource, DataSourceReader, InputPartition, SimpleDataSourceStreamReader
    from pyspark.sql.pandas.types import from_arrow_schema, to_arrow_schema
    from pyspark.sql.types import StructType
except ImportError as missing:
    raise ImportError(f"coterie.spark needs the extra coterie[spark], that is PySpark 4.1 and PyArrow: {missing}") from missing

from ._frames import reading, writing
from ._frames.access import Access, access_of
from ._frames.following import FeedFollowing, Following, Offset, StreamFollowing
from .client import Client
from .feed import Feed
from .objects import Name, to_bytes
from .view import View

__all__ = ["read", "read_feed", "read_stream", "write"]

_registered: weakref.WeakKeyDictionary[Any, dict[str, Access]] = weakref.WeakKeyDictionary()  # by session, and then by the source's name


def read(spark: Any, view: View, schema: Any = None, *, prefix: Name = "", key: str = "key", raw: bool = False, binary: bool = False,
         errors: str | None = None, sample: int | None = 1000, partitions: int = 8) -> Any:
    """A frame with a row for each key of the view. It can be computed, any number of times, while the view is open.

    schema      a StructType, or text such as "name string, age int". None: it is inferred from `sample` keys (None: from all)
    prefix      only the keys that begin with it
    key         the name of the column for the keys
    raw         the columns key, type, value (as JSON text), revision and expires, for keys of any type
    binary      keys and raw values are bytes, and need not be UTF-8
    errors      the name of a column that says why cells could not be converted. None: that fails the job
    """
    access, plan = reading.plan(view, _fields(schema), prefix=prefix, key=key, raw=raw, binary=binary, errors=errors, sample=sample, partitions=partitions)
    return _load(spark, spark.read, access, plan)


def read_feed(spark: Any, feed: Feed, schema: Any = None, *, start: str = "earliest", batch_size: int = 10_000, binary: bool = False,
              errors: str | None = None) -> Any:
    """A streaming frame with the columns op, key, type, event, revision, time, expires and value. The value is a struct by the schema, or else JSON text.

    start       "earliest", "latest" or a position, such as a view's. A checkpoint takes precedence
    batch_size  the most changes in a batch, besides the rest of its last transaction
    """
    if not isinstance(feed, Feed):
        raise TypeError(f"expected a coterie.Feed, not {type(feed).__name__}")
    plan = FeedFollowing(feed.name, start, batch_size, _fields(schema), binary, errors)
    feed.info()  # so that a wrong name or login fails here, and not in the query
    return _load(spark, spark.readStream, access_of(feed.client), plan)


def read_stream(spark: Any, client: Client, stream: Name, schema: Any = None, *, start: str = "earliest", batch_size: int = 10_000, binary: bool = False,
                errors: str | None = None) -> Any:
    """The same for an ordinary stream, with the columns id and value. A position is the ID of the last entry that is not wanted."""
    access, plan = access_of(client), StreamFollowing(to_bytes(stream), start, batch_size, _fields(schema), binary, errors)
    client.read("XLEN", plan.name)  # so that a key of another type or a wrong login fails here
    return _load(spark, spark.readStream, access, plan)


def write(frame: Any, client: Client, *, key: str = "key", prefix: Name = "", type: str = "hash", merge: bool = False, accept_loss: bool = False) -> int:
    """Computes the frame, stores each row at `prefix` and its cell in the column `key`, and returns the number of rows.

    type         "hash" or "json"
    merge        keeps the key's other fields and its deadline. Otherwise the row replaces the key
    accept_loss  of several rows with one key, any may stay. Otherwise that raises BadValue
    """
    if frame.isStreaming:
        raise ValueError("a streaming frame is stored batch by batch: frame.writeStream.foreachBatch(lambda batch, _: coterie.spark.write(batch, client))")
    names = frame.columns
    with writing.job(client, to_arrow_schema(frame.schema), key=key, prefix=prefix, type=type, merge=merge) as job:
        def store(batches: Iterator[Any]) -> Iterator[Any]:
            for batch in batches:
                named = pa.record_batch(batch.columns, names)
                job.store([named])
                yield pa.record_batch([pa.array(job.keys(named), pa.string())], ["key"])

        # Unlike a data source's writer, mapInArrow() returns a result. It would take a dot in a column's name for a path.
        keys = frame.toDF(*(f"c{i}" for i in range(len(names)))).mapInArrow(store, "key string")
        if accept_loss:
            return int(keys.count())
        rows, commonest, most = keys.groupBy("key").count().selectExpr("sum(`count`)", "max_by(key, `count`)", "max(`count`)").collect()[0]
        job.check_unique(commonest, most or 0)
        return int(rows or 0)


def _fields(schema: Any) -> list[Any] | None:
    if schema is None:
        return None
    struct = StructType.fromDDL(schema) if isinstance(schema, str) else schema
    if not isinstance(struct, StructType):
        raise TypeError(f"a schema is a StructType or text such as 'name string, age int', not {schema!r}")
    return list(to_arrow_schema(struct.toNullable()))


def _load(spark: Any, reader: Any, access: Access, plan: reading.ViewReading | Following) -> Any:
    """Spark shows the options of a source in plans and logs. So the login travels in the source's class, of which each client has its own."""
    name, sources = f"coterie_{access.name}", _registered.setdefault(spark, {})
    if sources.get(name) != access:
        spark.dataSource.register(type(name, (_Source,), {"access": access}))
        sources[name] = access
    members = {member: value for member, value in vars(plan).items() if member not in ("schema", "fields")}  # Spark passes the schema itself
    reader = reader.format(name).schema(from_arrow_schema(plan.schema, prefer_timestamp_ntz=True))
    return reader.options(kind=type(plan).__name__, members=json.dumps(members, default=lambda text: text.decode("latin-1"))).load()


class _Source(DataSource):  # type: ignore[misc]
    access: Access

    def reader(self, schema: Any) -> _ViewReader:
        return _ViewReader(self.access, reading.ViewReading(schema=to_arrow_schema(schema), **self._members("prefix")))

    def simpleStreamReader(self, schema: Any) -> _StreamReader:
        kind = FeedFollowing if self.options["kind"] == FeedFollowing.__name__ else StreamFollowing
        value = schema["value"].dataType
        return _StreamReader(self.access, kind(fields=_fields(value) if isinstance(value, StructType) else None, **self._members("name")))

    def _members(self, of_bytes: str) -> dict[str, Any]:
        members = json.loads(self.options["members"])
        return {**members, of_bytes: members[of_bytes].encode("latin-1")}


class _ViewReader(DataSourceReader):  # type: ignore[misc]
    def __init__(self, access: Access, plan: reading.ViewReading) -> None:
        self._access, self._plan = access, plan

    def partitions(self) -> list[Any]:
        return [InputPartition(part) for part in range(self._plan.parts)]

    def read(self, partition: Any) -> Iterator[Any]:
        return self._plan.batches(self._access, partition.value)


class _StreamReader(SimpleDataSourceStreamReader):  # type: ignore[misc]
    """The end of a batch is known only once the batch has been read. So the driver reads it, and passes it on."""

    def __init__(self, access: Access, plan: Following) -> None:
        self._access, self._plan = access, plan

    def initialOffset(self) -> Offset:
        return {}

    def read(self, start: Offset) -> tuple[Iterator[Any], Offset]:
        batches, end = self._plan.next(self._access.client(), start)
        return iter(batches), end

    def readBetweenOffsets(self, start: Offset, end: Offset) -> Iterator[Any]:
        return iter(self._plan.again(self._access.client(), start, end))
