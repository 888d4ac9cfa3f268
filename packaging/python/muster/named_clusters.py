"""The user's file of named clusters, which `muster connection add` writes."""

import json
import os
import shlex
import stat

from .errors import error

FILE_BYTES_MAX = 1024 * 1024


def find_entry(name):
    """The connection with this name, or else the one that has a node with it; None = there is none."""
    entries, wanted = _read(), name.lower()
    found = [key for key in entries if key.lower() == wanted] or [
        key for key, entry in entries.items() if wanted in (node.lower() for node in entry.get("nodes", []))
    ]
    if len(found) > 1:
        raise _invalid(name, f"it fits several connections ({', '.join(found)})")
    return entries[found[0]] if found else None


def _path():
    base = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    return os.environ.get("MUSTER_CONNECTIONS") or os.path.join(base, "muster", "connections.json")


def _read():
    path = _path()
    try:
        status = os.stat(path)
        if not stat.S_ISREG(status.st_mode) or status.st_size > FILE_BYTES_MAX:
            raise _invalid(path, "it must be a file of at most 1 MiB")
        if status.st_mode & 0o066:
            advice = f"To protect it: chmod 600 {shlex.quote(path)}"
            raise _invalid(path, "it holds tokens, and other users have access to it", advice)
        with open(path, encoding="utf8") as file:
            entries = json.load(file)
    except (FileNotFoundError, NotADirectoryError):
        return {}
    except OSError as problem:
        raise _invalid(path, f"it cannot be read ({problem.strerror})") from None
    except ValueError:
        raise _invalid(path, "it is not valid JSON") from None
    if not isinstance(entries, dict):
        raise _invalid(path, "it must be a JSON object with a connection for each name")
    for name, entry in entries.items():
        problem = _problem_of(entry)
        if problem is not None:
            raise _invalid(path, f"connection '{name}': {problem}")
    return entries


def _problem_of(entry):
    if not isinstance(entry, dict):
        return "an object is required"
    addresses = entry.get("addresses")
    if not addresses or not _is_texts(addresses) or not all(one.startswith(("https://", "unix:")) for one in addresses):
        return "addresses must be a list of https://HOST:PORT or unix:PATH"
    if not _is_texts(entry.get("nodes", [])):
        return "nodes must be a list of names"
    wrong = [key for key in ("token", "authority", "fingerprint") if not isinstance(entry.get(key, ""), str)]
    return f"{wrong[0]} must be a string" if wrong else None


def _is_texts(value):
    return isinstance(value, list) and all(isinstance(item, str) for item in value)


def _invalid(field, problem, advice=None):
    return error("MUSTER_INVALID_ARGUMENT", advice, field=field, problem=problem)
