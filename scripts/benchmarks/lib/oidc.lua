-- What wrk sends for the benchmarks oidc, keycloak-server and release, and one JSON object of what came of it.
--
--   wrk … -s oidc.lua URL -- GET | POST BODY | BEARERS FILE | BODIES FILE PREFIX | REFRESH FILE THREADS |
--     SIGN_ON FILE THREADS AUTHORIZE_URL BODY
--
-- FILE has one line for each user, and each request is of a random user. BEARERS sends the line as a bearer token. BODIES posts it after PREFIX.
--
-- REFRESH exchanges refresh tokens, and writes their successors back to FILE. SIGN_ON gets a code from AUTHORIZE_URL with a session's
-- cookie, and posts it with BODY; the two count as one answer. With both, each thread has users of its own. It must have only one
-- connection, because wrk does not tell which one an answer came through.
local form = "application/x-www-form-urlencoded"
local threads = {}

function setup(thread)
  thread:set("number", #threads)
  table.insert(threads, thread)
end

-- This thread's part of the lines.
local function lines_of(file, parts)
  local lines, count = {}, 0
  for text in io.lines(file) do
    if count % parts == number % parts then table.insert(lines, text) end
    count = count + 1
  end
  return lines
end

local function any_of(lines) return lines[math.random(#lines)] end

local function refresh(file, parts)
  -- Global, so that done() can read them.
  token_file, tokens = file, lines_of(file, parts)
  in_use = math.random(#tokens)
  function request()
    return wrk.format(nil, nil, nil, "grant_type=refresh_token&refresh_token=" .. tokens[in_use])
  end
  function response(status, _, body)
    if status == 200 then tokens[in_use] = body:match('"refresh_token":"([^"]+)"') end
    in_use = math.random(#tokens)
  end
end

-- The successor of a thread's last token never arrives, so that session is left out.
local function save_tokens(file)
  local output = assert(io.open(file, "w"))
  for _, thread in ipairs(threads) do
    local lost = thread:get("in_use")
    for place, token in ipairs(thread:get("tokens")) do
      if place ~= lost then output:write(token, "\n") end
    end
  end
  output:close()
end

local function sign_on(cookies, authorize_url, body)
  local path = authorize_url:match("^http://[^/]+(.*)")
  local code
  -- Global, so that done() can read them.
  authorizations, refusals = 0, 0
  function request()
    return code and wrk.format(nil, nil, nil, body .. "&code=" .. code) or wrk.format("GET", path, { Cookie = any_of(cookies) })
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
  local kind = args[1]
  math.randomseed(os.time() * 100 + number)
  wrk.method = (kind == "GET" or kind == "BEARERS") and "GET" or "POST"
  if wrk.method == "POST" then wrk.headers["Content-Type"] = form end
  if kind == "SIGN_ON" then
    sign_on(lines_of(args[2], tonumber(args[3])), args[4], args[5])
  elseif kind == "REFRESH" then
    refresh(args[2], tonumber(args[3]))
  elseif kind == "BEARERS" then
    local bearers = lines_of(args[2], 1)
    function request()
      wrk.headers.Authorization = "Bearer " .. any_of(bearers)
      return wrk.format()
    end
  elseif kind == "BODIES" then
    local bodies = lines_of(args[2], 1)
    function request() return wrk.format(nil, nil, nil, (args[3] or "") .. any_of(bodies)) end
  else
    wrk.body = args[2]
  end
end

function done(summary, latency)
  local errors, answers, refused = summary.errors, summary.requests, 0
  for _, thread in ipairs(threads) do
    answers = answers - (thread:get("authorizations") or 0)
    refused = refused + (thread:get("refusals") or 0)
  end
  local file = threads[1]:get("token_file")
  if file then save_tokens(file) end
  io.write(string.format(
    '{"answers": %d, "seconds": %.3f, "p50_ms": %.3f, "p99_ms": %.3f, "max_ms": %.3f, "failed": %d}\n',
    answers, summary.duration / 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000, latency.max / 1000,
    refused + errors.status + errors.connect + errors.read + errors.write + errors.timeout
  ))
end
