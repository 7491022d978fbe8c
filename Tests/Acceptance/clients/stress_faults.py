"""The faults of check-stress. Only one node fails at a time, so the cluster stays available."""
import asyncio
import contextlib
import json
import os
import random
import signal
import threading
import time
from collections.abc import Callable

from lib.cluster import NODES, Cluster, free_port, wait_until

# The folders that the workers use. They list the queues of locks, to count the waiters.
FOLDERS = ["count/", "election/", "lock/", "lock-queue/", "pair/", "quiet/", "services/"]


class Relay:
    """Passes TCP connections on to a node, as a load balancer does."""

    def __init__(self, loop: asyncio.AbstractEventLoop, node_port: int) -> None:
        self.node_port, self.port = node_port, free_port()
        # The tasks that pass on responses. Without its task, a connection is open but silent.
        self.responders: set[asyncio.Task[None]] = set()
        self.loop = loop
        listening = asyncio.start_server(self.serve, "127.0.0.1", self.port, backlog=1024)
        self.server = asyncio.run_coroutine_threadsafe(listening, loop).result()

    def silence(self) -> None:
        """Requests on existing connections still arrive, but get no response. New connections work."""
        def cancel_all() -> None:
            for task in self.responders:
                task.cancel()
        self.loop.call_soon_threadsafe(cancel_all)

    async def serve(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with contextlib.closing(to_client), contextlib.suppress(OSError):
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self.node_port)
            responder = asyncio.create_task(self.copy(from_node, to_client))
            self.responders.add(responder)
            await self.copy(from_client, to_node)
            self.responders.discard(responder)
            responder.cancel()

    @staticmethod
    async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await source.read(1 << 16):
                sink.write(data)
                await sink.drain()
        sink.close()


class Faults:
    def __init__(self, cluster: Cluster, chance: random.Random) -> None:
        self.cluster, self.chance = cluster, chance
        self.binaries = dict.fromkeys(NODES, cluster.rast)
        loop = asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, daemon=True).start()
        self.relays = {node: Relay(loop, cluster.ports[node]) for node in NODES}
        self.endpoints = [f"https://127.0.0.1:{relay.port}" for relay in self.relays.values()]
        self.token_file = cluster.folder / "app.token"
        self.tokens: list[str] = []
        self.token_count = 0
        self.prepare_token()
        self.rotate_token()

    def run(self, seconds: float, new_binary: str | None, await_recovery: Callable[[], None]) -> None:
        """Each round has every fault once. With a new binary, each of the first rounds upgrades a node."""
        deadline = time.monotonic() + seconds
        outdated = self.chance.sample(NODES, len(NODES)) if new_binary else []
        old_format = self.active_format()
        while True:
            self.run_round(await_recovery)
            if new_binary and outdated:
                await_recovery()
                self.upgrade(outdated.pop(), new_binary)
            elif time.monotonic() > deadline:
                break
        if new_binary:
            print(f"the active format was {old_format}, and is now {self.active_format()}", flush=True)

    def run_round(self, await_recovery: Callable[[], None]) -> None:
        faults: list[Callable[[], None]] = [self.kill_leader, self.restart, self.freeze, self.silence]
        for fault in self.chance.sample(faults, len(faults)):
            await_recovery()
            self.prepare_token()
            time.sleep(self.chance.uniform(1, 3))
            print(f"fault: {fault.__name__.replace('_', ' ')}", flush=True)
            fault()
            self.cluster.wait_until_ready()

    def kill_leader(self) -> None:
        leader = self.cluster.leader()
        self.cluster.running.pop(leader).kill()
        self.rotate_token()
        time.sleep(self.chance.uniform(0, 2))
        self.start(leader)

    def restart(self) -> None:
        node = self.busiest_node()
        self.cluster.stop(node)
        self.rotate_token()
        self.start(node)

    def freeze(self) -> None:
        process = self.cluster.running[self.chance.choice([self.cluster.leader(), self.busiest_node()])]
        process.send_signal(signal.SIGSTOP)
        time.sleep(0.5)
        self.rotate_token()
        time.sleep(self.chance.uniform(2, 4))
        process.send_signal(signal.SIGCONT)

    def silence(self) -> None:
        for relay in self.relays.values():
            relay.silence()
        # The token changes while the writes on those connections are applied, but in doubt.
        time.sleep(0.5)
        self.rotate_token()
        time.sleep(2)

    def upgrade(self, node: int, binary: str) -> None:
        print(f"upgrade: node {node}", flush=True)
        self.binaries[node] = os.path.abspath(binary)
        self.cluster.stop(node)
        self.start(node)
        self.cluster.wait_until_ready()

    def start(self, node: int) -> None:
        self.cluster.rast = self.binaries[node]
        self.cluster.start(node)

    def busiest_node(self) -> int:
        return max(NODES, key=lambda node: len(self.relays[node].responders))

    def active_format(self) -> int:
        return wait_until("a node reports its format", lambda: self.cluster.status(1)["cluster"]["format"]["active"])

    def prepare_token(self) -> None:
        """Creates the next token, with a new name as the manual advises, and revokes one that is long out of use."""
        def create() -> str:
            # An attempt with an unknown outcome uses up its name.
            self.token_count += 1
            grants = [{"prefix": folder, "read": True, "write": True} for folder in FOLDERS]
            body = json.dumps({"name": f"app-{self.token_count}", "grants": grants})
            return json.loads(self.cluster.ask(1, "/cluster/tokens", "POST", body))["token"]
        self.next_token = wait_until("a token is created", create)
        self.tokens.append(f"app-{self.token_count}")
        if len(self.tokens) > 3:
            with contextlib.suppress(OSError):
                self.cluster.ask(1, f"/cluster/tokens/{self.tokens.pop(0)}", "DELETE")

    def rotate_token(self) -> None:
        draft = self.token_file.with_suffix(".new")
        draft.write_text(f"{self.next_token}\n")
        draft.replace(self.token_file)
