// Switches between the panels of a page without a request, so that what was typed in one of them stays.
const tabs = [...document.querySelectorAll("[data-panels] a")];
for (const tab of tabs) {
  tab.addEventListener("click", (event) => {
    if (!(event instanceof MouseEvent) || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    const query = tab.getAttribute("href") ?? "";
    for (const other of tabs) other.removeAttribute("aria-current");
    tab.setAttribute("aria-current", "page");
    for (const panel of document.querySelectorAll("[data-panel]")) {
      panel.toggleAttribute("hidden", query !== `?tab=${panel.getAttribute("data-panel")}`);
    }
    history.replaceState(null, "", query);
  });
}
