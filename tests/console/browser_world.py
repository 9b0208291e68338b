"""One node, its console and a browser."""
from browser import Browser
from console_world import ConsoleWorld


class BrowserWorld(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.browser = Browser(self, self.api.url)
