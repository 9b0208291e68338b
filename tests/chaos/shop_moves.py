"""The ways in which the shop moves to another cluster, by the steps of the manual. Its first database takes orders all the time."""
from __future__ import annotations

import json

from cluster import Cluster, Trouble, loopback_places
from disks import expect
from programs import Failure
from shop_parts import CAPTURED, QUERIES, RESULTS
from shop_world import Shop, site_of
from users import create_user, login_file

USERS = ("capture", *QUERIES, "mailer", "reporting")


def go_on(shop: Shop) -> None:
    shop.pipeline.start_capture()
    shop.pipeline.start_results()
    shop.await_progress()
    shop.idle(3)
    shop.check()


def lose_cluster(shop: Shop) -> None:
    shop.cluster.crash()
    shop.pipeline.kill()


def promote(shop: Shop) -> None:
    shop.say("the mirror is promoted")
    shop.stop_workers("capture", *QUERIES, "reporting")
    shop.wait(lambda: json.loads(shop.insist("queue", "describe", "mailer", "--output", "json"))["lag"] == 0, "the queue is drained")
    shop.stop_workers("mailer")
    site_of(shop.standby).run("mirror", "promote", *shop.pipeline.mirror_source())
    lose_cluster(shop)
    shop.move_to(shop.standby)
    for user in USERS:
        create_user(shop.pipeline.site, user)
    shop.insist("queue", "create", "mailer", "--from", "mails")
    shop.pipeline.site.run("queue", "seek", "mailer", "--to", "end")
    go_on(shop)


def restore(shop: Shop, name: str, logins: Cluster) -> None:
    """Into a new cluster with another secret. The users keep the passwords that they had in `logins`."""
    shop.move_to(shop.start_named_cluster(f"restored-{name}", loopback_places(3)))
    site = shop.pipeline.site
    site.run("restore", shop.root / name, "--access")
    (site.directory / "authority.pem").write_text(site.run("security", "authority"))
    for user in USERS:
        login_file(site, user).write_text(login_file(site_of(logins), user).read_text().replace(logins.root, shop.cluster.root))


def restore_last_backup(shop: Shop) -> None:
    """Both databases are where the backup has left them, so nothing needs mending. The queries and the mailer run during the backup."""
    shop.say("a backup is made, and restored into a new cluster")
    shop.stop_workers("reporting", "capture")
    shop.pipeline.site.run("backup", shop.root / "last")
    lose_cluster(shop)
    restore(shop, "last", shop.cluster)
    go_on(shop)


def compute_again(shop: Shop) -> None:
    """The cluster lacks changes that the capture has confirmed, so it must refuse to go on.

    Everything starts over, since the second database can be ahead too. The mailer then gets all jobs again.
    """
    pipeline, site = shop.pipeline, shop.pipeline.site
    try:
        pipeline.connect("run", "capture", "-e")
    except Failure as refusal:
        expect("pessoa connect snapshot" in str(refusal), f"the capture names no remedy: {refusal}")
    else:
        raise Trouble("the capture goes on, although changes are lost")
    pipeline.connect("reset", "capture", "shop", "--yes")
    for query in QUERIES:
        site.run("streams", "reset", f"sql-{query}", "--yes")
    for sink in ("copies", "results"):
        pipeline.connect("reset", "reporting", sink, "--yes")
    shop.database.sql("reporting", "TRUNCATE customers, orders, payments, sales, revenue, takings, unpaid")
    for topic in (*CAPTURED, *RESULTS):
        site.run("topic", "delete", topic, "--yes")
    pipeline.create_topics(CAPTURED + RESULTS)
    site.run("schema", "require", "sales")
    site.run("queue", "create", "mailer", "--from", "mails")
    pipeline.connect("run", "capture", "-e")
    go_on(shop)


def restore_older_backup(shop: Shop, logins: Cluster) -> None:
    shop.say("the cluster is lost, and an older backup is restored")
    lose_cluster(shop)
    restore(shop, "older", logins)
    shop.pipeline.site.run("queue", "delete", "mailer", "--yes")
    compute_again(shop)


def promote_by_force(shop: Shop) -> None:
    shop.say("a new mirror falls behind, its source is lost, and it is promoted by force")
    standby = shop.start_named_cluster("last-standby", loopback_places(1))
    site = site_of(standby)
    shop.pipeline.site.run("user", "delete", "mirror-source")
    shop.pipeline.set_up_mirror(site)
    shop.pipeline.start_mirror(site)
    shop.check(standby)
    shop.idle(2)
    shop.pipeline.workers["mirror"].stop()
    shop.idle(12)  # until the capture has confirmed later changes
    lose_cluster(shop)
    site.run("mirror", "promote", "--force")
    shop.move_to(standby)
    for user in USERS:
        create_user(site, user)
    compute_again(shop)
