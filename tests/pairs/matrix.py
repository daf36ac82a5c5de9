"""The features, the pairs that do not fully work, and the tables that describe both."""

import dataclasses

from backup_features import Backup, Restore
from cluster_features import Members, Shards, Upgrade, Witness
from data_features import Eviction, Feeds, Quotas, Search, Tiering
from security_features import Encryption, Tls, Users
from standby_feature import Standby

FEATURES = [Upgrade, Witness, Users, Tls, Encryption, Quotas, Eviction, Feeds, Search, Tiering, Backup, Restore, Members, Shards, Standby]


@dataclasses.dataclass(frozen=True)
class Gap:
    feature: type
    other: type
    message: str  # a regular expression
    explanation: str


# The check of `feature` fails with this message. The test fails if that check passes.
KNOWN_FAULTS: list[Gap] = []


def among(gaps, features):
    return [gap for gap in gaps if {gap.feature, gap.other} <= set(features)]


def _table(head, rows):
    lines = ["| " + " | ".join(row) + " |" for row in [head, *rows]]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


def as_markdown():
    gaps = KNOWN_FAULTS
    notes = list(dict.fromkeys(gap.explanation for gap in gaps))

    def cell(one, other):
        return "" if one is other else ", ".join(f"({notes.index(gap.explanation) + 1})" for gap in among(gaps, [one, other])) or "yes"

    return "\n\n".join(filter(None, [
        _table(["works with", *(one.name() for one in FEATURES)], [[one.name(), *(cell(one, other) for other in FEATURES)] for one in FEATURES]),
        "\n".join(f"{number}. {note}" for number, note in enumerate(notes, 1)),
        _table(["feature", "set-up", "exercise", "check"], [[one.name(), one.set_up.__doc__, one.exercise.__doc__, one.check.__doc__] for one in FEATURES])]))
