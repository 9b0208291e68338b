"""Turns arguments, the environment and settings files into the client's settings."""
from __future__ import annotations

import os
from collections.abc import Iterable, Sequence

from . import _native
from .types import Settings

FilePath = str | os.PathLike[str]

_DEFAULTS = {"bootstrap.servers": "127.0.0.1:18880"}
_LOGIN_PREFIXES = ("security.", "sasl.", "ssl.", "cluster.secret")


def as_text(settings: Settings | None, named: dict[str, str | None] | None = None) -> dict[str, str]:
    """`named` has the settings that were given as arguments of their own; None leaves one out."""
    out = {}
    for key, value in (settings or {}).items():
        if not isinstance(key, str) or not isinstance(value, (str, int)):
            raise TypeError(f"setting {key!r}: a name is a str, and a value is a str, an int or a bool, not {type(value).__name__}")
        out[key] = str(value).lower() if isinstance(value, bool) else str(value)
    return out | {key: value for key, value in (named or {}).items() if value is not None}


def as_topics(topics: str | Iterable[str]) -> list[str]:
    names = [topics] if isinstance(topics, str) else list(topics)
    if not all(isinstance(name, str) for name in names):
        raise TypeError("topics are a list of str, such as ['jobs']")
    return names


def _from_environment(names: dict[str, str]) -> dict[str, str]:
    return {key: os.environ[name] for key, name in names.items() if os.environ.get(name)}


def for_connection(bootstrap: str | Sequence[str] | None, settings: Settings | None, settings_file: FilePath | None,
                   secret_file: FilePath | None) -> dict[str, str]:
    """Arguments win over the environment, and that over the file. A login in the arguments replaces the environment's."""
    given = as_text(settings, {"bootstrap.servers": bootstrap if bootstrap is None or isinstance(bootstrap, str) else ",".join(bootstrap),
                               "cluster.secret.file": None if secret_file is None else os.fspath(secret_file)})
    environment = _from_environment({"bootstrap.servers": "PESSOA_BOOTSTRAP"})
    if settings_file is None and not any(key.startswith(_LOGIN_PREFIXES) for key in given):
        environment |= _from_environment({"cluster.secret.file": "PESSOA_SECRET_FILE", "cluster.secret": "PESSOA_SECRET"})
        settings_file = os.environ.get("PESSOA_CLIENT_SETTINGS") or None
    return _DEFAULTS | ({} if settings_file is None else _native.read_settings(os.fspath(settings_file))) | environment | given
