"""Finds a node that answers, and asks it."""

import contextlib
import hashlib
import http.client
import json
import os
import re
import socket
import ssl
import tempfile
import time
import urllib.parse

from .errors import MusterError, error, refusal
from .named_clusters import find_entry
from .nt_hash import nt_hash
from .tables import COMMANDS, DIRECT, DIRECTORY, PUBLIC_SOCKET, QUESTIONS, WORK_LIMIT_S

TIMEOUT_S = 30
WAIT_MAX_S = 24 * 3600
PROBE_TIMEOUT_S = 3
# How long a node waits for a lock before the request is repeated.
BRIEF_WAIT_S = 1
# A node sends a keepalive every fifteen seconds.
SILENCE_S = 45
RETRY_FIRST_S = 0.1
RETRY_LAST_S = 5
ANSWER_BYTES_MAX = 64 * 1024 * 1024
# OpenSSL's codes for a certificate of another host name, and of another address.
NAME_MISMATCHES = (62, 64)
# How every release refuses an unknown route or field.
UNKNOWN_TO_SERVICE = r"path: there is no .*; see /openapi\.json$|\w+: must NOT have additional properties$"


class _OverSocket(http.client.HTTPConnection):
    """HTTP over a Unix socket."""

    def __init__(self, path, timeout):
        super().__init__("muster", timeout=timeout)
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Connection:
    """One node that is asked: each question has a connection of its own, as nodes come and go."""

    def __init__(self, address, token=None, fingerprint=None, authority=None):
        self.address = address
        # Over a socket one is known by one's login name.
        self._token = None if address.startswith("unix:") else token
        self._fingerprint = fingerprint
        self._authority = authority

    def ask(self, question, about=None, timeout=None):
        """The answer to a question of the command line, such as "role show"."""
        path = QUESTIONS.get(question)
        if path is None:
            raise error("MUSTER_INVALID_ARGUMENT", field=question, problem="there is no such question")
        if timeout is None:
            timeout = WORK_LIMIT_S if question == "backup list" else TIMEOUT_S
        return self.call("GET", path.format(_quote(about or "")), timeout=timeout)

    def run(self, command, fields, wait=None):
        """Runs a command of the command line, such as "role move". wait: seconds for its effect, or "auto"."""
        if command not in COMMANDS:
            raise error("MUSTER_INVALID_ARGUMENT", field=command, problem="there is no such command")
        method, path, in_path, sets = COMMANDS[command]
        missing = [name for name in in_path if fields.get(name) is None]
        if missing:
            raise error("MUSTER_INVALID_ARGUMENT", field=missing[0], problem="it is missing")
        path = path.format(**{name: _quote(fields[name]) for name in in_path})
        body = {name: value for name, value in {**sets, **fields}.items() if name not in in_path}
        if wait == "auto":
            return self.call(method, f"{path}?waitMs=auto", body, WAIT_MAX_S + TIMEOUT_S)
        wait = None if wait is None else min(max(wait, 0), WAIT_MAX_S)
        if command in DIRECT:
            return self._run_direct(command, method, path, body, wait)
        if wait is not None:
            return self.call(method, f"{path}?waitMs={round(wait * 1000)}", body, wait + TIMEOUT_S, wait or None)
        if method != "DELETE":
            return self.call(method, path, body)
        for name in body.keys() - {"force"}:
            raise error("MUSTER_INVALID_ARGUMENT", field=name, problem="the command has no such field")
        return self.call(method, path + ("?force=true" if body.get("force") else ""))

    def _run_direct(self, command, method, path, body, wait):
        known, in_query = DIRECT[command]
        for name in body.keys() - set(known):
            raise error("MUSTER_INVALID_ARGUMENT", field=name, problem="the command has no such field")
        if command.startswith("share user ") and "password" in body:
            password = body.pop("password")
            if not isinstance(password, str) or password == "":
                raise error("MUSTER_INVALID_ARGUMENT", field="password", problem="a text that is not empty is required")
            body["passwordHash"] = nt_hash(password)
        given = {name: body.pop(name) for name in in_query if name in body}
        query = {name: json.dumps(value) if isinstance(value, bool) else value for name, value in given.items()}
        if wait is not None:
            query["timeoutMs"] = round(wait * 1000)
        path += f"?{urllib.parse.urlencode(query)}" if query else ""
        try:
            return self.call(method, path, None if method == "GET" else body, WORK_LIMIT_S + (wait or 0), wait or None)
        except MusterError as problem:
            if re.match(UNKNOWN_TO_SERVICE, problem.message):
                raise error("MUSTER_SERVICE_TOO_OLD", request=command) from problem
            raise

    def call(self, method, path, body=None, timeout=TIMEOUT_S, lock_wait=None):
        """Any route of the API below /v1: what it answers, as Python has it."""
        # A request waits while a procedure changes its role: up to `lock_wait` seconds, or until that has finished.
        until = None if lock_wait is None else time.monotonic() + lock_wait
        while True:
            began = time.monotonic()
            try:
                return self._call_once(method, path, body, timeout)
            except MusterError as problem:
                if problem.code != "MUSTER_ROLE_BUSY" or (until is not None and time.monotonic() >= until):
                    raise
            if until is None:
                # With a timeoutMs of 0, the node refuses at once.
                time.sleep(max(began + BRIEF_WAIT_S - time.monotonic(), 0))

    def _call_once(self, method, path, body, timeout):
        with self._asked(method, path, body, timeout) as response:
            text = response.read(ANSWER_BYTES_MAX + 1)
        if len(text) > ANSWER_BYTES_MAX:
            raise error("MUSTER_INTERNAL", problem=f"an answer of more than {ANSWER_BYTES_MAX} bytes")
        return _read(text, response.status)

    def changes(self, after=None, **wanted):
        """Changes as they happen. After a lost connection, the stream resumes after the last change received."""
        wait = RETRY_FIRST_S
        while True:
            query = {name: value for name, value in {**wanted, "after": after}.items() if value is not None}
            try:
                for change in self._follow(f"/changes?{urllib.parse.urlencode(query)}"):
                    after, wait = change["id"], RETRY_FIRST_S
                    if change["readAgain"] or change["changes"]:
                        yield change
            except MusterError as problem:
                if problem.code not in ("MUSTER_NOT_REACHABLE", "MUSTER_TIMEOUT"):
                    raise
            time.sleep(wait)
            wait = min(2 * wait, RETRY_LAST_S)

    def _follow(self, path):
        """What a stream of server-sent events carries; each of ours has its data in one line."""
        with self._asked("GET", path, None, SILENCE_S) as response:
            if response.status >= 400:
                _read(response.read(ANSWER_BYTES_MAX), response.status)
            while line := response.readline(ANSWER_BYTES_MAX):
                if line.startswith(b"data: "):
                    yield json.loads(line[len(b"data: ") :])

    @contextlib.contextmanager
    def _asked(self, method, path, body, timeout):
        headers = {} if self._token is None else {"authorization": f"Bearer {self._token}"}
        headers["prefer"] = f"wait={BRIEF_WAIT_S}"
        if body is not None:
            headers["content-type"] = "application/json"
        try:
            with contextlib.closing(self._connect(timeout)) as connection:
                connection.request(method, f"/v1{path}", None if body is None else json.dumps(body), headers)
                _keep_alive(connection.sock)
                with connection.getresponse() as response:
                    yield response
        except ssl.SSLCertVerificationError as problem:
            if getattr(problem, "verify_code", None) in NAME_MISMATCHES:
                why = problem.verify_message.rstrip(".")
                raise error("MUSTER_NOT_REACHABLE", address=self.address, problem=why) from problem
            raise error("MUSTER_OTHER_CLUSTER", address=self.address, cluster="that was asked for") from problem
        except socket.timeout as problem:
            raise error("MUSTER_TIMEOUT", timeoutMs=timeout * 1000) from problem
        except (OSError, http.client.HTTPException) as problem:
            raise error("MUSTER_NOT_REACHABLE", address=self.address, problem=problem) from problem

    def _connect(self, timeout):
        if self.address.startswith("unix:"):
            return _OverSocket(self.address[len("unix:") :], timeout)
        url = urllib.parse.urlsplit(self.address)
        if url.scheme == "http":
            return http.client.HTTPConnection(url.hostname, url.port, timeout=timeout)
        return http.client.HTTPSConnection(url.hostname, url.port, timeout=timeout, context=self._trust(url, timeout))

    def _trust(self, url, timeout):
        if self._fingerprint is not None and self._authority is None:
            self._authority = _authority_of(url, self._fingerprint, timeout)
        if self._authority is None:
            return ssl.create_default_context()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=self._authority)
        context.check_hostname = not _trusts_only_clusters(context)
        return context


