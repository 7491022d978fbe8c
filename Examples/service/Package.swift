// swift-tools-version: 6.3
// A Hummingbird service on rast. docs/guide/swift.md explains it.
import PackageDescription

/// In a copy of this package, write the URL of rast's repository here.
let rast: Package.Dependency =
    Context.environment["RAST_PACKAGE_URL"].map { .package(url: $0, branch: "main") }
    ?? .package(name: "rast", path: "../..")

let package = Package(
    name: "shop",
    platforms: [.macOS(.v15)],
    dependencies: [
        rast,
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0"),
    ],
    targets: [
        .executableTarget(
            name: "Shop",
            dependencies: [
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "RastClient", package: "rast"),
                .product(name: "RastConfiguration", package: "rast"),
            ]),
        // An embedded node needs Linux.
        .testTarget(name: "ShopTests", dependencies: ["Shop", .product(name: "RastNode", package: "rast")]),
    ]
)
