"""Each program logs in as a user of its own, with only the rights that it needs."""
from __future__ import annotations

import secrets
from pathlib import Path

import pessoa
from pessoa.types import Operation, Resource

from clusters import Site

SCHEMAS = "__pessoa_schemas"

Right = tuple[Operation, Resource, str]  # the text is a name or a prefix


def may(operation: Operation, *topics: str) -> list[Right]:
    return [(operation, "topic", topic) for topic in topics]


def own(prefix: str) -> list[Right]:
    """A connector or query keeps its progress under names that begin with its own."""
    return [("all", "topic", f"{prefix}*"), ("all", "group", f"{prefix}*"), ("all", "transactional-id", f"{prefix}*")]


RIGHTS: dict[str, list[Right]] = {
    "capture": own("connect.shop") + may("write", "shop.*") + may("read", "shop.*"),  # a new snapshot reads them to find deleted rows
    "sales": own("sql-sales") + may("read", "shop.payments", "shop.customers", SCHEMAS) + may("write", "sales"),
    "revenue": own("sql-revenue") + may("read", "sales", SCHEMAS) + may("write", "revenue"),
    "unpaid": own("sql-unpaid") + may("read", "shop.orders", "shop.customers") + may("write", "unpaid"),
    "mails": own("sql-mails") + may("read", "sales", SCHEMAS) + may("write", "mails"),
    "mailer": [("read", "group", "mailer"), *may("read", "mails")],
    "reporting": (own("connect.copies") + own("connect.results")
                  + may("read", "shop.*", "connect.shop", "sales", "revenue", "unpaid", SCHEMAS)),
    "mirror-source": [("describe", "cluster", ""), ("describe", "group", "*"), *may("read", "*"), *may("describe-configs", "*")],
    "mirror": [("alter", "cluster", ""), ("read", "group", "*"), ("delete", "group", "__mirror*"), *may("all", "*")],
}


def login_file(site: Site, user: str) -> Path:
    return site.directory / f"{user}.conf"


def write_login(site: Site, user: str, password: str) -> None:
    login_file(site, user).write_text(f"security.protocol=SASL_SSL\nssl.ca.location={site.directory / 'authority.pem'}\n"
                                      f"sasl.mechanism=SCRAM-SHA-256\nsasl.username={user}\nsasl.password={password}\n")


def create_user(site: Site, user: str) -> None:
    password = secrets.token_hex()
    with site.admin() as admin:
        admin.create_user(user, password, rules=[pessoa.Rule(user, *right) for right in RIGHTS[user]])
        (site.directory / "authority.pem").write_text(admin.certificate_authority())
    write_login(site, user, password)
