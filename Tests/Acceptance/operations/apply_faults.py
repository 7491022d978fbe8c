"""The scenarios of try-apply with imperfect hosts and networks. ApplyPlanTests has their variations."""
import json

from apply_hosts import shell
from apply_operator import Writer, expect
from apply_stage import ADDRESSES, PACKAGE, Stage
from lib.cluster import wait_until
from lib.manual import code_blocks


class Faults(Stage):
    def network(self) -> None:
        """New hosts are behind firewalls."""
        self.create()
        self.hosts.install(4, 5, 6)
        for number in 4, 5, 6:
            self.hosts.block(number, 4, 5, 6)
        self.update("kv4 kv5 kv6")
        self.refused(f"rast apply prod {PACKAGE}", "kv5 cannot connect to https://kv4:8001", "firewalls")
        self.run("rast init prod --undo")
        self.hosts.unblock()
        for number in 1, 2, 3:
            self.hosts.block(number, 4, action="reject")
        for hosts in "kv1 kv2 kv3 kv4", "--replica kv4":
            self.update(hosts)
            self.refused(f"rast apply prod {PACKAGE}", "kv4 cannot connect to https://kv1:8001")
            self.run("rast init prod --undo")
        # The replica can connect, but its requests are lost, so its service never finishes starting.
        self.hosts.unblock()
        for number in 1, 2, 3:
            self.hosts.block(number, 4, action="tcp flags psh drop")
        self.update("--replica kv4")
        self.run(f"rast apply prod {PACKAGE} --timeout 20s", 1, "did not start in time", "waiting to join")
        self.refused("rast apply prod --dry-run", "Wait until", status=0)
        self.run("rast init prod --undo; rast apply prod", 0, "kv4: stop")
        self.hosts.unblock()
        self.update("kv4 kv5 kv6")
        self.run(f"rast apply prod {PACKAGE}")
        self.expect_members("kv4 kv5 kv6")

    def quorum(self) -> None:
        """Voters look ready, but could not accept writes without the one that is to restart."""
        self.hosts.run(3, "mkdir /var/lib/rast; mount -t tmpfs -o size=300m tmpfs /var/lib/rast")
        self.create()
        self.run("rast transfer-leader 1 --timeout 30s")
        self.hosts.block(2, 3)
        self.hosts.block(3, 2)
        self.run("until rast status 2>&1 | grep -q 'cannot reach'; do sleep 0.5; done")
        self.set_option("election-timeout", "2s")
        self.set_option("wait-for-quorum", "5s")
        leader = self.processes()[0]
        self.run("rast apply prod", 1, 'set election-timeout to "2s" (was not set)', "kv1: node 1 cannot restart",
                 "node 2 cannot reach node 3")
        expect(self.processes()[0], leader, "the leader's process")
        self.hosts.unblock()
        self.run("rast apply prod")
        self.hosts.run(3, "cat /dev/zero >/var/lib/rast/filler || true")
        self.run("for n in $(seq 30); do head -c 500000 /dev/zero | rast put big - --timeout 30s >/dev/null; done")
        wait_until("the leader reports the full disk", self.has_full_disk, 60)
        self.set_option("election-timeout", "1s")
        self.refused("rast apply prod", "kv3: node 3 cannot restart, because its disk is full",
                     "the disk of node 3 is full")
        self.hosts.run(3, "rm /var/lib/rast/filler")
        wait_until("the disk has space", lambda: not self.has_full_disk(), 60)
        self.writer.verify()
        # kv3 fails after the last observation, just as kv2 is told to stop.
        self.run("rast transfer-leader 1 --timeout 30s")
        self.override(2, '[Service]\nExecStop=+/bin/sh -c "touch /srv/stopping; until rm /srv/go; do sleep 0.1; done"')
        self.run("(until [ -e machines/2/root/srv/stopping ]; do sleep 0.1; done; "
                 f"kill -STOP {self.hosts.node_process(3)}; touch machines/2/root/srv/go) & rast apply prod",
                 1, "stopped accepting writes during this step: kv2")
        self.override(2, "")
        shell(f"kill -CONT {self.hosts.node_process(3)}")
        self.run("rast apply prod")
        self.writer.verify(had_outage=True)

    def has_full_disk(self) -> bool:
        self.run("rast members -o json --timeout 30s >members")
        return any(member.get("full") for member in json.loads((self.folder / "members").read_text())["members"])

    def logins(self) -> None:
        """ssh aliases, a slow operator at a jump host, messages, interactive settings, and a host that stalls."""
        self.hosts.install(4, 5)
        aliases = "".join(f"Host alias{n}\nHostName kv{n}\n" for n in (1, 2, 3))
        self.hosts.configure_ssh(aliases)
        self.run("rast init prod alias1 alias2 alias3")
        self.refused(f"rast apply prod {PACKAGE}", "alias1 cannot resolve", "This machine cannot resolve")
        self.update("kv1 kv2 kv3")
        self.on_all("ln -sf bash /bin/sh")
        self.hosts.configure_ssh(f"SetEnv LC_ALL=xx_XX.UTF-8\nLogLevel DEBUG2\n{aliases}")
        self.run(f"rast apply prod {PACKAGE}")
        self.writer = Writer(self.operator, ADDRESSES)
        jump = "Host jump\nHostName kv5\nPubkeyAuthentication no\nHost kv1\nProxyJump jump\n"
        for setting, self.operator.login_seconds in ("ConnectTimeout 120\n", 12), ("", 35):
            self.hosts.configure_ssh(jump + setting)
            self.run("rast apply prod", 0, "'s password", "Nothing to do")
        self.hosts.configure_ssh("RemoteCommand tmux new -A\nLocalForward 9000 kv1:22\nExitOnForwardFailure yes\n")
        self.run("rast apply prod", 0, "Nothing to do")
        self.hosts.configure_ssh("")
        self.hosts.run(2, "echo Visit https://login.example >/srv/banner; "
                          "echo Banner /srv/banner >/etc/ssh/sshd_config.d/banner.conf; systemctl reload ssh")
        self.run("rast apply prod", 0, "kv2: Visit https://login.example")
        self.hosts.run(1, "usermod --shell /bin/bash deploy; sed -i '1i sleep 900' /home/deploy/.bashrc")
        self.update("kv2 kv3 kv4")
        self.run(f"rast apply prod {PACKAGE} --timeout 10s", 0, "Waiting for the ssh login on kv1",
                 "kv1 is unreachable, so the removed node")
        self.expect_members("kv2 kv3 kv4")

    def loss(self) -> None:
        """All hosts boot without their data, and their services form an empty cluster."""
        self.create()
        self.writer.stop()
        self.run("rast token revoke writer; rast put kept 1")
        self.hosts.run(2, "systemctl start rast-backup")
        self.hosts.power_off(1, 2, 3)
        self.run("rm -r machines/[123]/root/var/lib/rast")
        self.hosts.boot(1, 2, 3)
        self.run("rast list --timeout 60s")
        self.refused("rast apply prod", "without this cluster's data", "restore a backup")
        choose, move_aside, restore = code_blocks("operations/production.md", "Restore a backup")
        self.on_all("systemctl stop --no-block rast")
        self.on_all("systemctl stop rast")
        self.refused("rast apply prod", "restore a backup")
        self.on_all(move_aside)
        self.hosts.run(2, choose + restore)
        self.run("rast apply prod")
        expect(self.run("rast get kept"), "1", "the restored value")
        # The quorum is lost, and the survivor is recovered.
        self.on_all("systemctl stop --no-block rast")
        self.on_all("systemctl stop rast")
        self.hosts.run(1, "rast recover --data /var/lib/rast --yes")
        for number in 2, 3:
            self.hosts.run(number, move_aside)
        self.run("rast apply prod")
        expect(self.run("rast get kept"), "1", "the recovered value")
        self.run("mkdir moved; mv prod moved; rast apply moved/prod; rast status; mv moved/prod .; rast apply prod")
        self.writer = Writer(self.operator, ADDRESSES)

    def revocation(self) -> None:
        """A removed host loses its tokens, and then the use of its certificate."""
        self.create()
        self.hosts.install(4)
        self.update("kv2 kv3 kv4")
        self.run(f"rast apply prod {PACKAGE}; cp prod/admin/root.token old.token")
        self.hosts.run(1, "systemctl start rast-backup")
        self.run(code_blocks("operations/production.md", "Revoke the root and backup tokens")[0])
        self.run("rast whoami --token-file old.token", 1)
        self.hosts.run(1, "! systemctl start rast-backup")
        wait_until("the backup is denied", lambda: "401" in self.hosts.run(1, "journalctl -u rast-backup"))
        self.hosts.run(4, "systemctl start rast-backup")
        self.run("rast token revoke backup-$(date -u +%F)")
        self.refused("rast apply prod", "backups fail", "--rotate-backup")
        self.update("--rotate-backup")
        self.apply()
        self.hosts.run(4, "systemctl start rast-backup")
        join = ("timeout 10 rast serve --id 9 --join https://kv2:8001 --advertise https://kv1:8001 --listen '*:8001' "
                "--certs /etc/rast --data $(mktemp -d) 2>&1 || true")
        self.hosts.run(1, join)
        self.expect_members("kv2 kv3 kv4")
        self.set_option("peer-allow-name", "kv2,kv3,kv4")
        self.run("rast apply prod")
        self.hosts.run(1, join)
        self.expect_members("kv2 kv3 kv4")

    def uutils(self) -> None:
        """Each kind of remote command runs on hosts with the coreutils of Ubuntu 26.04, and on a full disk."""
        for number in 1, 2, 3:
            self.hosts.use_uutils(number)
        self.run("rast init prod kv1 kv2 kv3 --install-to '/srv/my rast/etc'; "
                 "for node in prod/node*; do mkdir -p $node/a/b; echo 1 >$node/a/b/file; done")
        # First the package does not fit, and then only its contents do not.
        for percent in 50, 150:
            size = (self.folder / "rast.deb").stat().st_size * percent // 100
            self.hosts.run(1, f"mount -t tmpfs -o size={size} tmpfs /var/lib")
            self.refused(f"rast apply prod {PACKAGE}", "kv1 cannot unpack", "No space left on device")
            self.hosts.run(1, "umount --lazy /var/lib")
        self.apply(PACKAGE, "NEW, EMPTY")
        self.writer = Writer(self.operator, ADDRESSES)
        before = self.processes()
        self.set_option("slow-request", "7s")
        self.update("--renew")
        self.run("rast apply prod")
        expect(self.processes(), before, "the processes after a reload")
        modes = "cd /srv/my*/etc; stat -c '%a %U' a/b node?-key.pem backup.env rast.json.~1~ | xargs"
        expect(self.on_all(modes), ["755 root 600 rast 600 root 644 root"] * 3, "the modes and owners")
        self.hosts.run(2, "touch /etc/rast/rast.json")
        self.run("rast apply prod", 0, "kv2: restart node 2, which is older")
        shell('''cd "$1"; dpkg-deb --raw-extract rast.deb next
            sed -i '/^Version:/s/$/+next/' next/DEBIAN/control; dpkg-deb -Znone --build next''', self.folder)
        self.run("rast apply prod --package next.deb", 0, "upgrade rast from")
        self.hosts.install(4)
        self.hosts.use_uutils(4)
        self.hosts.block(1, 4)
        self.update("kv1 kv2 kv3 kv4")
        self.refused("rast apply prod --package next.deb", "kv4 cannot connect to https://kv1:8001")
        self.update("kv1 kv2")
        self.run("rast apply prod", 0, "kv3: stop")
        self.expect_members("kv1 kv2")
