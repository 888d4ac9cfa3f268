"""What goes wrong, as an exception."""

import re

from .tables import ERRORS


class MusterError(Exception):
    """A refusal of the cluster, or why no node answered. Nothing was changed, except with MUSTER_TIMEOUT.

    code: does not change between releases: MUSTER_GROUP_NOT_FOUND
    message: what happened, as a sentence
    next: what to do about it, with a command to paste
    field: the input that is wrong; None = none is
    """

    def __init__(self, code, message, next, field=None):
        super().__init__(f"{message} {next}")
        self.code = code
        self.message = message
        self.next = next
        self.field = field


def error(code, next=None, **details):
    """One that the client makes itself, in the words of the catalogue."""
    message, usual = ERRORS[code]
    return MusterError(code, _fill(message, details), next or _fill(usual, details), details.get("field"))


def refusal(body):
    """An error as the API sends it."""
    return MusterError(body["code"], body["message"], body["next"], body.get("field"))


def _fill(text, details):
    return re.sub(r"\{(\w+)\}", lambda found: str(details.get(found[1], found[0])), text)
