"""Base class of all cluster objects; model.py declares their members."""

import collections.abc
import copy

from . import connection as _connection
from .errors import MusterError, error, refusal
from .tables import DIRECT


class _Closed:
    """An assignment to an unknown attribute would change nothing in the cluster, so it is refused."""

    def __setattr__(self, name, value):
        if not name.startswith("_") and not isinstance(getattr(type(self), name, None), property):
            raise AttributeError(f"{type(self).__name__} has no attribute {name} that can be set")
        super().__setattr__(name, value)


class Thing(_Closed):
    """It keeps nothing but its name: whatever is read is asked for at that moment."""

    _asks = ""
    _field = None
    _role_field = None

    def __init__(self, connection, name, cluster=None, role=None):
        self._connection = connection
        self._name = name
        self._cluster = cluster or self
        # The name of its role, if its own is unique only there.
        self._role = role

    @property
    def Cluster(self):
        """The cluster it belongs to."""
        return self._cluster

    def __repr__(self):
        return f"<{type(self).__name__} {self._name or self._connection.address}>"

    def __eq__(self, other):
        is_alike = type(self) is type(other) and self._cluster is other._cluster
        return is_alike and _same(self._name, other._name) and _same(self._role, other._role)

    def __hash__(self):
        return hash((type(self), self._name.lower()))

    def _describe(self):
        answer = self._connection.ask(self._asks, self._name)
        if not isinstance(answer, list):
            return answer
        for one in answer:
            if _same(one["name"], self._name) and (self._role is None or _same(one["role"], self._role)):
                return one
        raise error("MUSTER_INVALID_ARGUMENT", field=self._name, problem="the object no longer exists")

    def _read(self, path, question=None):
        return _at(self._connection.ask(question) if question else self._describe(), path)

    def _one(self, kind, path):
        name = self._read(path)
        return None if name is None else kind(self._connection, name, self._cluster)

    def _bag(self, reads, change):
        return Properties(lambda: self._read(reads), change and (lambda changed: self._change(change, changed)))

    def _change(self, change, value):
        command, field = change
        self._run(command, {field: value})
        if field == "name":
            self._name = value

    def _run(self, command, fields, wait=None):
        # These name a virtual disk, which is unique in its role, and no target.
        is_named = self._field is not None and command not in ("iscsi disk grow", "iscsi disk remove")
        own = {self._field: self._name} if is_named and self._field not in fields else {}
        if self._role_field is not None:
            own[self._role_field] = self._read("role")
        given = {name: _plain(value) for name, value in fields.items() if value is not None}
        return self._connection.run(command, {**own, **given}, wait)

    def _confirm(self, command, fields, timeout):
        """The node waits until the server has applied the change. Returns whether that is still pending."""
        return "unconfirmed" in self._run(command, fields, timeout)

    def _call(self, command, fields, timeout):
        """The node waits, by the rules of the command line. Returns whether it is still pending."""
        try:
            answer = self._run(command, fields, "auto" if timeout is None else timeout)
        except MusterError as refused:
            # Release 0.5.0 refuses "auto" before it changes anything.
            if timeout is not None or not refused.message.startswith("waitMs"):
                raise
            answer = self._run(command, fields, 60)
        problem = answer["effect"]["error"]
        if problem is not None and problem["code"] != "MUSTER_GROUP_PENDING":
            raise refusal(problem)
        return problem is not None


class Root(Thing):
    """The cluster itself: where scripts begin."""

    @classmethod
    def Open(cls, name="", token=None, fingerprint=None, authority=None):
        """Finds a node that answers for a cluster.

        name: of a connection or of this machine's cluster, or an address: https://HOST:PORT, unix:PATH;
            empty = the only one
        token: as `muster user token` showed it; without one, MUSTER_TOKEN
        fingerprint: SHA-256 of the certificate of the cluster's authority
        authority: that certificate itself, as PEM; without one, the file that MUSTER_AUTHORITY names
        """
        return cls(_connection.find(name, token, fingerprint, authority), "")

    def Ask(self, question, about=None):
        """What the objects have no word for: any question of the command line, such as "quorum show"."""
        return self._connection.ask(question, about)

    def Run(self, command, **fields):
        """Any command of the command line: Run("role hold", group="web"). A procedure returns its outcome."""
        answer = self._connection.run(command, {name: _plain(value) for name, value in fields.items()})
        return answer if command in DIRECT else None

    def Changes(self, objects=None, what=None, name=None):
        """Changes of objects as they happen, without an end: for change in cluster.Changes(["role"], ["state"]).

        objects: role, resource, node and others; what: state, owner, properties and others; name: of the object
        """
        joined = [None if one is None else ",".join(one) for one in (objects, what)]
        return self._connection.changes(objects=joined[0], what=joined[1], name=name)


