"""A client for `fathom serve`."""

import json
import ssl
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Mapping
from http import HTTPStatus
from pathlib import Path
from typing import Any

from . import _data
from ._command import FathomError, InputError, Json, StrPath, warn
from ._data import Data
from ._job import plain

# So many events stay below the size limit of a request, even with long ids.
EVENTS_AT_ONCE = 500


class Client:
    """A client for the HTTP API of `fathom serve`.

    `model` and `version` choose among those that the server has. `credentials` is a directory with tls.crt, tls.key and ca.crt,
    for a server with mutual TLS. `timeout` is in seconds.
    """

    def __init__(
        self,
        url: str = "http://localhost:8080",
        *,
        model: str | None = None,
        version: str | int | None = None,
        credentials: StrPath | None = None,
        timeout: float = 30,
    ) -> None:
        schemes = ("https://",) if credentials else ("http://", "https://")
        if not url.startswith(schemes):
            raise InputError(f"the URL {url!r} must begin with {' or '.join(schemes)}")
        self._url, self._timeout = url.rstrip("/"), timeout
        self._query = urllib.parse.urlencode({key: value for key, value in [("model", model), ("version", version)] if value is not None})
        self._tls = None
        if credentials:
            self._tls = ssl.create_default_context(cafile=Path(credentials, "ca.crt"))
            self._tls.load_cert_chain(Path(credentials, "tls.crt"), Path(credentials, "tls.key"))

    def predict(self, records: Data, context: Mapping[str, Any] | None = None) -> list[Any]:
        """Return a prediction for each record of a list or a table. `context` has the columns that all of them share."""
        if not isinstance(records, list):
            records = _data.to_arrow(records).to_pylist()
        body = {"records": records} if context is None else {"context": dict(context), "candidates": records}
        return list(self._post("predict", body)["predictions"])

    def recommend(self, context: Any = None, k: int = 10, **options: Any) -> list[Json]:
        """Return the best items for one user, each with item and score.

        `context` has the user's columns, or is the id for the model of an event log. The options are the other members of
        the request, such as events, exclude, filter, boost, limit, offset and rank, or item for similar items.
        """
        user: Json = {"context": dict(context)} if hasattr(context, "keys") else {"user": context}
        return list(self._post("recommend", {**user, "k": k, **options})["items"])

    def send_events(self, events: Data, *, durable: bool = True) -> int:
        """Tell a server with --events what users have done, and return how many events it has taken.

        Each event of the list or the table has user and item, and may have action, time and request. The call returns once
        the events are in the server's folder. With `durable=False` it returns sooner, and a crash of the server can lose them.
        """
        if not isinstance(events, list):
            events = _data.to_arrow(events).to_pylist()
        taken = 0
        for first in range(0, len(events), EVENTS_AT_ONCE):
            answer = self._post("events", {"events": events[first : first + EVENTS_AT_ONCE], "durable": durable})
            taken += answer["taken"]
        return taken

    def _post(self, route: str, body: Json) -> Any:
        text = json.dumps(body, default=plain).encode()
        request = urllib.request.Request(f"{self._url}/v1/{route}?{self._query}", text, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=self._timeout, context=self._tls) as response:
                answer = json.load(response)
                warning = answer.get("warning") or response.headers.get("Fathom-Warning")
        except urllib.error.HTTPError as error:
            with error:
                told = json.load(error).get("error") if error.headers.get_content_type() == "application/json" else None
            raise (InputError if error.code == HTTPStatus.BAD_REQUEST else FathomError)(told or str(error), error.code) from None
        except OSError as error:
            raise FathomError(f"{self._url} does not answer: {error}") from error
        if warning:
            warn(warning)
        return answer
