"""Which layer of the server a sampled stack belongs to.

The innermost frame that a rule matches decides, so memcpy counts for its caller. Rules name system calls, namespaces and classes, which outlive
the names of functions; where a class serves two layers, a word in the function's name tells them apart. Debian's libc and jemalloc keep no frame
pointers, so a stack may end in them: system calls count by their kind, whoever made them, and the allocator is a layer of its own.
"""

import functools
import re
from typing import NamedTuple

LAYERS = ["receive", "parse", "route", "batch", "log", "frame", "apply", "reply", "send", "loop, waiting", "snapshot", "allocator", "unattributed"]

# The first that matches a frame holds.
SYSTEM_CALLS = {
    "receive": r"recv\w*",
    "send": r"send\w*",
    "log": r"pwrite\w*|f(data)?sync|sync_file_range|fallocate|io_submit|io_getevents",
    "loop, waiting": r"epoll_\w+|futex\w*|timerfd_\w+|sched_yield|pthread_(cond|mutex)_\w+",
}
RING_OPERATIONS = {"io_recv": "receive", "io_send": "send"}
OUR_CODE = [
    ("reply", r"resp::.*convert|server::(Reply|PendingReply|Output)|(server::(Hub|Pipeline|Client)|node::(Node|Group|Session))::\w*(repl[iy]|answer|output)"),
    ("reply", r"server::((Client|Pipeline)::flush|Outbox)"),
    ("parse", r"resp::"),
    ("frame", r"raft::|wire::|node::\w+_frame|world::(Frame|Peer|Outgoing|Incoming)"),
    ("log", r"store::|world::\w*(Disk|File)"),
    ("apply", r"script::|lua[A-Z_]|state::(State|StateHost|Executor|Execution|Apply\w*)::|state::\w*[Rr]eclaim|node::Replica::\w*apply"),
    ("batch", r"node::(Session|Propos|Replica|Reads|GroupCommit)"),
    ("receive", r"server::Client\w+::.*(receive|read|hand_over)"),
    ("send", r"server::Client(Connection|Listener|Io::send)|world::SendQueue"),
    ("route", r"server::(Connection|Hub|Recorder|Client(?!Io)|Pipeline|Requests|Scheduler|Services|Traffic|admit|dispatch)"),
    ("loop, waiting", r"world::(Poller|Timers)|boost::asio::"),
]
# These call everything else. Only their own time is the loop's: code of ours that no rule knows shall show as unattributed.
LOOP = re.compile(r"coterie::(world::NetWorld|node::(Node|\w*Group)|server::Server)::")
# Anywhere in the stack: snapshots use the code of the state and of the log.
SNAPSHOT = re.compile(r"coterie::\w+::(Snapshot\w*|snapshot)::")


class Frame(NamedTuple):
    name: str  # without the arguments of templates and functions
    in_kernel: bool
    in_allocator: bool
    compresses: bool


@functools.cache
def parse_frame(line: str) -> Frame:
    """From a line of `perf script -F ip,sym,dso`."""
    address, rest = line.split(None, 1)
    symbol, _, file = rest.replace("(anonymous namespace)::", "").rpartition(" (")
    return Frame(re.split(r"[<(@]", symbol)[0], int(address, 16) >= 1 << 63, "jemalloc" in file, "libzstd" in file)


@functools.cache
def layer_of_frame(frame: Frame) -> str | None:
    if frame.in_allocator:
        return "allocator"
    if frame.name in RING_OPERATIONS:
        return RING_OPERATIONS[frame.name]
    prefix = r"\w*_sys_" if frame.in_kernel else r"_*(GI_+)?(libc_)?"
    rules = [*((layer, f"{prefix}({calls})$") for layer, calls in SYSTEM_CALLS.items()), *OUR_CODE]
    return next((layer for layer, rule in rules if re.match(rule, frame.name.removeprefix("coterie::"))), None)


def layer_of(stack: list[Frame]) -> str:
    """The innermost frame is the first."""
    if any(frame.compresses or SNAPSHOT.match(frame.name) for frame in stack):
        return "snapshot"
    if layer := next(filter(None, map(layer_of_frame, stack)), None):
        return layer
    return "loop, waiting" if LOOP.match(innermost_function(stack)) else "unattributed"


def innermost_function(stack: list[Frame]) -> str:
    """Of ours if there is one, else of user space."""
    names = [frame.name for frame in stack if not frame.in_kernel] or ["[kernel]"]
    return next((name for name in names if name.startswith("coterie::")), names[0])
