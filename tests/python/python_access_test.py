"""Users, access rules and quotas. The command is the witness of what the cluster has stored."""
import pytest

import pessoa
from pessoa import Rule
from pessoa.types import Quota, User


@pytest.fixture
def admin(world):
    with pessoa.connect(world.node().rpc, secret_file=world.path("secret")) as cluster:
        yield cluster.admin()


def log_in(world, admin, password, mechanism="SCRAM-SHA-256"):
    return pessoa.connect(world.nodes[0].rpc, settings={"security.protocol": "sasl_ssl", "ssl.ca.pem": admin.certificate_authority(),
                                                        "sasl.mechanism": mechanism, "sasl.username": "app", "sasl.password": password})


def test_a_user_logs_in_and_may_do_what_its_rules_allow(world, admin):
    for topic in ("payments", "orders"):
        admin.create_topic(topic, 1)
    admin.create_user("app", "pä ss,=", rules=[Rule("app", "write", "topic", "pay*")])
    admin.create_user("CN=shop", None, admin=True)
    assert admin.list_users() == [User("CN=shop", True, []), User("app", False, ["SCRAM-SHA-256", "SCRAM-SHA-512"])]
    with log_in(world, admin, "pä ss,=") as cluster:
        cluster.producer().send("payments").result()
        with pytest.raises(pessoa.Error, match="topic_denied"):
            cluster.producer().send("orders").result()
        with pytest.raises(pessoa.Error, match="denied"):
            cluster.admin().alter_user("app", admin=True)
    admin.alter_user("app", password="second")
    admin.alter_user("app", admin=True)
    with pytest.raises(pessoa.Error, match="denied"):
        log_in(world, admin, "pä ss,=")
    with log_in(world, admin, "second", "SCRAM-SHA-512") as cluster:
        cluster.producer().send("orders").result()


def test_a_deleted_user_leaves_only_its_denials(admin):
    denial = Rule("app", "all", "topic", "payroll", deny=True)
    admin.create_user("app", "secret", rules=[denial, Rule("app", "read", "topic", "*")])
    admin.delete_user("app")
    assert (admin.list_users(), admin.list_rules()) == ([], [denial])
    for call in (admin.delete_user, admin.alter_user):
        with pytest.raises(pessoa.Error, match="not_found"):
            call("app")


def test_rules_are_the_ones_that_the_command_makes(world, admin):
    admin.create_user("app", "secret")
    world.ok("acl", "add", "app", "read", "--topic", "pay*", "--group", "*")
    world.ok("acl", "add", "app", "describe-configs", "--cluster")
    world.ok("acl", "add", "*", "all", "--topic", "payroll", "--deny", "--host", "10.0.0.0/8")
    rules = {Rule("app", "read", "topic", "pay*"), Rule("app", "read", "group", "*"), Rule("app", "describe-configs", "cluster"),
             Rule("*", "all", "topic", "payroll", deny=True, host="10.0.0.0/8")}
    listed = world.ok("acl", "list").out
    assert set(admin.list_rules()) == rules
    with pytest.raises(pessoa.Error, match="not_found.*'other'"):
        admin.remove_rules([*rules, Rule("app", "read", "topic", "other")])
    admin.remove_rules(rules)
    assert admin.list_rules() == []
    admin.add_rules(rules)
    assert world.ok("acl", "list").out == listed
    assert admin.check_access("app", "read", "topic", "payroll", host="127.0.0.1")
    verdict = admin.check_access("app", "read", "topic", "payroll", host="10.1.2.3")
    assert not verdict and "deny User:*" in verdict.reason


def test_a_name_may_end_in_an_asterisk(admin):
    admin.create_user("app", "secret", rules=[rule := Rule("app", "read", "group", "five*", literal=True)])
    assert admin.list_rules() == [rule]
    assert admin.check_access("app", "read", "group", "five*") and not admin.check_access("app", "read", "group", "fives")


def test_quotas_are_the_ones_that_the_command_makes(world, admin):
    admin.create_user("app", "secret")
    world.ok("quota", "set", "--user", "app", "--produce", "10MiB", "--consume", "2000")
    world.ok("quota", "set", "--client-id", "*", "--mutations", "2.5")
    listed = world.ok("quota", "list").out
    default = Quota(None, "*", "controller_mutation_rate", 2.5)
    assert set(admin.list_quotas()) == {Quota("app", None, "producer_byte_rate", 10 << 20), Quota("app", None, "consumer_byte_rate", 2000),
                                        default}
    with pytest.raises(pessoa.Error, match="not_found"):
        admin.remove_quota("producer_byte_rate", client_id="*")
    admin.remove_quota(user="app")
    assert admin.list_quotas() == [default]
    admin.remove_quota("controller_mutation_rate", client_id="*")
    admin.set_quota("producer_byte_rate", "10MiB/s", user="app")
    admin.set_quota("consumer_byte_rate", 2000, user="app")
    admin.set_quota("controller_mutation_rate", "2.5", client_id="*")
    assert world.ok("quota", "list").out == listed


def test_mistakes_are_explained_and_change_nothing(admin):
    for call, complaint in (
            (lambda: admin.create_user("app", ""), "must not be empty"),
            (lambda: admin.create_user("app", "secret", rules=[Rule("app", "read", "topic")]), "resource's name"),
            (lambda: admin.add_rules([Rule("app", "produce", "topic", "orders")]), "no operation 'produce'\n.*all, read, write"),
            (lambda: admin.add_rules([Rule("app", "read", "queue", "orders")]), "topic, group, cluster, transactional-id"),
            (lambda: admin.set_quota("produce", 1, user="app"), "producer_byte_rate"),
            (lambda: admin.set_quota("producer_byte_rate", "fast", user="app"), "'fast' is not a size"),
            (lambda: admin.set_quota("producer_byte_rate", 0, user="app"), "above 0"),
            (lambda: admin.set_quota("producer_byte_rate", float("nan"), user="app"), "between"),
            (lambda: admin.set_quota("producer_byte_rate", 1, user=""), "needs the name"),
            (admin.remove_quota, "needs the name")):
        with pytest.raises(pessoa.Error, match=complaint):
            call()
    assert (admin.list_users(), admin.list_rules(), admin.list_quotas()) == ([], [], [])


def test_each_node_lists_a_change_that_it_has_answered(bootstrap, name):
    for address in bootstrap.split(","):
        with pessoa.connect(address) as cluster:
            for rate in range(1000, 1005):
                cluster.admin().set_quota("producer_byte_rate", rate, client_id=name)
                assert Quota(None, name, "producer_byte_rate", rate) in cluster.admin().list_quotas()
            cluster.admin().remove_quota(client_id=name)
