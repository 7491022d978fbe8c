# The documentation that the Swift Package Index builds. Its builders lack the C libraries of RastNode.
version: 1
builder:
  configs:
    - documentation_targets: [RastClient, RastConfiguration, RaftCore]
