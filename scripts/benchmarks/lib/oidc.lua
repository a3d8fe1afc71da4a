-- What wrk sends for scripts/benchmarks/oidc, and one JSON object of what came of it.
--
--   wrk … -s oidc.lua URL -- GET | POST BODY | REFRESH FILE FIRST | SIGN_ON FILE AUTHORIZE_URL BODY
--
-- REFRESH exchanges refresh tokens, each connection the one that the last exchange gave it. The first ones stand in FILE, a line each, from
-- line FIRST on. There a thread must have one connection only: wrk does not tell which one an answer came through.
--
-- SIGN_ON gets a code from AUTHORIZE_URL and posts it with BODY; the two count as one answer. FILE has a session's cookie for each thread.
-- There too a thread must have one connection only.
local form = "application/x-www-form-urlencoded"
local threads = {}

function setup(thread)
  thread:set("number", #threads)
  table.insert(threads, thread)
end

local function line_of(file, wanted)
  local line = 0
  for text in io.lines(file) do
    line = line + 1
    if line == wanted then return text end
  end
end

local function sign_on(cookie, authorize_url, body)
  local authorize = wrk.format("GET", authorize_url:match("^http://[^/]+(.*)"), { Cookie = cookie })
  local code
  -- Global, so that done() can read them.
  authorizations, refusals = 0, 0
  function request()
    return code and wrk.format(nil, nil, nil, body .. "&code=" .. code) or authorize
  end
  function response(status, headers)
    if code then
      code = nil
      return
    end
    authorizations = authorizations + 1
    code = (headers.location or headers.Location or ""):match("[?&]code=([^&]+)")
    -- wrk takes a redirect with an error, or to the login page, for a success.
    if not code and status < 400 then refusals = refusals + 1 end
  end
end

function init(args)
  wrk.method = args[1] == "GET" and "GET" or "POST"
  if wrk.method == "POST" then wrk.headers["Content-Type"] = form end
  if args[1] == "SIGN_ON" then return sign_on(line_of(args[2], number + 1), args[3], args[4]) end
  if args[1] ~= "REFRESH" then
    wrk.body = args[2]
    return
  end
  local token = line_of(args[2], tonumber(args[3]) + number)
  function request()
    return wrk.format(nil, nil, nil, "grant_type=refresh_token&refresh_token=" .. token)
  end
  function response(status, _, body)
    if status == 200 then token = body:match('"refresh_token":"([^"]+)"') end
  end
end

function done(summary, latency)
  local errors, answers, refused = summary.errors, summary.requests, 0
  for _, thread in ipairs(threads) do
    answers = answers - (thread:get("authorizations") or 0)
    refused = refused + (thread:get("refusals") or 0)
  end
  io.write(string.format(
    '{"answers": %d, "seconds": %.3f, "p50_ms": %.3f, "p99_ms": %.3f, "max_ms": %.3f, "failed": %d}\n',
    answers, summary.duration / 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000, latency.max / 1000,
    refused + errors.status + errors.connect + errors.read + errors.write + errors.timeout
  ))
end
