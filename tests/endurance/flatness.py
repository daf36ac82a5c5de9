"""Judges the samples of an endurance run. The first quarter is the warm-up, and the last quarter must look like the second."""

import dataclasses
import statistics

MIB = 1 << 20
SAMPLES_MIN = 72  # two rounds of faults in each quarter

# By how much a median may grow: a share of its earlier value, plus an amount. Files come and go in segments of 16 MiB.
# A node starts more threads for its syncs when the disk is busy.
ALLOWED_USAGE = {"allocated_bytes": (0.05, 0), "resident_bytes": (0.15, 0), "address_space_bytes": (0.15, 0), "data_bytes": (0.05, 0),
                 "descriptors": (0, 2), "threads": (0, 2), "files": (0, 2), "file_bytes": (0, 32 * MIB)}
ALLOWED_LATENCY = {"write_p50": (0.3, 0), "read_p50": (0.3, 0), "write_p90": (1, 0), "read_p90": (1, 0)}


@dataclasses.dataclass
class Trend:
    name: str
    early: float
    late: float
    limit: float

    @property
    def flat(self):
        return self.late <= self.limit

    def __str__(self):
        name, unit = (self.name.replace("_bytes", ", MiB"), MIB) if self.name.endswith("_bytes") else (self.name, 1)
        return f"{name:30}{self.early / unit:8.2f} ->{self.late / unit:8.2f}   at most {self.limit / unit:7.2f}   {'flat' if self.flat else 'GROWS'}"


def _trend(name, values, share, amount):
    quarter = len(values) // 4
    early, late = statistics.median(values[quarter:2 * quarter]), statistics.median(values[-quarter:])
    return Trend(name, early, late, early * (1 + share) + amount)


def trends(samples):
    """Needs SAMPLES_MIN samples. Of the nodes that are restarted only the files are judged, since nothing else outlives a crash."""
    found = [_trend(name, [s["survivor"][name] for s in samples], *allowed) for name, allowed in ALLOWED_USAGE.items()]
    found += [_trend(f"other nodes' {name}", [max(node[name] for node in s["others"]) for s in samples], *ALLOWED_USAGE[name])
              for name in ("files", "file_bytes")]
    return found + [_trend(f"{name} / reference", [s["latency"][name][0] / s["latency"][name][1] for s in samples], *allowed)
                    for name, allowed in ALLOWED_LATENCY.items()]
