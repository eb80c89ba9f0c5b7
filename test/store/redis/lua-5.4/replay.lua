-- Reads `return script, records` and runs the script once for each record, with the replies that Redis gave. Fails
-- unless it sends the same commands and gives the same answer.
assert(_VERSION == 'Lua 5.4', _VERSION)
local source, records = assert(load(io.read('a')))()

-- A float shows as 5.0, so it differs from the 5 that Redis recorded.
local function text(value)
  if type(value) ~= 'table' then return tostring(value or nil) end
  if value.err then return (value.err:gsub('^.*user_script:%d+: ', '')) end
  if value[1] == 'error' then return text({err = value[2]}) end
  local items = {}
  for index, item in ipairs(value) do items[index] = text(item) end
  return '{' .. table.concat(items, ', ') .. '}'
end

-- Dragonfly gives a script the scores of sorted sets as numbers, where Redis gives strings.
local function withNumbers(command, reply)
  if command[1] == 'ZSCORE' then return tonumber(reply) or reply end
  if command[1] ~= 'ZPOPMIN' and command[#command] ~= 'WITHSCORES' then return reply end
  for index = 2, #reply, 2 do reply[index] = tonumber(reply[index]) end
  return reply
end

local function replay(record, hasNumbers)
  local sent, expected = {}, {}
  for index, each in ipairs(record.calls) do expected[index] = each.command end
  local function try(...)
    sent[#sent + 1] = {...}
    local reply = assert(record.calls[#sent], 'one command too many').reply
    return hasNumbers and withNumbers({...}, reply) or reply
  end
  local function call(...)
    local reply = try(...)
    if type(reply) == 'table' and reply.err then error(reply.err, 0) end
    return reply
  end
  local globals = {KEYS = record.KEYS, ARGV = record.ARGV, redis = {call = call, pcall = try}}
  setmetatable(globals, {__index = function(_, name) return _G[name] or error('no global ' .. name) end})
  local ok, answer = pcall(assert(load(source, '@user_script', 't', globals)))
  if not ok then answer = {err = answer} end
  local here, there = text(answer) .. ' after ' .. text(sent), text(record.answer) .. ' after ' .. text(expected)
  if here ~= there then error('\nLua 5.4: ' .. here .. '\nRedis:   ' .. there) end
end

for _, record in ipairs(records) do
  replay(record, false)
  replay(record, true)
end
