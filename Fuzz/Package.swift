// swift-tools-version: 6.2
// Fuzzing with libFuzzer: the deterministic modules with instrumentation, and a driver (see scripts/fuzz).
import PackageDescription

/// The settings of the main manifest, except for those of optimization.
let common: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
]
let deterministic: [SwiftSetting] = common + [.strictMemorySafety()]

func target(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: dependencies, path: "Modules/\(name)", swiftSettings: deterministic)
}

let package = Package(
    name: "fuzz",
    dependencies: [.package(url: "https://github.com/apple/swift-collections", from: "1.6.0")],
    targets: [
        target("Consensus"),
        target("JSON"),
        target("HTTP"),
        .systemLibrary(name: "CZlib", path: "Modules/CZlib", pkgConfig: "zlib"),
        .systemLibrary(name: "CDeflate", path: "Modules/CDeflate", pkgConfig: "libdeflate"),
        target("Wire", ["Consensus", "JSON", "CDeflate", "CZlib"]),
        target("KeyValue", ["JSON"]),
        target("Journal", ["Wire", "Consensus", "JSON"]),
        target("Snapshot", ["Journal", "Wire", "KeyValue", "Consensus", "JSON", "CZlib"]),
        target(
            "Replica",
            [
                "Consensus", "Wire", "KeyValue",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ]),
        target("API", ["HTTP", "JSON", "KeyValue"]),
        target("Access", ["API", "HTTP", "JSON", "KeyValue"]),
        .target(
            name: "FuzzTargets",
            dependencies: [
                "API", "Access", "Consensus", "HTTP", "JSON", "Journal", "KeyValue", "Replica", "Snapshot",
                "Wire",
            ],
            path: "Targets", swiftSettings: common),
        .executableTarget(
            name: "Driver", dependencies: ["FuzzTargets"], path: "Driver", swiftSettings: common,
            linkerSettings: [.linkedLibrary("stdc++")]),
    ]
)