def _trusts_only_clusters(context):
    """The authority that Muster makes for a cluster signs only its nodes. Any other one also signs for strangers."""
    subjects = ["/".join(value for part in one["subject"] for _, value in part) for one in context.get_ca_certs()]
    own = [subject for subject in subjects if re.fullmatch("Muster/[^/]+/Muster cluster", subject)]
    return len(own) == context.cert_store_stats()["x509"]


def _keep_alive(sock):
    """A procedure can take hours, so its time limit does not detect a node that has lost power."""
    if sock.family != socket.AF_UNIX and hasattr(socket, "TCP_KEEPIDLE"):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 15)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 2)


def _read(text, status):
    try:
        answer = json.loads(text)
        if status < 400:
            return answer
        refused = refusal(answer["error"])
    except (ValueError, KeyError, TypeError) as problem:
        raise error("MUSTER_INTERNAL", problem=f"status {status}: {text[:200]!r}") from problem
    raise refused


def _quote(name):
    return urllib.parse.quote(str(name), safe="")


def _authority_of(url, fingerprint, timeout):
    """The server's certificate with this fingerprint. No credentials are sent yet."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with socket.create_connection((url.hostname, url.port or 443), timeout) as plain:
        with context.wrap_socket(plain) as shown:
            for certificate in _chain(shown):
                if hashlib.sha256(certificate).hexdigest() == fingerprint.replace(":", "").lower():
                    return ssl.DER_cert_to_PEM_cert(certificate)
    raise ssl.SSLCertVerificationError("no certificate of the server has the fingerprint")


def _chain(connection):
    """The server's certificate chain. Before Python 3.13, only the inner object exposes it."""
    if hasattr(connection, "get_unverified_chain"):
        return connection.get_unverified_chain()
    inner = connection._sslobj.get_unverified_chain() or []
    return [ssl.PEM_cert_to_DER_cert(certificate.public_bytes()) for certificate in inner]


