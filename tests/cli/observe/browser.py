# SPDX-License-Identifier: Apache-2.0
"""A headless Chromium over its debugging pipe: no other library, no port.

	with Browser() as browser:
		page = browser.open("http://127.0.0.1:2391/", width=390, height=844)
		page.run("document.title")
		page.picture("page.png")
"""
import base64
import json
import os
import shutil
import subprocess
import tempfile

PROGRAMS = ("chromium", "chromium-browser", "google-chrome")


def program():
	return next(filter(None, map(shutil.which, PROGRAMS)), None)


class Browser:
	def __enter__(self):
		self.home = tempfile.mkdtemp(prefix="kedge-browser.")
		their_in, our_out = os.pipe()
		our_in, their_out = os.pipe()
		self.out, self.into = os.fdopen(our_out, "wb", 0), os.fdopen(our_in, "rb")

		def take_pipes():  # the browser speaks on 3 and 4
			low, high = os.dup(their_in), os.dup(their_out)
			high = high if high > 4 else os.dup(high)
			os.dup2(low, 3)
			os.dup2(high, 4)

		self.process = subprocess.Popen(
			[program(), "--headless=new", "--no-sandbox", "--disable-gpu", "--hide-scrollbars", "--no-first-run",
			 "--disable-background-networking", "--remote-debugging-pipe", f"--user-data-dir={self.home}"],
			preexec_fn=take_pipes, close_fds=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
		os.close(their_in)
		os.close(their_out)
		self.number, self.events = 0, []
		return self

	def __exit__(self, *_):
		self.out.close()
		try:
			self.process.wait(5)
		except subprocess.TimeoutExpired:
			self.process.kill()
			self.process.wait()
		shutil.rmtree(self.home, ignore_errors=True)

	def _receive(self):
		message = bytearray()
		while (byte := self.into.read(1)) != b"\0":
			if not byte:
				raise RuntimeError("the browser has gone")
			message += byte
		return json.loads(message)

	def ask(self, method, session=None, **parameters):
		self.number += 1
		message = {"id": self.number, "method": method, "params": parameters}
		if session:
			message["sessionId"] = session
		self.out.write(json.dumps(message).encode() + b"\0")
		while (answer := self._receive()).get("id") != self.number:
			self.events.append(answer)
		if "error" in answer:
			raise RuntimeError(f"{method}: {answer['error']['message']}")
		return answer["result"]

	def wait_for(self, method):
		while not any(event.get("method") == method for event in self.events):
			self.events.append(self._receive())

	def open(self, url, width, height, dark=False):
		target = self.ask("Target.createTarget", url="about:blank")["targetId"]
		session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
		return Page(self, session, url, width, height, dark)


class Page:
	def __init__(self, browser, session, url, width, height, dark):
		self.browser, self.session, self.width, self.height = browser, session, width, height
		browser.events = []
		for domain in ("Page", "Runtime", "Log"):
			self.ask(f"{domain}.enable")
		self.ask("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
			 mobile=width < 600)
		self.ask("Emulation.setEmulatedMedia",
			 features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])
		self.ask("Page.navigate", url=url)
		browser.wait_for("Page.loadEventFired")

	def ask(self, method, **parameters):
		return self.browser.ask(method, self.session, **parameters)

	def run(self, script):
		answer = self.ask("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
		if "exceptionDetails" in answer:
			raise RuntimeError(answer["exceptionDetails"]["text"])
		return answer["result"].get("value")

	def complaints(self):
		"""What the browser found wrong: errors of scripts, breaches of the page's policy."""
		self.run("1")
		return [event["params"] for event in self.browser.events
			if event.get("method") in ("Runtime.exceptionThrown", "Log.entryAdded")]

	def picture(self, path, height=None):
		whole = height or self.run("document.documentElement.scrollHeight")
		clip = {"x": 0, "y": 0, "width": self.width, "height": whole, "scale": 1}
		shot = self.ask("Page.captureScreenshot", format="png", clip=clip, captureBeyondViewport=True)
		with open(path, "wb") as file:
			file.write(base64.b64decode(shot["data"]))
