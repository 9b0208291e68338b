"""Where the address and the login come from."""
import pickle
import socket
import threading

import pytest

import pessoa


def test_each_way_to_log_in(world, monkeypatch):
    node = world.node()
    world.ok("topic", "create", "orders")
    world.ok("topic", "create", "payroll")
    settings_file = world.user("app", "--produce", "orders")
    password = {"security.protocol": "sasl_ssl", "sasl.username": "app", "sasl.password": "password-of-app",
                "ssl.ca.location": world.authority()}

    def role(*address, **login):
        with pessoa.connect(*address, **login) as cluster:
            producer = cluster.producer()
            producer.send("orders").result()
            try:
                producer.send("payroll").result()
                return "administrator"
            except pessoa.Error as error:
                assert error.code == "topic_denied"
                return "app"

    with pytest.raises(pessoa.Error, match="TLS"):
        pessoa.connect(node.rpc)
    with pytest.raises(pessoa.Error, match="denied"):
        pessoa.connect(node.rpc, settings={**password, "sasl.password": "wrong"})
    assert role(settings_file=settings_file) == "app"
    assert role([node.rpc], settings=password) == "app"
    assert role(node.rpc, secret_file=world.path("secret")) == "administrator"
    with monkeypatch.context() as patch:
        patch.setenv("PESSOA_CLIENT_SETTINGS", settings_file)
        assert role() == "app"
    monkeypatch.setenv("PESSOA_BOOTSTRAP", node.rpc)
    monkeypatch.setenv("PESSOA_SECRET_FILE", world.path("secret"))
    assert role() == "administrator"
    assert role(settings=password) == "app"


def test_an_error_has_a_reason_which_survives_pickling():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(pessoa.Error) as raised:
            pessoa.connect(f"127.0.0.1:{closed.getsockname()[1]}")
    assert (raised.value.code, raised.value.reason) == ("disconnected", "connection_refused")
    assert pickle.loads(pickle.dumps(raised.value)).reason == "connection_refused"


def test_a_failed_handshake_has_its_reason(world):
    node = world.node()
    foreign = world.save("foreign", world.ok("security", "secret").out)
    with pytest.raises(pessoa.Error) as refused:
        pessoa.connect(node.rpc, secret_file=foreign)
    assert (refused.value.code, refused.value.reason) == ("denied", "tls_refused")

    def answer_in_plain_text():
        connection, _ = plain.accept()
        with connection:
            connection.recv(1 << 16)
            connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

    with socket.create_server(("127.0.0.1", 0)) as plain:
        threading.Thread(target=answer_in_plain_text, daemon=True).start()
        with pytest.raises(pessoa.Error) as unencrypted:
            pessoa.connect(f"127.0.0.1:{plain.getsockname()[1]}", secret_file=foreign)
    assert (unencrypted.value.code, unencrypted.value.reason) == ("denied", "tls_not_offered")


@pytest.mark.parametrize("content, complaint", [
    (None, "cannot open"), (b"# nothing\n", "has no settings"), ("client.id=café".encode("cp1252"), "line 1 is not UTF-8"),
    ("CLIENT.ID=a\r\nacks=some".encode("utf-16"), "line 2: .*acks"), pytest.param(bytes(17 << 20), "more than 16 ?MiB", id="large"),
    (b"client.id=a\r\nHunter2\r\n", "line 2 is not KEY=VALUE"), (b"sasl.usernam=a\n", "sasl.username")])
def test_a_bad_settings_file_is_explained(tmp_path, content, complaint):
    if content is not None:
        (tmp_path / "app.conf").write_bytes(content)
    with pytest.raises(pessoa.Error, match=complaint) as raised:
        pessoa.connect("127.0.0.1:0", settings_file=tmp_path / "app.conf")
    assert raised.value.code == "invalid_config" and "Hunter2" not in str(raised.value)


def test_an_address_without_a_node_is_named():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(pessoa.Error, match=address) as raised:
            pessoa.connect(address)
    assert raised.value.code == "disconnected"
