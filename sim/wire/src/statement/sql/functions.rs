//! Finds the calls of functions in SQL, and knows those that store nothing.

use super::tokens::{Token, is_in_word};
use crate::statement::lists;

/// The keywords and the types that can precede a parenthesis.
const KEYWORDS: &str = "all and any array as between bit by case cast char character conflict cube \
    decimal distinct else except exists filter from group grouping having ilike in intersect \
    interval join lateral like limit materialized not numeric offset on only operator or over \
    overlaps returning rollup row select set sets some then time timestamp timestamptz to union \
    using value values varchar varying when where zone";

/// The functions that leave a value as it is when they are applied to it again.
pub(super) const IDEMPOTENT: &str = "coalesce count lower max min now sum upper";

/// The other functions of PostgreSQL and MySQL that store nothing. Locks and settings are not data.
const HARMLESS: &str = "abs acos age array_agg array_append array_cat array_length array_lower \
    array_position array_positions array_prepend array_remove array_replace array_to_json \
    array_to_string array_upper ascii asin atan atan2 avg bit_and bit_or bool_and bool_or btrim \
    cardinality ceil ceiling char_length character_length chr clock_timestamp col_description concat \
    concat_ws convert convert_from convert_to corr cos cume_dist current_database current_schema \
    current_schemas current_setting current_time current_timestamp currval database date date_add \
    date_bin date_format date_part date_sub date_trunc datediff daterange decode degrees dense_rank \
    div encode every exp extract first_value floor format format_type found_rows gen_random_uuid \
    generate_series generate_subscripts greatest group_concat has_schema_privilege \
    has_table_privilege if ifnull initcap int4range int8range isempty isfinite json_agg json_array \
    json_array_elements json_array_elements_text json_array_length json_arrayagg json_build_array \
    json_build_object json_each json_each_text json_extract json_extract_path json_extract_path_text \
    json_object json_object_agg json_object_keys json_populate_record json_populate_recordset \
    json_strip_nulls json_to_record json_to_recordset json_typeof jsonb_agg jsonb_array_elements \
    jsonb_array_elements_text jsonb_array_length jsonb_build_array jsonb_build_object jsonb_each \
    jsonb_each_text jsonb_extract_path jsonb_extract_path_text jsonb_insert jsonb_object_agg \
    jsonb_object_keys jsonb_path_exists jsonb_path_query jsonb_path_query_array \
    jsonb_path_query_first jsonb_populate_record jsonb_populate_recordset jsonb_set \
    jsonb_strip_nulls jsonb_to_record jsonb_to_recordset jsonb_typeof lag last_insert_id last_value \
    lastval lead least left length ln localtimestamp log lpad ltrim make_date make_interval \
    make_timestamp make_timestamptz md5 mod mode nth_value ntile nullif num_nonnulls num_nulls \
    numrange obj_description octet_length overlay percent_rank percentile_cont percentile_disc \
    pg_advisory_lock pg_advisory_lock_shared pg_advisory_unlock pg_advisory_unlock_all \
    pg_advisory_unlock_shared pg_advisory_xact_lock pg_advisory_xact_lock_shared pg_backend_pid \
    pg_current_wal_lsn pg_get_constraintdef pg_get_expr pg_get_indexdef pg_get_serial_sequence \
    pg_get_userbyid pg_is_in_recovery pg_sleep pg_table_is_visible pg_try_advisory_lock \
    pg_try_advisory_xact_lock pg_type_is_visible pg_typeof phraseto_tsquery pi plainto_tsquery \
    position pow power quote_ident quote_literal radians random rank regexp_match regexp_matches \
    regexp_replace regexp_split_to_array regexp_split_to_table repeat replace reverse right round \
    row_number row_to_json rpad rtrim set_config setweight sha256 sign similarity sin split_part \
    sqrt starts_with statement_timestamp stddev stddev_pop stddev_samp string_agg string_to_array \
    strpos substr substring tan timezone to_char to_date to_hex to_json to_jsonb to_number \
    to_regclass to_regtype to_timestamp to_tsquery to_tsvector transaction_timestamp translate trim \
    trunc ts_headline ts_rank ts_rank_cd tsrange tstzrange unaccent unnest uuid_generate_v4 uuidv4 \
    uuidv7 var_pop var_samp variance version websearch_to_tsquery width_bucket hashtext \
    hashtextextended";

/// The tokens after which a name with parentheses is a table, an alias or a type.
const BEFORE_OTHER_NAMES: &str = "as copy into ordinality recursive with";

/// Returns whether `tokens` call a function that could make any change.
pub(super) fn calls_unknown(tokens: &[Token<'_>]) -> bool {
    calls_other_than(tokens, &[IDEMPOTENT, HARMLESS])
}

/// Returns whether `tokens` call a function that is in none of the lists `known`.
pub(super) fn calls_other_than(tokens: &[Token<'_>], known: &[&str]) -> bool {
    let mut openings = (1..tokens.len()).filter(|index| tokens[*index].text == "(");
    openings.any(|opening| {
        let back = |count| opening.checked_sub(count).map_or("", |at| tokens[at].text);
        let is_name = back(1).starts_with(|c| is_in_word(c) || c == '"' || c == '`');
        let name = back(1).trim_matches(['"', '`']);
        let (schema, previous) = match back(2) {
            "." => (Some(back(3).trim_matches('"')), [back(5), back(4)]),
            _ => (None, [back(3), back(2)]),
        };
        let is_keyword = schema.is_none() && lists(KEYWORDS, back(1));
        let is_known = schema.is_none_or(|schema| schema == "pg_catalog")
            && known.iter().any(|names| lists(names, name));
        let is_other_name = previous == [":", ":"] || lists(BEFORE_OTHER_NAMES, previous[1]);
        is_name && !(is_keyword || is_known || is_other_name || names_columns(&tokens[opening..]))
    })
}

/// Returns whether the list at the start of `tokens` has the columns of a common table expression.
fn names_columns(tokens: &[Token<'_>]) -> bool {
    let is_in_list = |token: &&Token<'_>| token.depth > tokens[0].depth;
    let after = tokens[1..].iter().skip_while(is_in_list).skip(1);
    match Vec::from_iter(after.take(3).map(|token| token.text))[..] {
        ["as", "(", verb] => lists("delete insert select update values with", verb),
        ["as", "materialized", "("] | ["as", "not", "materialized"] => true,
        _ => false,
    }
}
