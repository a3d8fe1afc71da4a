// Shows times in the reader's zone, also in parts of the page that are renewed. The title keeps UTC, as logs have it.
const { lang } = document.documentElement;
const withSeconds = new Intl.DateTimeFormat(lang, { dateStyle: "medium", timeStyle: "medium" });
const withMinutes = new Intl.DateTimeFormat(lang, { dateStyle: "medium", timeStyle: "short" });
const dayOnly = new Intl.DateTimeFormat(lang, { dateStyle: "medium" });
const localize = () => {
  for (const time of document.querySelectorAll("time")) {
    if (time.title || !time.dateTime.includes("T")) continue;
    time.title = time.textContent;
    const format = time.closest(".events, .line, .nodes") ? withSeconds : time.closest(".day") ? dayOnly : withMinutes;
    time.textContent = format.format(new Date(time.dateTime));
  }
};
localize();
new MutationObserver(localize).observe(document.body, { childList: true, subtree: true });

// The server reads days in the zone of this cookie. A page that was asked for without it still names another zone.
const { timeZone = "UTC" } = dayOnly.resolvedOptions();
const zoneCookie = `hj_console_zone=${timeZone}`;
if (!document.cookie.split("; ").includes(zoneCookie)) {
  for (const name of document.querySelectorAll("[data-zone]")) name.textContent = timeZone;
}
// biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs https, and a console can run without it
document.cookie = `${zoneCookie}; Path=/; Max-Age=31536000; SameSite=Lax${location.protocol === "https:" ? "; Secure" : ""}`;
