-- Grow-only sets over HTTP, on a full mesh of Tarantool instances.
-- Usage: tarantool server.lua ID IP CLIENT_PORT PEER_PORT PEERS MODE
-- In the mode `async`, every node accepts writes. In `sync`, the first node does, and waits for a majority.
local fiber = require('fiber')
local fio = require('fio')
local log = require('log')
local socket = require('socket')

local id, ip, client_port, peer_port = tonumber(arg[1]), arg[2], tonumber(arg[3]), arg[4]
local peers = arg[5]:split(',')
local is_sync = arg[6] == 'sync'
local majority = math.floor(#peers / 2) + 1
local is_new = #fio.glob('snap/*.snap') == 0

box.cfg {
    listen = ip .. ':' .. peer_port,
    replication = peers,
    -- The node with the smallest UUID creates the replica set.
    instance_uuid = ('00000000-0000-4000-8000-%012d'):format(id),
    replication_connect_quorum = is_new and #peers or majority,
    replication_connect_timeout = is_new and 30 or 1,
    replication_timeout = 0.25,
    replication_synchro_quorum = majority,
    replication_synchro_timeout = 1,
    read_only = is_sync and id > 1,
    pid_file = 'tarantool.pid',
    memtx_dir = 'snap',
    wal_dir = 'wal',
    wal_mode = 'fsync',
    wal_max_size = 256 * 1024,
    checkpoint_interval = is_sync and 3600 or 2,
    checkpoint_count = 1,
    memtx_memory = 256 * 1024 * 1024,
    memtx_max_tuple_size = 4 * 1024 * 1024,
    worker_pool_threads = 1,
}

if id == 1 then
    box.once('schema', function()
        box.schema.user.grant('guest', 'replication', nil, nil, { if_not_exists = true })
        local space = box.schema.space.create('sets', { is_sync = is_sync, if_not_exists = true })
        space:create_index('primary', { parts = { 1, 'string', 2, 'string' }, if_not_exists = true })
    end)
end
while not (box.space.sets and box.space.sets.index.primary) do
    fiber.sleep(0.05)
end

-- Concurrent synchronous transactions time out in 2.6.0 even without faults, so they take turns.
local turn = fiber.channel(1)
local function add(key, member)
    if is_sync then
        turn:put(true)
    end
    local ok, problem = pcall(box.space.sets.replace, box.space.sets, { key, member })
    if is_sync then
        turn:get()
    end
    if not ok then
        error(problem)
    end
end

local function respond(method, key, body)
    -- A node is an orphan until it has caught up with a majority.
    if box.info.status ~= 'running' then
        return 503, 'not synchronized'
    elseif method == 'POST' and box.info.ro then
        return 503, 'read-only'
    elseif method == 'POST' then
        add(key, body)
        return 200, ''
    end
    local members = {}
    for _, tuple in box.space.sets:pairs { key } do
        table.insert(members, tuple[2])
    end
    return 200, table.concat(members, '\n')
end

local function serve(connection)
    while true do
        local head = connection:read('\r\n\r\n') or ''
        local method, key = head:match('^(%u+) /sets/(%S+) .*\r\n\r\n$')
        if not method then
            return
        end
        local length = tonumber(head:lower():match('\ncontent%-length: *(%d+)')) or 0
        local body = length > 0 and connection:read(length) or ''
        if #body < length then
            return
        end
        local ok, status, text = pcall(respond, method, key, body)
        if not ok then
            status, text = 500, tostring(status)
            log.error('request failed: %s', text)
        end
        if not connection:write(('HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n'):format(status, #text) .. text) then
            return
        end
    end
end

assert(socket.tcp_server(ip, client_port, serve))
while box.info.status ~= 'running' do
    fiber.sleep(0.05)
end
log.info('serving clients')
