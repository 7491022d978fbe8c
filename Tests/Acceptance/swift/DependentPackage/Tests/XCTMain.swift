// The tests' entry point. A generated one would need an index of all sources, which takes long.
import Testing

@main struct Runner { static func main() async { await Testing.__swiftPMEntryPoint() as Never } }
