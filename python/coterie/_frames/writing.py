"""Stores the rows of Arrow batches as hashes or documents.

Engines repeat tasks, and run second copies of slow ones. A row sets its key to a value that depends only on the row, so a repetition changes nothing. But a
copy may outlive its job, and must not overwrite what was written later. So the driver keeps a key for as long as the job runs, and each transaction
fails without that key.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import pyarrow as pa

from .._resp import Command
from ..client import Client
from ..errors import BadValue, Cancelled, ReplyError, reply_error
from ..lease import Lease
from ..objects import Name, object_key, to_bytes
from ..steps import Steps, clean_up, now
from . import cells
from .access import Access, access_of
from .cells import shown

_TRANSACTION_COMMANDS = 500
_TRANSACTION_BYTES = 1 << 20
_JOB_TTL_MS = 60_000
_FAILED = re.compile(r"EXECABORT Transaction rolled back because command (\d+) failed: (.*)", re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Writing:
    """All that a task needs to store its rows."""

    access: Access
    job_key: bytes
    key: str
    prefix: bytes
    as_json: bool
    merge: bool

    def store(self, batches: Iterable[Any]) -> int:
        """Returns the number of rows."""
        commands: list[list[bytes]] = []
        rows = size = 0
        for batch in batches:
            rows += batch.num_rows
            for of_row in self._commands(batch):
                commands += of_row
                size += sum(len(word) for command in of_row for word in command)
                if len(commands) >= _TRANSACTION_COMMANDS or size >= _TRANSACTION_BYTES:
                    self._send(commands)
                    commands, size = [], 0
        if commands:
            self._send(commands)
        return rows

    def keys(self, batch: Any) -> list[str]:
        """Those of stored rows, as text that the engine can count for check_unique()."""
        column = batch.column(self.key)
        return [name.decode("latin-1") for name in map(cells.field_writer(column.type), column.to_pylist())]

    def check_unique(self, key: str, rows: int) -> None:
        """For the key that the most rows have."""
        if rows > 1:
            raise BadValue(f"{rows} rows have the key {shown(self.prefix + key.encode('latin-1'))}, which now holds any one of them: leave one row for each "
                           "key and write the frame again. To accept the loss, pass accept_loss=True")

    def _commands(self, batch: Any) -> Iterator[list[list[bytes]]]:
        names = [name for name in batch.schema.names if name != self.key]
        writer = cells.member_writer if self.as_json else cells.field_writer
        columns = [map(writer(batch.column(name).type), batch.column(name).to_pylist()) for name in names]
        fields = [name.encode() for name in names]
        keys = batch.column(self.key)
        for name, *row in zip(map(cells.field_writer(keys.type), keys.to_pylist()), *columns):
            if name is None:
                raise BadValue(f"the key column {self.key!r} is null in the row {shown(dict(zip(names, row)))}: leave such rows out, or fill the column")
            key = self.prefix + name
            commands = [] if self.merge else [[b"DEL", key]]
            if self.as_json:
                commands.append([b"JSON.MERGE" if self.merge else b"JSON.SET", key, b"$", cells.json_text(dict(zip(names, row))).encode()])
            else:
                if present := [word for field, cell in zip(fields, row) if cell is not None for word in (field, cell)]:
                    commands.append([b"HSET", key, *present])
                if self.merge and None in row:
                    commands.append([b"HDEL", key, *(field for field, cell in zip(fields, row) if cell is None)])
            yield commands

    def _send(self, commands: Sequence[list[bytes]]) -> None:
        check: Command = (b"RENAME", self.job_key, self.job_key)  # changes nothing, and fails if the key is gone
        try:
            self.access.client().transaction([check, *commands])
        except ReplyError as error:
            if not (failed := _FAILED.fullmatch(str(error))):
                raise
            index = int(failed[1]) - 2
            if index < 0 and "no such key" in failed[2]:
                raise Cancelled("this task writes nothing more, because its job has ended or its driver has lost contact with the cluster") from None
            raise reply_error(f"{failed[2]} (at the key {shown(self.job_key if index < 0 else commands[index][1])})") from None


def _check_columns(schema: Any, key: str) -> None:
    names = schema.names
    if key not in names:
        raise ValueError(f"the frame has no column {key!r}: name the column that holds the keys with key=. It has {', '.join(map(repr, names))}")
    if twice := [name for name in names if names.count(name) > 1]:
        raise ValueError(f"the frame has two columns named {twice[0]!r}: rename one")
    if len(names) == 1:
        raise ValueError(f"the frame has no column besides {key!r}, so there is nothing to store")
    if pa.types.is_floating(schema.field(key).type) or pa.types.is_nested(schema.field(key).type):
        raise TypeError(f"the key column {key!r} has the type {schema.field(key).type}: cast it to a string or an integer")
    for field in schema:
        try:
            cells.member_writer(field.type)
        except TypeError as error:
            raise TypeError(f"{field.name!r}: {error}") from None


@contextlib.contextmanager
def job(client: Client, schema: Any, *, key: str, prefix: Name, type: str, merge: bool) -> Iterator[Writing]:
    """Checks the options of write(). Tasks can store rows until the block is left."""
    if type not in ("hash", "json"):
        raise ValueError(f"type is 'hash' or 'json', not {type!r}")
    _check_columns(schema, key)
    # With the prefix in its name, the rules of a user can allow its own jobs and no others.
    job_key = object_key("frame", to_bytes(prefix) + os.urandom(12).hex().encode())
    writing = Writing(access_of(client), job_key, key, to_bytes(prefix), type == "json", merge)

    def renew(deadline: float) -> Steps[bool]:
        return bool((yield from client.calls.write(("PEXPIRE", writing.job_key, _JOB_TTL_MS), deadline)))

    sent_at = now()
    client.write("SET", writing.job_key, "", "PX", _JOB_TTL_MS)
    lease = Lease(client, renew, _JOB_TTL_MS / 1000, sent_at)
    try:
        yield writing
    except BaseException:
        client.run(clean_up(client.calls.write(("DEL", writing.job_key))))
        raise
    else:
        client.write("DEL", writing.job_key)
    finally:
        lease.stop()
