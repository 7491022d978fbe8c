-- The wrk script of the benchmarks: prepares requests for many keys, and prints the results as JSON.
-- Arguments: method, path, body (or "-"), number of keys, first key (or "-" for random keys), maximum number of keys
-- per thread (default: all), number of threads, then header lines. A body "@5" has five bytes. "%d" stands for the
-- number of a key, and "%s" for its name in base64.
local ffi = require("ffi")
ffi.cdef("int setenv(const char *, const char *, int); int usleep(unsigned);")
local digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
local requests, count, threads, following, calls = {}, 0, 0, nil, 0

local function base64(text)
    local out = {}
    for i = 1, #text, 3 do
        local a, b, c = text:byte(i, i + 2)
        local n = a * 65536 + (b or 0) * 256 + (c or 0)
        for k = 3, 0, -1 do
            local digit = math.floor(n / 64 ^ k) % 64
            local is_padding = (k == 1 and not b) or (k == 0 and not c)
            out[#out + 1] = is_padding and "=" or digits:sub(digit + 1, digit + 1)
        end
    end
    return table.concat(out)
end

local function fill(text, key)
    text = text:gsub("%%d", key)
    return (text:gsub("%%s", base64("k" .. key)))
end

function setup(thread)
    threads = threads + 1
    thread:set("number", threads)
end

function init(arguments)
    local headers = {}
    for i = 8, #arguments do
        local name, value = arguments[i]:match("^([^:]+): (.*)$")
        headers[name] = value
    end
    count = tonumber(arguments[4])
    following = tonumber(arguments[5])
    math.randomseed(number * 7919)
    -- Requests are prepared in memory, so with very many keys each thread uses a random selection.
    local all = count
    if not following then count = math.min(count, tonumber(arguments[6]) or count) end
    local size = arguments[3]:match("^@(%d+)$")
    local large = size and string.rep("v", tonumber(size))
    for place = 0, count - 1 do
        local key = count < all and math.random(0, all - 1) or place
        local body = large or arguments[3] ~= "-" and fill(arguments[3], key) or nil
        requests[place] = wrk.format(arguments[1], fill(arguments[2], key), headers, body)
    end
    -- The threads share nothing but the environment.
    if number == tonumber(arguments[7]) then ffi.C.setenv("LOAD_PREPARED", "1", 1) end
end

function request()
    -- wrk starts each thread before it prepares the next, but starts its clock after the last. So all wait for that.
    -- The first call is wrk's check of the script, which precedes the next thread.
    calls = calls + 1
    while calls == 2 and not os.getenv("LOAD_PREPARED") do ffi.C.usleep(1000) end
    if not following then return requests[math.random(0, count - 1)] end
    following = following + 1
    return requests[(following - 1) % count]
end

function done(summary, latency)
    local errors = summary.errors
    io.write(string.format(
        '{"requests":%d,"microseconds":%d,"p50":%d,"p99":%d,"max":%d,"refused":%d,"broken":%d,"late":%d}\n',
        summary.requests, summary.duration, latency:percentile(50), latency:percentile(99), latency.max,
        errors.status, errors.connect + errors.read + errors.write, errors.timeout))
end
