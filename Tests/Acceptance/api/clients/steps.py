# The values of the Python clients, and a line of output for each step: its name, then `ok` or the error.
import os

TOKEN = os.environ.get("RAST_TOKEN")
BEARER = {"Authorization": f"Bearer {TOKEN}"} if TOKEN else {}
SMALL = "günstig\n".encode()
STREAMED = [b"%5d %s\n" % (number, b"x" * 49_993) for number in range(20)]


def events(lines):
    """The names and data of server-sent events."""
    name = "message"
    for line in lines:
        field, _, value = (line.decode() if isinstance(line, bytes) else line).partition(": ")
        if field == "event":
            name = value.strip()
        elif field == "data":
            yield name, value


def check(holds, problem):
    if not holds:
        raise ValueError(problem)


def refusals(status_of):
    """With a token, the step that checks its limits. `status_of` reads the key `outside` with the given headers."""
    def refused():
        found = [status_of({}), status_of(BEARER)]
        check(found == [401, 403], found)
    return {"refused": refused} if TOKEN else {}


def run(**steps):
    for name, step in steps.items():
        try:
            step()
            print(name, "ok", flush=True)
        except Exception as error:
            print(name, " ".join(f"{type(error).__name__}: {error}".split())[:300], flush=True)
