// swift-tools-version: 6.3
// One target for each module. docs/internals/architecture.md lists their responsibilities.
import PackageDescription

/// Settings of all modules. Cross-module optimisation saves a quarter of the instructions of a read, because
/// otherwise a getter of another module copies its whole value.
let common: [SwiftSetting] = [
    .unsafeFlags(["-cross-module-optimization"], .when(configuration: .release)),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

/// The protocols of swift-configuration are compiled with it, which changes the types of their closures.
let nonsending = SwiftSetting.enableUpcomingFeature("NonisolatedNonsendingByDefault")

/// scripts/fuzz builds libFuzzer's driver.
let isFuzzing = Context.environment["FUZZ_DRIVER"] != nil

/// Disables exclusivity checks in release builds of the simulator and of HTTP/2, where they add 15 % to the
/// instructions of a gRPC call. Each is one object in one thread. Debug builds and the fuzzer keep them.
let unchecked = SwiftSetting.unsafeFlags(
    ["-enforce-exclusivity=\(isFuzzing ? "checked" : "unchecked")"], .when(configuration: .release))

/// The folders of `Sources` that contain Swift modules. A module's folder determines its settings.
enum Layer: String {
    case core = "Core"
    case simulation = "Simulation"
    case system = "System"
    case server = "Server"
    case cli = "CLI"
    case client = "Client"

    var settings: [SwiftSetting] {
        switch self {
        // Deterministic modules must mark unsafe constructs with `unsafe`.
        case .core, .simulation: common + [.strictMemorySafety()]
        case .system, .server, .cli, .client: common
        }
    }
}

func target(
    _ layer: Layer, _ name: String, _ dependencies: [Target.Dependency] = [], adding: [SwiftSetting] = []
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(layer.rawValue)/\(name)",
        swiftSettings: layer.settings + adding)
}

