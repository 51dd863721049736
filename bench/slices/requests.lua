-- Requests that each have a connection of their own, as PHP and Django send them without a pool.
-- BENCH_TEST names one. The idle session of oltp_common stays open, so that a server is never
-- without sessions between two slices, as it would not be under a continuous load.

require("oltp_common")

local function read_one_row(session)
  local table_number = sysbench.rand.uniform(1, sysbench.opt.tables)
  local id = sysbench.rand.uniform(1, sysbench.opt.table_size)
  session:query(string.format("SELECT c FROM sbtest%d WHERE id = %d", table_number, id))
end

local function read_page(session)
  session:query("SET NAMES utf8mb4")
  session:query("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
  for _ = 1, 5 do read_one_row(session) end
end

local request = ({ login = read_one_row, page = read_page })[os.getenv("BENCH_TEST")]

function prepare_statements() end

function event()
  local session = drv:connect()
  request(session)
  session:disconnect()
end
