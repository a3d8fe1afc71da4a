// The preview of the login page follows the form before it is saved.
const frame = document.getElementById("login-preview");
/** @param {string} id */
const input = id => /** @type {HTMLInputElement | null} */ (document.getElementById(id));
/** @param {string} field */
const typed = field => input(`settings.branding.${field}`)?.value.trim() ?? "";
/** The rules of the dark theme, which lose their condition here. @type {WeakSet<MediaList>} */
const darkRules = new WeakSet();
/** The style of the typed colour, once it has changed. @type {string | undefined} */
let colors;
let logo = "";

/** @param {Document} page @param {string} name */
function showHeader(page, name) {
  const image = Object.assign(page.createElement("img"), { alt: name });
  if (logo) image.src = logo;
  page.querySelector("header")?.replaceChildren(logo ? image : name);
}

/** @param {Window & typeof globalThis} view */
function showColors(view) {
  const page = view.document;
  if (colors !== undefined) {
    const sheet = new view.CSSStyleSheet();
    sheet.replaceSync(colors);
    page.adoptedStyleSheets = [sheet];
    page.querySelector("style + style")?.remove();
  }
  const isDark = input("preview-dark")?.checked;
  page.documentElement.style.colorScheme = isDark ? "dark" : "light";
  for (const rule of [...page.styleSheets, ...page.adoptedStyleSheets].flatMap(sheet => [...sheet.cssRules])) {
    if (!("media" in rule)) continue;
    const { media } = /** @type {CSSMediaRule} */ (rule);
    if (media.mediaText.includes("prefers-color-scheme")) darkRules.add(media);
    if (darkRules.has(media)) media.mediaText = isDark ? "all" : "not all";
  }
}

function showPreview() {
  if (!(frame instanceof HTMLIFrameElement)) return;
  const page = frame.contentDocument;
  if (!page?.defaultView || !page.querySelector("main")) return;
  showHeader(page, typed("displayName") || (frame.dataset.name ?? ""));
  showColors(page.defaultView);
  frame.classList.toggle("phone", input("preview-narrow")?.checked);
  // The preview cannot be scrolled, so it is as high as the page, with room for a logo that still loads.
  page.body.style.minHeight = "0";
  page.body.style.paddingTop = "1.5rem";
  frame.style.height = `${page.body.offsetHeight + 48}px`;
}

function readLogo() {
  const file = input("logo")?.files?.[0];
  URL.revokeObjectURL(logo);
  logo = file ? URL.createObjectURL(file) : typed("logoUrl");
  showPreview();
}

async function readColor() {
  const color = typed("primaryColor");
  const url = `${frame?.dataset.colors}?color=${encodeURIComponent(color)}`;
  const answer = await fetch(url, { redirect: "manual", signal: AbortSignal.timeout(10000) }).catch(() => undefined);
  const style = answer?.ok ? await answer.text() : colors;
  if (color === typed("primaryColor")) colors = style;
  showPreview();
}

if (frame) {
  let pause = 0;
  input("settings.branding.primaryColor")?.addEventListener("input", () => {
    clearTimeout(pause);
    pause = window.setTimeout(readColor, 150);
  });
  input("preview-dark")?.toggleAttribute("checked", matchMedia("(prefers-color-scheme: dark)").matches);
  document.getElementById("preview-options")?.removeAttribute("hidden");
  for (const event of ["input", "resize"]) addEventListener(event, showPreview);
  // Not at every key: half a URL names another host.
  for (const event of ["change", "load"]) addEventListener(event, readLogo);
}
