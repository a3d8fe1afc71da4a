/**
 * Makes a text field a combobox (ARIA 1.2). `load` gives the content of the list for a text.
 * An option with `data-automatic` is active at once. One with `aria-disabled` is a note, and is read out.
 * @param {HTMLInputElement} input
 * @param {HTMLElement} list
 * @param {{
 *   load: (text: string, signal: AbortSignal) => Promise<Element[]>,
 *   choose: (option: HTMLElement) => void,
 *   shown?: () => void,
 * }} owner
 */
// eslint-disable-next-line no-unused-vars -- other scripts call it
function listBox(input, list, owner) {
  const PAUSE = 120;
  const PATIENCE = 10000;
  /** @type {HTMLElement | undefined} */
  let active;
  /** @type {AbortController | undefined} */
  let loading;
  let hasMoved = false;

  const notes = document.createElement("span");
  notes.className = "for-readers";
  notes.setAttribute("aria-live", "polite");
  list.after(notes);
  list.setAttribute("role", "listbox");
  // Browsers would make a list that scrolls a tab stop.
  list.tabIndex = -1;
  input.setAttribute("role", "combobox");
  input.setAttribute("aria-autocomplete", "list");
  input.setAttribute("aria-controls", list.id);

  const options = () => [...list.querySelectorAll("[role=option]:not([aria-disabled])")].filter((one) => one instanceof HTMLElement);

  /** @param {HTMLElement | undefined} option */
  function activate(option) {
    active?.removeAttribute("aria-selected");
    active = option;
    option?.setAttribute("aria-selected", "true");
    if (option) input.setAttribute("aria-activedescendant", option.id);
    else input.removeAttribute("aria-activedescendant");
  }

  /** @param {Element[]} content */
  function show(content) {
    loading = undefined;
    hasMoved = false;
    list.replaceChildren(...content);
    list.hidden = content.length === 0;
    list.scrollTop = 0;
    input.setAttribute("aria-expanded", String(!list.hidden));
    for (const [at, option] of options().entries()) option.id = `${list.id}-${at}`;
    activate(options().find((option) => option.hasAttribute("data-automatic")));
    notes.textContent = list.querySelector("[aria-disabled]")?.textContent ?? "";
    if (!list.hidden) owner.shown?.();
  }

  function close() {
    loading?.abort();
    show([]);
  }

  function open(pause = 0) {
    loading?.abort();
    const own = new AbortController();
    loading = own;
    // Enter must not take an option of the text before.
    activate(undefined);
    setTimeout(async () => {
      if (own.signal.aborted) return;
      const signal = AbortSignal.any([own.signal, AbortSignal.timeout(PATIENCE)]);
      const content = await owner.load(input.value, signal).catch(() => []);
      if (!own.signal.aborted) show(content);
    }, pause);
  }

  /** @param {1 | -1} step */
  function move(step) {
    const all = options();
    const from = active ? all.indexOf(active) : Math.min(-step, 0);
    const next = all.at((from + step) % all.length);
    // Many type, press Down and then Enter without looking. That must take the only match, and not create a name.
    const staysOnMatch = active && !hasMoved && step === 1 && next?.hasAttribute("data-new");
    hasMoved = true;
    if (!staysOnMatch) activate(next);
    active?.scrollIntoView({ block: "nearest" });
  }

  /** @param {HTMLElement} option */
  function choose(option) {
    close();
    owner.choose(option);
  }

  input.addEventListener("input", () => open(PAUSE));
  input.addEventListener("blur", close);
  input.addEventListener("keydown", (event) => {
    // An input method has its own use for these keys.
    if (event.isComposing) return;
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      if (!list.hidden) move(event.key === "ArrowDown" ? 1 : -1);
      else if (!loading) open();
    } else if (event.key === "Enter" && active) choose(active);
    else if (event.key === "Escape" && (loading || !list.hidden)) close();
    else return;
    event.preventDefault();
  });
  // The field keeps the focus.
  list.addEventListener("mousedown", (event) => event.preventDefault());
  list.addEventListener("click", (event) => {
    const option = options().find((one) => event.composedPath().includes(one));
    if (option) choose(option);
  });
  close();
  return { open, close, move, isLoading: () => loading !== undefined };
}
