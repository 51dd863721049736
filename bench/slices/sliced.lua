-- Runs a stock test of sysbench, or the script in BENCH_SCRIPT, in slices, without ending between them.
-- Each thread reads the end of its next slice from standard input, as a double in milliseconds of
-- CLOCK_MONOTONIC. It then prints "slice", its retries, and "bucket:count" for its latencies.

local script = os.getenv("BENCH_SCRIPT")
if script then dofile(script) else require(os.getenv("BENCH_TEST")) end

local ffi = require("ffi")
ffi.cdef [[
  typedef struct { long seconds; long nanoseconds; } bench_time;
  int clock_gettime(int, bench_time *);
  long read(int, void *, size_t);
]]

local monotonic_clock = 1
local bucket_width = math.log(tonumber(os.getenv("BENCH_BUCKET_RATIO")))
local time = ffi.new("bench_time")

local function now_ms()
  ffi.C.clock_gettime(monotonic_clock, time)
  return tonumber(time.seconds) * 1e3 + tonumber(time.nanoseconds) / 1e6
end

-- Returns how often the transaction was repeated after a deadlock or a lock wait.
local function run_transaction()
  local retries = 0
  while true do
    local has_succeeded, failure = pcall(event)
    if has_succeeded then return retries end
    if type(failure) ~= "table" or failure.errcode ~= sysbench.error.RESTART_EVENT then
      error(failure, 2)
    end
    retries = retries + 1
  end
end

local function run_slice(end_ms)
  local counts, retries, began_ms = {}, 0, now_ms()
  while began_ms < end_ms do
    retries = retries + run_transaction()
    local ended_ms = now_ms()
    local bucket = math.floor(math.log(ended_ms - began_ms) / bucket_width + 0.5)
    counts[bucket] = (counts[bucket] or 0) + 1
    began_ms = ended_ms
  end
  local words = { "slice", retries }
  for bucket, count in pairs(counts) do words[#words + 1] = bucket .. ":" .. count end
  -- One write, so that the lines of the threads do not mix.
  io.write(table.concat(words, " ") .. "\n")
  io.flush()
end

function thread_run()
  for statement in os.getenv("BENCH_SESSION_SQL"):gmatch("[^;]+") do con:query(statement) end
  local end_ms = ffi.new("double[1]")
  while ffi.C.read(0, end_ms, 8) == 8 do run_slice(end_ms[0]) end
end
