"""A service registry: servers register their address under a lease, and clients watch the list and pick from it. See docs/recipes/registry.md."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator, Mapping

from ._registry import Balance, CheckOptions, InstanceReport, Keeper, Watch, inspect, offered
from .client import AsyncClient, Client, check_kind
from .objects import Name, Object, library, object_key
from .registry_checks import HealthCheck, command_check, http_check, tcp_check
from .registry_picker import Instance, NoInstance, Picked, Picker, Policy
from .steps import Duration, Event, clean_up, deadline_in, now, seconds

__all__ = ["Service", "Registration", "Watcher", "Balancer", "AsyncService", "AsyncRegistration", "AsyncWatcher", "AsyncBalancer"]
__all__ += ["HealthCheck", "Instance", "InstanceReport", "NoInstance", "Picked", "Picker", "Policy", "command_check", "http_check", "tcp_check"]


def _deadline(timeout: Duration | None) -> float | None:
    return None if timeout is None else deadline_in(timeout)


def _zone(service: Object, zone: str | None) -> str:
    return service.client.zone if zone is None else zone


class _Registration:
    def __init__(self, keeper: Keeper) -> None:
        self._keeper = keeper

    def valid(self) -> bool:
        """Whether the cluster has the instance, as far as this process knows. Without I/O."""
        return now() < self._keeper.valid_until

    def drain(self) -> None:
        """Stops offering the instance for good, but keeps it visible as stopping. Does not wait."""
        self._keeper.drain()


class Registration(_Registration):
    """Renews the lease, runs the health check, and registers again after the lease was lost. It never gives up. A `with` block leaves at its end."""

    def __init__(self, client: Client, keeper: Keeper) -> None:
        super().__init__(keeper)
        self._client = client

    def wait_up(self, timeout: Duration | None = None, stop: Event | None = None) -> None:
        """Waits until the cluster offers the instance. Raises Timeout with the reason why it does not."""
        self._client.run(self._keeper.wait_up(deadline_in(timeout)), stop)

    def leave(self, timeout: Duration | None = None) -> None:
        """Removes the instance. After an error its lease ends by itself. A second call does nothing."""
        self._client.run(self._keeper.leave(_deadline(timeout)))

    def __enter__(self) -> Registration:
        return self

    def __exit__(self, *_: object) -> None:
        self._client.run(clean_up(self._keeper.leave(None)))


class Watcher:
    """Iterating gives the instances that are offered: at once, and then after each change. While the cluster cannot be reached, it waits."""

    def __init__(self, client: Client, service: Object) -> None:
        self._client, self._watch = client, Watch(service)

    @property
    def instances(self) -> list[Instance]:
        """The last list."""
        return list(self._watch.instances)

    def next(self, timeout: Duration | None = None, stop: Event | None = None) -> list[Instance]:
        """Raises Timeout if the list has not changed in time."""
        return self._client.run(self._watch.next(deadline_in(timeout)), stop)

    def __iter__(self) -> Iterator[list[Instance]]:
        while True:
            yield self.next()


class Balancer:
    """A Picker that follows the service in the background. While the cluster cannot be reached, it picks from the last list."""

    def __init__(self, client: Client, balance: Balance) -> None:
        self._client, self._balance = client, balance

    def pick(self, key: Name = b"", timeout: Duration | None = 5.0, stop: Event | None = None) -> Picked:
        """Does no I/O, but waits while there is no instance. Raises NoInstance, or another error if no list could be read yet."""
        return self._client.run(self._balance.pick(key, deadline_in(timeout)), stop)

    def close(self) -> None:
        self._balance.stop.set()

    def __enter__(self) -> Balancer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Service:
    """Any number of threads may use a service. Times are seconds, and lists are in the order of the addresses."""

    def __init__(self, client: Client, name: Name) -> None:
        check_kind(self, client, Client)
        self._client, self._object = client, Object(client, library("registry"), object_key("service", name))

    def register(self, address: str, *, weight: int = 1, zone: str | None = None, metadata: Mapping[str, str] | None = None, ttl: Duration = 10.0,
                 check: HealthCheck | None = None, check_interval: Duration = 2.0, check_timeout: Duration = 1.0, rise: int = 2, fall: int = 3,
                 timeout: Duration = 3.0, stop: Event | None = None) -> Registration:
        """The instance is offered after `rise` good checks in a row, and until `fall` bad ones. Its zone is by default the client's.

        Raises if the cluster refuses. If the cluster does not answer within `timeout`, the registration goes on trying, and valid() is False meanwhile.
        """
        instance = Instance(address, weight, _zone(self._object, zone), dict(metadata or {}))
        checks = CheckOptions(check, seconds(check_interval), seconds(check_timeout), rise, fall)
        keeper = Keeper(self._object, instance, seconds(ttl), checks, None)
        return Registration(self._client, self._client.run(keeper.start(deadline_in(timeout)), stop))

    def instances(self, timeout: Duration | None = None) -> list[Instance]:
        """The instances that are offered now."""
        return offered(self.inspect(timeout), [])

    def inspect(self, timeout: Duration | None = None) -> list[InstanceReport]:
        """All instances, whatever their state."""
        return self._client.run(inspect(self._object, _deadline(timeout)))

    def watch(self) -> Watcher:
        return Watcher(self._client, self._object)

    def balancer(self, policy: Policy = "weighted", *, zone: str | None = None, slow_start: Duration = 0.0) -> Balancer:
        """See Picker. The zone is by default the client's."""
        return Balancer(self._client, Balance(self._object, Picker(policy, zone=_zone(self._object, zone), slow_start=seconds(slow_start))))


