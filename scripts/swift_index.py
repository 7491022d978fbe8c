"""Reads the index that `swiftc -index-store-path` writes, with the toolchain's libIndexStore."""
import ctypes
import json
import pathlib
import subprocess
from ctypes import POINTER, c_bool, c_char_p, c_size_t, c_uint, c_void_p


class StringRef(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("length", c_size_t)]


Visitor = ctypes.CFUNCTYPE(c_bool, c_void_p, c_void_p)
# The result and the parameters of each function.
SIGNATURES = {
    "store_create": (c_void_p, c_char_p, c_void_p),
    "record_reader_create": (c_void_p, c_void_p, c_char_p, c_void_p),
    "record_reader_occurrences_apply_f": (c_bool, c_void_p, c_void_p, Visitor),
    "occurrence_get_symbol": (c_void_p, c_void_p),
    "occurrence_get_line_col": (None, c_void_p, POINTER(c_uint), POINTER(c_uint)),
    "symbol_get_usr": (StringRef, c_void_p),
}


def load_library():
    paths = json.loads(subprocess.check_output(["swiftc", "-print-target-info"]))["paths"]
    library = ctypes.CDLL(str(pathlib.Path(paths["runtimeResourcePath"]).parent / "libIndexStore.so"))
    for name, (result, *parameters) in SIGNATURES.items():
        function = getattr(library, f"indexstore_{name}")
        function.restype, function.argtypes = result, parameters
    return library


def occurrences(folder, file_name):
    """The line and the unique name (USR) of each symbol that a file uses."""
    library, found = load_library(), []

    @Visitor
    def visit(_, occurrence):
        line = c_uint()
        library.indexstore_occurrence_get_line_col(occurrence, line, c_uint())
        name = library.indexstore_symbol_get_usr(library.indexstore_occurrence_get_symbol(occurrence))
        found.append((line.value, ctypes.string_at(name.data, name.length).decode()))
        return True

    (record,) = folder.glob(f"*/records/*/{file_name}-*")
    store = library.indexstore_store_create(bytes(folder), None)
    reader = store and library.indexstore_record_reader_create(store, record.name.encode(), None)
    if not reader:
        raise OSError(f"{record} cannot be read")
    library.indexstore_record_reader_occurrences_apply_f(reader, None, visit)
    return found
