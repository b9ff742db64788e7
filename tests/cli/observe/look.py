#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""look.py URL [DIRECTORY [PREFIX]]: checks the status page in headless Chromium, on a phone and on a desktop, in light
and dark, and saves screenshots to DIRECTORY. Fails if something is wider than the screen, the browser complains, the
filter for sites does not work, the page does not refresh itself, or a part has no name for a screen reader."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent))
from browser import Browser  # noqa: E402

SIZES = [("phone", 390, 844, False), ("desk", 1280, 900, False), ("dark", 1280, 900, True)]
# Pictures without words for who cannot see them, tables without heads, controls without labels.
NAMELESS = """[...document.querySelectorAll('svg:not([aria-label]), table:not(:has(th[scope])), input:not(label input)')]
	.map((one) => one.outerHTML.slice(0, 80))"""
# The page asks for itself each 10 s: its clock is turned forward.
RENEWS = """(async () => {
	const before = document.querySelector('footer');
	await new Promise((done) => setTimeout(done, 11000));
	return document.querySelector('footer') !== before;
})()"""
# The rows that match "discon", after typing and after the page has reloaded itself.
FILTERED = """(async () => {
	const input = document.getElementById('filter');
	const shown = () => [...document.querySelectorAll('#sites tbody tr')].filter((row) => row.offsetHeight).length;
	input.value = 'DISCON';
	input.dispatchEvent(new Event('input', {bubbles: true}));
	for (let tries = 0; shown() >= 10 && tries < 400; tries++)
		await new Promise((done) => setTimeout(done, 100));
	const typed = shown();
	await reload();
	return [typed, shown(), document.getElementById('filter').value];
})()"""
# The banner before and after a reload that fails.
STALE = """(async () => {
	const shown = () => document.getElementById('stale').offsetHeight > 0, before = shown();
	window.fetch = () => Promise.reject(new Error());
	await reload();
	return [before, shown()];
})()"""


def look(page, name):
	wrong = [f"{name}: the browser says {complaint}" for complaint in page.complaints()]
	width = page.run("document.documentElement.scrollWidth")
	if width > page.width:
		wrong.append(f"{name}: {width} pixels wide on a screen of {page.width}")
	wrong += [f"{name}: without a name: {part}" for part in page.run(NAMELESS)]
	if page.run("getComputedStyle(document.querySelector('.tiles')).display") != "grid":
		wrong.append(f"{name}: its style is not in force")
	if "`" in page.run("document.querySelector('main').textContent"):
		wrong.append(f"{name}: a command is not rendered as code")
	return wrong


def main():
	wrong = []
	prefix = sys.argv[3] if len(sys.argv) > 3 else "status"
	with Browser() as browser:
		for name, width, height, dark in SIZES:
			page = browser.open(sys.argv[1], width, height, dark)
			wrong += look(page, name)
			if len(sys.argv) > 2:
				page.run("document.querySelectorAll('details').forEach((one, i) => one.open = !i)")
				page.picture(pathlib.Path(sys.argv[2]) / f"{prefix}-{name}.png")
			if page.run("document.querySelectorAll('#sites tbody tr').length") >= 10:
				if (found := page.run(FILTERED)) != [1, 1, "DISCON"]:
					wrong.append(f"{name}: the filter does not show the one disconnected site: {found}")
		if not page.run(RENEWS):
			wrong.append("the page does not renew itself")
		if page.run(STALE) != [False, True]:
			wrong.append("the page does not say when it is out of date")
	sys.exit("\n".join(wrong) or 0)


if __name__ == "__main__":
	main()
