const refresh = document.querySelector("header input");
const main = document.querySelector("main");
let latest = 0;
let typing;

/* The filter's form stays in place, so that it keeps its text, cursor and on-screen keyboard. */
function show(next) {
	const open = [...main.querySelectorAll("details[open]")].map((one) => one.id);
	const parts = [...next.querySelector("main").children];
	const form = main.querySelector("form");
	const at = parts.indexOf(next.querySelector("form"));
	if (form && at >= 0) {
		[...main.children].filter((part) => part !== form).forEach((part) => part.remove());
		form.before(...parts.slice(0, at));
		form.after(...parts.slice(at + 1));
	} else {
		main.replaceChildren(...parts);
	}
	open.forEach((id) => document.getElementById(id)?.setAttribute("open", ""));
	document.title = next.title;
}

function showFailure(reason) {
	const banner = document.getElementById("stale");
	banner.textContent = reason + " This page is out of date.";
	banner.hidden = false;
	document.title = "out of date: " + document.title.replace("out of date: ", "");
}

/* A slow answer must not replace the answer for a newer filter. */
async function reload() {
	const number = ++latest;
	try {
		const answer = await fetch(location.href, {signal: AbortSignal.timeout(8000)});
		const text = await answer.text();
		if (number !== latest)
			return;
		if (answer.ok)
			show(new DOMParser().parseFromString(text, "text/html"));
		else
			showFailure(text.startsWith("<") ? `HTTP error ${answer.status}.` : text);
	} catch {
		if (number === latest)
			showFailure("The server does not respond.");
	}
}

function search(filter) {
	history.replaceState(null, "", "?" + new URLSearchParams({q: filter}) + "#list");
	reload();
}

refresh.parentNode.hidden = false;
main.addEventListener("input", (event) => {
	clearTimeout(typing);
	typing = setTimeout(search, 250, event.target.value);
});
main.addEventListener("submit", (event) => {
	event.preventDefault();
	clearTimeout(typing);
	search(event.target.q.value);
});
setInterval(() => {
	const active = document.activeElement;
	const isInUse = main.contains(active) && !active.form && active.matches(":focus-visible");
	if (refresh.checked && !document.hidden && !isInUse && !getSelection().toString())
		reload();
}, 10000);
