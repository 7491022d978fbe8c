"""Parts of the benchmarks: hosts with slow links and disks, and the client in Go."""
