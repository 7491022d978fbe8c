// The commands that `rast init` prints, to install its files and start the cluster.
internal import RastSystem

extension ClusterLayout {
    /// All other lines are comments, so that a shell accepts a whole step.
    var instructions: String {
        let context = Self.word(shortName)
        return """
            # The files are written. The folder admin has the key of the CA and the admin token.
            # Keep a safe copy of it, and give it to no node.

            \(runsInPlace ? localSteps : remoteSteps)

            # Here, add the context, wait for a leader, and check the cluster:
            rast context add \(context) --endpoints \(Self.word(endpoints)) \
            --cacert \(Self.word("\(adminFolder)/ca.pem")) \
            --token-file \(Self.word("\(adminFolder)/root.token"))
            rast --context \(context) list --timeout 1m
            rast --context \(context) status
            """
    }

    private var localSteps: String {
        let starts = nodes.map {
            "(cd \(Self.word(nodeFolder($0.id))) && exec rast serve --config rast.json 2>>rast.log) &"
        }
        return (["# Start each node within its folder:"] + starts).joined(separator: "\n")
    }

    /// sudo may ask for a password, so it cannot read the files from ssh's input. No command is recursive,
    /// because the folder may have files of other programs.
    private var remoteSteps: String {
        let copies = nodes.map {
            "(cd \(Self.word(nodeFolder($0.id))) && tar -cf - *) | ssh \($0.address.host) "
                + "'umask 077; cat >rast-node.tar'"
        }
        let target = Self.word(installFolder)
        var install = [
            "sudo tar -xf rast-node.tar --no-same-owner --backup=numbered -C \(target) && rm rast-node.tar",
            "sudo chown rast: \(target)/node*-key.pem \(target)/tokens.json",
        ]
        if installFolder != Self.packageFolder {
            install.insert("sudo mkdir -p \(target)", at: 0)
            install.append("sudo ln -sfb \(target)/rast.json \(target)/backup.env \(Self.packageFolder)/")
        }
        return """
            # Here, copy the files to the hosts:
            \(copies.joined(separator: "\n"))

            # On each host, install the package of rast without starting it. Then run there:
            \(install.joined(separator: " &&\n  ")) &&
              sudo systemctl enable --now rast rast-backup.timer
            """
    }

    private static func word(_ text: String) -> String { KeySelection.pasted(text) }
}
