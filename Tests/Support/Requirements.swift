// What a test needs from the build.
package import Testing

extension Trait where Self == ConditionTrait {
    /// For tests that only compute, and would do so for many minutes in a debug build.
    package static var needsOptimisation: Self {
        #if DEBUG
            .disabled("needs an optimised build, as in scripts/test")
        #else
            .enabled(if: true)
        #endif
    }
}
