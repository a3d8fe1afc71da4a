// Replaces the old figures of a large tenant's overview when the new count is done.
const figures = document.querySelector("#figures[data-counting]");
/** @param {number} attempt */
const replaceFigures = async (attempt) => {
  const html = await fetch(location.href, { redirect: "error", signal: AbortSignal.timeout(5000) })
    .then((answer) => answer.text())
    .catch(() => "");
  const fresh = new DOMParser().parseFromString(html, "text/html").querySelector("#figures:not([data-counting])");
  if (fresh) figures?.replaceWith(fresh);
  else if (attempt < 30) setTimeout(replaceFigures, attempt * (400 + Math.random() * 200), attempt + 1);
};
if (figures) setTimeout(replaceFigures, 500, 1);
