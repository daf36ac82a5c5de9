"""A TCP forwarder of which a test can change the target, and hold back what passes: a virtual address that is moved from one
server to another, or a link that lags behind."""

import contextlib
import socket
import threading


class Forwarder:
    def __init__(self, target_port):
        self._target_port = target_port
        self._flows = threading.Event()
        self._flows.set()
        self._lock = threading.Lock()
        self._sockets = set()
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=128)
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def hold(self):
        """From now on nothing passes."""
        self._flows.clear()

    def move(self, target_port):
        """Ends all connections; new ones reach the other port."""
        self._target_port = target_port
        self._end_connections()

    def close(self):
        self._listener.close()
        self._flows.set()
        self._end_connections()

    def _end_connections(self):
        with self._lock:
            for one in self._sockets:
                with contextlib.suppress(OSError):
                    one.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            try:
                server = socket.create_connection(("127.0.0.1", self._target_port), timeout=15)
                server.settimeout(None)
            except OSError:
                client.close()
                continue
            for one in (client, server):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self._lock:
                self._sockets |= {client, server}
            threading.Thread(target=self._join, args=(client, server), daemon=True).start()

    def _join(self, client, server):
        on_request, on_reply = self._watchers()
        back = threading.Thread(target=self._pass, args=(server, client, on_reply), daemon=True)
        back.start()
        self._pass(client, server, on_request)
        back.join()
        with self._lock:
            self._sockets -= {client, server}
            client.close()
            server.close()

    def _watchers(self):
        """For a new connection: the functions that see what the client sends, and what the server sends. Each may return other bytes to pass
        on in their place, or raise an OSError to end the connection."""
        return self._watcher(), self._watcher()

    def _watcher(self):
        """For a subclass that treats both directions alike."""
        return lambda data: None

    def _pass(self, source, sink, watch):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):  # a throttled link must not fall silent for one large piece
                self._flows.wait()
                replacement = watch(data)
                sink.sendall(data if replacement is None else replacement)
        for one in (source, sink):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


class ReplyDroppingProxy(Forwarder):
    """`drop(request_bytes)` is asked for every request that is answered; true: its reply is not delivered and the connection ends."""

    def __init__(self, target_port, drop):
        self._drop = drop
        super().__init__(target_port)

    def _watchers(self):
        unanswered = []

        def on_reply(_):
            if unanswered and self._drop(unanswered.pop(0)):
                raise ConnectionAbortedError

        return unanswered.append, on_reply


class PeerPort(Forwarder):
    """Stands before the peer port of one node."""

    def __init__(self, target_port):
        self.bytes_per_second = None  # of each connection
        self.refused = set()  # the numbers of the nodes whose connections it ends
        self.carried_bytes = 0
        self._closed = threading.Event()
        super().__init__(target_port)

    def close(self):
        self._closed.set()
        super().close()

    def _watcher(self):
        preamble = bytearray()

        def carry(data):
            preamble.extend(data[:16 - len(preamble)])
            if int.from_bytes(preamble[8:], "little") in self.refused:
                raise ConnectionResetError
            self.carried_bytes += len(data)
            if self.bytes_per_second:
                self._closed.wait(len(data) / self.bytes_per_second)

        return carry


def forward_peers(test, cluster):
    """From their first start, the nodes reach each other through a PeerPort. Returns these by the number of the node behind them."""
    ports = {node.number: PeerPort(node.peer_port) for node in cluster.nodes}
    for node in cluster.nodes:
        test.addCleanup(ports[node.number].close)
        node.flags += ["--peer-listen", node.peer_address(), "--announce-peer", f"127.0.0.1:{ports[node.number].port}"]
    cluster.addresses = lambda: ",".join(f"{number}=127.0.0.1:{port.port}" for number, port in ports.items())
    return ports
