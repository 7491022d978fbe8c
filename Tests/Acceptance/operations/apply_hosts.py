"""Debian hosts with systemd, sshd and sudo for try-apply, in a network that has no route to the outside."""
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

from lib.cluster import ENVIRONMENT, ROOT, Process, Word, wait_until
from lib.tools import unpack_debian

SYSTEM = ROOT / ".build-tools/apply/bookworm"
UUTILS = ROOT / ".build-tools/uutils"
PASSWORD = "it's a $ecret"
# sudo asks for the password on these hosts.
WITH_PASSWORD = (2, 4)
NUMBERS = range(1, 7)


def shell(script: str, *arguments: Word) -> str:
    done = subprocess.run(["bash", "-ec", script, "-", *arguments], env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)
    if done.returncode != 0:
        raise SystemExit(f"FAILED: {script} {arguments}\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def isolate() -> pathlib.Path:
    """Runs this program again as the first process of new namespaces, so no host or mount can outlive it."""
    if "APPLY_FOLDER" in os.environ:
        return pathlib.Path(os.environ["APPLY_FOLDER"])
    if not SYSTEM.exists():
        shell('rm -rf "$1.new"; mkdir -p "$1.new"; unshare --mount debootstrap --variant=minbase '
              '--include=systemd,systemd-sysv,dbus,openssh-server,sudo bookworm "$1.new"; mv "$1.new" "$1"', SYSTEM)
    unpack_debian(UUTILS.name, "forky", ["rust-coreutils"], dependencies="lib")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="rast-apply-") as folder:
        try:
            command = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv]
            sys.exit(subprocess.run(command, env={**os.environ, "APPLY_FOLDER": folder}).returncode)
        finally:
            for group in filter(pathlib.Path.exists, control_groups(pathlib.Path(folder))):
                removal: list[Word] = ["find", group, "-depth", "-type", "d", "-delete"]
                wait_until("the hosts exit", lambda: subprocess.run(removal, capture_output=True).returncode == 0)


def control_groups(folder: pathlib.Path) -> list[pathlib.Path]:
    """The hosts get control groups below ours, so this machine needs no running systemd."""
    mounts = {"": ["", "/unified"], "name=systemd": ["/systemd"]}
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    own = [pathlib.Path(f"/sys/fs/cgroup{mount}{path}") for _, kind, path in lines for mount in mounts.get(kind, [])]
    return [group / folder.name for group in own if (group / "cgroup.procs").exists()]


def build_package(program: Word, package: pathlib.Path, version: str = "1") -> None:
    """Packs a finished binary with the real units and maintainer scripts, and gives the hosts its libraries."""
    tree = package.with_suffix("")
    for library in re.findall(r"=> (/\S+)", shell('ldd "$1" || true', program)):
        if not os.path.lexists(f"{SYSTEM}{library}"):
            shell('install -D -t "$1/usr/lib" "$2"', package.parent / "libraries", library)
    shell('''cd "$3/packaging"
        install -D --strip "$2" "$1/usr/bin/rast"
        install -D -m 644 -t "$1/usr/lib/systemd/system" *.service *.timer
        install -D -m 644 -t "$1/etc/rast" rast.json
        install -D -t "$1/DEBIAN" debian/{postinst,prerm,postrm,control}
        echo /etc/rast/rast.json >"$1/DEBIAN/conffiles"
        printf 'Version: %s\\nArchitecture: all\\nMaintainer: nobody\\n' "$4" >>"$1/DEBIAN/control"
        dpkg-deb -Znone --build "$1"''', tree, program, ROOT, version)


