//! Shortens the text of a call. A statement keeps its table, its `SET` and its `WHERE`.

use std::collections::BTreeSet;

/// The length from which a word with a digit is abbreviated, and the length of the abbreviation.
const ID_LENGTHS: [usize; 2] = [24, 8];

/// The number of items that remain of a long list of columns.
const COLUMNS_KEPT: usize = 2;

/// The first words of the statements that are shortened clause by clause.
const VERBS: [&str; 5] = ["select ", "insert ", "update ", "delete ", "commit "];

/// The length from which a string is abbreviated, and the length of the abbreviation.
const STRING_LENGTHS: [usize; 2] = [30, 19];

fn cut(text: &str, limit: usize) -> String {
    match text.char_indices().nth(limit) {
        Some((end, _)) => format!("{} ...", &text[..end]),
        None => text.to_string(),
    }
}

/// Returns `text` with its long ids abbreviated, and cut after `limit` characters.
pub(super) fn shortened(text: &str, limit: usize) -> String {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || c == '-';
    let abbreviate = |part: &str| {
        let word = part.trim_end_matches(|c| !is_in_word(c));
        if word.len() >= ID_LENGTHS[0] && word.contains(|c: char| c.is_ascii_digit()) {
            format!("{}...{}", &word[..ID_LENGTHS[1]], &part[word.len()..])
        } else {
            part.to_string()
        }
    };
    let parts = text.split_inclusive(|c| !is_in_word(c));
    cut(&String::from_iter(parts.map(abbreviate)), limit)
}

/// Returns the offsets of `pattern`, in any case, outside parentheses and strings.
fn top_level<'t>(sql: &'t str, pattern: &'t str) -> impl Iterator<Item = usize> + 't {
    let (mut depth, mut is_in_string) = (0, false);
    sql.char_indices().filter_map(move |(at, c)| {
        let found = sql.get(at..at + pattern.len());
        let is_match =
            depth == 0 && !is_in_string && found.is_some_and(|it| it.eq_ignore_ascii_case(pattern));
        match c {
            '\'' => is_in_string = !is_in_string,
            '(' if !is_in_string => depth += 1,
            ')' if !is_in_string => depth -= 1,
            _ => {}
        }
        is_match.then_some(at)
    })
}

/// Removes the quotes around names, the casts of strings, and the table before each column if there is
/// only one. Abbreviates long strings.
fn unquoted(sql: &str) -> String {
    let plain = |part: &str| {
        let cast = part
            .strip_prefix("::")
            .map(|it| it.trim_start_matches(char::is_alphanumeric));
        cast.unwrap_or(part).replace(['"', '`'], "")
    };
    let string = |text: &str| match shortened(text, usize::MAX) {
        text if text.len() < STRING_LENGTHS[0] => text,
        text => String::from_iter(text.chars().take(STRING_LENGTHS[1])) + "...",
    };
    // The odd parts are strings.
    let parts = sql.split('\'').enumerate();
    let mut parts =
        Vec::from_iter(parts.map(|(n, it)| if n % 2 == 0 { plain(it) } else { string(it) }));
    let words = parts
        .iter()
        .step_by(2)
        .flat_map(|it| it.split([' ', '(', ',']));
    let tables = words.filter_map(|it| Some(it.split_once('.')?.0));
    let is_name = |it: &&str| it.starts_with(|c: char| c.is_ascii_alphabetic());
    let tables = BTreeSet::from_iter(tables.filter(is_name).map(|it| format!("{it}.")));
    if let (Some(table), 1) = (tables.first(), tables.len()) {
        (parts.iter_mut().step_by(2)).for_each(|it| *it = it.replace(table, ""));
    }
    parts.join("'")
}

/// Keeps the start of the list that follows `start`, and that ends at `end` or with the statement.
fn with_short_list(sql: String, start: &str, end: &str) -> String {
    let Some(from) = top_level(&sql, start).next() else {
        return sql;
    };
    let to = top_level(&sql, end).find(|it| *it > from);
    let to = to.unwrap_or(sql.len());
    let commas = top_level(&sql, ",").filter(|it| (from..to).contains(it));
    match Vec::from_iter(commas)[..] {
        ref commas if commas.len() > COLUMNS_KEPT => {
            format!("{}, ...{}", &sql[..commas[COLUMNS_KEPT - 1]], &sql[to..])
        }
        _ => sql,
    }
}

/// Like [`shortened`], but `limit` applies to each of a statement's start, its `WHERE` and its values.
pub(super) fn abridged(text: &str, limit: usize) -> String {
    let is_verb = |verb: &&str| {
        text.get(..verb.len())
            .is_some_and(|it| it.eq_ignore_ascii_case(verb))
    };
    if !VERBS.iter().any(is_verb) {
        return shortened(text, limit);
    }
    let values = top_level(text, " with (").last().unwrap_or(text.len());
    let (sql, values) = text.split_at(values);
    let sql = with_short_list(unquoted(sql), "select ", " from ");
    let sql = with_short_list(sql, " returning ", ";");
    let condition = top_level(&sql, " where ").next();
    let (start, condition) = sql.split_at(condition.unwrap_or(sql.len()));
    String::from_iter([start, condition, values].map(|it| shortened(it, limit)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_keeps_its_table_its_assignments_and_its_condition() {
        for (text, expected) in [
            (
                r#"SELECT "t"."id", "t"."a", "t"."b", f("t"."c", 1) FROM "t" WHERE "t"."id" = 'x."y", z' LIMIT 21"#,
                r#"SELECT id, a, ... FROM t WHERE id = 'x."y", z' LIMIT 21"#,
            ),
            (
                "select a.x, b.y from a join b on a.id = b.id where a.x > 1.5",
                "select a.x, b.y from a join b on a.id = b.id where a.x > 1.5",
            ),
            (
                r#"UPDATE "t" SET "a" = $1, "b" = (select 1 where true), "long_name_of_a_column" = $3 WHERE "t"."id" = $4 with (é, 2, 3, 4)"#,
                "UPDATE t SET a = $1, b = (select 1 where true), lo ... WHERE id = $4 with (é, 2, 3, 4)",
            ),
            (
                "insert into t (a, b, c, d) values (1) returning a, b, c, d",
                "insert into t (a, b, c, d) values (1) returning a, ...",
            ),
            (
                r#"UPDATE "t" SET "at" = '2027-01-06 00:00:03.375959+00:00'::timestamptz"#,
                "UPDATE t SET at = '2027-01-06 00:00:03...'",
            ),
            (r#"SET key "a.b""#, r#"SET key "a.b""#),
        ] {
            assert_eq!(abridged(text, 50), expected);
        }
    }
}
