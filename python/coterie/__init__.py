"""Coterie's client and recipes. coterie.asyncio has the same for asyncio. See docs/develop/python-client.md."""

from .barrier import Barrier, BarrierBroken, BarrierMember, Generation, Inside, Passage
from .cached_value import CachedValue, CacheState
from .circuit_breaker import BreakerOpen, BreakerState, CircuitBreaker
from .client import Client
from .election import Election, Leader, Term
from .errors import BadValue, Cancelled, Error, OutcomeUnknown, Overtaken, Refused, ReplyError, Timeout, Unsupported, ViewLost, WatchError
from .feed import Batch, Feed, FeedInfo
from .lock import Contender, Held, Lock, LockState, ReadWriteLock, Semaphore
from .merging import AddWinsSet, VersionedValue, Versions
from .pipeline import Pipeline
from .queue import Job, JobFailed, NewJob, Queue, QueueEmpty, QueueFull, Reject
from .rate_limiter import Admission, LimiterState, RateLimiter
from .records import Change, Record
from .registry import Balancer, Instance, InstanceReport, NoInstance, Picked, Picker, Registration, Service, Watcher, command_check, http_check, tcp_check
from .resolver import Resolution, Resolver
from .schedule import AddedSchedule, Schedule, ScheduledRun, Schedules, scheduled_run
from .steps import Event, now
from .two_phase_commit import CommitUnknown, PendingTransaction, Transaction, TransactionAborted, TwoPhaseCommit
from .view import View
from .worker import Worker

__all__ = ["Client", "Pipeline", "Event", "now"]
__all__ += ["Barrier", "BarrierBroken", "BarrierMember", "Generation", "Inside", "Passage"]
__all__ += ["Balancer", "Instance", "InstanceReport", "NoInstance", "Picked", "Picker", "Registration", "Service", "Watcher"]
__all__ += ["command_check", "http_check", "tcp_check"]
__all__ += ["Cancelled", "Error", "OutcomeUnknown", "Refused", "ReplyError", "Timeout", "Unsupported", "WatchError"]
__all__ += ["Contender", "Election", "Held", "Leader", "Lock", "LockState", "ReadWriteLock", "Semaphore", "Term"]
__all__ += ["AddedSchedule", "Schedule", "ScheduledRun", "Schedules", "scheduled_run"]
__all__ += ["Admission", "LimiterState", "RateLimiter", "CachedValue", "CacheState"]
__all__ += ["BreakerOpen", "BreakerState", "CircuitBreaker"]
__all__ += ["AddWinsSet", "VersionedValue", "Versions"]
__all__ += ["CommitUnknown", "PendingTransaction", "Resolution", "Resolver", "Transaction", "TransactionAborted", "TwoPhaseCommit"]
__all__ += ["Job", "JobFailed", "NewJob", "Queue", "QueueEmpty", "QueueFull", "Reject", "Worker"]
__all__ += ["BadValue", "Batch", "Change", "Feed", "FeedInfo", "Overtaken", "Record", "View", "ViewLost"]
