// Comforts only: every page works without this script.
const all = selector => document.querySelectorAll(selector);
const swap = button => [button.textContent, button.dataset.other] = [button.dataset.other, button.textContent];

// Shows a password, and hides it before the browser could remember it as plain text.
for (const button of all("button.show")) {
  const field = button.previousElementSibling;
  const show = shown => {
    if (shown !== (field.type === "text")) swap(button);
    field.type = shown ? "text" : "password";
  };
  button.hidden = false;
  button.addEventListener("click", () => show(field.type !== "text"));
  field.form.addEventListener("submit", () => show(false));
}

// A form goes once. It may go again if no answer comes, or after the back button.
let waiting;
const release = () => all(".busy").forEach(button => button.classList.remove("busy"));
addEventListener("submit", event => {
  if (all(".busy").length) return event.preventDefault();
  (event.submitter ?? event.target).classList.add("busy");
  clearTimeout(waiting);
  waiting = setTimeout(release, 15000);
});
addEventListener("pageshow", release);

// Takes the typed address along to the next page.
for (const link of all("a[data-hint]")) {
  link.addEventListener("click", () => {
    const address = new URL(link.href), typed = document.getElementById("email")?.value.trim();
    if (typed) address.searchParams.set("login_hint", typed);
    link.href = address;
  });
}

for (const field of all("[data-max]")) {
  const { max, large } = field.dataset;
  field.addEventListener("change", () => field.setCustomValidity(field.files[0]?.size > max ? large : ""));
}
for (const button of all("button.print")) {
  button.hidden = false;
  button.addEventListener("click", () => print());
}
for (const button of all("button.copy")) {
  button.hidden = !navigator.clipboard;
  button.addEventListener("click", async () => {
    await navigator.clipboard.writeText([...all(".codes li")].map(code => code.textContent).join("\n"));
    button.textContent = button.dataset.other;
  });
}