def find(name, token, fingerprint, authority):
    """A connection to a node that answers, one in the active view if there is one."""
    entry, wanted = _entry(name)
    given = os.environ.get("MUSTER_TOKEN", "").strip() or None
    if entry is None:
        token = token or given or _file("token")
        authority = authority or _named_authority()
        addresses, wanted = _addresses(name)
    else:
        # The credentials of this machine's own cluster are not used: the entry may lead to another one.
        token = token or entry.get("token") or given
        if fingerprint is None and authority is None:
            fingerprint, authority = entry.get("fingerprint") or None, entry.get("authority") or None
        addresses = entry["addresses"]
    refusal = _not_found(name, "this machine is in no cluster that runs")
    waiting = None
    for address in addresses:
        connection = Connection(address, token, fingerprint, authority)
        try:
            cluster = connection.ask("cluster show", timeout=PROBE_TIMEOUT_S)
        except MusterError as problem:
            refusal = problem
            continue
        if wanted is not None and cluster["name"].lower() != wanted.lower():
            raise _not_found(name, f"cluster '{cluster['name']}' answers there")
        if cluster["answeredBy"]["phase"] == "active":
            return connection
        waiting = waiting or connection
    if waiting is None:
        raise refusal
    return waiting


def _entry(name):
    """The connection that the name or MUSTER_CONNECT selects, and the name that the cluster must have; None = any."""
    if _is_address(name):
        return None, None
    entry = find_entry(name) if name else None
    default = os.environ.get("MUSTER_CONNECT")
    if entry is not None or default is None or _is_address(default):
        return entry, None
    entry = find_entry(default)
    if entry is None:
        raise _not_found(default, "there is no connection with this name")
    return entry, name or None


