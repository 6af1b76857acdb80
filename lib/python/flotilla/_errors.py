"""The exceptions of the package. They do not need the native library."""
from typing import Any


class Error(Exception):
    """An error of the database. `code` is a name from error.hpp, such as "no_leader" or "outcome_unknown".

    A command raises it to fail with a message, and with the code "command_failed", "invalid_argument" or "not_found".
    A remote client sets `name` and `data` for a typed error, and `status` for each error that came over HTTP.
    """

    __module__ = "flotilla"

    name: str | None = None
    data: Any = None
    status: int | None = None

    def __init__(self, message: object, code: str = "command_failed") -> None:
        super().__init__(message)
        self.code = code


class Denied(Error):
    """The token is missing, unknown or revoked (`status` is 401), or it lacks a right (403)."""

    __module__ = "flotilla.remote"


class Unavailable(Error):
    """No member has served the call in time, and it had no effect. The message has the reason for each member."""

    __module__ = "flotilla.remote"


class Conflict(Error):
    """A transaction has had no effect, because what it read kept changing. The message names the row or range."""

    __module__ = "flotilla.remote"


class OutcomeUnknown(Error):
    """The write may have taken effect, or may still do so. To find out, repeat it with this `request_id`."""

    __module__ = "flotilla.remote"

    def __init__(self, message: object, request_id: str = "") -> None:
        super().__init__(message, "outcome_unknown")
        self.request_id = request_id
