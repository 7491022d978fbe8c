// Tests with clusters also get the processes, ports, folders and clock of TestSupport.
@_exported import TestSupport
