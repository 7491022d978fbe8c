// swift-tools-version: 6.3
// Fuzzing with libFuzzer: the decoders with instrumentation, and a driver (see scripts/fuzz).
import PackageDescription

/// The settings of the main manifest, except for those of optimization.
let common: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
]
let deterministic: [SwiftSetting] = common + [.strictMemorySafety()]

func target(
    _ name: String, _ dependencies: [Target.Dependency] = [], settings: [SwiftSetting] = deterministic
) -> Target {
    .target(name: name, dependencies: dependencies, path: "Modules/\(name)", swiftSettings: settings)
}

let package = Package(
    name: "fuzz",
    dependencies: [.package(url: "https://github.com/apple/swift-collections", from: "1.6.0")],
    targets: [
        target("RaftCore"),
        target("RastJSON"),
        target("RastHTTP"),
        .systemLibrary(name: "CRastNghttp2", path: "Modules/CRastNghttp2", pkgConfig: "libnghttp2"),
        target("RastHTTP2", ["RastHTTP", "CRastNghttp2"]),
        .systemLibrary(name: "CRastZlib", path: "Modules/CRastZlib", pkgConfig: "zlib"),
        .systemLibrary(name: "CRastDeflate", path: "Modules/CRastDeflate", pkgConfig: "libdeflate"),
        target("RastWire", ["RaftCore", "RastJSON", "CRastDeflate", "CRastZlib"]),
        target("RastKeyValue", ["RastJSON"]),
        target("RastJournal", ["RastWire", "RaftCore", "RastJSON"]),
        target(
            "RastSnapshot", ["RastJournal", "RastWire", "RastKeyValue", "RaftCore", "RastJSON", "CRastZlib"]),
        target(
            "RastReplica",
            [
                "RaftCore", "RastWire", "RastKeyValue",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ]),
        target("RastAPI", ["RastHTTP", "RastJSON", "RastKeyValue"]),
        target("RastAccess", ["RastAPI", "RastHTTP", "RastJSON", "RastKeyValue"]),
        target("RastEtcdAPI", ["RastAPI", "RastAccess", "RastHTTP", "RastJSON", "RastKeyValue"]),
        target("RastIO"),
        target(
            "RastService",
            [
                "RastReplica", "RastSnapshot", "RastJournal", "RastWire", "RastKeyValue", "RaftCore",
                "RastAPI",
                "RastHTTP", "RastJSON", "RastIO", .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(
            "RastFrontend",
            [
                "RastService", "RastAPI", "RastAccess", "RastEtcdAPI", "RastHTTP", "RastHTTP2", "RastJSON",
                "RastIO",
                "RastReplica", "RastSnapshot", "RastWire", "RastKeyValue", "RaftCore",
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(
            "RastSimulation",
            [
                "RastReplica", "RastSnapshot", "RastJournal", "RastWire", "RastAPI", "RastHTTP", "RaftCore",
                "RastKeyValue", "RastJSON", "RastService", "RastIO", "RastFrontend", "RastAccess",
                "CRastNghttp2",
                .product(name: "HeapModule", package: "swift-collections"),
            ]),
        // The readers of files, and the modules that they need to compile.
        .target(name: "CRastLinux", path: "Modules/CRastLinux"),
        .systemLibrary(name: "CRastOpenSSL", path: "Modules/CRastOpenSSL", pkgConfig: "openssl"),
        .systemLibrary(name: "CRastYAML", path: "Modules/CRastYAML", pkgConfig: "yaml-0.1"),
        target("RastTLS", ["CRastOpenSSL"], settings: common),
        target("RastNetwork", ["CRastLinux", "RastIO", "RastTLS"], settings: common),
        target("RastBlockingClient", ["RastHTTP", "RastJSON", "RastNetwork", "RastTLS"], settings: common),
        target(
            "RastImport", ["RastBlockingClient", "RastJSON", "RastNetwork", "CRastYAML"], settings: common),
        .target(
            name: "FuzzTargets",
            dependencies: [
                "RastEtcdAPI", "RastAPI", "RastAccess", "RaftCore", "RastHTTP", "RastJSON", "RastJournal",
                "RastKeyValue", "RastReplica", "RastSnapshot", "RastWire", "RastService", "RastFrontend",
                "RastSimulation", "RastImport",
            ],
            path: "Targets", swiftSettings: common),
        .executableTarget(
            name: "Driver", dependencies: ["FuzzTargets"], path: "Driver", swiftSettings: common,
            linkerSettings: [.linkedLibrary("stdc++")]),
    ]
)