class Collection(collections.abc.Sequence):
    """Objects by name or by place, from 0 on: those that there were when it was first used, until Refresh."""

    def __init__(
        self, owner, kind, lists, reads=None, where=None, is_per_role=False, creates=None, deletes=None, changes=None
    ):
        self._owner = owner
        self._kind = kind
        self._lists = lists
        self._reads = reads
        self._where = where
        self._is_per_role = is_per_role
        self._creates = creates
        self._deletes = deletes
        self._changes = changes
        self._names = None

    @property
    def Count(self):
        """How many there are."""
        return len(self)

    def Item(self, which):
        """The same as [which]: a name, or a place from 0 on."""
        return self[which]

    def Refresh(self):
        """Reads again who is in it."""
        self._names = None

    def CreateItem(self, *values, **fields):
        """Creates and returns an object; the collection defines the arguments."""
        command, names = self._creates or self._cannot("CreateItem", "create nothing in it")
        if len(values) > len(names):
            raise error("MUSTER_INVALID_ARGUMENT", field="CreateItem", problem=f"it takes {', '.join(names)}")
        self._owner._run(command, {**dict(zip(names, values)), **fields})
        self.Refresh()
        return self[(values or [fields.get(names[0])])[0]]

    def DeleteItem(self, which):
        """Deletes an object."""
        getattr(self[which], self._deletes or self._cannot("DeleteItem", "delete nothing in it"))()
        self.Refresh()

    def AddItem(self, item):
        """Puts one at the end, at once."""
        self.InsertItem(item, len(self))

    def InsertItem(self, item, place):
        """Puts one at a place, from 0 on, at once."""
        names = self._without(item)
        names.insert(place, _plain(item))
        self._set(names)

    def RemoveItem(self, item):
        """Takes one out of it, at once."""
        self._set(self._without(item))

    def __len__(self):
        return len(self._read())

    def __getitem__(self, which):
        if isinstance(which, slice):
            return [self._make(name) for name in self._read()[which]]
        if isinstance(which, int):
            return self._make(self._read()[which])
        # Let the cluster report an unknown name: its error suggests a similar one.
        if self._reads is None and self._where is None:
            return self._make(which)
        for name in self._read():
            if _same(name, which):
                return self._make(name)
        known = ", ".join(self._read())
        problem = f"it is not one of {known}" if known else "there is none here"
        raise error("MUSTER_INVALID_ARGUMENT", field=which, problem=problem)

    def __contains__(self, item):
        return any(_same(name, _plain(item)) for name in self._read())

    def __repr__(self):
        return f"<{self._kind.__name__}: {', '.join(self._read())}>"

    def _make(self, name):
        role = self._owner._name if self._is_per_role else None
        return self._kind(self._owner._connection, name, self._owner._cluster, role)

    def _read(self):
        if self._names is None:
            self._names = self._ask()
        return self._names

    def _ask(self):
        named = None if self._reads is None else self._owner._read(self._reads)
        if named is not None:
            return named
        every = self._owner._connection.ask(self._lists)
        own = self._owner._name
        return [one["name"] for one in every if self._where is None or _same(one[self._where], own)]

    def _without(self, item):
        self.Refresh()
        return [name for name in self._read() if not _same(name, _plain(item))]

    def _set(self, names):
        self._owner._change(self._changes or self._cannot("AddItem", "change who is in it"), names)
        self.Refresh()

    def _cannot(self, method, what):
        raise error("MUSTER_INVALID_ARGUMENT", field=method, problem=f"scripts can {what}")


class Properties(_Closed, dict):
    """Properties as they were when they were read. SaveChanges writes those that were set since, all or none."""

    def __init__(self, read, write):
        super().__init__()
        self._source = read
        self._write = write
        self._before = {}
        self.Refresh()

    @property
    def Modified(self):
        """Whether something was set that is not saved."""
        return bool(self._changed())

    def Refresh(self):
        """Reads them again; what was not saved is forgotten."""
        self._before = self._source()
        self.clear()
        self.update(copy.deepcopy(self._before))

    def SaveChanges(self):
        """Raises an error that names the property that the cluster refuses; then none was changed."""
        for name in self._before.keys() - self.keys():
            problem = "a property cannot be deleted: set it to its default"
            raise error("MUSTER_INVALID_ARGUMENT", field=name, problem=problem)
        if not self.Modified:
            return
        if self._write is None:
            problem = "these properties cannot be changed"
            raise error("MUSTER_INVALID_ARGUMENT", field="SaveChanges", problem=problem)
        self._write(self._changed())
        self.Refresh()

    def _changed(self):
        missing = object()
        return {name: value for name, value in self.items() if self._before.get(name, missing) != value}


def _at(answer, path):
    for name in path.split(".") if path else ():
        answer = None if answer is None else answer.get(name)
    return answer


def _plain(value):
    """The name of an object; all else as it is."""
    return value._name if isinstance(value, Thing) else value


def _same(left, right):
    """Names are compared as the cluster does."""
    return str(left).lower() == str(right).lower()
