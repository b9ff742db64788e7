const refresh = document.querySelector("header input");
let wanted = "";

function filterSites() {
	const input = document.getElementById("filter");
	if (!input)
		return;
	const rows = [...document.querySelectorAll("#sites tbody tr")];
	const words = wanted.toLowerCase().split(/\s+/);
	input.parentNode.hidden = false;
	if (input.value !== wanted)
		input.value = wanted;
	for (const row of rows) {
		const text = [...row.cells].map((cell) => cell.textContent).join(" ").toLowerCase();
		row.hidden = !words.every((word) => text.includes(word));
	}
	input.nextElementSibling.value = `${rows.filter((row) => !row.hidden).length} of ${rows.length} shown`;
}

async function reload() {
	const main = document.querySelector("main");
	try {
		const answer = await fetch(location.href, {signal: AbortSignal.timeout(8000)});
		const next = new DOMParser().parseFromString(await answer.text(), "text/html");
		if (!answer.ok)
			throw new Error(answer.statusText);
		const open = [...main.querySelectorAll("details[open]")].map((one) => one.id);
		const focused = document.activeElement.id;
		main.replaceWith(next.querySelector("main"));
		open.forEach((id) => document.getElementById(id)?.setAttribute("open", ""));
		filterSites();
		document.getElementById(focused)?.focus({preventScroll: true});
		document.title = next.title;
	} catch {
		document.getElementById("stale").hidden = false;
		document.title = "not responding: " + document.title.replace("not responding: ", "");
	}
}

refresh.parentNode.hidden = false;
filterSites();
document.addEventListener("input", (event) => {
	if (event.target.id !== "filter")
		return;
	wanted = event.target.value;
	filterSites();
});
setInterval(() => {
	const active = document.activeElement;
	const isInUse = active.id !== "filter" && document.querySelector("main").contains(active);
	if (refresh.checked && !document.hidden && !isInUse && !getSelection().toString())
		reload();
}, 10000);
