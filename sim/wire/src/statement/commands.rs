//! Classifies the commands of Redis.

use super::{Change, Outcome, Role, Statement, lists};

const ROUTINE: &str = "asking auth client cluster command config echo hello info ping quit readonly \
    readwrite role script select time unwatch wait waitaof";

/// The commands after which the server sends messages of its own.
const SUBSCRIPTIONS: &str = "monitor psubscribe ssubscribe subscribe";

const READS: &str = "bitcount bitfield_ro bitpos dbsize dump eval_ro evalsha_ro exists expiretime \
    fcall_ro geodist geohash geopos georadius_ro georadiusbymember_ro geosearch get getbit getrange \
    hexists hget hgetall hkeys hlen hmget hpttl hrandfield hscan hstrlen httl hvals json.get \
    json.mget keys lcs lindex llen lpos lrange memory mget object pexpiretime pfcount pttl pubsub \
    randomkey scan scard sdiff sinter sintercard sismember smembers smismember sort_ro srandmember \
    sscan strlen sunion ttl type watch xinfo xlen xpending xrange xread xrevrange zcard zcount zdiff \
    zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange \
    zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion";

/// The commands with which a worker waits for a job. They are sent long before the request that
/// supplies it, so they count as reads.
const WAITS: &str = "blpop brpop";

/// The commands that only remove data, and return nil or 0 if there was none.
const REMOVALS: &str = "del getdel hdel srem unlink zrem";

/// The commands whose result does not depend on the old value.
const ASSIGNMENTS: &str = "expire expireat hmset hset mset pexpire psetex sadd set setex zadd";

/// The commands that change more whenever they are repeated.
const ADDITIONS: &str = "append decr decrby hincrby hincrbyfloat incr incrby incrbyfloat lpush rpush \
    xadd zincrby";

/// The commands that depend on the old value, and return nil or 0 if they have changed nothing.
const CONDITIONALS: &str = "hsetnx lmove lpop msetnx rpop rpoplpush setnx spop";

/// Classifies a command, given its name and its arguments.
pub(crate) fn classify(words: &[String]) -> Statement {
    let name = words
        .first()
        .map_or("", String::as_str)
        .to_ascii_lowercase();
    // The options follow the key, and for `SET` also the value.
    let options = words.iter().skip(if name == "set" { 3 } else { 2 });
    let has = |wanted: &str| {
        options
            .clone()
            .any(|word| word.eq_ignore_ascii_case(wanted))
    };
    let is_about_replies = words
        .get(1)
        .is_some_and(|word| word.eq_ignore_ascii_case("reply"));
    let end = |commits| {
        let chains = false;
        Statement::new(Role::End { commits, chains })
    };
    let doubtful = |if_empty| Statement::write(Change::doubtful(&name), if_empty);
    let certain = |assignment| Statement::write(Change::certain(name.clone(), assignment), None);
    let text = words.join(" ");
    let statement = match &*name {
        "multi" => Statement::new(Role::Begin),
        "exec" => end(true),
        "discard" | "reset" => end(false),
        "client" if is_about_replies => Statement::new(Role::Unpaired),
        name if lists(SUBSCRIPTIONS, name) => Statement::new(Role::Unpaired),
        name if lists(ROUTINE, name) => Statement::new(Role::Routine),
        name if lists(READS, name) || lists(WAITS, name) => Statement::new(Role::Read),
        "blmove" => Statement {
            role: Role::Read,
            ..doubtful(Some(Outcome::Void))
        },
        name if lists(REMOVALS, name) => Statement::write(Change::Removal, Some(Outcome::Void)),
        name if lists(CONDITIONALS, name) => doubtful(Some(Outcome::Void)),
        // This may only take a lock. With `GET`, nil is the old value.
        "set" if has("nx") => doubtful((!has("get")).then_some(Outcome::Void)),
        "zadd" if has("nx") || has("incr") => doubtful(None),
        name if lists(ASSIGNMENTS, name) => certain(Some(text.clone())),
        name if lists(ADDITIONS, name) => certain(None),
        name => Statement::unknown(name),
    };
    statement.with_text(&text)
}