class Hosts:
    """Host N has the names kvN and dbN, and the address 10.77.0.N. The operator is this process."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.running: dict[int, Process] = {}
        names = "".join(f"10.77.0.{number} kv{number} db{number}\n" for number in NUMBERS)
        (folder / "hosts").write_text(f"127.0.0.1 localhost\n{names}")
        self.configure_ssh("")
        # The upper layers are in memory, because an overlay cannot lie on the overlay of a container.
        shell('''cd "$1"
            mkdir bin libraries machines
            mount -t tmpfs tmpfs machines
            mount --bind hosts /etc/hosts
            mount --bind /dev/null /etc/resolv.conf
            mount -t tmpfs tmpfs /run
            mount -t tmpfs tmpfs /dev/shm
            ip link set lo up
            ip link add switch address 02:00:00:00:00:fe type bridge
            for subnet in 0 1; do ip address add 10.77.$subnet.254/24 dev switch; done
            ip link set switch up
            ssh-keygen -q -t ed25519 -N '' -f key
            echo "host $(cat "$2/etc/ssh/ssh_host_ed25519_key.pub")" >known_hosts
            printf '#!/bin/sh\\nexec %s -F %s/ssh_config "$@"\\n' "$(command -v ssh)" "$1" >bin/ssh
            chmod +x bin/ssh''', folder, SYSTEM)
        for number in NUMBERS:
            shell('''ip netns add kv$1
                ip link add kv$1 type veth peer name eth0 netns kv$1
                ip link set kv$1 master switch up
                for link in lo eth0; do ip -n kv$1 link set $link up; done''', str(number))

    def configure_ssh(self, lines: str) -> None:
        (self.folder / "ssh_config").write_text(
            f"User deploy\nIdentityFile {self.folder}/key\nIdentityAgent none\nHostKeyAlias host\n"
            f"UserKnownHostsFile {self.folder}/known_hosts\nKexAlgorithms curve25519-sha256\n{lines}")

    def block(self, number: int, *callers: int, action: str = "drop") -> None:
        """Adds a rule to a host's firewall, for connections from other hosts to its node."""
        addresses = ", ".join(f"10.77.0.{caller}" for caller in callers if caller != number)
        shell(f"""ip netns exec kv{number} nft 'add table ip f
            add chain ip f in {{ type filter hook input priority 0; }}
            add rule ip f in ip saddr {{ {addresses} }} tcp dport 8001 {action}'""")

    def unblock(self) -> None:
        for number in NUMBERS:
            shell(f"ip netns exec kv{number} nft flush ruleset")

    def move(self, number: int, subnet: int) -> None:
        shell(f"ip -n kv{number} address flush eth0; ip -n kv{number} address add 10.77.{subnet}.{number}/24 dev eth0")

    def install(self, *numbers: int) -> None:
        """Boots these hosts with a fresh system."""
        for number in numbers:
            self.power_off(number)
            machine = self.folder / f"machines/{number}"
            if machine.exists():
                shell('umount "$1/root"', machine)
                shutil.rmtree(machine)
            shell('''mkdir -p "$1"/{root,upper,work}; cd "$1"
                mount -t overlay overlay -o "lowerdir=$1/../../libraries:$2,upperdir=$1/upper,workdir=$1/work" root
                cp ../../hosts root/etc/hosts
                echo kv$3 >root/etc/hostname
                : >root/etc/resolv.conf
                rm -rf root/etc/systemd/system/timers.target.wants
                chroot root useradd --create-home --password "$(openssl passwd -6 "$4")" deploy
                install -D -m 644 ../../key.pub root/home/deploy/.ssh/authorized_keys
                echo "deploy ALL=(ALL) $5 ALL" >root/etc/sudoers.d/deploy''',
                  machine, SYSTEM, str(number), PASSWORD, "" if number in WITH_PASSWORD else "NOPASSWD:")
        self.boot(*numbers)

    def boot(self, *numbers: int, subnet: int = 0) -> None:
        for number in numbers:
            self.move(number, subnet)
            start = f'''for group; do mkdir -p "$group/$$"; echo 0 >"$group/$$/cgroup.procs"; done
                exec systemd-nspawn --directory machines/{number}/root --machine kv{number} --boot --register no \\
                    --network-namespace-path /run/netns/kv{number} --keep-unit --link-journal no --resolv-conf off \\
                    --console read-only'''
            command: list[Word] = ["bash", "-ec", start, "-", *control_groups(self.folder)]
            self.running[number] = Process(f"kv{number}", command, self.folder)
        for number in numbers:
            wait_until(f"kv{number} boots", lambda: self.has_booted(number, subnet), 180, every=0.5)

    def has_booted(self, number: int, subnet: int) -> bool:
        self.running[number].check()
        socket.create_connection((f"10.77.{subnet}.{number}", 22), 5).close()
        return self.run(number, "ls /run/nologin || true") == ""

    def systemd(self, number: int) -> str:
        return shell(f"pgrep --parent {self.running[number].pid} --exact systemd")

    def node_process(self, number: int) -> str:
        return shell(f"pgrep --parent {self.systemd(number)} --exact rast")

    def power_off(self, *numbers: int) -> None:
        for number in self.running.keys() & numbers:
            shell(f"ip -n kv{number} address flush eth0; kill -KILL {self.systemd(number)}")
            self.running.pop(number).wait()

    def run(self, number: int, script: str) -> str:
        """Runs commands as root, without ssh."""
        return shell('nsenter --target "$1" --all env -i PATH=/usr/sbin:/usr/bin bash -ec "$2"',
                     self.systemd(number), script)

    def use_uutils(self, number: int) -> None:
        """Replaces all of GNU's coreutils. The new ones need the libraries of their own Debian release."""
        shell('''cd "$1"; cp -a "$2" opt/uutils
            libraries=/opt/uutils/$(cd "$2"; echo usr/lib/*-linux-gnu)
            patchelf --force-rpath --set-rpath $libraries --set-interpreter /$(echo ${libraries#/}/ld-linux*) \\
                opt/uutils/usr/bin/coreutils
            for name in $(ls "$2/usr/lib/cargo/bin/coreutils"); do
                [ ! -e "usr/bin/$name" ] || ln -sf /opt/uutils/usr/bin/coreutils "usr/bin/$name"
            done''', self.folder / f"machines/{number}/root", UUTILS)
        self.run(number, "install --version | grep uutils")

    def install_package(self, number: int, name: str = "rast.deb") -> None:
        shutil.copy(self.folder / name, self.folder / f"machines/{number}/root/srv")
        self.run(number, f"dpkg --install /srv/{name}")
