// The search field: its shortcuts, and results while the visitor types. The text can be a token, so it is only ever posted.
/* global listBox */

/**
 * After a failure there are no options, and Enter leads to the page that tells why.
 * @param {HTMLFormElement} form
 * @param {AbortSignal} signal
 */
async function fetchResults(form, signal) {
  const url = new URL(form.action);
  url.pathname += "/options";
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  const response = await fetch(url, { method: "POST", body, signal, redirect: "error" });
  const template = document.createElement("template");
  template.innerHTML = response.ok ? await response.text() : "";
  return [...template.content.children];
}

/** @param {KeyboardEvent} event */
function isShortcut({ key, ctrlKey, metaKey, altKey, shiftKey, target }) {
  if (ctrlKey || metaKey) return (key === "k" || key === "K") && !altKey && !shiftKey;
  const takesText = target instanceof Element && target.matches("input:not([type=checkbox],[type=radio]),textarea,select");
  return key === "/" && !takesText;
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLInputElement} input
 * @param {HTMLElement} list
 */
function enhanceSearch(form, input, list) {
  listBox(input, list, {
    load: async (text, signal) => (text.trim() ? fetchResults(form, signal) : []),
    choose: (option) => location.assign(option.dataset.url ?? ""),
  });

  /** @type {Element | null} */
  let before = null;
  addEventListener("keydown", (event) => {
    if (isShortcut(event)) {
      event.preventDefault();
      if (document.activeElement !== input) before = document.activeElement;
      input.focus();
      input.select();
    } else if (event.key === "Escape" && event.target === input && !event.defaultPrevented && !event.isComposing) {
      // The list has taken the first Escape.
      form.reset();
      if (before instanceof HTMLElement) before.focus();
      input.blur();
      before = null;
    }
  });
  input.setAttribute("aria-keyshortcuts", "Control+K Meta+K /");
  const hint = form.querySelector("kbd");
  hint?.append(navigator.userAgent.includes("Mac") ? "⌘ K" : "Ctrl K");
  hint?.removeAttribute("hidden");

  // Browsers keep a posted form in the history, and a page's fields for Back.
  if (location.pathname === new URL(form.action).pathname) history.replaceState(null, "", location.href);
  addEventListener("pagehide", () => form.reset());
}

const [searchInput, searchList] = ["search-all", "search-options"].map((id) => document.getElementById(id));
if (searchInput instanceof HTMLInputElement && searchInput.form && searchList) enhanceSearch(searchInput.form, searchInput, searchList);
