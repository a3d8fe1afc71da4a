// The one picker: options while the visitor types, a box for each chosen value, and the choice to create a name.
/* global listBox */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | boolean>} properties
 * @param {(Node | string)[]} content
 */
function createElement(tag, properties, ...content) {
  const element = document.createElement(tag);
  Object.assign(element, properties);
  element.append(...content);
  return element;
}

/**
 * @param {HTMLElement} picker
 * @param {string} text
 * @param {AbortSignal} signal
 */
async function fetchOptions(picker, text, signal) {
  const url = new URL(picker.dataset.picker ?? "", location.href);
  url.searchParams.set("q", text);
  try {
    // A redirect leads to the login.
    const response = await fetch(url, { signal, redirect: "error" });
    if (response.ok) return [...createElement("template", { innerHTML: await response.text() }).content.children];
  } catch {
    // The note below says so.
  }
  return [createElement("div", { role: "option", ariaDisabled: "true" }, picker.dataset.failed ?? "")];
}

/**
 * Keeps the list inside the window.
 * @param {HTMLElement} list
 * @param {HTMLElement} input
 */
function placeList(list, input) {
  const { top, bottom, left } = input.getBoundingClientRect();
  list.classList.toggle("above", innerHeight - bottom < Math.min(list.offsetHeight + 8, top));
  list.style.left = `${Math.min(0, document.documentElement.clientWidth - 8 - left - list.offsetWidth)}px`;
}

/** @param {HTMLElement} picker */
function enhancePicker(picker) {
  const [input, list, picked] = [".picker-input>input", ".list-box", ".picked"].map((part) => picker.querySelector(part));
  if (!(input instanceof HTMLInputElement && list instanceof HTMLElement)) return;
  const boxes = () => [...(picked?.querySelectorAll("input") ?? [])];
  const values = () => (picked ? boxes().map((box) => box.value) : input.value.split(",").map((name) => name.trim()));

  // A choice to create a name goes with that name.
  const forgetChoices = () => {
    for (const part of picker.querySelectorAll("[data-about]")) {
      if (!values().includes(part.getAttribute("data-about") ?? "")) part.remove();
    }
  };
  const markChanged = () => picker.dispatchEvent(new Event("input", { bubbles: true }));

  /** @param {string} value */
  const take = (value) => {
    input.value = picked ? "" : value;
    if (picked && value && !values().includes(value)) {
      const box = createElement("input", { type: "checkbox", name: input.name, value, defaultChecked: true });
      picked.append(createElement("label", {}, box, createElement("span", {}, value)));
    }
    markChanged();
  };

  /** @param {HTMLElement} option */
  const choose = ({ dataset: { value = "", new: choice, tag } }) => {
    take(value);
    if (!choice) return;
    for (const part of picker.querySelectorAll(`[data-about="${CSS.escape(value)}"]`)) part.remove();
    const field = createElement("input", { type: "hidden", name: `new.${value}`, value: choice });
    const note = createElement("p", { className: "picker-new" }, field, `${tag}: ${value}`);
    note.dataset.about = value;
    picker.append(note);
  };

  /** @type {(text: string, signal: AbortSignal) => Promise<Element[]>} */
  const load = async (text, signal) => {
    const options = await fetchOptions(picker, text, signal);
    return options.filter((option) => boxes().every((box) => box.value !== option.getAttribute("data-value")));
  };

  // These two come before the listeners of the list box, which then sees the text that is left and closes its list.
  input.addEventListener("input", () => {
    if (!picked || !input.value.includes(",")) return;
    const names = input.value.split(",");
    const rest = names.pop() ?? "";
    for (const name of names) take(name.trim());
    input.value = rest.trimStart();
  });
  input.addEventListener("blur", () => {
    // The visitor has typed the name of an application, say, and the form takes its ID.
    const text = input.value.trim().toLowerCase();
    const options = [...list.querySelectorAll("[data-value]:not([data-new])")];
    const [named, other] = options.filter((option) => option.firstElementChild?.textContent?.toLowerCase() === text);
    if (!other && named?.hasAttribute("data-automatic")) input.value = named.getAttribute("data-value") ?? "";
  });
  const box = listBox(input, list, { load, choose, shown: () => placeList(list, input) });

  input.addEventListener("click", () => list.hidden && box.open());
  input.addEventListener("keydown", (event) => {
    if (!picked || event.defaultPrevented || event.isComposing) return;
    if (event.key === "Backspace" && !input.value && !event.repeat) boxes().at(-1)?.click();
    if (event.key !== "Enter" || !input.value.trim()) return;
    // Enter sends the form only from an empty field.
    event.preventDefault();
    if (box.isLoading()) return;
    if (list.querySelector("[data-value]")) box.move(1);
    else {
      take(input.value.trim());
      box.close();
    }
  });
  picked?.addEventListener("change", ({ target }) => {
    if (target instanceof Element) target.closest("label")?.remove();
    markChanged();
    input.focus();
  });
  picker.addEventListener("input", forgetChoices);
  forgetChoices();
}

const enhancedPickers = new WeakSet();
function enhancePickers() {
  for (const picker of document.querySelectorAll("[data-picker]")) {
    if (picker instanceof HTMLElement && !enhancedPickers.has(picker)) enhancePicker(picker);
    enhancedPickers.add(picker);
  }
}
enhancePickers();
// A form's new row is a copy without listeners, and gets the focus.
addEventListener("focusin", enhancePickers);
