// Renews a part of the page while its box is ticked. A node that fails is followed by another behind the load balancer.
const part = /** @type {HTMLElement | null} */ (document.querySelector("[data-live]"));
const control = /** @type {HTMLElement | null} */ (document.querySelector(".live"));

/**
 * Why the answer is not the part.
 * @param {Response} answer
 * @param {string} html
 */
const causeOf = (answer, html) => {
  if (answer.type === "opaqueredirect") return "session";
  const code = /data-problem="(\w+)"/.exec(html)?.[1];
  if (code === "storage_unavailable") return "database";
  return code || answer.status < 500 ? "refused" : "proxy";
};

/**
 * Shows the new part. The filters of a table stay, with what the reader is typing there.
 * @param {HTMLElement} old
 * @param {string} html
 */
const replacePart = (old, html) => {
  const { content } = Object.assign(document.createElement("template"), { innerHTML: html });
  const [tools, newTools] = [old, content].map((root) => root.querySelector(".table-tools"));
  if (tools && newTools) {
    tools.lastElementChild?.replaceWith(...newTools.children);
    while (tools.nextSibling) tools.nextSibling.remove();
    while (newTools.nextSibling) tools.parentElement?.append(newTools.nextSibling);
  } else if (newTools) {
    // An empty table has no filters yet.
    location.reload();
  } else {
    old.replaceChildren(content);
  }
};

if (part && control) {
  const box = /** @type {HTMLInputElement} */ (control.querySelector("input"));
  const status = /** @type {HTMLElement | null} */ (control.querySelector("[role=status]"));
  const every = Number(part.dataset.every);
  let last = "";
  let cause = "";
  let failures = 0;
  let renewedAt = Date.now();

  /** Renews the part, or returns why it cannot. */
  const load = async () => {
    try {
      // A node needs a while to find that PostgreSQL hangs, so further attempts wait longer.
      const signal = AbortSignal.timeout(failures ? 15000 : 3000);
      const answer = await fetch(part.dataset.live ?? "", { redirect: "manual", signal });
      const html = await answer.text();
      if (!answer.ok) return causeOf(answer, html);
      const holdsFocus = part.contains(document.activeElement) && !document.activeElement?.closest("[role=search]");
      if (html !== last && !holdsFocus) {
        replacePart(part, html);
        last = html;
      }
      renewedAt = Date.now();
      return "";
    } catch {
      return "node";
    }
  };

  const renew = async () => {
    if (box.checked && !document.hidden) {
      cause = await load();
      failures = cause ? failures + 1 : 0;
      const text = failures > 1 ? (status?.dataset.text ?? "") : "";
      if (status && status.textContent !== text) status.textContent = text;
    }
    setTimeout(renew, every * Math.min(1 + failures / 4, 8) * (0.9 + Math.random() / 5));
  };

  /**
   * Greys the part while it is old, and shows its age and the cause.
   * @param {HTMLElement} note
   */
  const markStale = (note) => {
    const age = Date.now() - renewedAt;
    note.hidden = !part.classList.toggle("stale", failures > 1 || age > every + 3500);
    if (note.hidden) return;
    const failure = failures > 1 ? cause : "waiting";
    for (const line of note.querySelectorAll("[data-cause]")) {
      line.toggleAttribute("hidden", line.getAttribute("data-cause") !== (box.checked ? failure : "paused"));
    }
    const format = new Intl.RelativeTimeFormat(document.documentElement.lang);
    const seconds = Math.round(age / 1000);
    const ago = seconds < 120 ? format.format(-seconds, "second") : format.format(-Math.floor(seconds / 60), "minute");
    const label = /** @type {HTMLElement} */ (note.querySelector("[data-age]"));
    label.textContent = (label.dataset.age ?? "").replace("{ago}", ago);
  };

  const note = document.getElementById("stale");
  if (note) setInterval(markStale, 250, note);
  control.hidden = false;
  renew();
}
