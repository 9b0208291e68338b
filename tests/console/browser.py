"""Headless Chromium, with the verbs of a user. It resolves no names, so it reaches only loopback."""
import time

from selenium import webdriver
from selenium.common.exceptions import ElementClickInterceptedException, StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from world import PATIENCE


class Browser:
    def __init__(self, world, url="", *flags):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        # The sandbox refuses to run as root, as tests in a container do.
        for flag in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
                     "--disable-component-update", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                     "--hide-scrollbars", "--user-data-dir=" + world.path("browser"), *flags):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        # Chromium puts a socket below TMPDIR, whose path must be short.
        env = {name: value for name, value in world.env.items() if name != "TMPDIR" or len(value) < 60}
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver", env=env), options=options)
        self.url = url
        world.addCleanup(self.driver.quit)
        world.addCleanup(lambda: world.assertEqual(self.errors(), []))
        self.resize(1360, 860)

    def errors(self):
        """Script errors and policy violations since the last call. A refused request is neither."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE" and entry["source"] != "network"]

    def resize(self, width, height):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def prefer(self, scheme):
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def script(self, text, *arguments):
        return self.driver.execute_script(text, *arguments)

    def visit(self, route):
        self.driver.get(f"{self.url}/#/{route}")
        self.wait(lambda: self.find_all("h1") and not self.find_all(".loading"), route)

    def wait(self, holds, what):
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            try:
                if value := holds():
                    return value
            except (StaleElementReferenceException, ElementClickInterceptedException):
                pass  # the page has just been refreshed
            time.sleep(0.03)
        raise AssertionError(f"waited in vain for {what}; the page says:\n{self.text()[:3000]}\n{self.errors()}")

    def find_all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def find(self, selector):
        return self.wait(lambda: self.find_all(selector), selector)[-1]

    def text(self, selector="body"):
        return self.script("return [...document.querySelectorAll(arguments[0])].map(e => e.innerText ?? e.textContent).join('\\n')",
                           selector)

    def see(self, text, selector="body"):
        self.wait(lambda: text in self.text(selector), repr(text))

    def figure(self, label):
        return self.script("return [...document.querySelectorAll('.stat')].find(e => e.firstChild.textContent === arguments[0])"
                           "?.querySelector('strong').textContent", label)

    def click(self, label, card=""):
        """A button or link of the topmost dialog, or else of the page; `card` is the beginning of its card's title."""
        def attempt():
            found = self.script("""const [label, card] = arguments, scope = [...document.querySelectorAll('dialog')].at(-1) ?? document;
                return [...scope.querySelectorAll('button, a')].find(e => e.textContent === label && !e.ariaBusy
                  && (!card || e.closest('.card')?.textContent.startsWith(card)))""", label, card)
            return found and not found.click()
        self.wait(attempt, f"the button {label}")

    def fill(self, **values):
        for name, value in values.items():
            control = self.find(f"[name={name}]")
            if control.tag_name != "select":
                control.clear()
            control.send_keys(value)

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def value(self, name):
        return self.find(f"[name={name}]").get_property("value")

    def set_zone(self, name):
        self.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": name})

    def log_in(self, name):
        """As a user of SecuredWorld."""
        self.fill(user=name, password=f"password-of-{name}\n")
        self.see("Log out " + name)

    def dialog_closes(self):
        self.wait(lambda: not self.find_all("dialog"), "the dialog to close")
