/**
 * The commands of lock programs, sent by two clients, `a` and `b`. The scripts are our own equivalents of the
 * libraries' scripts.
 */

export type Line = readonly [client: "a" | "b", ...command: ReadonlyArray<string | number>]

const compareAndDelete = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"

/** Libraries for other languages, which the tests cannot install. */
const libraries: Readonly<Record<string, ReadonlyArray<Line>>> = {
  "StackExchange.Redis (.NET)": [
    ["a", "CLIENT", "SETNAME", "web-1"],
    ["a", "CONFIG", "GET", "nothing"],
    ["a", "GET", "__Booksleeve_TieBreak"],
    ["a", "SET", "net", "av", "EX", 30, "NX"],
    ["a", "WATCH", "net"],
    ["a", "GET", "net"],
    ["a", "MULTI"],
    ["a", "EXPIRE", "net", 10],
    ["a", "EXEC"],
    ["b", "TTL", "net"],
    ["a", "WATCH", "net"],
    ["a", "GET", "net"],
    ["a", "MULTI"],
    ["a", "DEL", "net"],
    ["a", "EXEC"],
    ["a", "WATCH", "net"],
    ["b", "SET", "net", "bv", "EX", 30, "NX"],
    ["a", "MULTI"],
    ["a", "DEL", "net"],
    ["a", "EXEC"],
    ["b", "GET", "net"],
    ["b", "DEL", "net"]
  ],
  "RedLock.net": [
    ["a", "SET", "redlock:net", "av", "PX", 30_000, "NX"],
    [
      "a",
      "EVAL",
      "local held = redis.call('get', KEYS[1]) if (held == false) then " +
      "return redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) and 1 or 0 elseif (held == ARGV[1]) then " +
      "return redis.call('pexpire', KEYS[1], ARGV[2]) else return -1 end",
      1,
      "redlock:net",
      "av",
      9_000
    ],
    ["a", "TTL", "redlock:net"],
    ["a", "EVAL", compareAndDelete, 1, "redlock:net", "av"]
  ],
  "the gem redlock (Ruby)": [
    ...([["a", "av"], ["b", "bv"], ["a", "av"]] as const).map(([client, value]): Line => [
      client,
      "EVAL",
      "if (redis.call('exists', KEYS[1]) == 0 and ARGV[3] == 'yes') or redis.call('get', KEYS[1]) == ARGV[1] then " +
      "return redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) end",
      1,
      "gem",
      value,
      7_000,
      "yes"
    ]),
    [
      "a",
      "EVAL",
      "local value = redis.call('get', KEYS[1]) local ttl = redis.call('pttl', KEYS[1]) return { value, ttl > 0 }",
      1,
      "gem"
    ],
    ["a", "EVAL", compareAndDelete, 1, "gem", "av"]
  ],
  "Laravel (PHP)": [
    ["a", "SET", "laravel", "av", "EX", 10, "NX"],
    ["b", "SET", "laravel", "bv", "EX", 10, "NX"],
    ["a", "EVAL", compareAndDelete, 1, "laravel", "av"],
    // A lock without a TTL.
    ["b", "SETNX", "laravel", "bv"],
    ["a", "SETNX", "laravel", "av"],
    ["a", "TTL", "laravel"],
    ["b", "EVAL", compareAndDelete, 1, "laravel", "bv"]
  ]
}

