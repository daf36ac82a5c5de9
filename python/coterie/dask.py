"""Reads a view as a Dask data frame, and stores one. See docs/data/dask.md and docs/data/data-frames.md."""

from __future__ import annotations

import functools
from collections.abc import Mapping
from typing import Any

try:
    import dask
    import dask.dataframe
    import pandas as pd
    import pyarrow as pa
except ImportError as missing:
    raise ImportError(f"coterie.dask needs the extra coterie[dask], that is Dask, pandas and PyArrow: {missing}") from missing

from ._frames import reading, writing
from ._frames.access import Access
from .client import Client
from .errors import BadValue
from .objects import Name
from .view import View

__all__ = ["read", "write"]


def read(view: View, schema: Any = None, *, prefix: Name = "", key: str = "key", raw: bool = False, binary: bool = False, errors: str | None = None,
         sample: int | None = 1000, partitions: int = 8) -> Any:
    """A frame with a row for each key of the view. It can be computed, any number of times, while the view is open.

    schema      a pyarrow.Schema, or a dict from names to Arrow types or their names. None: it is inferred from `sample` keys (None: from all)
    prefix      only the keys that begin with it
    key         the name of the column for the keys
    raw         the columns key, type, value (as JSON text), revision and expires, for keys of any type
    binary      keys and raw values are bytes, and need not be UTF-8
    errors      the name of a column that says why cells could not be converted. None: that raises BadValue
    """
    if isinstance(schema, Mapping):
        schema = pa.schema(list(schema.items()))
    if schema is not None and not isinstance(schema, pa.Schema):
        raise TypeError(f"a schema is a pyarrow.Schema or a dict such as {{'name': 'string', 'age': 'int64'}}, not {schema!r}")
    access, plan = reading.plan(view, None if schema is None else list(schema), prefix=prefix, key=key, raw=raw, binary=binary, errors=errors,
                                sample=sample, partitions=partitions)
    return dask.dataframe.from_map(functools.partial(_read_part, access, plan), range(partitions), meta=_to_pandas(plan.schema.empty_table()),
                                   label="coterie-read", enforce_metadata=False)


def _read_part(access: Access, plan: reading.ViewReading, part: int) -> Any:
    return _to_pandas(pa.Table.from_batches(plan.batches(access, part), plan.schema))


def _to_pandas(table: Any) -> Any:
    """With NumPy's types, a missing integer would turn its column into floats, and Dask would turn bytes and lists into strings."""
    return table.to_pandas(types_mapper=lambda kind: pd.StringDtype("pyarrow") if pa.types.is_string(kind) else pd.ArrowDtype(kind))


def write(frame: Any, client: Client, *, key: str = "key", prefix: Name = "", type: str = "hash", merge: bool = False, accept_loss: bool = False) -> int:
    """Computes the frame, stores each row at `prefix` and its cell in the column or index `key`, and returns the number of rows.

    type         "hash" or "json"
    merge        keeps the key's other fields and its deadline. Otherwise the row replaces the key
    accept_loss  of several rows with one key, any may stay. Otherwise that raises BadValue
    """
    if not isinstance(frame, dask.dataframe.DataFrame):
        raise TypeError(f"expected a Dask data frame, not {frame.__class__.__module__}.{frame.__class__.__name__}: see dask.dataframe.from_pandas()")
    with writing.job(client, _to_arrow(frame._meta, key).schema, key=key, prefix=prefix, type=type, merge=merge) as job:
        store = dask.delayed(functools.partial(_write_part, job), name="coterie-write-" + job.job_key.hex())
        keys = dask.dataframe.from_delayed([store(part) for part in frame.to_delayed()], meta=_as_series([]), verify_meta=False)
        if accept_loss:
            return int(keys.map_partitions(len).sum().compute())
        tallies = keys.value_counts(sort=False).map_partitions(_tally, meta=_tally(_as_series([]).value_counts())).compute()
        for commonest, most in zip(tallies["commonest"], tallies["most"]):
            job.check_unique(commonest, most)
        return int(tallies["rows"].sum())


def _write_part(job: writing.Writing, part: Any) -> Any:
    """Returns its keys."""
    table = _to_arrow(part, job.key)
    job.store(table.to_batches(2000))
    return _as_series(job.keys(table))


def _as_series(keys: list[str]) -> Any:
    return pd.Series(keys, name="key", dtype=pd.StringDtype("pyarrow"))


def _tally(counts: Any) -> Any:
    most = counts.nlargest(1)
    return pd.DataFrame({"commonest": most.index, "most": most.array, "rows": counts.sum()})


def _to_arrow(part: Any, key: str) -> Any:
    columns = [(str(name), column) for name, column in part.items()]
    if key not in part.columns and key in part.index.names:
        columns.append((key, part.index.get_level_values(key)))
    arrays = []
    for name, column in columns:
        try:
            arrays.append(pa.array(column, from_pandas=True))
        except (pa.ArrowException, OverflowError, UnicodeError) as error:
            raise BadValue(f"the column {name!r} cannot be stored, because its values have no common type: {error}") from None
    return pa.Table.from_arrays(arrays, [name for name, _ in columns])
