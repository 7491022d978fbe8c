// Reads a folder's files as keys, and writes keys as files, without leaving the folder (files.md).
internal import Glibc
internal import RastClientCore
internal import RastSystem

/// A folder whose files are keys. Names are bytes, because neither keys nor files need to be UTF-8.
package struct KeyFolder {
    private let path: String

    /// Only the files whose names begin with it are read.
    package var selection: [UInt8] = []

    package init(path: String) { self.path = path }

    private static let slash = UInt8(ascii: "/")
    private static let nameBytesMax = 255
    private static let toolNames = [
        ".git", ".gitattributes", ".gitignore", ".gitkeep", ".hg", ".svn", ".DS_Store",
    ]

    /// The files of version control, and the folders such as `..data` in a volume of Kubernetes.
    private static func isReserved(_ name: some Collection<UInt8>) -> Bool {
        name.elementsEqual(".".utf8) || name.starts(with: "..".utf8)
            || toolNames.contains { name.elementsEqual($0.utf8) }
    }

    private static func terminated(_ name: some Sequence<UInt8>) -> [CChar] {
        name.map { CChar(truncatingIfNeeded: $0) } + [0]
    }

    private func location(of name: some Sequence<UInt8>) -> [UInt8] { Array(path.utf8) + [Self.slash] + name }

    private func failure(_ name: some Sequence<UInt8>, _ problem: String) -> EntryError {
        EntryError("\(printable(location(of: name))): \(problem).")
    }

    private func failure(_ name: some Sequence<UInt8>, code: Int32) -> EntryError {
        failure(name, String(cString: strerror(code)))
    }

    // MARK: Reading

    /// All files, named by their paths in the folder.
    ///
    /// - Parameter includesHidden: whether to take hidden files, such as `.env`, and the backups of editors.
    /// - Returns: the entries, and the names that were left out.
    /// - Throws: if a file cannot be read.
    package func contents(includesHidden: Bool) throws(EntryError) -> SourceContents {
        var contents = SourceContents([])
        try read(below: [], ancestors: [try resolved([])], includesHidden: includesHidden, into: &contents)
        func warn(_ names: [[UInt8]], _ text: String) {
            if !names.isEmpty { contents.warnings.append("\(text): \(keyNames(names))") }
        }
        warn(contents.skipped, "skipped hidden files and editor backups, which --hidden yes includes")
        warn(
            contents.entries.filter(Self.isVariableWithLineFeed).map(\.key),
            "these values end with a line feed, which a variable would have too. printf writes none")
        return contents
    }

    /// Also counts the backups and locks of editors as hidden.
    private static func isHidden(_ name: ArraySlice<UInt8>) -> Bool {
        name.first == UInt8(ascii: ".") || name.last == UInt8(ascii: "~")
            || name.first == UInt8(ascii: "#") && name.last == UInt8(ascii: "#")
    }

    /// The result of `echo secret > PASSWORD`.
    private static func isVariableWithLineFeed(_ entry: FileEntry) -> Bool {
        let name = entry.key.split(separator: slash).last ?? []
        return name.allSatisfy { $0 &- 0x41 < 26 || $0 &- 0x30 < 10 || $0 == UInt8(ascii: "_") }
            && entry.value.firstIndex(of: 0x0A) == entry.value.count - 1
    }

    /// The absolute path without symbolic links, with a slash at its end.
    private func resolved(_ name: [UInt8]) throws(EntryError) -> [UInt8] {
        guard let real = realpath(Self.terminated(location(of: name)), nil) else {
            throw failure(name, code: errno)
        }
        defer { free(real) }
        let bytes = Array(UnsafeRawBufferPointer(start: real, count: strlen(real)))
        return bytes.last == Self.slash ? bytes : bytes + [Self.slash]
    }

    private func names(in folder: [UInt8]) throws(EntryError) -> [[UInt8]] {
        let raw = open(Self.terminated(location(of: folder)), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard raw >= 0 else { throw failure(folder, code: errno) }
        do throws(SystemError) {
            let names = try Descriptor(owning: raw).rawNames()
            return names.filter { !Self.isReserved($0) }.sorted { $0.lexicographicallyPrecedes($1) }
        } catch {
            throw failure(folder, code: error.code)
        }
    }

    private func read(
        below folder: [UInt8], ancestors: [[UInt8]], includesHidden: Bool,
        into contents: inout SourceContents
    ) throws(EntryError) {
        for name in try names(in: folder).map({ folder + $0 }) {
            guard name.starts(with: selection) || selection.starts(with: name + [Self.slash]) else {
                continue
            }
            if !includesHidden, Self.isHidden(name.dropFirst(folder.count)) {
                let isFolder = access(Self.terminated(location(of: name) + [Self.slash]), F_OK) == 0
                contents.skipped.append(isFolder ? name + [Self.slash] : name)
                continue
            }
            let real = try resolved(name)
            // A link in a repository must not publish the files of the machine that imports it.
            guard real.starts(with: ancestors[0]), !ancestors.contains(real),
                !real.dropFirst(ancestors[0].count).split(separator: Self.slash).contains(
                    Array(".git".utf8)[...])
            else { throw failure(name, "this symbolic link leads out of the imported files, or into a loop") }
            var status = stat()
            let file = Self.terminated(location(of: name))
            guard stat(file, &status) == 0 else { throw failure(name, code: errno) }
            if status.st_mode & S_IFMT == S_IFDIR {
                try read(
                    below: name + [Self.slash], ancestors: ancestors + [real], includesHidden: includesHidden,
                    into: &contents)
                continue
            }
            guard status.st_mode & S_IFMT == S_IFREG else {
                throw failure(name, "this is not a regular file or folder")
            }
            guard status.st_size <= ImportPlan.valueBytesMax else {
                throw failure(name, "it exceeds the value limit of 64 MiB")
            }
            let raw = open(file, O_RDONLY | O_CLOEXEC)
            guard raw >= 0 else { throw failure(name, code: errno) }
            defer { close(raw) }
            var entry = FileEntry(key: name, value: [])
            do throws(SystemError) {
                entry.value = try Descriptor.contents(of: raw, named: path, bytesMax: .max)
            } catch {
                throw failure(name, error.reason)
            }
            let type = MediaType(ofFile: String(decoding: name, as: UTF8.self), content: entry.value)
            (entry.contentType, entry.typeOrigin) = (type?.description, .fileName)
            contents.entries.append(entry)
        }
    }

    // MARK: Writing

    /// Writes a file for each entry, named by its key without the prefix. All names are checked first.
    package func write(_ entries: [FileEntry], without prefix: [UInt8]) throws(EntryError) {
        let names = entries.map { Array($0.key.dropFirst(prefix.count)) }
        let files = Set(names)
        for name in names {
            guard let problem = problem(with: name, among: files) else { continue }
            throw EntryError(
                "\(quoted(prefix + name)) cannot be a file in \(path): \(problem). Nothing was written.")
        }
        let bytes = Array(path.utf8)
        for end in bytes.indices.filter({ bytes[$0] == Self.slash }) + [bytes.count] {
            _ = mkdir(Self.terminated(bytes[..<end]), 0o777)
        }
        for (name, entry) in zip(names, entries) { try write(entry.value, to: name) }
    }

    private func problem(with name: [UInt8], among files: Set<[UInt8]>) -> String? {
        if name.isEmpty { return "it is the prefix itself, so it has no name" }
        if name.first == Self.slash { return "its name begins with a slash, which belongs in the prefix" }
        for part in name.split(separator: Self.slash, omittingEmptySubsequences: false) {
            guard !part.isEmpty, !part.contains(0), part.count <= Self.nameBytesMax, !Self.isReserved(part)
            else {
                return "the name \(quoted(Array(part))) is invalid or reserved"
            }
            let (start, isFile) = (Array(name[..<part.endIndex]), part.endIndex == name.count)
            if !isFile, files.contains(start) { return "\(quoted(start)) would be both a file and a folder" }
            var status = stat()
            guard lstat(Self.terminated(location(of: start)), &status) == 0 else { continue }
            if status.st_mode & S_IFMT == S_IFLNK { return "\(quoted(start)) is a symbolic link" }
            if status.st_mode & S_IFMT != (isFile ? S_IFREG : S_IFDIR) {
                return "\(quoted(start)) exists, and is not a \(isFile ? "file" : "folder")"
            }
        }
        return nil
    }

    /// Follows no symbolic link, even one that has appeared since the check. The rename shows readers a
    /// complete file, and leaves the other names of a hard link alone.
    private func write(_ value: [UInt8], to name: [UInt8]) throws(EntryError) {
        var folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw failure([], code: errno) }
        defer { close(folder) }
        var parts = name.split(separator: Self.slash).map { Self.terminated($0) }
        let last = parts.removeLast()
        for part in parts {
            guard mkdirat(folder, part, 0o777) == 0 || errno == EEXIST else {
                throw failure(name, code: errno)
            }
            let inner = openat(folder, part, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            guard inner >= 0 else { throw failure(name, code: errno) }
            close(folder)
            folder = inner
        }
        var old = stat()
        let replaces =
            fstatat(folder, last, &old, AT_SYMLINK_NOFOLLOW) == 0 && old.st_mode & S_IFMT == S_IFREG
        let temporary = "..rast-\(UInt64.random(in: 0 ... .max))"
        let file = openat(
            folder, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, replaces ? 0o600 : 0o666)
        guard file >= 0 else { throw failure(name, code: errno) }
        defer { close(file) }
        if replaces {
            // Only root can give a file away.
            _ = fchown(file, old.st_uid, old.st_gid)
            _ = fchmod(file, old.st_mode & 0o777)
        }
        let code =
            writeAll(value[...], to: file)?.code
            ?? (renameat(folder, temporary, folder, last) == 0 ? 0 : errno)
        guard code != 0 else { return }
        _ = unlinkat(folder, temporary, 0)
        throw failure(name, code: code)
    }
}
