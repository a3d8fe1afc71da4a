// Gives the focus to the visible control that is called `name`, or else to the first whose name has these words.
// `kinds` is a selector. Returns whether the control has the focus and is in the order of the Tab key.
const nameOf = control => (control.ariaLabel ?? (control.labels?.[0] ?? control).textContent).replace(/\s+/g, ' ').trim();
const controls = [...document.querySelectorAll(kinds)].filter(control => control.checkVisibility());
const found = controls.find(control => nameOf(control) === name) ?? controls.find(control => nameOf(control).includes(name));
// The test drives one tab.
found?.removeAttribute('target');
found?.focus();
return document.activeElement === found && found.tabIndex >= 0;
