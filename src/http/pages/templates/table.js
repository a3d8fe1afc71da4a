// The one table: the arrow keys, ranges with Shift, the count of the selection, and the whole text of what is cut.
const CONTROLS = "a[href], button, input:not([type=hidden]), select, summary";

/** @param {Element} row */
const controlsOf = (row) => [...row.querySelectorAll(CONTROLS)].filter((control) => control instanceof HTMLElement);

/**
 * Keeps the boxes, "all matching" and the count in step. Returns a function that selects or clears a range of rows.
 * @param {Element} list
 * @param {HTMLInputElement[]} boxes
 */
function watchSelection(list, boxes) {
  const [page, all] = ["[data-select-page]", "[data-total]"].map((selector) => {
    const box = list.querySelector(selector);
    return box instanceof HTMLInputElement ? box : null;
  });
  const count = list.querySelector(".table-bar [data-text]");
  const show = () => {
    const checked = boxes.filter((box) => box.checked).length;
    if (all && checked < boxes.length) all.checked = false;
    if (page) {
      page.checked = checked === boxes.length;
      page.indeterminate = checked > 0 && !page.checked;
    }
    const number = all?.checked ? all.dataset.total : checked;
    if (count) count.textContent = (count.getAttribute("data-text") ?? "").replace("{count}", String(number));
  };
  /** @type {(from: number, to: number, checked: boolean) => void} */
  const select = (from, to, checked) => {
    for (const box of boxes.slice(Math.min(from, to), Math.max(from, to) + 1)) box.checked = checked;
    show();
  };
  let last = -1;
  boxes.forEach((box, at) => {
    box.addEventListener("click", ({ shiftKey }) => {
      select(shiftKey && last >= 0 ? last : at, at, box.checked);
      last = at;
    });
  });
  page?.addEventListener("change", () => select(0, boxes.length, page.checked));
  all?.addEventListener("change", () => select(0, boxes.length, true));
  // The back button restores the boxes after this script has run.
  addEventListener("pageshow", () => setTimeout(() => (all?.checked ? select(0, boxes.length, true) : show())));
  for (const part of [page?.closest("label"), list.querySelector(".table-keys")]) part?.removeAttribute("hidden");
  return select;
}

/**
 * Leaves only one row in the order of the Tab key, so that the bar of actions comes next.
 * @param {Element[]} rows
 * @param {Element | undefined} current
 */
function keepTabStops(rows, current) {
  for (const row of rows) {
    for (const control of controlsOf(row)) control.tabIndex = row === current ? 0 : -1;
  }
}

for (const list of document.querySelectorAll(".table-list")) {
  // A live list gets new rows, so each key looks them up again.
  const findRows = () => [...list.querySelectorAll("tbody tr")].filter((row) => row.querySelector(CONTROLS));
  const boxes = [...list.querySelectorAll("tbody .pick input")].filter((box) => box instanceof HTMLInputElement);
  const select = boxes.length > 0 ? watchSelection(list, boxes) : null;
  if (select) {
    const rows = findRows();
    keepTabStops(rows, rows[0]);
    for (const row of rows) row.addEventListener("focusin", () => keepTabStops(rows, row));
  }
  list.addEventListener("keydown", (event) => {
    if (!(event instanceof KeyboardEvent) || event.altKey || event.ctrlKey || event.metaKey) return;
    const from = event.target;
    // Fields have their own use for these keys.
    if (!(from instanceof HTMLElement) || from.matches("select, textarea, input:not([type=checkbox])")) return;
    const rows = findRows();
    const at = rows.findIndex((row) => row.contains(from));
    if (at < 0) return;
    if (event.key === "Escape") select?.(0, rows.length, false);
    const to = { ArrowUp: at - 1, ArrowDown: at + 1, Home: 0, End: rows.length - 1 }[event.key];
    if (to === undefined || !rows[to]) return;
    const controls = controlsOf(rows[to]);
    const next = controls[controlsOf(rows[at]).indexOf(from)];
    (next?.checkVisibility() ? next : controls[0])?.focus();
    if (event.shiftKey) select?.(at, to, true);
    event.preventDefault();
  });
  list.addEventListener("pointerover", ({ target }) => {
    if (!(target instanceof HTMLElement) || !target.matches("td *") || target.title) return;
    if (target.scrollWidth > target.clientWidth) target.title = target.textContent ?? "";
  });
}

// A search, an order and a page each load a new document. The focus goes back to the table, not to the top.
const FOCUS_KEY = "hj_table_focus";
const tableLists = [...document.querySelectorAll(".table-list")];

/** @param {Event} event */
function rememberFocus({ type, target }) {
  if (!(target instanceof Element)) return;
  const [list, heading] = [target.closest(".table-list"), target.closest("th:has(a)")];
  let selector = "";
  if (type === "submit") selector = target.matches("[role=search]") ? "[role=search] [name=q], [role=search] > button" : "";
  else if (heading) selector = "th[aria-sort] a";
  else if (target.matches(".table-pages a")) selector = "tbody :is(a, input:not([type=hidden]))";
  // A phone would open its keyboard over the results.
  if (!list || !selector || matchMedia("(pointer: coarse)").matches) return;
  // A table can have a path of its own, as the users below an application's Access do.
  const url = target.closest("a")?.getAttribute("href") ?? target.getAttribute("action") ?? "";
  const paths = [location.pathname, new URL(url, location.href).pathname];
  try {
    sessionStorage.setItem(FOCUS_KEY, JSON.stringify([paths, tableLists.indexOf(list), selector]));
  } catch {
    // The browser refuses storage.
  }
}

function restoreFocus() {
  try {
    const [paths, at, selector] = JSON.parse(sessionStorage.getItem(FOCUS_KEY) ?? "[]");
    sessionStorage.removeItem(FOCUS_KEY);
    const control = paths?.includes(location.pathname) ? tableLists[at]?.querySelector(selector) : null;
    if (control instanceof HTMLElement) control.focus();
    if (control instanceof HTMLInputElement && control.type === "search") control.select();
  } catch {
    // The browser refuses storage.
  }
}

for (const list of tableLists) {
  for (const type of ["submit", "click"]) list.addEventListener(type, rememberFocus);
}
if (tableLists.length > 0) restoreFocus();
