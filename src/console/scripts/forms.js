// Forms of documents: fields of the chosen kind only, further rows, the colour picker, and the note of unsaved changes.

/** Hides the fields whose select or switch has another value. */
function showChosenFields() {
  for (const field of document.querySelectorAll("[data-only-if]")) {
    const [name = "", ...values] = (field.getAttribute("data-only-if") ?? "").split(" ");
    const control = document.getElementById(name);
    if (control instanceof HTMLSelectElement) field.toggleAttribute("hidden", !values.includes(control.value));
    if (control instanceof HTMLInputElement) field.toggleAttribute("hidden", !values.includes(String(control.checked)));
  }
}

/**
 * Copies the last row, which the server sends empty, and gives the copy the next number.
 * @param {Element} button
 */
function addRow(button) {
  const list = button.parentElement;
  const row = button.previousElementSibling?.cloneNode(true);
  if (!list || !(row instanceof Element)) return;
  const next = list.childElementCount - 1;
  for (const element of row.querySelectorAll("*")) {
    for (const name of ["id", "name", "for", "aria-labelledby"]) {
      const value = element.getAttribute(name);
      if (value) element.setAttribute(name, value.replace(`${list.id}.${next - 1}.`, `${list.id}.${next}.`));
    }
    if (element instanceof HTMLInputElement) element.checked = element.defaultChecked;
    if (element instanceof HTMLInputElement || element instanceof HTMLTextAreaElement) element.value = element.defaultValue;
  }
  button.before(row);
  row.querySelector("input")?.focus();
}

for (const picker of document.querySelectorAll("[data-picks]")) {
  const text = document.getElementById(picker.getAttribute("data-picks") ?? "");
  if (!(picker instanceof HTMLInputElement && text instanceof HTMLInputElement)) continue;
  const follow = () => {
    const color = text.value || text.placeholder;
    if (/^#[0-9a-f]{6}$/i.test(color)) picker.value = color;
  };
  follow();
  text.addEventListener("input", follow);
  picker.addEventListener("input", () => {
    text.value = picker.value;
    text.dispatchEvent(new Event("input", { bubbles: true }));
  });
}

for (const control of document.querySelectorAll("[data-picks], [data-add-row]")) control.removeAttribute("hidden");
showChosenFields();
addEventListener("pageshow", showChosenFields);
addEventListener("change", showChosenFields);
addEventListener("click", ({ target }) => {
  const button = target instanceof Element && target.closest("[data-add-row]");
  if (button) addRow(button);
});
addEventListener("input", ({ target }) => {
  if (target instanceof Element) target.closest("form")?.querySelector("[data-unsaved]")?.removeAttribute("hidden");
});
