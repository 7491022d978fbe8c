"""The parts of Benchmarks/growth."""
