"""The suites of Benchmarks/compare, and its report."""
