// `rast backup FOLDER --keep` and `--verify`: dated files, the removal of old ones, and the metric.
import Foundation
import Testing

extension CLI {
    @Suite("Folders of backups")
    struct BackupFolders {
        private func session() throws -> ShellSession {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.start("rast serve --data d --listen 127.0.0.1:\(port)", until: LogMessage.becameLeader)
            shell.profile = """
                set -e -o pipefail; export RAST_ENDPOINTS=http://127.0.0.1:\(port)
                node() { curl -fs --noproxy '*' "$RAST_ENDPOINTS$1" "${@:2}"; }
                last() { node /metrics | sed -n 's/^rast_last_backup_timestamp_seconds //p'; }
                """
            return shell
        }

        @Test("--keep removes only older backups of this cluster, and only after a complete one")
        func rotation() throws {
            let (shell, other) = (try session(), try session())
            try other.run("rast backup '\(shell.folder.path)/other.gz'")
            try shell.run(
                """
                rast put a 1; rast backup b/c --keep 2; own=$(echo b/c/*); end=${own#*Z}
                cp $own own.gz; cp $own b/c/manual.gz; cp $own b/c/rast-29990101T000000.000Z$end
                cp other.gz b/c/rast-20000101T000000.000Z$end; echo text >b/c/rast-20000102T000000.000Z$end
                ln -s ../../own.gz b/c/rast-20000103T000000.000Z$end; mkfifo b/c/rast-20000104T000000.000Z$end
                ls -d b/c/* | grep -vxF $own >expected
                rast backup b/c --keep 2 | grep -c Removed >count || true; [ $(cat count) = 0 ]
                rast backup b/c --keep 2 --output json >third
                [ "$(jq -r '.removed | join(" ")' third)" = $own ]
                touch b/c/rast-backup.part; rast backup b/c --keep 2 --output json >fourth
                jq -r .file third fourth >>expected; ls -d b/c/* | diff - <(sort expected)
                """)
            let server = try CannedServer([(200, "this text is not gzip")])
            defer { server.end() }
            try shell.run("rast backup b/c --keep 1 --endpoints \(server.url)", 1, "not a backup")
            try shell.run("flock b/c/rast-backup.part rast backup b/c --keep 1", 1, "another process")
            try shell.run("rm b/c/*.part; ls -d b/c/* | diff - <(sort expected)")
            for wrong in [
                "b/c --keep 0", "own.gz --keep 1", "new.gz --keep 1", "- --keep 1", "b --verify --keep 1",
            ] {
                try shell.run("rast backup \(wrong)", 2, "--keep")
            }
            try shell.run("rast backup b/c; [ $(ls b/c | wc -l) = $(($(wc -l <expected) + 1)) ]")
        }

        @Test("a backup has its time and cluster, and only a complete one sets the metric")
        func verification() throws {
            let shell = try session()
            try shell.run(
                """
                for n in $(seq 24); do head -c 1000000 /dev/urandom | node /kv/$n -T - >/dev/null; done
                node /backup -I; node /backup | head -c 1 >/dev/null || true; [ $(last) = 0 ]
                rast delete --prefix 1 --yes; rast delete --prefix 2 --yes
                before=$(date +%s); rast backup b.gz; gzip -t b.gz; [ $(last) -ge $before ]
                RAST_ENDPOINTS=none rast backup --verify b.gz --output json >report
                [ $(jq -r .cluster report) = $(node /status | jq -r .cluster.id) ]
                time=$(jq '.time | fromdate' report); [ $time -ge $before ]; [ $time -le $(last) ]
                """)
            try shell.run("head -c -1 b.gz | rast backup --verify -", 1, "truncated")
            try shell.run(
                "LC_ALL=C sed '1s/taken 2/taken 3/' b.gz >c.gz; rast backup --verify c.gz", 1, "corrupt")
            let release =
                URL(filePath: #filePath).deletingLastPathComponent().path + "/../../Releases/816a778.tar.gz"
            try shell.run(
                "tar -xzf '\(release)'; rast backup --verify backup.gz", 0, "10 keys", "unknown time")
        }
    }
}
