"""Headless Chromium that can reach only this host, and the network namespaces of its test."""

import os

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service

import cluster as c

MARKUP = '<img src=x onerror="document.title=1"> "\\n&amp;'


class PageChecks:
    """For a TestCase. STEPDOWN_SCREENSHOT=FILE saves the manual's picture."""

    @classmethod
    def start_browser(cls, directory, height, own_hosts=()):
        allowed = "".join(f", EXCLUDE {host}" for host in ("127.0.0.1", "localhost", *own_hosts))
        options = webdriver.ChromeOptions()
        for flag in ("headless=new", "no-sandbox", "disable-gpu", "disable-background-networking", "no-proxy-server",
                     f"host-resolver-rules=MAP * ~NOTFOUND{allowed}", "hide-scrollbars",
                     f"window-size=1100,{height}", f"user-data-dir={directory}/browser"):
            options.add_argument("--" + flag)
        cls.browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)

    def text(self, selector):
        try:
            return self.browser.execute_script("return document.querySelector(arguments[0]).innerText", selector)
        except WebDriverException:
            return ""  # the page is loading

    def wait_text(self, selector, *expected):
        try:
            c.wait_for("the page shows it", lambda: all(part in self.text(selector) for part in expected), interval=0.1)
        except c.ClusterError:
            self.fail(f"{selector} lacks {expected}:\n{self.text('body')}")

    def assert_no_markup_ran(self):
        self.assertEqual((self.browser.title, self.browser.find_elements("tag name", "img")), ("Stepdown", []))

    def screenshot(self):
        if path := os.environ.get("STEPDOWN_SCREENSHOT"):
            self.browser.save_screenshot(path)
