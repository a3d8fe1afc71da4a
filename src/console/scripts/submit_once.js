// A form goes once. It may go again if no answer comes, or after the back button.
let sent = 0;
addEventListener("submit", event => {
  if (Date.now() - sent < 15000) event.preventDefault();
  else sent = Date.now();
});
addEventListener("pageshow", () => sent = 0);
