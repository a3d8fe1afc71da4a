# shellcheck shell=bash
# Screenshots of live pages, by one Chromium that is driven over the DevTools protocol. Needs lib.sh.

# chromium_start DIRECTORY: opens one tab. It can reach only localhost.
chromium_start() {
  need_command chromium chromium "it takes the screenshots"
  need_command pngquant pngquant "it makes the screenshots small"
  mkdir "$1"
  mkfifo "$1/commands" "$1/responses"
  chromium --headless --no-sandbox --disable-background-networking --hide-scrollbars --lang=en --user-data-dir="$1/profile" \
    --host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE localhost' --remote-debugging-pipe \
    3<"$1/commands" 4>"$1/responses" &>"$1/log" &
  CHROMIUM_PID=$!
  exec {CHROMIUM_COMMANDS}>"$1/commands" {CHROMIUM_RESPONSES}<"$1/responses"
  local tab
  tab=$(devtools Target.createTarget '{url: "about:blank"}')
  CHROMIUM_SESSION=$(devtools Target.attachToTarget "$tab + {flatten: true}" | jq -r .sessionId)
  devtools Emulation.setTimezoneOverride '{timezoneId: "UTC"}' >/dev/null
}

chromium_stop() {
  [[ -n ${CHROMIUM_PID:-} ]] || return 0
  kill "$CHROMIUM_PID" 2>/dev/null || true
  wait_for 30 all_gone "$CHROMIUM_PID" || note "Chromium did not stop in 30 s"
}

# devtools METHOD PARAMETERS: prints the result. PARAMETERS is an expression of jq.
devtools() {
  local message
  jq -njc --arg method "$1" --arg session "${CHROMIUM_SESSION:-}" \
    "{id: 1, \$method, params: ($2)} + if \$session == \"\" then {} else {sessionId: \$session} end, \"\\u0000\"" >&"$CHROMIUM_COMMANDS"
  # Events have no id.
  while IFS= read -r -d '' -t 120 -u "$CHROMIUM_RESPONSES" message; do
    [[ $message == '{"id":'* ]] || continue
    jq -ce '.result | select(. and (.errorText or .exceptionDetails | not))' <<<"$message" || die "$1 has failed: $message"
    return
  done
  die "Chromium has ended, or did not respond to $1 in 120 s"
}

# evaluate JAVASCRIPT: prints the value of the expression as JSON. It awaits a promise.
evaluate() {
  devtools Runtime.evaluate "{expression: $(jq -Rs . <<<"$1"), awaitPromise: true, returnByValue: true}" | jq -c .result.value
}

# chromium_take_cookies FILE URL: continues the session of curl's cookie file at this URL.
chromium_take_cookies() {
  devtools Network.setCookies "$(jq -Rn --arg url "$2" \
    '{cookies: [inputs | split("\t") | select(length == 7) | {name: .[5], value: .[6], $url}]}' "$1")" >/dev/null
}

# chromium_open URL HEIGHT: loads the page into a window of 1280 pixels by HEIGHT. An error page or a redirect fails.
chromium_open() {
  local loaded
  devtools Emulation.setDeviceMetricsOverride "{width: 1280, height: $2, deviceScaleFactor: 1, mobile: false}" >/dev/null
  devtools Page.navigate "{url: \"$1\"}" >/dev/null
  # The second after the load is for the page's own scripts.
  loaded=$(evaluate 'new Promise(done => document.readyState == "complete" ? done() : addEventListener("load", done))
    .then(() => new Promise(done => setTimeout(done, 1000)))
    .then(() => performance.getEntriesByType("navigation")[0].responseStatus + " " + location.href)')
  [[ $loaded == "\"200 $1\"" ]] || die "$1 did not open; the browser is at $loaded"
}

# screenshot FILE X Y WIDTH HEIGHT: saves this part of the window.
screenshot() {
  devtools Page.captureScreenshot "{clip: {x: $2, y: $3, width: $4, height: $5, scale: 1}}" |
    jq -r .data | base64 -d | pngquant --nofs --strip 128 >"$1"
  say "${1#"$HJ_ROOT"/} is written"
}
