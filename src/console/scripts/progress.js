// The progress of an action on many users.

/**
 * Follows an action that continues in the background. Its end renews the rows too, unless the visitor has gone on working.
 * @param {Element} outcome
 */
async function followProgress(outcome) {
  let isUntouched = true;
  for (const type of ["keydown", "pointerdown"]) addEventListener(type, () => (isUntouched = false), { once: true });
  while (outcome.querySelector("progress")) {
    await new Promise((resolve) => setTimeout(resolve, 2000));
    if (document.hidden) continue;
    const response = await fetch(location.href, { redirect: "error", signal: AbortSignal.timeout(15000) });
    const { content } = Object.assign(document.createElement("template"), { innerHTML: await response.text() });
    const renewed = content.querySelector(".outcome");
    if (!renewed) throw new Error("the page has no outcome");
    // A screen reader announces the end, not each step.
    outcome.ariaBusy = String(renewed.querySelector("progress") !== null);
    outcome.className = renewed.className;
    outcome.replaceChildren(...renewed.childNodes);
    outcome.querySelector("[data-reload]")?.setAttribute("hidden", "");
  }
  if (isUntouched) location.reload();
}

const runningAction = document.querySelector(".outcome:has(progress)");
if (runningAction) {
  runningAction.querySelector("[data-reload]")?.setAttribute("hidden", "");
  followProgress(runningAction).catch(() => {
    runningAction.ariaBusy = "false";
    runningAction.querySelector("[data-reload]")?.removeAttribute("hidden");
  });
}
