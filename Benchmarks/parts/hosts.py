"""Hosts in network namespaces, whose links and disks can be made slow while any programs run on them.

Packets are delayed below TCP, so its windows behave as on a real link.
"""
import ctypes
import fcntl
import itertools
import mmap
import os
import pathlib
import shutil
import struct
import subprocess

from lib.cluster import ENVIRONMENT, NODES, Servers, die_with_parent

CLIENT = "198.18.0.100"
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def run(command: str) -> None:
    subprocess.run(command.split(), env=ENVIRONMENT, check=True)


def isolate() -> None:
    """Gives this process its own network and mounts. So the machine's stay unchanged, and all hosts end with it."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET):
        raise SystemExit(f"cannot create namespaces for the hosts: {os.strerror(ctypes.get_errno())}")
    run("mount --make-rprivate /")
    os.makedirs("/run/netns", exist_ok=True)
    run("mount -t tmpfs none /run/netns")
    run("ip link set lo up")
    run(f"ip addr add {CLIENT}/32 dev lo")


class Hosts:
    """The hosts 1, 2 and 3. The process that creates them reaches them without delay, and no other network."""

    @staticmethod
    def missing() -> str | None:
        if os.geteuid() or not os.path.exists("/dev/net/tun"):
            return "the hosts need root and /dev/net/tun"
        absent = [name for name in ("gcc", "ip", "tc") if not shutil.which(name, path=ENVIRONMENT["PATH"])]
        return f"{absent[0]} is missing: run scripts/setup benchmarks" if absent else None

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.is_limited = False
        isolate()
        for name in ("links", "syncs"):
            source = pathlib.Path(__file__).parent / f"c/{name}.c"
            subprocess.run(["gcc", "-O2", "-pthread", "-o", f"{folder}/{name}", source], check=True)
        self.links = self._control("links")
        self.disks = {host: self._control(f"disk{host}") for host in NODES}
        devices = [self._create(host) for host in NODES]
        # A switch that waits for the processor would lengthen the links.
        self.switch = subprocess.Popen(
            ["nice", "-n", "-15", f"{folder}/links", f"{folder}/links.control", *map(str, devices)],
            pass_fds=devices, preexec_fn=die_with_parent)

    def _control(self, name: str) -> mmap.mmap:
        with open(f"{self.folder}/{name}.control", "w+b") as file:
            file.truncate(mmap.PAGESIZE)
            return mmap.mmap(file.fileno(), 0)

    def _create(self, host: int) -> int:
        """Returns the descriptor of the device through which the host reaches its peers."""
        device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"peers", IFF_TUN | IFF_NO_PI))
        run(f"ip netns add h{host}")
        run(f"ip link set peers netns h{host}")
        run(f"ip link add h{host} up type veth peer name client netns h{host}")
        for words in ("link set lo up", "link set client up", "link set peers up mtu 8900 txqueuelen 10000",
                      f"addr add {self.address(host)}/24 dev peers", f"route add {CLIENT} dev client"):
            run(f"ip -n h{host} {words}")
        run(f"ip route add {self.address(host)} dev h{host} src {CLIENT}")
        return device

    def address(self, host: int) -> str:
        return f"198.18.0.{host}"

    def place(self, servers: Servers) -> None:
        """Makes each node start on the host with its number."""
        for host in NODES:
            servers.addresses[host] = self.address(host)
            servers.wrappers[host] = [
                "ip", "netns", "exec", f"h{host}", self.folder / "syncs", self.folder / f"disk{host}.control"]

    def link(self, round_trip_ms: float, loss: float = 0, of: int | None = None) -> None:
        """Sets all links between hosts, or those of one host."""
        for source, target in itertools.permutations(NODES, 2):
            if of in (None, source, target):
                offset = (source * 8 + target) * 8
                struct.pack_into("II", self.links, offset, int(round_trip_ms * 500), int(loss * 1e6))

    def bandwidth(self, megabits: int | None) -> None:
        """Limits what each host sends to all its peers, behind a queue of 10 ms. `None` removes the limit."""
        for host in NODES:
            if self.is_limited:
                run(f"tc -n h{host} qdisc del dev peers root")
            if megabits:
                run(f"tc -n h{host} qdisc add dev peers root handle 1: htb default 1")
                run(f"tc -n h{host} class add dev peers parent 1: classid 1:1 htb rate {megabits}mbit"
                    " burst 64k cburst 64k quantum 9000")
                run(f"tc -n h{host} qdisc add dev peers parent 1:1 bfifo limit {megabits * 1250}")
        self.is_limited = bool(megabits)

    def disk(self, sync_ms: float, of: int | None = None, stall_ms: float = 0, every_ms: float = 0) -> None:
        """Adds a time to each sync. The stalls of the hosts are spread over the period."""
        for host in NODES if of is None else [of]:
            times = (sync_ms, stall_ms, every_ms, every_ms * (host - 1) / len(NODES))
            struct.pack_into("IIII", self.disks[host], 0, *(int(time * 1000) for time in times))
