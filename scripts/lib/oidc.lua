-- What wrk sends for scripts/bench-oidc, and one JSON object of what came of it.
--
--   wrk … -s oidc.lua URL -- GET | POST BODY | REFRESH FILE FIRST
--
-- REFRESH exchanges refresh tokens, each connection the one that the last exchange gave it. The first ones stand in FILE, a line each, from
-- line FIRST on. There a thread must have one connection only: wrk does not tell which one an answer came through.
local form = "application/x-www-form-urlencoded"
local threads = 0

function setup(thread)
  thread:set("number", threads)
  threads = threads + 1
end

function init(args)
  wrk.method = args[1] == "GET" and "GET" or "POST"
  if wrk.method == "POST" then wrk.headers["Content-Type"] = form end
  if args[1] ~= "REFRESH" then
    wrk.body = args[2]
    return
  end
  local line, wanted = 0, tonumber(args[3]) + number
  local token
  for text in io.lines(args[2]) do
    line = line + 1
    if line == wanted then token = text end
  end
  function request()
    return wrk.format(nil, nil, nil, "grant_type=refresh_token&refresh_token=" .. token)
  end
  function response(status, _, body)
    if status == 200 then token = body:match('"refresh_token":"([^"]+)"') end
  end
end

function done(summary, latency)
  local errors = summary.errors
  io.write(string.format(
    '{"answers": %d, "seconds": %.3f, "p50_ms": %.3f, "p99_ms": %.3f, "max_ms": %.3f, "failed": %d}\n',
    summary.requests, summary.duration / 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000, latency.max / 1000,
    errors.status + errors.connect + errors.read + errors.write + errors.timeout
  ))
end
