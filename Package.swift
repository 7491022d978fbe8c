// swift-tools-version: 6.2
// One target for each module. docs/internals/architecture.md lists their responsibilities and dependencies.
import PackageDescription

/// Settings of all modules. Cross-module optimisation saves a quarter of the instructions of a read, because
/// otherwise a getter of another module copies its whole value.
let common: [SwiftSetting] = [
    .unsafeFlags(["-cross-module-optimization"], .when(configuration: .release)),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

/// Settings of deterministic modules: unsafe constructs must be marked with `unsafe`.
let deterministic: [SwiftSetting] = common + [.strictMemorySafety()]

/// Disables exclusivity checks in release builds of the simulator, where they cost a tenth of the time. The
/// simulated cluster is one object in one thread. Debug builds keep the checks.
let unchecked = SwiftSetting.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))

func target(
    _ name: String, _ dependencies: [Target.Dependency] = [], settings: [SwiftSetting] = common
) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: settings)
}

/// Tests with much computation are optimised. The others compile in half the time without optimisation.
enum TestOptimisation { case optimised, unoptimised }
let unoptimised = SwiftSetting.unsafeFlags(["-Onone"], .when(configuration: .release))

func tests(
    _ module: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [],
    _ optimisation: TestOptimisation = .unoptimised
) -> Target {
    .testTarget(
        name: "\(module)Tests", dependencies: [.byName(name: module)] + dependencies, exclude: exclude,
        swiftSettings: optimisation == .optimised ? common : common + [unoptimised])
}

let package = Package(
    name: "rast",
    products: [.executable(name: "rast", targets: ["rast"])],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
    ],
    targets: [
        // Deterministic modules: no clock, no input or output, no randomness of their own.
        target("Consensus", settings: deterministic),
        target("JSON", settings: deterministic),
        target("HTTP", settings: deterministic),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(
            name: "CDeflate", pkgConfig: "libdeflate", providers: [.apt(["libdeflate-dev"])]),
        target("Wire", ["Consensus", "JSON", "CDeflate", "CZlib"], settings: deterministic),
        target("KeyValue", ["JSON"], settings: deterministic),
        target("Journal", ["Wire", "Consensus", "JSON"], settings: deterministic),
        target(
            "Snapshot", ["Journal", "Wire", "KeyValue", "Consensus", "JSON", "CZlib"], settings: deterministic
        ),
        target(
            "Replica",
            [
                "Consensus", "Wire", "KeyValue",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ], settings: deterministic),
        target("API", ["HTTP", "JSON", "KeyValue"], settings: deterministic),
        target("Access", ["JSON", "HTTP", "KeyValue", "API"], settings: deterministic),
        target(
            "Simulation",
            ["Replica", "Snapshot", "Journal", "Wire", "API", "HTTP", "Consensus", "KeyValue", "JSON"],
            settings: deterministic + [unchecked]),
        // The shell: system calls, server and command line.
        .target(name: "CLinux"),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        target("TLS", ["COpenSSL"]),
        target("Network", ["CLinux", "TLS"]),
        target(
            "Server",
            [
                "API", "HTTP", "JSON", "Network", "Journal", "Replica", "Snapshot", "Wire", "Consensus",
                "KeyValue", "Access", "TLS", "CAssets", "CLinux",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target("Client", ["HTTP", "JSON", "Network", "TLS"]),
        target("Load", ["Client", "HTTP", "Network", "TLS"]),
        // Embedded files.
        .target(name: "CAssets"),
        .executableTarget(
            name: "rast",
            dependencies: [
                "Server", "Client", "Load", "Simulation", "Snapshot", "Journal", "Network", "Wire",
                "KeyValue", "Consensus", "Access", "TLS", "CLinux",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
            ], swiftSettings: common),
        tests("Consensus", exclude: ["Scenarios"], .optimised),
        tests("JSON"),
        tests("HTTP"),
        tests("Wire", ["Consensus"]),
        tests("KeyValue", ["JSON"], .optimised),
        tests("Journal", ["Wire", "Consensus"], .optimised),
        tests("Snapshot", ["Wire", "KeyValue", "Consensus", "Journal", "CZlib"], .optimised),
        tests("Replica", ["Snapshot", "Wire", "Consensus", "KeyValue", "JSON"], .optimised),
        tests("API", ["HTTP", "JSON", "KeyValue"]),
        tests("Access", ["API", "HTTP", "KeyValue"]),
        tests("Network", ["CLinux"]),
        tests("TLS"),
        tests("Client", ["TLS"]),
        tests("Load"),
        tests(
            "Server",
            [
                "API", "HTTP", "JSON", "Network", "Journal", "Replica", "Snapshot", "Wire", "Consensus",
                "KeyValue", "Access", "TLS", "CZlib",
            ],
            exclude: ["malformed.requests"]),
        tests("Simulation", ["KeyValue"]),
        .testTarget(
            name: "PageTests", dependencies: ["CAssets"], swiftSettings: common + [unoptimised]),
        .testTarget(name: "TidyTests", swiftSettings: common),
        // Tests with real processes.
        .target(name: "CCurl", path: "Tests/CCurl", linkerSettings: [.linkedLibrary("curl")]),
        .testTarget(
            name: "FailureTests",
            dependencies: ["CCurl", "Simulation", "Snapshot", "Wire", "Consensus", "KeyValue", "TLS"],
            swiftSettings: common + [unoptimised]),
        // Fuzzing targets, and their corpus as a test. Fuzz/Package.swift builds the fuzzer.
        .target(
            name: "FuzzTargets",
            dependencies: [
                "API", "Consensus", "HTTP", "JSON", "Journal", "KeyValue", "Replica", "Snapshot", "Wire",
                "Access",
            ],
            path: "Fuzz/Targets", swiftSettings: common),
        .testTarget(name: "FuzzTests", dependencies: ["FuzzTargets"], swiftSettings: common),
        // Instruction counts (Benchmarks/instructions).
        .target(name: "CCallgrind", path: "Benchmarks/CCallgrind"),
        .executableTarget(
            name: "Instructions",
            dependencies: [
                "API", "CCallgrind", "Consensus", "HTTP", "JSON", "Journal", "KeyValue", "Network", "Replica",
                "Wire",
            ],
            path: "Benchmarks/Instructions", swiftSettings: common),
    ]
)
