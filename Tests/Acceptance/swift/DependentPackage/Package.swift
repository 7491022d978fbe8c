// A user's package. test-products copies it out of the checkout, and adds generated sources.
// swift-tools-version: 6.3
import PackageDescription

let url = "file://\(Context.packageDirectory.dropLast("/app".count))/rast"
let version = Context.environment["IMPORTED_VERSION"].flatMap { Version($0) }
let products: [Target.Dependency] = ["RaftCore", "RastClient", "RastConfiguration", "RastNode"].map {
    .product(name: $0, package: "rast")
}
let providerSuite = Target.Dependency.product(name: "ConfigurationTesting", package: "swift-configuration")
/// Common names, and those of rast's targets outside its products.
let namesakes = ["HTTP", "JSON", "Server", "TLS", "CLinux", "CCurl", "FuzzTargets", "Instructions"]

let package = Package(
    name: "app",
    dependencies: [
        version.map { .package(url: url, exact: $0) } ?? .package(url: url, branch: "main"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
    ],
    targets: namesakes.map { .target(name: $0) } + [
        .target(name: "Client", dependencies: products),
        .executableTarget(
            name: "app", dependencies: products + ["Client"] + namesakes.map { .target(name: $0) }),
        .executableTarget(name: "Counter", dependencies: [products[0]]),
        .executableTarget(name: "LockContender", dependencies: [products[1]]),
        .executableTarget(name: "StressWorker", dependencies: [products[1]]),
        .target(
            name: "Examples", dependencies: products, swiftSettings: [.unsafeFlags(["-suppress-warnings"])]),
        .testTarget(name: "ClientTests", dependencies: products + [providerSuite]),
    ]
)