class AsyncRegistration(_Registration):
    def __init__(self, client: AsyncClient, keeper: Keeper) -> None:
        super().__init__(keeper)
        self._client = client

    async def wait_up(self, timeout: Duration | None = None, stop: Event | None = None) -> None:
        await self._client.run(self._keeper.wait_up(deadline_in(timeout)), stop)

    async def leave(self, timeout: Duration | None = None) -> None:
        await self._client.run(self._keeper.leave(_deadline(timeout)))

    async def __aenter__(self) -> AsyncRegistration:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._client.run(clean_up(self._keeper.leave(None)))


class AsyncWatcher:
    def __init__(self, client: AsyncClient, service: Object) -> None:
        self._client, self._watch = client, Watch(service)

    @property
    def instances(self) -> list[Instance]:
        return list(self._watch.instances)

    async def next(self, timeout: Duration | None = None, stop: Event | None = None) -> list[Instance]:
        return await self._client.run(self._watch.next(deadline_in(timeout)), stop)

    async def __aiter__(self) -> AsyncIterator[list[Instance]]:
        while True:
            yield await self.next()


class AsyncBalancer:
    def __init__(self, client: AsyncClient, balance: Balance) -> None:
        self._client, self._balance = client, balance

    async def pick(self, key: Name = b"", timeout: Duration | None = 5.0, stop: Event | None = None) -> Picked:
        return await self._client.run(self._balance.pick(key, deadline_in(timeout)), stop)

    def close(self) -> None:
        self._balance.stop.set()

    async def __aenter__(self) -> AsyncBalancer:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class AsyncService:
    """The same as Service, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._object = client, Object(client, library("registry"), object_key("service", name))

    async def register(self, address: str, *, weight: int = 1, zone: str | None = None, metadata: Mapping[str, str] | None = None, ttl: Duration = 10.0,
                       check: HealthCheck | None = None, check_interval: Duration = 2.0, check_timeout: Duration = 1.0, rise: int = 2, fall: int = 3,
                       timeout: Duration = 3.0, stop: Event | None = None) -> AsyncRegistration:
        instance = Instance(address, weight, _zone(self._object, zone), dict(metadata or {}))
        checks = CheckOptions(check, seconds(check_interval), seconds(check_timeout), rise, fall)
        keeper = Keeper(self._object, instance, seconds(ttl), checks, asyncio.get_running_loop())
        return AsyncRegistration(self._client, await self._client.run(keeper.start(deadline_in(timeout)), stop))

    async def instances(self, timeout: Duration | None = None) -> list[Instance]:
        return offered(await self.inspect(timeout), [])

    async def inspect(self, timeout: Duration | None = None) -> list[InstanceReport]:
        return await self._client.run(inspect(self._object, _deadline(timeout)))

    def watch(self) -> AsyncWatcher:
        return AsyncWatcher(self._client, self._object)

    def balancer(self, policy: Policy = "weighted", *, zone: str | None = None, slow_start: Duration = 0.0) -> AsyncBalancer:
        return AsyncBalancer(self._client, Balance(self._object, Picker(policy, zone=_zone(self._object, zone), slow_start=seconds(slow_start))))