def _is_address(name):
    return name.startswith(("https://", "http://", "unix:", "/"))


def _not_found(name, problem):
    address = f"cluster '{name}'" if name else "this machine"
    advice = "Open it by its address, https://HOST:3343, with a token. Or give it a name: muster connection add --help"
    return error("MUSTER_NOT_REACHABLE", advice, address=address, problem=problem)


def _addresses(name):
    """Where the command line would ask as well, and the name that the cluster must have; None = any."""
    wanted = name or None
    if _is_address(name):
        return ["unix:" + name if name.startswith("/") else name], None
    if "MUSTER_CONNECT" in os.environ:
        return [os.environ["MUSTER_CONNECT"]], wanted
    running = _running()
    if name in running:
        return running[name], None
    if len(running) > 1:
        names = ", ".join(sorted(running))
        raise error("MUSTER_INVALID_ARGUMENT", field="name", problem=f"several clusters run here ({names})")
    if running:
        return next(iter(running.values())), wanted
    if os.getuid() != 0 and os.path.exists(PUBLIC_SOCKET):
        return ["unix:" + PUBLIC_SOCKET], wanted
    return _sockets(os.environ.get("MUSTER_DIRECTORY", DIRECTORY)), wanted


def _running():
    """Clusters that run on this machine alone, for this user."""
    base = os.environ.get("XDG_RUNTIME_DIR")
    root = os.path.join(base, "muster") if base else f"{tempfile.gettempdir()}/muster-{os.getuid()}"
    try:
        names = sorted(os.listdir(root))
        with open("/proc/net/unix", encoding="latin1") as sockets:
            claims = sockets.read()
    except OSError:
        return {}
    directories = {name: os.path.realpath(os.path.join(root, name)) for name in names}
    return {name: _sockets(place) for name, place in directories.items() if _claim(place) in claims}


def _claim(directory):
    """The process that runs a cluster in a directory holds this abstract socket."""
    return f"@muster-directory-{hashlib.sha256(directory.encode()).hexdigest()[:32]}\n"


def _sockets(directory):
    nodes = os.path.join(directory, "nodes")
    names = sorted(os.listdir(nodes)) if os.path.isdir(nodes) else []
    paths = [os.path.join(nodes, name, "api.sock") for name in names]
    return ["unix:" + path for path in paths if os.path.exists(path)]


def _file(name):
    """What this machine keeps as a node; None for who may not read it."""
    try:
        with open(os.path.join(os.environ.get("MUSTER_DIRECTORY", DIRECTORY), name), encoding="utf8") as file:
            return file.read().strip()
    except OSError:
        return None


def _named_authority():
    path = os.environ.get("MUSTER_AUTHORITY")
    if path is None:
        return _file("authority.pem")
    try:
        with open(path, encoding="utf8") as file:
            return file.read()
    except OSError as problem:
        problem = f"{path} cannot be read: {problem.strerror}"
        raise error("MUSTER_INVALID_ARGUMENT", field="MUSTER_AUTHORITY", problem=problem) from None
