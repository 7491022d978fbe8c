"""Shared by Benchmarks and Tests/Acceptance, whose folders link to this one."""
