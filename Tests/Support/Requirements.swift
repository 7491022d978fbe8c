// Defines the trait that skips a slow test in a debug build. `scripts/test` still runs such a test.
package import Testing

extension Trait where Self == ConditionTrait {
    /// Marks a test that computes for more than about 3 s if the compiler has not optimised it.
    package static var needsOptimisation: Self {
        #if DEBUG
            .disabled("needs an optimised build, as in scripts/test")
        #else
            .enabled(if: true)
        #endif
    }
}
