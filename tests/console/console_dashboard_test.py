"""The Grafana dashboard asks only for what a node serves."""
import json
import re
import unittest
import urllib.request

from console_world import ROOT, ConsoleWorld
from mirrored_topics import MirroredTopic
from world import PATIENCE


class Dashboard(ConsoleWorld):
    def test_every_metric_and_label_of_the_dashboard_exists(self):
        node = self.start(None, "--peer-listen", "127.0.0.1:0", "--bucket", self.path("bucket"))
        self.ok("produce", "orders", "--create", stdin=b"a\n")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.ok("queue", "create", "mail", "--from", "orders")
        MirroredTopic(self, node, "copy").report()
        with urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE) as page:
            served = {name: set(re.findall(r'(\w+)="', labels)) | {"instance"}
                      for name, labels in re.findall(r"^(pessoa_\w+)(\S*) ", page.read().decode(), re.M)}
        text = (ROOT / "deploy/grafana/pessoa.json").read_text()
        self.assertEqual(set(re.findall(r"\bpessoa_\w+", text)) - set(served), set())
        targets = [target for panel in json.loads(text)["panels"] for target in panel.get("targets", [])]
        self.assertGreater(len(targets), 20)
        for target in targets:
            metric = re.search(r"pessoa_\w+", target["expr"])[0]
            used = re.findall(r"{{(\w+)}}", target["legendFormat"])
            used += re.findall(r"\w+", " ".join(re.findall(r"by \((.*?)\)", target["expr"])))
            self.assertLessEqual(set(used), served[metric], target)


if __name__ == "__main__":
    unittest.main()
