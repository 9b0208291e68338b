"""examples/shop, from a copy outside the checkout; and its checker with wrong data."""
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

SHOP = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", Path(__file__).resolve().parents[2] / "examples"), "shop")
PROGRAMS = Path(os.environ["PESSOA_BIN"]).parent


@pytest.fixture
def home(monkeypatch):
    with tempfile.TemporaryDirectory(prefix="pessoa-example-") as directory:
        home = Path(directory)
        home.chmod(0o711)  # for PostgreSQL's user
        shutil.copytree(SHOP, home / "shop")
        subprocess.run(["chmod", "-R", "u+w", home / "shop"], check=True)  # a release's files may be read-only
        monkeypatch.syspath_prepend(home / "shop")
        for name, value in {"HOME": home, "TMPDIR": home, "PATH": f"{PROGRAMS}:{os.environ['PATH']}"}.items():
            monkeypatch.setenv(name, str(value))
        yield home


def check_that_wrong_data_is_found(root, variables):
    from checker import await_exact_results, differences, spelt_as, why_not_evicted
    from clusters import Site
    from postgres import Psql, find_programs
    from programs import Failure

    site = Site(root / "main", variables["PESSOA_BOOTSTRAP"], "", list(root.glob("main/node-?")))
    database = Psql(find_programs(), variables)
    pipeline = SimpleNamespace(site=site, database=database, outbox=root / "outbox", check_running=lambda: None)
    right, wrong = (spelt_as(database, "orders", [f'{{"amount": "{amount}"}}']) for amount in ("12.34", "12.341"))
    assert right != wrong
    database.sql("reporting", """
        INSERT INTO sales SELECT * FROM sales LIMIT 1;
        UPDATE revenue SET total = total + 0.01 WHERE (land, day) = (SELECT land, day FROM revenue LIMIT 1);
        UPDATE payments SET at = at + interval '1 microsecond' WHERE id = 1;
        UPDATE customers SET name = 'Joao' WHERE id = (SELECT min(id) FROM customers WHERE name = 'João');
        DELETE FROM orders WHERE id = (SELECT min(id) FROM orders);""")
    lost, wrong = list(pipeline.outbox.glob("*.txt"))[:2]
    lost.unlink()
    wrong.write_text("Olá")
    with site.admin() as admin:
        admin.delete_records(("mails", 0), 1)
    assert sorted(line.split(", such as")[0] for line in differences(pipeline)) == [
        *(f"table {table} of the second database: 1 {word}" for table, word in [
            ("customers", "missing"), ("customers", "surplus"), ("orders", "missing"), ("payments", "missing"), ("payments", "surplus"),
            ("revenue", "missing"), ("revenue", "surplus"), ("sales", "surplus")]),
        "the outbox: 1 surplus", "the outbox: 2 missing", "topic mails in main: 1 missing"]
    with pytest.raises(Failure, match="João"):
        await_exact_results(pipeline, patience=0)

    assert why_not_evicted(site, "sales") == ""
    assert "has evicted no records" in why_not_evicted(site, "revenue")
    with site.admin() as admin:
        kept = root / "kept/topics" / f"{admin.describe_topic('sales').topic.id}-0"
    kept.mkdir(parents=True)
    (kept / f"{0:020}.log").touch()
    site.disks.append(root / "kept")
    assert "is still there" in why_not_evicted(site, "sales")


def test_results_are_exact_and_wrong_ones_are_found(home):
    with subprocess.Popen([sys.executable, home / "shop/run.py", "--stay", "--lake"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, encoding="utf-8", cwd="/") as shop:
        printed = ""
        while (line := shop.stdout.readline()) and not line.startswith("export "):
            printed += line
        assert "all results are exact" in printed, printed
        assert "the revenue of {" in printed and "shop: reminding " in printed, printed
        assert printed.count(": ok, ") == 5, printed
        (root,) = home.glob("pessoa-shop-*")
        for audit in root.glob("*/node-?/audit.log"):
            assert [line for line in audit.read_text().splitlines() if '"denied"' in line] == []
        check_that_wrong_data_is_found(root, dict(word.split("=", 1) for word in shlex.split(line)[1:]))
        children = Path(f"/proc/{shop.pid}/task/{shop.pid}/children").read_text().split()
    assert shop.returncode == 0
    assert len(children) >= 9  # PostgreSQL, four nodes, the mailer, the mirror, the lake and the pipeline; a release may split that
    assert not [child for child in children if Path("/proc", child).exists()]
    assert [path.name for path in home.iterdir()] == ["shop"]


def test_names_what_is_missing(home):
    done = subprocess.run([sys.executable, "-S", home / "shop/run.py"], env={"PATH": str(home)}, capture_output=True, text=True,
                          check=False, timeout=60)
    assert done.returncode == 2
    assert "the command pessoa is not on the PATH" in done.stderr and "lacks the Python package pessoa" in done.stderr