/** Handwritten locks in different styles. */
const byHand: Readonly<Record<string, ReadonlyArray<Line>>> = {
  "SETNX, then EXPIRE": [
    ["a", "SETNX", "cron", 1],
    ["a", "EXPIRE", "cron", 55],
    ["b", "SETNX", "cron", 1],
    ["b", "TTL", "cron"],
    ["a", "DEL", "cron"],
    ["a", "DEL", "cron"]
  ],
  "one script for all operations": [
    ...(["take", "take", "extend", "free", "free"] as const).map((what): Line => [
      "a",
      "EVAL",
      `local key, me, what = KEYS[1], ARGV[1], ARGV[2]
       local owner = redis.call("GET", key)
       local actions = {
         take = function() return not owner and redis.call("SET", key, me, "EX", 30).ok == "OK" end,
         extend = function() return owner == me and redis.call("EXPIRE", key, 60) == 1 end,
         free = function() return owner == me and redis.call("DEL", key) == 1 end
       }
       return actions[what]() and 1 or 0`,
      1,
      "all",
      "me",
      what
    ]),
    ["a", "EXISTS", "all"]
  ],
  "an acquire that returns the holder and TTL": [
    ["a", "SET", "who", "worker-7", "EX", 20, "NX"],
    [
      "b",
      "EVAL",
      "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'EX', 20) then return {'mine'} end " +
      "return {redis.call('GET', KEYS[1]), redis.call('TTL', KEYS[1])}",
      1,
      "who",
      "worker-8"
    ],
    ["a", "GETDEL", "who"]
  ],
  "several locks in a loop, with rollback": [
    ["b", "SET", "p3", "b", "PX", 9_000, "NX"],
    ...([["a", 4], ["a", 3]] as const).map(([client, count]): Line => [
      client,
      "EVAL",
      `local got = {}
       for i = 1, #KEYS do
         if redis.call('setnx', KEYS[i], ARGV[1]) == 0 then
           for _, key in ipairs(got) do redis.call('del', key) end
           return redis.error_reply('TAKEN ' .. KEYS[i])
         end
         redis.call('pexpire', KEYS[i], 9000)
         got[#got + 1] = KEYS[i]
       end
       return #got`,
      count,
      ...["p1", "p2", "p4", "p3"].slice(0, count),
      "me"
    ]),
    ["b", "EXISTS", "p1", "p2", "p3", "p4"],
    ["b", "DEL", "p1", "p2", "p3", "p4"]
  ],
  "a reentrant acquire": [
    ...[1, 2].map((): Line => [
      "a",
      "EVAL",
      "local v = redis.call('get', KEYS[1]); if v and v ~= ARGV[1] then return nil; end; " +
      "return redis.call('setex', KEYS[1], tonumber(ARGV[2]), ARGV[1]);",
      1,
      "again",
      "a",
      "15"
    ]),
    ["b", "TTL", "again"],
    ["b", "UNLINK", "again"]
  ],
  "MSETNX": [
    ["a", "MSETNX", "seat 1", "a", "seat 2", "a"],
    ["b", "MSETNX", "seat 2", "b", "seat 3", "b"],
    ["b", "MSETNX", "seat 3", "b", "seat 4"],
    ["b", "MGET", "seat 1", "seat 3", "seat 2"],
    ...(["b", "a"] as const).map((client): Line => [
      client,
      "EVAL",
      `for _, value in ipairs(redis.call("MGET", unpack(KEYS))) do if value ~= ARGV[1] then return 0 end end
       for _, key in ipairs(KEYS) do redis.call("SET", key, ARGV[1], "PX", ARGV[2]) end
       return #KEYS`,
      2,
      "seat 1",
      "seat 2",
      client,
      20_000
    ]),
    ["b", "TTL", "seat 2"],
    ["a", "DEL", "seat 1", "seat 2", "seat 3"]
  ],
  "a transaction": [
    ["a", "MULTI"],
    ["a", "SETNX", "tx", "a"],
    ["a", "EXPIRE", "tx", 30],
    ["a", "GET", "tx"],
    ["a", "EXEC"],
    ["b", "MULTI"],
    ["b", "SET", "tx", "b", "NX", "EX", 30],
    ["b", "GET", "tx"],
    ["b", "EXEC"],
    ["b", "DEL", "tx"]
  ],
  "redis.pcall and a default TTL": [
    [
      "a",
      "EVAL",
      "local ttl = tonumber(ARGV[2] or '') or 12000 local r = redis.pcall('SET', KEYS[1], ARGV[1], 'NX', 'PX', ttl) " +
      "if type(r) == 'table' and r['err'] then return r end if r == false then return 0 end return ttl",
      1,
      "pc",
      "v"
    ],
    ["b", "PERSIST", "pc"],
    ["b", "TTL", "pc"],
    ["b", "DEL", "pc"]
  ],
  "an acquire that depends on another lock": [
    ["b", "SET", "maintenance", "now", "EX", 9, "NX"],
    ...[1, 2].flatMap((): ReadonlyArray<Line> => [
      [
        "a",
        "EVAL",
        "if redis.call('EXISTS', 'maintenance') ~= 0 then return 'not now' end " +
        "return redis.call('SET', KEYS[1], ARGV[1], 'EX', 9, 'NX')",
        1,
        "work",
        "a"
      ],
      ["b", "DEL", "maintenance"]
    ]),
    ["a", "DEL", "work"]
  ],
  "a release by EXPIRE 0": [
    ["a", "SET", "relay", "a", "EX", 9, "NX"],
    [
      "a",
      "EVAL",
      "if redis.call('get',KEYS[1])==ARGV[1] then redis.call('expire',KEYS[1],0) return 1 end",
      1,
      "relay",
      "a"
    ],
    ["b", "SET", "relay", "b", "EX", 9, "NX", "GET"],
    ["b", "SET", "relay", "c", "EX", 9, "NX", "GET"],
    ["b", "DEL", "relay"]
  ],
  "a binary value": [
    ["a", "SET", "bytes", "\xff\x00\xfe", "EX", 9, "NX"],
    ["b", "GET", "bytes"],
    ["b", "EVAL", compareAndDelete, 1, "bytes", "\xff\x00"],
    ["a", "EVAL", compareAndDelete, 1, "bytes", "\xff\x00\xfe"]
  ]
}

export const programs = { ...libraries, ...byHand }
