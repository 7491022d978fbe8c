"""The modules that multiple benchmarks share. The folders contain the rest:

compare/, growth/, instructions/    the parts of the benchmark with that name
c/                                  load generators, and the programs that slow down links and disks
go/                                 the client of `reaction` and `conditions`
"""
