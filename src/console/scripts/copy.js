// Puts a copy button beside each element with `data-copy`.
const template = /** @type {HTMLTemplateElement} */ (document.getElementById("copy"));
for (const source of document.querySelectorAll("[data-copy]")) {
  const wrapper = /** @type {HTMLElement} */ (template.content.children[0].cloneNode(true));
  const status = /** @type {HTMLElement} */ (wrapper.querySelector("[role=status]"));
  source.replaceWith(wrapper);
  wrapper.prepend(source);
  wrapper.querySelector("button")?.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(source.textContent);
      status.textContent = status.dataset.text ?? "";
      setTimeout(() => status.replaceChildren(), 2000);
    } catch {
      // A page without TLS has no clipboard.
      getSelection()?.selectAllChildren(source);
    }
  });
}
