// The frozen sizes by which the lists of formats 4 to 9 count against their budget.

extension VersionCharge {
    /// An entry in a key's list, without its record.
    static let listEntry = 16
    /// An element of a tree, without its record.
    static let treeElement = 32

    /// A list without its entries, and the record that finds it.
    static func list(keyCount: Int) -> Int { 80 + record(keyCount) + treeElement }
}
