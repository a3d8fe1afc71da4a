// One box selects every row of the users' table, and the bar of actions says how many are selected.
const all = document.querySelector("[data-select-all]");
if (all instanceof HTMLInputElement && all.form) {
  const rows = [...all.form.querySelectorAll("input")].filter((box) => box.name === "user");
  all.closest("label")?.removeAttribute("hidden");
  const count = all.form.querySelector("[data-selected]");
  const showCount = () => {
    const selected = String(rows.filter((row) => row.checked).length);
    if (count) count.textContent = (count.getAttribute("data-selected") ?? "").replace("{count}", selected);
  };
  addEventListener("pageshow", showCount);
  all.form.addEventListener("change", (event) => {
    if (event.target === all) for (const row of rows) row.checked = all.checked;
    all.checked = rows.every((row) => row.checked);
    all.indeterminate = !all.checked && rows.some((row) => row.checked);
    showCount();
  });
}