/// A module in `Sources/Bindings` for a C library, which `pkgConfig` finds and the package `apt` installs.
func library(_ name: String, pkgConfig: String, apt: String) -> Target {
    .systemLibrary(
        name: name, path: "Sources/Bindings/\(name)", pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// Tests with much computation are optimised. The others compile in half the time without optimisation.
enum TestOptimisation { case optimised, unoptimised }
/// For most tests, and for the commands, which leave all work on users' bytes to other modules. Without the
/// second flag, a further process would expand the macros of all tests again, only for a module file.
let unoptimised = SwiftSetting.unsafeFlags(
    ["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))

/// The folders of `Tests` that contain test targets.
enum TestKind: String {
    case unit = "Unit"
    /// These tests use real sockets or processes, and would miss their deadlines beside all other tests in
    /// one process. Plain `swift test` leaves them out, and scripts/run-suites schedules them.
    case integration = "Integration"
}

func tests(
    _ kind: TestKind, _ name: String, _ dependencies: [Target.Dependency], exclude: [String] = [],
    _ optimisation: TestOptimisation = .unoptimised
) -> Target {
    .testTarget(
        name: "\(name)Tests", dependencies: dependencies, path: "Tests/\(kind.rawValue)/\(name)Tests",
        exclude: exclude,
        swiftSettings: optimisation == .optimised ? common : common + [unoptimised])
}

let commitStamp: Target.PluginUsage = "RastCommitStamp"

let package = Package(
    name: "rast",
    // For RaftCore, RastClient and RastConfiguration. The other products need Linux.
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "rast", targets: ["rast"]),
        .executable(name: "rast-simulate", targets: ["rast-simulate"]),
        .library(name: "RaftCore", targets: ["RaftCore"]),
        .library(name: "RastNode", targets: ["RastNode"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
    ],
    targets: [
        // Deterministic modules: no clock, no input or output, no randomness of their own.
        target(.core, "RaftCore"),
        target(.core, "RastJSON"),
        target(.core, "RastHTTP"),
        library("CRastNghttp2", pkgConfig: "libnghttp2", apt: "libnghttp2-dev"),
        target(.core, "RastHTTP2", ["RastHTTP", "CRastNghttp2"], adding: [unchecked]),
        target(.core, "RastCollections"),
        library("CRastZlib", pkgConfig: "zlib", apt: "zlib1g-dev"),
        library("CRastDeflate", pkgConfig: "libdeflate", apt: "libdeflate-dev"),
        target(.core, "RastWire", ["RaftCore", "RastJSON", "CRastDeflate", "CRastZlib"]),
        .systemLibrary(name: "CRastPrefetch", path: "Sources/Bindings/CRastPrefetch"),
        target(.core, "RastKeyValue", ["RastJSON", "CRastPrefetch"]),
        target(.core, "RastJournal", ["RastWire", "RaftCore", "RastJSON"]),
        target(
            .core, "RastSnapshot",
            ["RastJournal", "RastWire", "RastKeyValue", "RaftCore", "RastJSON", "CRastZlib"]),
        target(
            .core, "RastReplica",
            [
                "RaftCore", "RastWire", "RastKeyValue", "RastJSON",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ]),
        target(
            .core, "RastService",
            [
                "RastReplica", "RastSnapshot", "RastJournal", "RastWire", "RastKeyValue", "RaftCore",
                "RastAPI",
                "RastHTTP", "RastJSON", "RastCollections",
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(.core, "RastClientCore", ["RastJSON"]),
        target(.core, "RastApplyPlan"),
        target(.core, "RastAPI", ["RastHTTP", "RastJSON", "RastKeyValue"]),
        target(.core, "RastAccess", ["RastJSON", "RastHTTP", "RastKeyValue", "RastAPI"]),
        target(.core, "RastEtcdAPI", ["RastJSON", "RastHTTP", "RastKeyValue", "RastAPI", "RastAccess"]),
        target(
            .core, "RastFrontend",
            [
                "RastService", "RastAPI", "RastAccess", "RastEtcdAPI", "RastHTTP", "RastHTTP2", "RastJSON",
                "RastCollections", "RastReplica", "RastSnapshot", "RastWire", "RastKeyValue", "RaftCore",
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(
            .core, "RastLoop",
            [
                "RastFrontend", "RastService", "RastAPI", "RastHTTP", "RastJSON", "RastCollections",
                "RastReplica", "RastWire", "RastKeyValue", "RaftCore",
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(
            .simulation, "RastLocalNode",
            [
                "RastLoop", "RastFrontend", "RastService", "RastAPI", "RastAccess", "RastHTTP", "RastJSON",
                "RastCollections", "RastReplica", "RastJournal", "RastSnapshot", "RastWire", "RastKeyValue",
                "RaftCore", "CRastNghttp2",
            ], adding: [unchecked]),
        target(
            .simulation, "RastSimulation",
            [
                "RastReplica", "RastSnapshot", "RastJournal", "RastWire", "RastAPI", "RastHTTP", "RaftCore",
                "RastKeyValue", "RastJSON", "RastService", "RastCollections", "RastFrontend", "RastAccess",
                "RastLoop", "RastLocalNode", "RastClientCore",
                .product(name: "HeapModule", package: "swift-collections"),
            ],
            adding: [unchecked]),
        // The shell: system calls, server and command line.
        .target(name: "CRastLinux", path: "Sources/Bindings/CRastLinux"),
        library("CRastOpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
        target(.system, "RastTLS", ["CRastOpenSSL", "RastJSON"]),
        target(.system, "RastSystem", ["CRastLinux", "RastCollections", "RastTLS"]),
        target(
            .system, "RastProgramSupport",
            ["RaftCore", "RastJSON", "RastSystem", "RastSnapshot", "RastTLS"]),
        target(
            .server, "RastStorage",
            [
                "RastProgramSupport", "RastService", "RastJournal", "RastSnapshot", "RastWire",
                "RastKeyValue",
                "RaftCore", "RastSystem", "RastCollections", "CRastLinux",
                .product(name: "Logging", package: "swift-log"),
            ]),
        target(
            .server, "RastServer",
            [
                "RastStorage", "RastProgramSupport",
                "RastAPI", "RastHTTP", "RastJSON", "RastSystem", "RastJournal", "RastReplica",
                "RastService", "RastSnapshot", "RastWire", "RaftCore",
                "RastKeyValue", "RastAccess", "RastFrontend", "RastLoop", "RastCollections", "RastTLS",
                "CRastAssets",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        target(
            .server, "RastNode",
            [
                "RastServer", "RastProgramSupport", "RastSystem", "RaftCore",
                .product(name: "Logging", package: "swift-log"),
            ]),
        target(
            .cli, "RastBlockingClient", ["RastClientCore", "RastHTTP", "RastJSON", "RastSystem", "RastTLS"]),
        library("CRastYAML", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
        target(
            .cli, "RastImportExport",
            ["RastBlockingClient", "RastClientCore", "RastJSON", "RastSystem", "CRastYAML"]),
        target(
            .cli, "RastLoad",
            [
                "RaftCore", "RastBlockingClient", "RastClientCore", "RastHTTP", "RastCollections",
                "RastSystem", "RastTLS",
                .product(name: "DequeModule", package: "swift-collections"),
            ]),
        // Embedded files.
        .target(name: "CRastAssets", path: "Sources/Bindings/CRastAssets"),
        target(
            .cli, "RastCommands",
            [
                "RastProgramSupport", "RastBlockingClient", "RastImportExport", "RastLoad", "RastSnapshot",
                "RastSystem", "RastClientCore", "RastApplyPlan",
                "RastWire", "RastJSON", "RastKeyValue", "RaftCore", "RastAccess", "RastTLS", "CRastLinux",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ], adding: [unoptimised]),
        .executableTarget(
            name: "rast",
            dependencies: [
                "RastServer", "RastStorage", "RastCommands", "RastProgramSupport", "RastBlockingClient",
                "RastClientCore", "RastSnapshot", "RastJournal",
                "RastSystem", "RastWire", "RastService", "RastJSON", "RastKeyValue", "RaftCore",
                "CRastLinux", .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
            ], path: "Sources/CLI/rast", swiftSettings: common + [unoptimised], plugins: [commitStamp]),
        .executableTarget(
            name: "rast-simulate",
            dependencies: [
                "RastSimulation", "RastJSON",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ], path: "Sources/CLI/rast-simulate", swiftSettings: common, plugins: [commitStamp]),
        .plugin(name: "RastCommitStamp", capability: .buildTool(), path: "packaging/CommitStamp"),
        tests(.unit, "Consensus", ["RaftCore", "TestSupport"], exclude: ["Scenarios"], .optimised),
        tests(.unit, "JSON", ["RastJSON", "TestSupport"]),
        tests(.unit, "HTTP", ["RastHTTP", "TestSupport"]),
        tests(.unit, "Wire", ["RastWire", "RaftCore", "TestSupport"]),
        tests(.unit, "KeyValue", ["RastKeyValue", "RastJSON", "TestSupport"]),
        tests(.unit, "Journal", ["RastJournal", "RastWire", "RaftCore", "TestSupport"], .optimised),
        tests(
            .unit, "Snapshot",
            [
                "RastSnapshot", "RastWire", "RastKeyValue", "RaftCore", "RastJournal", "CRastZlib",
                "TestSupport",
            ],
            .optimised),
        tests(
            .unit, "Replica",
            [
                "RastReplica", "RastSnapshot", "RastWire", "RaftCore", "RastKeyValue", "RastJSON",
                "TestSupport",
            ]),
        tests(
            .unit, "Service",
            [
                "RastService", "RastSnapshot", "RastReplica", "RastJournal", "RastWire", "RastKeyValue",
                "RaftCore", "TestSupport",
            ],
            .optimised),
        tests(
            .unit, "Frontend",
            [
                "RastFrontend", "RastLoop", "RastLocalNode", "RastService", "RastAPI", "RastAccess",
                "RastHTTP", "RastHTTP2", "RastCollections",
                "RastWire", "RastKeyValue", "RastReplica", "RastSnapshot", "RaftCore", "TestSupport",
            ],
            exclude: ["malformed.requests"]),
        tests(.unit, "API", ["RastAPI", "RastHTTP", "RastJSON", "RastKeyValue", "TestSupport"]),
        tests(.unit, "Access", ["RastAccess", "RastAPI", "RastHTTP", "RastKeyValue"]),
        tests(.unit, "ApplyPlan", ["RastApplyPlan", "TestSupport"]),
        tests(.unit, "ClientCore", ["RastClientCore", "RaftCore"]),
        tests(.unit, "EtcdAPI", ["RastEtcdAPI", "RastAPI", "RastKeyValue"]),
        tests(.integration, "System", ["RastSystem", "RastCollections", "CRastLinux", "TestSupport"]),
        tests(.unit, "TLS", ["RastTLS"]),
        tests(
            .integration, "BlockingClient", ["RastBlockingClient", "RastClientCore", "RastTLS"]),
        tests(.unit, "Load", ["RastLoad", "RaftCore", "TestSupport"]),
        tests(.unit, "ImportExport", ["RastImportExport", "TestSupport"]),
        tests(
            .integration, "Server",
            [
                "RastServer", "RastStorage", "RastProgramSupport",
                "RastAPI", "RastHTTP", "RastJSON", "RastSystem", "RastJournal", "RastReplica",
                "RastService", "RastSnapshot", "RastWire", "RaftCore",
                "RastKeyValue", "RastAccess", "RastTLS", "CRastZlib", "CRastYAML", "ClusterSupport",
            ]),
        tests(.unit, "Simulation", ["RastSimulation", "RastKeyValue", "RaftCore", "TestSupport"]),
        tests(.unit, "Dashboard", ["RastServer"]),
        .testTarget(name: "TidyTests", path: "Tests/Unit/TidyTests", swiftSettings: common),
        .target(
            name: "TestSupport", dependencies: ["RaftCore", "RastHTTP"], path: "Tests/Support",
            exclude: ["CCurl", "Cluster"],
            swiftSettings: common + [unoptimised]),
        // Tests with real processes.
        .target(name: "CCurl", path: "Tests/Support/CCurl", linkerSettings: [.linkedLibrary("curl")]),
        .target(
            name: "ClusterSupport", dependencies: ["TestSupport", "CCurl"], path: "Tests/Support/Cluster",
            swiftSettings: common + [unoptimised]),
        tests(
            .integration, "Failure",
            ["ClusterSupport", "RastSimulation", "RastSnapshot", "RastWire", "RaftCore", "RastKeyValue"]),
        tests(
            .integration, "CommandLine",
            [
                "ClusterSupport", "RastSnapshot", "RastWire", "RaftCore", "RastKeyValue", "RastTLS",
                "RastProgramSupport", "RastCommands", "rast",
            ]),
        // Fuzzing targets, and their corpus as a test.
        .target(
            name: "FuzzTargets",
            dependencies: [
                "RastEtcdAPI", "RastAPI", "RaftCore", "RastHTTP", "RastJSON", "RastJournal", "RastKeyValue",
                "RastReplica", "RastSnapshot", "RastWire", "RastAccess", "RastService", "RastFrontend",
                "RastLocalNode", "RastImportExport",
            ],
            path: "Fuzz/Targets", swiftSettings: common),
        .testTarget(
            name: "FuzzTests", dependencies: ["FuzzTargets", "TestSupport"], path: "Tests/Unit/FuzzTests",
            swiftSettings: common),
        // Instruction counts (Benchmarks/instructions).
        .target(name: "CCallgrind", path: "Benchmarks/parts/instructions/CCallgrind"),
        .executableTarget(
            name: "Instructions",
            dependencies: [
                "RastAPI", "CCallgrind", "RaftCore", "RastHTTP", "RastJSON", "RastJournal", "RastKeyValue",
                "RastSystem", "RastReplica", "RastWire", "RastCollections", "RastService", "RastFrontend",
                "RastLocalNode",
            ],
            path: "Benchmarks/parts/instructions/InstructionLoads", swiftSettings: common),
    ]
)

// Builds of the server and its tests neither fetch nor compile this part. Tests/Acceptance/swift tests it.
if Context.environment["RAST_SERVER_ONLY", default: ""].isEmpty {
    package.products += [
        .library(name: "RastClient", targets: ["RastClient"]),
        .library(name: "RastConfiguration", targets: ["RastConfiguration"]),
    ]
    package.dependencies += [
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.8.0"),
    ]
    package.targets += [
        target(
            .client, "RastClient",
            [
                "RastClientCore", "RastJSON",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOTLS", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        target(
            .client, "RastConfiguration",
            [
                "RastClient", "RastClientCore", "RastJSON",
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ], adding: [nonsending]),
        .executableTarget(name: "CounterExample", dependencies: ["RaftCore"], path: "Examples/Counter"),
    ]
}

// It links only with libFuzzer.
if isFuzzing {
    package.targets.append(
        .executableTarget(
            name: "Driver", dependencies: ["FuzzTargets"], path: "Fuzz/Driver", swiftSettings: common,
            linkerSettings: [.linkedLibrary("stdc++")]))
}

switch Context.environment["TEST_TARGET", default: ""] {
// scripts/lib/build-tests, for CI and the long checks.
case "all": break
// Plain `swift test`.
case "": package.targets.removeAll { $0.path?.hasPrefix("Tests/Integration/") == true }
// scripts/test-one builds a single test target, and nothing that only the others need.
case let wanted: package.targets.removeAll { $0.isTest ? $0.name != wanted : $0.name == "Instructions" }
}
