"""Coterie's client and recipes for asyncio. The exceptions are those of the package coterie."""

from ..barrier import AsyncBarrier as Barrier, AsyncInside as Inside
from ..cached_value import AsyncCachedValue as CachedValue
from ..circuit_breaker import AsyncCircuitBreaker as CircuitBreaker
from ..client import AsyncClient as Client
from ..election import AsyncElection as Election, AsyncTerm as Term
from ..feed import AsyncFeed as Feed
from ..lock import AsyncHeld as Held, AsyncLock as Lock, AsyncReadWriteLock as ReadWriteLock, AsyncSemaphore as Semaphore
from ..merging import AsyncAddWinsSet as AddWinsSet, AsyncVersionedValue as VersionedValue
from ..pipeline import AsyncPipeline as Pipeline
from ..queue import AsyncJob as Job, AsyncQueue as Queue
from ..rate_limiter import AsyncRateLimiter as RateLimiter
from ..registry import AsyncBalancer as Balancer, AsyncRegistration as Registration, AsyncService as Service, AsyncWatcher as Watcher
from ..schedule import AsyncSchedules as Schedules
from ..view import AsyncView as View
from ..worker import AsyncWorker as Worker

__all__ = ["Client", "Pipeline"]
__all__ += ["Barrier", "Inside"]
__all__ += ["Election", "Held", "Lock", "ReadWriteLock", "Semaphore", "Term"]
__all__ += ["Schedules", "RateLimiter", "CachedValue", "CircuitBreaker"]
__all__ += ["AddWinsSet", "VersionedValue"]
__all__ += ["Job", "Queue", "Worker"]
__all__ += ["Balancer", "Registration", "Service", "Watcher"]
__all__ += ["Feed", "View"]
